/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a transaction: again at another member if its own fails, or write by write if it is large.
 */
#include "client/transaction_attempt.h"

#include <time.h>

#include "base/minimum.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/route.h"
#include "proto/stored/kind.h"

static struct client_staging *staging_of(const struct record_store *s)
{
    return client_staging_of(client_route(s->client, s->keyring_id), s->keyring_id);
}

bool transaction_is_staging(const struct record_store *s)
{
    return staging_of(s) != NULL;
}

bool transaction_commits_in_turn(const struct record_store *s)
{
    return client_is_virtual(s->client, s->keyring_id) && !transaction_is_staging(s);
}

enum err transaction_claim(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct Ringkeep__WriteClaim *claim)
{
    struct client_staging *staging = staging_of(s);
    if (staging == NULL) {
        return ERR_OK;
    }
    return client_staging_guard(staging, id, claim);
}

enum err transaction_require(const struct record_store *s, const uint8_t id[ID_SIZE], bool exists)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    TRY(transaction_claim(s, id, NULL));
    const enum err e = record_find(s, id, RINGKEEP_LINEARIZABLE, &attributes, &o);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    REQUIRE(exists == (e == ERR_OK), ERR_CONFLICT);
    return ERR_OK;
}

/* -- one attempt -- */

enum err transaction_begin_part(struct transaction_attempt *x,
                                struct record_store store,
                                enum err absent)
{
    struct client_staging *part = &x->part[x->count++];
    part->client = client_route(store.client, store.keyring_id);
    part->keyring_id = store.keyring_id;
    part->failed = absent;
    part->may_be_large = x->transaction->if_large != TRANSACTION_REFUSE;
    return client_staging_begin(part);
}

static const struct client_staging *failed_part(const struct transaction_attempt *x)
{
    for (unsigned i = 0; i < x->count; i++) {
        if (x->part[i].conn != NULL && x->part[i].failed != ERR_OK) {
            return &x->part[i];
        }
    }
    return NULL;
}

enum err transaction_build(struct transaction_attempt *x)
{
    const enum err e = x->transaction->build(x->transaction->arg);
    const struct client_staging *part = failed_part(x);
    return part != NULL ? part->failed : e;
}

enum err transaction_decide(struct transaction_attempt *x,
                            struct client_staging *part,
                            uint64_t *revision)
{
    const struct ringkeep_record *record = x->transaction->record;
    const bool wanted = record != NULL && record->space != NULL && record->name != NULL;
    uint8_t id[ID_SIZE];
    if (wanted) {
        stored_record_id(bytes_of_text(record->space), bytes_of_text(record->name), id);
    }
    const enum err e = client_staging_commit(part, wanted ? id : NULL, revision);
    x->decided = e == ERR_OK || e == ERR_UNKNOWN_OUTCOME;
    return e;
}

static enum err attempt(struct transaction_attempt *x)
{
    const struct transaction *t = x->transaction;
    if (client_is_virtual(t->store.client, t->store.keyring_id)) {
        return t->store.client->groups->transact(x);
    }
    TRY(transaction_begin_part(x, t->store, ERR_OK));
    TRY(transaction_build(x));
    return transaction_decide(x, x->part, t->record != NULL ? &t->record->revision : NULL);
}

enum sequel { FINISHED, AGAIN, TOO_LARGE };

static enum sequel sequel_of(const struct transaction_attempt *x, enum err e)
{
    const struct client_staging *part = failed_part(x);
    if (x->decided || part == NULL) {
        return FINISHED;
    }
    if (e == ERR_TOO_LARGE) {
        return TOO_LARGE;
    }
    /* Waiting does not change what every member has refused. */
    const bool exhausted = part->repeats_member && err_failover_of(e) == FAILOVER_OTHER;
    return client_call_is_retryable(e) && !exhausted ? AGAIN : FINISHED;
}

/* -- all attempts -- */

static enum err run_singly(const struct transaction *t)
{
    client_text_clear();
    if (t->mark != NULL) {
        TRY(t->mark(t->arg));
    }
    const enum err e = t->build(t->arg);
    const bool refused = e != ERR_OK && e != ERR_CONFLICT && err_class_of(e) == ERR_CLASS_CALLER;
    if (refused && t->undo != NULL) {
        const struct client_text text = client_text_save();
        (void)t->undo(t->arg);
        client_text_restore(&text);
    }
    return e;
}

static enum err run_large(const struct transaction *t)
{
    if (t->if_large == TRANSACTION_SINGLY) {
        return run_singly(t);
    }
    if (t->if_large == TRANSACTION_REFUSE) {
        client_text_set("the change is too large for one transaction, so none of it was stored");
    }
    return ERR_TOO_LARGE;
}

enum err transaction_run(const struct transaction *t)
{
    struct transaction_attempt x = { .transaction = t };
    uint64_t deadline_ms = UINT64_MAX;
    if (transaction_is_staging(&t->store)) {
        return t->build(t->arg);
    }
    if (t->objects > LIMIT_TRANSACTION_OBJECTS) {
        return run_large(t);
    }
    for (uint64_t pause_ms = 1;; pause_ms = minimum(4 * pause_ms, LIMIT_TRANSACTION_PAUSE_MS)) {
        const enum err e = attempt(&x);
        const enum sequel sequel = sequel_of(&x, e);
        while (x.count > 0) {
            client_staging_end(&x.part[--x.count]);
        }
        if (sequel == TOO_LARGE) {
            return run_large(t);
        }
        if (sequel == FINISHED || client_now_ms() >= deadline_ms) {
            return e;
        }
        client_debug("the transaction starts again: %s", err_text(e));
        deadline_ms = minimum(deadline_ms, client_now_ms() + t->store.client->call_ms);
        (void)nanosleep(&(const struct timespec){ 0, (long)pause_ms * 1000000L }, NULL);
    }
}

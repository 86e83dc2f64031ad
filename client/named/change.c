/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a change of a named key, and repeats it after a conflict. */
#include "client/named/change.h"

#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/random.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/named/watch.h"
#include "client/transaction.h"

uint64_t named_now_s(void)
{
    return clock_wall_s(clock_system());
}

uint64_t named_now_us(void)
{
    struct timespec now = { 0 };
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000000u + (uint64_t)now.tv_nsec / 1000u;
}

enum err named_change_save(struct named_change *x, struct named_key *k)
{
    BUF_SCOPED value = { 0 };
    x->record.revision = k->shown.revision;
    TRY(named_encode(k, &value));
    TRY(record_put(&x->store, &x->record, buf_bytes(&value), k->rules));
    k->shown.revision = x->record.revision;
    return ERR_OK;
}

/* -- ordinary keys -- */

enum err named_change_adopt(struct named_change *x, struct named_key *k)
{
    if (k->shown.revision == 0) {
        memcpy(k->instance, x->instance, ID_SIZE);
        k->rotated_s = named_now_s();
        TRY(named_change_save(x, k));
        x->adopted_revision = k->shown.revision;
    }
    return ERR_OK;
}

enum err named_complete_adoption(const struct named_change *x, struct named_key *k)
{
    if (k->lacks_hmac) {
        TRY(named_generate_hmac(&x->store, k, 1));
    }
    k->lacks_hmac = false;
    return ERR_OK;
}

/* Keeps the refusal's explanation. The record stays if anyone has changed it since, or if an HA
 * group has stored a key that only the record accounts for. */
static void withdraw_adoption(const struct named_change *x, const struct named_key *k)
{
    const struct ringkeep_record record = { RECORD_SPACE_KEYS, x->name, x->adopted_revision };
    const struct ringkeep_named_version second = named_version(k, 2);
    const struct client_text text = client_text_save();
    if (transaction_require(&x->store, second.key_id, false) == ERR_OK) {
        (void)ringkeep_record_delete(x->store.client, x->store.keyring_id, &record);
    }
    client_text_restore(&text);
}

/* -- the transaction -- */

struct commit {
    struct named_change *change;
    const struct named_writes *writes;
    struct named_key *key, *copy;
    bool in_turn; /* `publish` has its own transaction */
};

static enum err run_step(const struct commit *c, named_step_cb step)
{
    if (step == NULL) {
        return ERR_OK;
    }
    named_key_drop(c->copy);
    *c->copy = *c->key;
    c->copy->created = (struct buf){ 0 };
    TRY(buf_append(&c->copy->created, buf_bytes(&c->key->created), RINGKEEP_RECORD_MAX));
    const enum err e = step(c->change, c->copy);
    c->key->shown.revision = c->copy->shown.revision;
    return e;
}

static enum err run_mark(void *arg)
{
    const struct commit *c = arg;
    return run_step(c, c->writes->mark);
}

static enum err run_build(void *arg)
{
    const struct commit *c = arg;
    if (c->in_turn) {
        TRY(run_step(c, c->writes->mark));
    }
    TRY(run_step(c, c->writes->build));
    if (c->in_turn || c->writes->publish == NULL) {
        return ERR_OK;
    }
    return c->writes->publish(c->change, c->copy);
}

static enum err run_undo(void *arg)
{
    const struct commit *c = arg;
    return run_step(c, c->writes->undo);
}

static enum err commit(struct named_change *x,
                       struct named_key *k,
                       const struct named_writes *writes,
                       bool in_turn)
{
    NAMED_KEY_SCOPED copy = { .oldest = 0 };
    struct commit c = { x, writes, k, &copy, in_turn };
    const struct transaction t = { .store = x->store,
                                   .build = run_build,
                                   .mark = run_mark,
                                   .undo = run_undo,
                                   .arg = &c,
                                   .objects = writes->objects,
                                   .if_large = writes->if_large,
                                   .record = &x->record };
    x->record.revision = k->shown.revision;
    TRY(transaction_run(&t));
    named_key_drop(k);
    *k = copy;
    k->shown.revision = x->record.revision;
    copy.created = (struct buf){ 0 };
    return ERR_OK;
}

static enum err require_latest(struct named_change *x, struct named_key *k)
{
    const struct ringkeep_named_version v = named_version(k, k->shown.latest_version);
    return transaction_require(&x->store, v.key_id, true);
}

enum err named_change_commit(struct named_change *x,
                             struct named_key *k,
                             const struct named_writes *writes)
{
    if (writes->publish == NULL || !transaction_commits_in_turn(&x->store)) {
        return commit(x, k, writes, false);
    }
    const struct named_writes second = { .build = require_latest, .publish = writes->publish };
    TRY(commit(x, k, writes, true));
    x->stored = true;
    return commit(x, k, &second, false);
}

/* -- attempts -- */

/* A random pause keeps competing callers from colliding in lockstep. */
static void back_off(void)
{
    uint8_t share = 0;
    random_fill(random_system(), &share, 1);
    const struct timespec pause = { 0, (long)LIMIT_NAMED_PAUSE_MS * 1000000L / UINT8_MAX * share };
    (void)nanosleep(&pause, NULL);
}

static enum err repeat(struct named_change *x, named_step_cb attempt, struct named_key *k)
{
    for (unsigned i = 0; i < LIMIT_NAMED_ATTEMPTS; i++) {
        enum err e = named_load(&x->store, x->name, RINGKEEP_LINEARIZABLE, k);
        const uint64_t loaded = k->shown.revision;
        if (e == ERR_OK || e == ERR_NOTFOUND) {
            e = attempt(x, k);
        }
        if (e == ERR_OK && k->shown.revision != loaded) {
            watch_rotation(&x->store, k);
        }
        if (e != ERR_CONFLICT) {
            return e;
        }
        back_off();
    }
    return ERR_CONFLICT;
}

enum err named_change_run(struct named_change *x,
                          named_step_cb attempt,
                          struct ringkeep_named **out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    x->record = (struct ringkeep_record){ RECORD_SPACE_KEYS, x->name, 0 };
    random_fill(random_system(), x->instance, ID_SIZE);
    const enum err e = repeat(x, attempt, &k);
    if (e != ERR_OK && err_class_of(e) == ERR_CLASS_CALLER && x->adopted_revision != 0 &&
        x->adopted_revision == k.shown.revision) {
        withdraw_adoption(x, &k);
    }
    client_grant_end(&x->grant);
    inventory_drop(&x->selected);
    TRY(e);
    return named_move_to_heap(&k, out);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of one transaction at one member. */
#include "client/link/staging.h"

#include <stdlib.h>
#include <string.h>

#include "base/parse.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/approval.h"
#include "proto/transfer.h"
#include "proto/wire.h"

#define WRITTEN_MAX (4 * (size_t)LIMIT_COMMAND)

static _Thread_local struct client_staging *innermost;

struct client_staging *client_staging_of(const struct ringkeep_client *c, const uint8_t *keyring_id)
{
    for (struct client_staging *s = innermost; s != NULL && keyring_id != NULL; s = s->outer) {
        if ((s->client == c && id_equal(s->keyring_id, keyring_id)) ||
            (s->group_id != NULL && id_equal(s->group_id, keyring_id))) {
            return s;
        }
    }
    return NULL;
}

struct client_staging *client_staging_suspend(void)
{
    struct client_staging *suspended = innermost;
    innermost = NULL;
    return suspended;
}

void client_staging_resume(struct client_staging *const *suspended)
{
    innermost = *suspended;
}

/* -- the staged objects -- */

/* Precedes the attributes. A later entry for the same id replaces an earlier one. */
struct written {
    uint8_t id[ID_SIZE];
    uint64_t generation; /* 0 if it was destroyed */
    size_t size;
    bool is_private;
};

static enum err add_written(struct client_staging *s,
                            const uint8_t *id,
                            struct written w,
                            struct bytes attributes)
{
    memcpy(w.id, id, ID_SIZE);
    w.size = attributes.size;
    uint8_t *at = NULL;
    TRY(buf_reserve(&s->written, sizeof w + w.size, WRITTEN_MAX, &at));
    memcpy(at, &w, sizeof w);
    bytes_copy(at + sizeof w, attributes);
    s->written.size += sizeof w + w.size;
    return ERR_OK;
}

static bool next_written(const struct client_staging *s, size_t *at, struct written *out)
{
    if (*at == s->written.size) {
        return false;
    }
    memcpy(out, s->written.data + *at, sizeof *out);
    *at += sizeof *out + out->size;
    return true;
}

bool client_staging_find(const struct client_staging *s,
                         const uint8_t id[ID_SIZE],
                         struct ringkeep_object *out)
{
    struct written w;
    bool found = false;
    for (size_t at = 0; next_written(s, &at, &w);) {
        if (id_equal(w.id, id)) {
            *out = (struct ringkeep_object){ .handle = w.generation == 0 ? 0 : TRANSACTION_STAGED,
                                             .is_private = w.is_private,
                                             .attributes = s->written.data + at - w.size,
                                             .attributes_size = w.size };
            memcpy(out->object_id, id, ID_SIZE);
            found = true;
        }
    }
    return found;
}

static enum err note_unpacked(struct client_staging *s, const Ringkeep__Reply *reply)
{
    struct bytes list = wire_bytes(reply->data), item;
    for (size_t i = 0; i < reply->n_objects; i++) {
        REQUIRE(container_list_next(&list, &item) && item.size >= CONTAINER_RECEIPT, ERR_PROTOCOL);
        const struct written w = { .generation = get_u64(item.data + CONTAINER_RECEIPT_GENERATION),
                                   .is_private = item.data[CONTAINER_RECEIPT_PRIVATE] != 0 };
        if (reply->objects[i]->handle != 0) {
            TRY(add_written(
                s, item.data, w,
                bytes_of(item.data + CONTAINER_RECEIPT, item.size - CONTAINER_RECEIPT)));
        }
    }
    return ERR_OK;
}

static enum err note_written(struct client_staging *s, const struct client_request *r)
{
    const struct written gone = { .generation = 0 };
    if (r->type == FRAME_DESTROY) {
        return add_written(s, ((const Ringkeep__Destroy *)r->message)->object_id.data, gone,
                           bytes_of(NULL, 0));
    }
    if (r->type == FRAME_SUPERSEDE) {
        return add_written(s, ((const Ringkeep__Supersede *)r->message)->object_id.data, gone,
                           bytes_of(NULL, 0));
    }
    if (r->type == FRAME_BLOB || r->type == FRAME_CLONE) {
        return note_unpacked(s, r->reply);
    }
    for (size_t i = 0; i < r->reply->n_objects; i++) {
        const Ringkeep__ObjectInfo *o = r->reply->objects[i];
        const struct written w = { .generation = o->generation, .is_private = o->is_private };
        REQUIRE(o->object_id.len == ID_SIZE, ERR_PROTOCOL);
        TRY(add_written(s, o->object_id.data, w, wire_bytes(o->attributes)));
    }
    return ERR_OK;
}

/* Tests lower the limit, so that small keys take the single writes of large ones. A change that
 * would be refused instead has its own limit. */
static enum err check_test_limit(const struct client_staging *s)
{
    const char *given = secure_getenv(s->may_be_large ? "RINGKEEP_TEST_TRANSACTION_WRITES"
                                                      : "RINGKEEP_TEST_SMALL_TRANSACTION_WRITES");
    struct written w;
    uint64_t count = 0;
    if (given == NULL) {
        return ERR_OK;
    }
    for (size_t at = 0; next_written(s, &at, &w);) {
        count++;
    }
    REQUIRE(count <= decimal_or(given, UINT32_MAX, UINT64_MAX), ERR_TOO_LARGE);
    return ERR_OK;
}

/* A secure channel refuses older generations than it knows, so it learns only of committed ones. */
static void publish_generations(const struct client_staging *s)
{
    struct written w;
    client_lock(s->client);
    struct client_keyring *k = client_keyring_find(s->client, s->keyring_id, false);
    for (size_t at = 0; k != NULL && next_written(s, &at, &w);) {
        if (w.generation != 0) { /* without memory, the next search adds it */
            (void)!stc_known_add(&k->login.known, w.id, 0, w.generation, true);
        }
    }
    client_unlock(s->client);
}

/* -- diverting requests -- */

static bool divert_transfer(const struct client_staging *s, const struct client_request *r)
{
    Ringkeep__Transfer *m = (void *)(uintptr_t)r->message;
    m->transaction = s->number;
    m->has_transaction =
        (m->step == CONTAINER_SEND && s->written.size > 0) ||
        (r->write != NULL && transfer_step_find(m->step)->effect == TRANSFER_UNPACKS);
    return m->has_transaction;
}

static bool divert(const struct client_staging *s, const struct client_request *r)
{
    switch (r->type) {
        case FRAME_BLOB:
        case FRAME_CLONE: return divert_transfer(s, r);
        case FRAME_KEY_AUTHORIZE: return true; /* its result is valid only at that member */
        case FRAME_TRANSACTION:
        case FRAME_POLICY_SET:
        case FRAME_DEACTIVATE:
        case FRAME_STC_IDENTITY: return false;
        default: break;
    }
    if (r->write != NULL) {
        r->write->has_transaction = 1;
        r->write->transaction = s->number;
    }
    return r->write != NULL;
}

enum err client_staging_divert(struct ringkeep_client *c, struct client_request *r)
{
    struct client_staging *s = client_staging_of(c, r->keyring_id);
    if (s != NULL && divert(s, r)) {
        r->staging = s;
    }
    s = r->staging;
    if (s == NULL) {
        return ERR_OK;
    }
    TRY(s->failed);
    const uint64_t member = UINT64_C(1) << s->conn->member;
    if ((r->excluded & member) != 0) {
        s->failed = ERR_APPROVAL_ELSEWHERE;
    }
    r->excluded = ~member;
    return s->failed;
}

enum err client_staging_note(const struct client_request *r, enum err e)
{
    struct client_staging *s = r->staging;
    if (s == NULL) {
        return e;
    }
    if (e == ERR_OK && r->write != NULL && r->type != FRAME_TRANSACTION) {
        s->failed = note_written(s, r);
        if (s->failed == ERR_OK) {
            s->failed = check_test_limit(s);
        }
        return s->failed;
    }
    if (e == ERR_TOO_LARGE || e == ERR_PROTOCOL || client_call_is_retryable(e)) {
        s->failed = e;
    }
    return e;
}

/* -- beginning and ending -- */

static Ringkeep__Transaction message_of(const struct client_staging *s,
                                        enum transaction_step step,
                                        const uint8_t *id)
{
    Ringkeep__Transaction m = RINGKEEP__TRANSACTION__INIT;
    m.step = step;
    m.number = s->number;
    m.has_object_id = id != NULL;
    m.object_id = wire_array(id, id != NULL ? ID_SIZE : 0);
    return m;
}

/* Closing the connection ends a transaction that could not be aborted. */
static void release(struct client_staging *s, bool closes)
{
    if (s->conn == NULL) {
        return;
    }
    client_lock(s->client);
    if (closes) {
        s->conn->retired = s->client->mux.needs_sweep = true;
    }
    client_mux_release(s->client, s->conn);
    client_unlock(s->client);
    s->conn = NULL;
}

static enum err hold_connection(struct client_call *call, void *arg)
{
    struct client_staging *s = arg;
    Ringkeep__Transaction *m = (void *)(uintptr_t)call->request->message;
    release(s, false);
    m->number = s->number = random_u64(random_system()) | 1;
    client_lock(s->client);
    s->conn = call->first.conn;
    s->conn->users++;
    client_unlock(s->client);
    return ERR_OK;
}

enum err client_staging_begin(struct client_staging *s)
{
    Ringkeep__Transaction m = message_of(s, TRANSACTION_BEGIN, NULL);
    struct client_request r = { CLIENT_REQUEST_AT(s->keyring_id, TRANSACTION, m),
                                .prepare = hold_connection, .arg = s, .avoid = s->avoid,
                                .excluded =
                                    client_approval_excluded(s->keyring_id, FRAME_APPROVAL_GRANT) };
    s->outer = innermost;
    innermost = s;
    TRY(s->failed);
    s->failed = client_call_run_discard(s->client, &r);
    if (s->failed == ERR_UNSUPPORTED) { /* a member of 1.0.0 serves at any cluster version */
        client_text_set("the cluster's version is too low for transactions: finish its upgrade "
                        "with 'ringkeep cluster finalize'");
        s->failed = ERR_RELEASE;
    }
    if (s->failed != ERR_OK) {
        release(s, false);
        return s->failed;
    }
    s->repeats_member = (s->avoid >> s->conn->member & 1) != 0;
    return ERR_OK;
}

enum err client_staging_guard(struct client_staging *s,
                              const uint8_t id[ID_SIZE],
                              struct Ringkeep__WriteClaim *claim)
{
    Ringkeep__Transaction m = message_of(s, TRANSACTION_GUARD, id);
    struct client_request r = { CLIENT_REQUEST_AT(s->keyring_id, TRANSACTION, m), .staging = s };
    m.claim = claim;
    return client_call_run_discard(s->client, &r);
}

/* ERR_CANCELLED if the reply says that the transaction has not taken effect. */
static enum err ask_outcome(struct client_staging *s, struct client_request *r, uint64_t *handle)
{
    enum err e = client_call_run(s->client, r);
    if (e == ERR_OK) {
        *handle = r->reply->committed;
        e = s->failed = r->reply->has_committed ? ERR_OK : ERR_CANCELLED;
    }
    message_drop(&r->arena);
    return e;
}

static enum err resolve(struct client_staging *s, Ringkeep__Transaction m, uint64_t *handle)
{
    /* It counts as sent before, so that it never gets another request id. */
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, TRANSACTION, m), .write = m.write,
                                .sent = 1, .avoid = UINT64_C(1) << s->conn->member };
    m.step = TRANSACTION_RESOLVE;
    s->failed = ERR_OK;
    const enum err e = ask_outcome(s, &r, handle);
    if (e != ERR_OK && s->failed == ERR_OK) {
        release(s, true);
        return ERR_UNKNOWN_OUTCOME;
    }
    return s->failed;
}

enum err client_staging_commit(struct client_staging *s, const uint8_t *id, uint64_t *handle)
{
    Ringkeep__Transaction m = message_of(s, TRANSACTION_COMMIT, id);
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(s->keyring_id, TRANSACTION, m), .write = &write,
                                .staging = s };
    struct ringkeep_object written;
    uint8_t request_id[ID_SIZE];
    uint64_t reported = 0;
    TRY(s->failed);
    random_fill(random_system(), request_id, ID_SIZE);
    write.request_id = wire_array(request_id, ID_SIZE);
    m.write = &write;
    enum err e = ask_outcome(s, &r, &reported);
    if (e == ERR_UNKNOWN_OUTCOME) {
        e = resolve(s, m, &reported);
    }
    TRY(e);
    release(s, false);
    if (s->client->config.stc) {
        publish_generations(s);
    }
    if (id != NULL && client_staging_find(s, id, &written)) {
        *handle = reported;
    }
    return ERR_OK;
}

static void abandon(struct client_staging *s)
{
    Ringkeep__Transaction m = message_of(s, TRANSACTION_ABORT, NULL);
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, TRANSACTION, m), .staging = s,
                                .request_ms = LIMIT_CONNECT_MS };
    const struct client_text text = client_text_save();
    if (s->failed != ERR_OK) {
        s->avoid |= UINT64_C(1) << s->conn->member;
    }
    const bool silent = s->failed == ERR_TIMEOUT;
    s->failed = ERR_OK;
    release(s, silent || client_call_run_discard(s->client, &r) != ERR_OK);
    client_text_restore(&text);
}

void client_staging_end(struct client_staging *s)
{
    if (s->conn != NULL) {
        abandon(s);
    }
    innermost = s->outer;
    buf_drop(&s->written);
    *s = (struct client_staging){ .avoid = s->avoid };
}

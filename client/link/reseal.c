/* SPDX-License-Identifier: Apache-2.0 */
/* A login's table of resealed session keys, and the requests that fill it. Callers do not report
 * when they drop a key, so an entry ends only with the login or as the least recently used. */
#include "client/link/reseal.h"

#include <stdlib.h>
#include <string.h>

#include "base/minimum.h"
#include "client.pb-c.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "proto/blob_offsets.h"
#include "proto/frame.h"
#include "proto/key/session_copy.h"
#include "proto/wire.h"

#define BUCKETS 16384u

struct resealed {
    struct resealed *next; /* in its bucket */
    struct resealed *newer, *older;
    struct buf newest; /* empty until a core has resealed the key */
    uint64_t retry_at_ms, pause_ms;
    size_t size;
    uint8_t original[]; /* the caller's blob */
};

struct client_reseals {
    struct resealed *bucket[BUCKETS];
    struct resealed *newest, *oldest;
    size_t bytes;
};

/* A request for one key, which has taken the place of the call's own. */
struct client_resealing {
    struct client_request request;
    Ringkeep__SetAttributes message;
    struct client_request *own;
    enum err result;
    char *kept_text;
};

/* -- the table -- */

static struct resealed **bucket_of(struct client_reseals *t, const uint8_t *blob)
{
    return &t->bucket[get_u64(blob + BLOB_AT_NONCE) % BUCKETS];
}

static void unlist(struct client_reseals *t, const struct resealed *k)
{
    *(k->newer != NULL ? &k->newer->older : &t->newest) = k->older;
    *(k->older != NULL ? &k->older->newer : &t->oldest) = k->newer;
}

static void list(struct client_reseals *t, struct resealed *k)
{
    k->newer = NULL;
    k->older = t->newest;
    *(t->newest != NULL ? &t->newest->newer : &t->oldest) = k;
    t->newest = k;
}

static void drop_oldest(struct client_reseals *t)
{
    struct resealed *k = t->oldest, **at = bucket_of(t, k->original);
    while (*at != k) {
        at = &(*at)->next;
    }
    *at = k->next;
    unlist(t, k);
    t->bytes -= sizeof *k + 2 * k->size;
    buf_drop(&k->newest);
    free(k);
}

void client_reseals_drop(struct client_reseals *table)
{
    while (table != NULL && table->oldest != NULL) {
        drop_oldest(table);
    }
    free(table);
}

/* Returns the entry of a caller's blob, or NULL. That counts as a use. `t` may be NULL. */
static struct resealed *find(struct client_reseals *t, struct bytes blob)
{
    struct resealed *k = t != NULL ? *bucket_of(t, blob.data) : NULL;
    while (k != NULL && !bytes_equal(bytes_of(k->original, k->size), blob)) {
        k = k->next;
    }
    if (k != NULL) {
        unlist(t, k);
        list(t, k);
    }
    return k;
}

static struct resealed *add(struct client_reseals *t, struct bytes blob)
{
    struct resealed *k = calloc(1, sizeof *k + blob.size), **bucket = bucket_of(t, blob.data);
    if (k == NULL) {
        return NULL;
    }
    t->bytes += sizeof *k + 2 * blob.size;
    while (t->bytes > LIMIT_RESEALED_BYTES && t->oldest != NULL) {
        client_debug("too many resealed session keys: the least recently used will lapse");
        drop_oldest(t);
    }
    bytes_copy(k->original, blob);
    k->size = blob.size;
    k->next = *bucket;
    *bucket = k;
    list(t, k);
    return k;
}

static struct client_login *login_of(const struct client_call *call)
{
    struct client_keyring *k = client_keyring_find(call->client, call->request->keyring_id, false);
    if (k == NULL || k->login.serial == 0) {
        return NULL;
    }
    return &k->login;
}

/* -- the keys in a message -- */

struct blobs {
    ProtobufCBinaryData *field[LIMIT_CONTAINER_OBJECTS];
    unsigned count;
    unsigned keys; /* stored ones too */
};

static void take(struct blobs *b, ProtobufCBinaryData *field)
{
    b->keys++;
    if (field->len >= BLOB_EMPTY_SIZE && b->count < LIMIT_CONTAINER_OBJECTS) {
        b->field[b->count++] = field;
    }
}

static void take_refs(struct blobs *b, uint8_t *message, const ProtobufCFieldDescriptor *f)
{
    Ringkeep__KeyRef **refs = (void *)(message + f->offset);
    size_t count = 1;
    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        memcpy(&count, message + f->quantifier_offset, sizeof count);
        memcpy((void *)&refs, message + f->offset, sizeof refs);
    }
    for (size_t i = 0; i < count && refs[i] != NULL; i++) {
        take(b, &refs[i]->blob);
    }
}

static void find_blobs(const struct client_request *r, struct blobs *out)
{
    ProtobufCMessage *m = (void *)(uintptr_t)r->message;
    out->count = out->keys = 0;
    if (m == NULL || r->keyring_id == NULL) {
        return;
    }
    if (m->descriptor == &ringkeep__set_attributes__descriptor) {
        take(out, &((Ringkeep__SetAttributes *)m)->blob);
    }
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        if (m->descriptor->fields[i].descriptor == &ringkeep__key_ref__descriptor) {
            take_refs(out, (uint8_t *)m, &m->descriptor->fields[i]);
        }
    }
}

enum err client_reseal_send(struct client_call *call, struct client_try *t, client_send_cb send)
{
    struct blobs b;
    ProtobufCBinaryData own[LIMIT_CONTAINER_OBJECTS];
    find_blobs(call->request, &b);
    const struct client_login *login = b.count > 0 ? login_of(call) : NULL;
    const unsigned count = login != NULL ? b.count : 0;
    for (unsigned i = 0; i < count; i++) {
        own[i] = *b.field[i];
        const struct resealed *k = find(login->reseals, wire_bytes(own[i]));
        if (k != NULL && k->newest.size > 0) {
            *b.field[i] = wire_data(buf_bytes(&k->newest));
        }
    }
    const enum err e = send(call, t);
    for (unsigned i = count; i > 0; i--) {
        *b.field[i - 1] = own[i - 1];
    }
    return e;
}

void client_reseal_note(struct client_call *call, enum err e)
{
    const struct client_request *r = call->request;
    struct blobs b;
    find_blobs(r, &b);
    if (e == ERR_NOTFOUND && b.keys == 1 && b.count == 1 &&
        session_copy_origin(wire_bytes(*b.field[0])) == NULL) {
        client_text_set("the session key has lapsed, because it was not used in time after an SMK "
                        "rollover: create it again");
    }
    /* A change returns a new blob anyway. */
    if (r->reply->reseal_under.len == ID_SIZE && r->type != FRAME_SET_ATTRIBUTES) {
        call->reseal.asked = true;
        call->reseal.member = r->member;
        memcpy(call->reseal.smk_id, r->reply->reseal_under.data, ID_SIZE);
    }
}

/* -- resealing -- */

/* Whether this call reseals the key. Other calls then leave it alone for a while. */
static bool reserve(struct client_call *call, struct client_login *login, struct bytes blob)
{
    struct ringkeep_client *c = call->client;
    struct resealed *k = find(login->reseals, blob);
    const uint8_t *newest = k != NULL && k->newest.size > 0 ? k->newest.data : blob.data;
    if (id_equal(newest + BLOB_AT_SMK_ID, call->reseal.smk_id) ||
        (k != NULL && c->now_ms < k->retry_at_ms)) {
        return false;
    }
    if (login->reseals == NULL) {
        login->reseals = calloc(1, sizeof *login->reseals);
    }
    if (k == NULL && login->reseals != NULL) {
        k = add(login->reseals, blob);
    }
    if (k != NULL) {
        k->retry_at_ms = c->now_ms + LIMIT_RESEAL_MS;
        c->has_reseals = true;
    }
    return k != NULL;
}

/* Only the member that has asked gets the request, because one of release 1.0.0 refuses some keys.
 */
static bool begin(struct client_call *call, ProtobufCBinaryData blob, enum err result)
{
    struct client_resealing *x = malloc(sizeof *x);
    const struct client_reseal_use use = call->reseal;
    const bool packed = call->packed;
    if (x == NULL) {
        return false;
    }
    *x = (struct client_resealing){ .message = RINGKEEP__SET_ATTRIBUTES__INIT,
                                    .own = call->request,
                                    .result = result,
                                    .kept_text = call->kept_text };
    x->message.has_blob = 1;
    x->message.blob = blob;
    x->request =
        (struct client_request){ CLIENT_REQUEST(x->own->keyring_id, SET_ATTRIBUTES, x->message),
                                 .timeout_ms = LIMIT_RESEAL_MS,
                                 .excluded = ~(UINT64_C(1) << use.member) };
    client_call_begin(call, call->client, &x->request);
    call->packed = packed;
    call->kept_text = NULL;
    call->wake_ms = call->deadline_ms;
    call->reseal = use;
    call->reseal.running = x;
    return true;
}

static bool begin_next(struct client_call *call, enum err result)
{
    struct blobs b;
    find_blobs(call->request, &b);
    struct client_login *login = b.count > 0 ? login_of(call) : NULL;
    for (unsigned i = 0; login != NULL && i < b.count; i++) {
        if (reserve(call, login, wire_bytes(*b.field[i]))) {
            return begin(call, *b.field[i], result);
        }
    }
    return false;
}

static enum err keep(struct resealed *k, const Ringkeep__Reply *reply)
{
    BUF_SCOPED blob = { 0 };
    REQUIRE(reply->n_blobs == 1 && reply->blobs[0].len >= BLOB_EMPTY_SIZE &&
                id_equal(reply->blobs[0].data + BLOB_AT_OBJECT_ID, k->original + BLOB_AT_OBJECT_ID),
            ERR_PROTOCOL);
    TRY(buf_append(&blob, wire_bytes(reply->blobs[0]), LIMIT_BLOB));
    const struct buf old = k->newest;
    k->newest = blob;
    blob = old;
    return ERR_OK;
}

/* Returns false after a failure. A core and its member's store learn of a new SMK moments apart, so
 * even a success may have to be repeated. */
static bool take_result(const struct client_call *call, enum err e)
{
    const struct client_resealing *x = call->reseal.running;
    const struct client_login *login = login_of(call);
    struct resealed *k = login != NULL ? find(login->reseals, wire_bytes(x->message.blob)) : NULL;
    if (k == NULL) {
        return false;
    }
    if (e == ERR_OK) {
        e = keep(k, x->request.reply);
    }
    client_debug("resealing a session key: %s", e == ERR_OK ? "done" : err_text(e));
    if (e == ERR_OK && id_equal(k->newest.data + BLOB_AT_SMK_ID, call->reseal.smk_id)) {
        k->pause_ms = 0;
    } else if (k->pause_ms == 0) {
        k->pause_ms = LIMIT_RESEAL_PAUSE_MS;
    } else {
        k->pause_ms = minimum(2 * k->pause_ms, LIMIT_RESEAL_PAUSE_MAX_MS);
    }
    k->retry_at_ms = call->client->now_ms + k->pause_ms;
    return e == ERR_OK;
}

void client_reseal_cancel(struct client_call *call)
{
    struct client_resealing *x = call->reseal.running;
    if (x != NULL) {
        call->request = x->own;
        call->kept_text = x->kept_text;
        call->reseal.running = NULL;
        message_drop(&x->request.arena);
        free(x);
    }
}

enum err client_reseal_step(struct client_call *call,
                            enum err e,
                            enum err (*step)(struct client_call *call))
{
    bool goes_on = call->reseal.running != NULL ||
                   ((e == ERR_OK || e == ERR_SIGNATURE_INVALID) && begin_next(call, e));
    while (goes_on) {
        const enum err resealed = step(call);
        if (resealed == CLIENT_WAITS) {
            return resealed;
        }
        e = call->reseal.running->result;
        goes_on = take_result(call, resealed);
        client_reseal_cancel(call);
        client_text_clear();
        goes_on = goes_on && begin_next(call, e);
    }
    return e;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Builds BLOB and CLONE requests, and delivers the objects of their replies. */
#include "client/transfer.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/named/restrict.h"
#include "client/route.h"

struct transfer_wire {
    Ringkeep__Transfer message;
    Ringkeep__Write write;
    struct client_ids ids;
    Ringkeep__KeyRef ref[LIMIT_CONTAINER_OBJECTS], *refs[LIMIT_CONTAINER_OBJECTS];
    uint8_t wanted[LIMIT_CONTAINER_OBJECTS][CONTAINER_WANTED]; /* filled in only for STC */
    uint8_t challenge[ID_SIZE];
    struct buf envelope;
};

void client_transfer_drop(struct client_transfer *t)
{
    message_drop(&t->request.arena);
    if (t->wire != NULL) {
        buf_drop(&t->wire->envelope);
    }
    free(t->wire);
    t->wire = NULL;
}

enum err client_transfer_begin(struct client_transfer *t,
                               struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE],
                               enum container_step step,
                               struct bytes data)
{
    TRY(client_call_real_only(c, keyring_id));
    const struct transfer_step *row = transfer_step_find(step);
    assert(row != NULL);
    client_transfer_drop(t);
    t->wire = calloc(1, sizeof *t->wire);
    if (t->wire == NULL) {
        return ERR_NOMEM;
    }
    t->client = client_route(c, keyring_id);
    ringkeep__transfer__init(&t->wire->message);
    t->wire->message.step = step;
    t->wire->message.has_data = data.size > 0;
    t->wire->message.data = wire_array(data.data, data.size);
    t->request = (struct client_request){ CLIENT_REQUEST_AT(keyring_id, BLOB, t->wire->message),
                                          .request_ms = LIMIT_REQUEST_MS };
    t->request.type = row->frame;
    t->passwords = bytes_of(NULL, 0);
    t->chosen = 0;
    return ERR_OK;
}

void client_transfer_since(struct client_transfer *t, uint64_t index)
{
    if (index < client_call_index(t->client)) {
        t->request.has_min_index = NULL;
        t->request.min_index = NULL;
        t->wire->message.has_min_index = 1;
        t->wire->message.min_index = index;
    }
}

void client_transfer_writes(struct client_transfer *t)
{
    client_ops_begin_write(t->client, &t->wire->ids, &t->wire->write);
    t->wire->message.write = t->request.write = &t->wire->write;
    t->request.request_ms = 0;
}

enum err client_transfer_objects(struct client_transfer *t,
                                 const struct ringkeep_key *objects,
                                 size_t count)
{
    size_t n = 0, size = 0;
    for (; n < count && n < LIMIT_CONTAINER_OBJECTS; n++) {
        TRY(client_ops_ref(&objects[n], &t->wire->ref[n]));
        size += t->wire->ref[n].blob.len;
        if (size > LIMIT_CONTAINER_INPUT) {
            break;
        }
        t->wire->refs[n] = &t->wire->ref[n];
    }
    t->wire->message.n_objects = t->objects = n;
    t->wire->message.objects = t->wire->refs;
    t->wire->message.wanted = wire_array(t->wire->wanted, n * CONTAINER_WANTED);
    return ERR_OK;
}

void client_transfer_choose(struct client_transfer *t, struct bytes choices)
{
    t->wire->message.has_choices = choices.size > 0;
    t->wire->message.choices = wire_data(choices);
    for (struct bytes one; container_list_next(&choices, &one);) {
        t->chosen++;
    }
}

static enum err prepare(struct client_call *call, void *arg)
{
    struct client_transfer *t = arg;
    if (t->passwords.size == 0) {
        return ERR_OK;
    }
    TRY(client_ops_envelope(call, t->request.keyring_id, t->purpose, t->passwords,
                            t->wire->challenge, &t->wire->envelope));
    t->wire->message.has_challenge = t->wire->message.has_envelope = 1;
    t->wire->message.challenge = wire_array(t->wire->challenge, ID_SIZE);
    t->wire->message.envelope = wire_array(t->wire->envelope.data, t->wire->envelope.size);
    return ERR_OK;
}

enum err client_transfer_run(struct client_transfer *t)
{
    t->request.prepare = prepare;
    t->request.arg = t;
    return client_call_run(t->client, &t->request);
}

struct bytes client_transfer_result(const struct client_transfer *t)
{
    return wire_bytes(t->request.reply->data);
}

struct delivery {
    ringkeep_object_cb *cb;
    void *arg;
    const struct ringkeep_object *sent;
    enum err error;
    bool is_behind; /* the stored key lacks the sealed state of the one sent */
};

static struct restriction state_of(const struct ringkeep_object *o)
{
    return restriction_of(bytes_of(o->attributes, o->attributes_size));
}

static void deliver(const struct delivery *d, const struct ringkeep_object *object)
{
    if (*d->cb != NULL && !(*d->cb)(d->arg, object)) {
        *d->cb = NULL;
    }
}

/* Returns true for a version of a named key. Only such an id can stand for two different keys, in
 * keyrings that rotate separately. */
static bool is_version(const struct ringkeep_object *o)
{
    struct stored_name n;
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), &n);
    return (kind == STORED_KEY || kind == STORED_PUBLIC_KEY) &&
           key_label_parse(n.name).version != 0;
}

static bool on_stored(void *arg, const struct ringkeep_object *object)
{
    struct delivery *d = arg;
    uint8_t sent[STORED_FINGERPRINT], stored[STORED_FINGERPRINT];
    stored_fingerprint(bytes_of(d->sent->attributes, d->sent->attributes_size), sent);
    stored_fingerprint(bytes_of(object->attributes, object->attributes_size), stored);
    if (is_version(d->sent) && memcmp(sent, stored, sizeof sent) != 0) {
        d->error = ERR_CONFLICT;
    } else {
        d->error = ERR_OK;
    }
    const enum stored_kind kind = stored_kind_of(
        object->object_id, bytes_of(object->attributes, object->attributes_size), NULL);
    d->is_behind = !stored_is_record(kind) && memcmp(sent, stored, sizeof sent) == 0 &&
                   restriction_is_behind(state_of(object), state_of(d->sent));
    if (d->error == ERR_OK) {
        deliver(d, object);
    }
    return false;
}

/* Looks up and delivers the stored object instead of the one sent, because the keyring may already
 * have had an object with this id. */
static enum err deliver_stored(const struct client_transfer *t, struct delivery *d)
{
    char hex[2 * ID_SIZE + 1];
    TRY((enum err)ringkeep_find_object(t->client, t->request.keyring_id, d->sent->object_id,
                                       on_stored, d));
    if (d->is_behind && !t->planned) {
        return client_restrict(t->client, t->request.keyring_id, d->sent->object_id,
                               &(struct restriction_change){ .state = state_of(d->sent) });
    }
    if (d->error == ERR_NOTFOUND) {
        client_text_set("an object was destroyed just after it was stored; repeat the call");
    } else if (d->error == ERR_CONFLICT) {
        client_text_set("conflict: the target has a different key under the id %s; copy the key by "
                        "its name with the ringkeep command, which keeps both",
                        hex_from(bytes_of(d->sent->object_id, ID_SIZE), hex));
    }
    return d->error;
}

/* Parses one result. `item` holds the core's receipt and the attributes. The blob comes from the
 * daemon, so it must match the hash in the receipt. */
static bool read_object(struct bytes item,
                        struct bytes blob,
                        uint64_t handle,
                        struct ringkeep_object *out)
{
    uint8_t hash[DIGEST_SIZE] = { 0 };
    if (blob.size > 0) {
        digest_sha256(&blob, 1, hash);
    }
    if (item.size < CONTAINER_RECEIPT ||
        memcmp(item.data + CONTAINER_RECEIPT_HASH, hash, sizeof hash) != 0) {
        return false;
    }
    *out = (struct ringkeep_object){ .handle = blob.size > 0 ? 0 : handle,
                                     .is_private = item.data[CONTAINER_RECEIPT_PRIVATE] != 0,
                                     .attributes = item.data + CONTAINER_RECEIPT,
                                     .attributes_size = item.size - CONTAINER_RECEIPT,
                                     .blob = blob.size > 0 ? blob.data : NULL,
                                     .blob_size = blob.size };
    memcpy(out->object_id, item.data, ID_SIZE);
    return true;
}

enum err client_transfer_deliver(const struct client_transfer *t,
                                 size_t count,
                                 ringkeep_object_cb *cb,
                                 void *arg)
{
    const Ringkeep__Reply *reply = t->request.reply;
    struct bytes list = client_transfer_result(t), a;
    if (t->chosen > 0) {
        count = t->chosen;
    }
    for (size_t i = 0; i < count; i++) {
        struct ringkeep_object o;
        ringkeep_object_cb none = NULL;
        struct delivery d = { cb, arg, &o, ERR_NOTFOUND, false };
        if (reply->n_objects != count || reply->n_blobs != count ||
            !container_list_next(&list, &a) ||
            !read_object(a, wire_bytes(reply->blobs[i]), reply->objects[i]->handle, &o)) {
            client_text_set("a member returned a malformed list of new objects; repeat the call");
            return ERR_PROTOCOL;
        }
        if (t->planned && o.blob == NULL) {
            d.cb = &none;
        }
        if (o.handle != 0 || o.blob != NULL || container_is_preview(t->wire->message.step)) {
            deliver(&d, &o);
            continue;
        }
        if (*d.cb != NULL || is_version(&o) || (!t->planned && restriction_is_set(state_of(&o)))) {
            TRY(deliver_stored(t, &d));
        }
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Opens channels, seals requests (see plan.h), and accepts only replies that the core sealed. */
#include "client/stc/channel.h"

#include <assert.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/denial.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/link/hedge.h"
#include "proto/key/container.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "proto/stc/handshake.h"
#include "proto/suite.h"

_Static_assert(STC_SLOTS == LIMIT_REQUESTS_PER_CONNECTION,
               "a connection's slots are the channel's");

struct client_channel {
    struct secret memory; /* the allocation that holds this struct */
    unsigned references;
    uint32_t sequence;
    struct aead *requests, *replies;
    struct buf sealed; /* the hello, then the latest request */
    struct stc_handshake handshake;
};

struct client_channel *client_stc_share(struct client_channel *channel)
{
    if (channel != NULL) {
        channel->references++;
    }
    return channel;
}

void client_stc_release(struct client_channel **channel)
{
    struct client_channel *ch = *channel;
    *channel = NULL;
    if (ch != NULL && --ch->references == 0) {
        struct secret memory = ch->memory;
        aead_close(ch->requests);
        aead_close(ch->replies);
        buf_drop(&ch->sealed);
        secret_drop(&memory);
    }
}

static enum err reject_reply(struct ringkeep_client *c, const struct client_try *t)
{
    client_mux_break(c, t->conn, ERR_PROTOCOL);
    client_text_set("%s returned a reply that its core did not send", t->conn->address);
    return ERR_STC_CHANNEL;
}

/* -- the handshake -------------------------------------------------------------------------- */

enum err client_stc_hello(struct ringkeep_client *c,
                          const struct client_login *login,
                          struct client_try *t,
                          ProtobufCBinaryData *hello)
{
    struct secret memory = { 0 };
    struct evp_pkey_st *key = tls_context_key(c->tls);
    if (c->spki.size <= 0) {
        TRY(tls_identity_spki(key, &c->spki));
    }
    TRY(secret_alloc(&memory, sizeof(struct client_channel)));
    struct client_channel *ch = (void *)memory.data;
    ch->memory = memory;
    client_stc_release(&t->channel);
    t->channel = client_stc_share(ch);
    if (c->pins.suite != SUITE_CLASSICAL && hybrid_available()) {
        ch->handshake.suite = STC_HYBRID;
    } else {
        ch->handshake.suite = STC_X25519;
    }
    memcpy(ch->handshake.ts, login->ts, ENVELOPE_TS);
    TRY(crypt_random(ch->handshake.seed, STC_SEED));
    TRY(aead_open(&ch->requests));
    TRY(aead_open(&ch->replies));
    TRY(stc_hello_make(&ch->handshake, buf_bytes(&login->ticket), buf_bytes(&c->spki), key,
                       &ch->sealed));
    *hello = wire_array(ch->sealed.data, ch->sealed.size);
    return ERR_OK;
}

enum err client_stc_accept(struct ringkeep_client *c, struct client_try *t)
{
    SECRET_SCOPED memory = { 0 };
    struct client_channel *ch = t->channel;
    TRY(secret_alloc(&memory, sizeof(struct stc_keys)));
    struct stc_keys *keys = (void *)memory.data;
    const enum err e = stc_accept_check(&ch->handshake, wire_bytes(t->slot.reply->stc), keys);
    bytes_wipe(&ch->handshake, sizeof ch->handshake);
    if (e == ERR_OK) {
        TRY(aead_key(ch->requests, keys->request));
    } else {
        TRY(reject_reply(c, t));
    }
    return aead_key(ch->replies, keys->reply);
}

/* -- requests ------------------------------------------------------------------------------- */

/* Returns the login's table of known objects, or NULL if the attempt's login has ended. */
static struct stc_known *known_of(struct ringkeep_client *c, const struct client_try *t)
{
    struct client_keyring *k = client_keyring_find(c, t->session.keyring_id, false);
    if (k != NULL && k->login.serial == t->session.serial) {
        return &k->login.known;
    }
    return NULL;
}

static void set_field(void *message, size_t field, size_t has, struct bytes value)
{
    const ProtobufCBinaryData data = wire_array(value.data, value.size);
    const protobuf_c_boolean present = value.size > 0 || field == offsetof(Ringkeep__Reply, data);
    memcpy((uint8_t *)message + field, &data, sizeof data);
    memcpy((uint8_t *)message + has, &present, sizeof present);
}

static enum err send_sealed(struct client_call *call,
                            struct client_try *t,
                            const struct stc_row *row)
{
    const ProtobufCMessage *message = call->request->message;
    const struct client_session *s = client_conn_session(t->conn, t->session.keyring_id);
    struct stc_plan plan = { .expected = &t->expected, .known = known_of(call->client, t) };
    max_align_t copy[512 / sizeof(max_align_t)];
    if (s == NULL || s->number != t->session.number || s->channel == NULL || plan.known == NULL) {
        return ERR_UNREACHABLE; /* the session ended while the request was prepared */
    }
    struct client_channel *ch = s->channel;
    if (ch->sequence == UINT32_MAX) {
        return reject_reply(call->client, t); /* an honest core forces new keys much earlier */
    }
    assert(t->channel == NULL && message->descriptor->sizeof_message <= sizeof copy);
    t->channel = client_stc_share(ch);
    memcpy(copy, message, message->descriptor->sizeof_message);
    memset(&t->expected, 0, sizeof t->expected);
    plan.request.head =
        (struct stc_head){ row->command, (uint16_t)__builtin_ctzll(~t->conn->in_flight),
                           ++ch->sequence };
    row->plan(&plan, copy);
    t->expected.head = plan.request.head;
    TRY(stc_request_seal(ch->requests, &plan.request, &ch->sealed));
    set_field(copy, row->field, row->has, buf_bytes(&ch->sealed));
    return client_try_ask(call, t, call->request->type, copy);
}

static enum err send_request(struct client_call *call, struct client_try *t)
{
    const struct client_request *r = call->request;
    const struct stc_row *row = stc_row_of(r->type);
    if (row == NULL) {
        client_text_set("the request %s cannot be sent through a secure trusted channel",
                        frame_name(r->type));
        return ERR_STC_REQUIRED;
    }
    if (row->plan != NULL && t->session.serial != 0) {
        return send_sealed(call, t, row);
    }
    REQUIRE(row->is_public, ERR_LOGIN_REQUIRED);
    return client_try_ask(call, t, r->type, r->message);
}

/* -- replies -------------------------------------------------------------------------------- */

/* Fills the reply's fields from the core's sealed sections. Fields that the daemon relayed in
 * plaintext are verified against the core's hashes instead. */
static enum err take_fields(const struct stc_expected *x,
                            const struct stc_sections *out,
                            Ringkeep__Reply *reply)
{
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        ProtobufCBinaryData now;
        if (x->field[i] == 0) {
            continue;
        }
        memcpy(&now, (uint8_t *)reply + x->field[i], sizeof now);
        if (out->kind[i] == STC_VALUE) {
            const bool continues = i > 0 && x->field[i - 1] == x->field[i];
            set_field(reply, x->field[i], x->has[i],
                      continues ? bytes_of(now.data, now.len + out->value[i].size) : out->value[i]);
        } else if (!stc_is_hash_of(out, i, wire_bytes(now))) {
            return ERR_BAD_TAG;
        }
    }
    /* Verify the blobs. The core returns those of a key pair in reverse order. */
    for (unsigned i = 0; i < reply->n_blobs && !x->unpacks; i++) {
        if (i >= x->ids || !stc_is_hash_of(out, x->ids - 1 - i, wire_bytes(reply->blobs[i]))) {
            return ERR_BAD_TAG;
        }
    }
    return ERR_OK;
}

/* Shortens a listed object's attributes and sets CKA_TRUSTED, as the daemon does without STC. The
 * result fits in the space of the sealed attributes. */
static enum err edit_listed(Ringkeep__ObjectInfo *info, struct bytes attributes)
{
    BUF_SCOPED list = { 0 };
    TRY(buf_append(&list, attributes, LIMIT_BLOB));
    TRY(template_shorten(&list));
    if (info->trusted) {
        TRY(template_put_bool(&list, CKA_TRUSTED, true));
    }
    assert(list.size <= info->attributes.len);
    memcpy(info->attributes.data, list.data, list.size);
    info->attributes.len = list.size;
    return ERR_OK;
}

static enum err take_object(const struct client_try *t,
                            struct stc_known *known,
                            Ringkeep__ObjectInfo *info)
{
    struct stc_object o;
    TRY(stc_object_open(t->channel->replies, info->object_id.data, info->attributes.data,
                        info->attributes.len, &o));
    info->generation = o.generation;
    info->is_private = o.is_private;
    if (known != NULL) {
        TRY(stc_known_add(known, info->object_id.data, info->handle, o.generation,
                          !t->expected.lists && t->slot.reply->has_stc));
    }
    if (t->expected.lists && (info->trusted || o.attributes.size > LIMIT_TEMPLATE)) {
        return edit_listed(info, o.attributes);
    }
    info->attributes = wire_array(o.attributes.data, o.attributes.size);
    return ERR_OK;
}

/* Records inserted objects from the core's receipts. client/transfer.c verifies their blobs. */
static enum err take_unpacked(const Ringkeep__Reply *reply, struct stc_known *known)
{
    struct bytes list = wire_bytes(reply->data), item;
    for (size_t i = 0; i < reply->n_objects; i++) {
        const uint64_t handle = reply->objects[i]->handle;
        if (!container_list_next(&list, &item) || item.size < CONTAINER_RECEIPT) {
            return ERR_BAD_CONTENT;
        }
        const uint64_t generation = get_u64(item.data + CONTAINER_RECEIPT_GENERATION);
        if (known != NULL && handle != 0) {
            TRY(stc_known_add(known, item.data, handle, generation, true));
        }
    }
    REQUIRE(reply->has_stc, ERR_BAD_TAG);
    return ERR_OK;
}

static enum err take_objects(struct client_call *call, const struct client_try *t)
{
    const struct stc_expected *x = &t->expected;
    const Ringkeep__Reply *reply = t->slot.reply;
    const bool writes = call->request->write != NULL;
    struct stc_known *known = NULL;
    if ((x->lists || writes || x->unpacks) && call->request->staging == NULL) {
        known = known_of(call->client, t);
    }
    if (x->unpacks) {
        return take_unpacked(reply, known);
    }
    if (!x->lists && (reply->n_objects != x->ids || reply->n_blobs != (writes ? 0 : x->ids))) {
        return ERR_BAD_CONTENT;
    }
    for (size_t i = 0; i < reply->n_objects; i++) {
        Ringkeep__ObjectInfo *info = reply->objects[i];
        if (info->object_id.len != ID_SIZE ||
            (!x->lists && memcmp(info->object_id.data, x->id[i], ID_SIZE) != 0)) {
            return ERR_BAD_CONTENT;
        }
        const bool destroyed_since = writes && info->attributes.len == 0;
        if (!destroyed_since) {
            TRY(take_object(t, known, info));
        }
    }
    return ERR_OK;
}

static enum err core_error(const struct stc_reply *inner, enum err outer)
{
    if (!client_text_set_denial(inner->error, inner->number) && inner->error != outer) {
        client_text_clear();
    }
    return inner->error;
}

/* Authenticates a reply. A daemon may always fail a request, but may report success without the
 * core's seal only for a search, or for a retried write whose outcome it remembers. */
static enum err take_reply(struct client_call *call, const struct client_try *t, enum err outer)
{
    const struct client_request *r = call->request;
    Ringkeep__Reply *reply = t->slot.reply;
    struct stc_reply inner = { .error = ERR_OK };
    const bool from_core = outer == ERR_STC_PRIVATE || outer == ERR_SIGNATURE_INVALID;
    if (outer != ERR_OK && !from_core) {
        return outer;
    }
    const bool optional =
        t->expected.lists || (r->write != NULL && r->sent > 1 && r->staging == NULL);
    enum err e = ERR_OK;
    if (reply->has_stc || !optional) {
        e = stc_reply_open(t->channel->replies, &t->expected.head, reply->stc.data, reply->stc.len,
                           &inner);
    }
    if (e == ERR_OK && inner.error != ERR_OK) {
        return core_error(&inner, outer);
    }
    if (e == ERR_OK && !from_core) {
        e = take_fields(&t->expected, &inner.out, reply);
    } else {
        e = ERR_BAD_TAG;
    }
    if (e == ERR_OK) {
        e = take_objects(call, t);
    }
    if (e == ERR_OK || e == ERR_NOMEM) {
        return e;
    }
    call->has_abandoned = true; /* the core may have executed the request */
    return reject_reply(call->client, t);
}

/* Checks a listing from before the login, which is unauthenticated. It must contain no private or
 * secret key, or the daemon could choose which key an application finds under a label. */
static enum err take_public(struct client_call *call, const struct client_try *t)
{
    for (size_t i = 0; i < t->slot.reply->n_objects; i++) {
        const Ringkeep__ObjectInfo *info = t->slot.reply->objects[i];
        uint64_t class = 0;
        if (info->is_private ||
            template_get_u64(wire_bytes(info->attributes), CKA_CLASS, &class) != ERR_OK ||
            class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY) {
            return reject_reply(call->client, t);
        }
    }
    return ERR_OK;
}

enum err client_stc_ask(struct client_call *call, struct client_try *t)
{
    if (t->slot.conn == NULL) {
        return send_request(call, t);
    }
    const enum err e = client_try_ask(call, t, t->slot.type, NULL);
    if (t->channel == NULL) {
        TRY(e);
        return take_public(call, t);
    }
    if (t->slot.done && t->slot.error == ERR_OK) {
        return take_reply(call, t, e);
    }
    return e;
}

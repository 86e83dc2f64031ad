/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps, unwraps, derives and copies keys, reveals readable values, and manages trusted keys and
 * per-key authorization data. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "base/random.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/claim.h"
#include "client/link/internal.h"
#include "client/login.h"
#include "client/ops.h"
#include "client/reveal.h"
#include "client/route.h"
#include "client/base/limits.h"
#include "proto/envelope.h"
#include "proto/key/template.h"
#include "proto/slow.h"

/* -- wrap --------------------------------------------------------------------------- */

static ProtobufCBinaryData authorization_of(const struct ringkeep_key *key, protobuf_c_boolean *has)
{
    *has = key->authorization != NULL;
    return wire_array(key->authorization, *has ? ID_SIZE : 0);
}

int ringkeep_wrap_with(struct ringkeep_client *c,
                       const uint8_t keyring_id[16],
                       const struct ringkeep_wrapping *with,
                       void *out,
                       size_t *out_size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_WRAP, .key = &with->by, .other = &with->key,
                      .wrap = { with, out, out_size });
    c = client_route(c, keyring_id);
    Ringkeep__Wrap m = RINGKEEP__WRAP__INIT;
    Ringkeep__KeyRef wrapping, wrapped;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, WRAP, m),
                                .request_ms = LIMIT_REQUEST_MS };
    TRY(client_ops_ref(&with->by, &wrapping));
    TRY(client_ops_ref(&with->key, &wrapped));
    m.wrapping = &wrapping;
    m.key = &wrapped;
    m.mechanism = with->mechanism;
    m.has_parameter = with->parameter_size > 0;
    m.parameter = wire_array(with->parameter, with->parameter_size);
    m.authorization = authorization_of(&with->by, &m.has_authorization);
    return (int)client_ops_fetch(c, &r, out, out_size);
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_wrap(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  const struct ringkeep_key *by,
                  const struct ringkeep_key *key,
                  uint64_t mechanism,
                  const void *parameter,
                  size_t parameter_size,
                  void *out,
                  size_t *out_size)
{
    const struct ringkeep_wrapping with = { *by, *key, mechanism, parameter, parameter_size };
    return ringkeep_wrap_with(c, keyring_id, &with, out, out_size);
}

/* -- unwrap, derive and copy -- */

struct creation {
    struct client_ids ids;
    Ringkeep__Write write;
    Ringkeep__KeyRef key;
};

static enum err begin_creation(struct ringkeep_client *c,
                               const struct ringkeep_key *key,
                               size_t template_size,
                               struct creation *out)
{
    if (template_size > LIMIT_TEMPLATE) {
        return ERR_TOO_LARGE;
    }
    client_ops_begin_write(c, &out->ids, &out->write);
    return client_ops_ref(key, &out->key);
}

int client_unwrap(struct ringkeep_client *c,
                  const uint8_t keyring_id[ID_SIZE],
                  const struct ringkeep_unwrapping *with,
                  struct client_claim claim)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_UNWRAP, .key = &with->by, .unwrap = with,
                      .token = with->token, .claim = claim.message, .cb = claim.cb,
                      .arg = claim.arg);
    c = client_route(c, keyring_id);
    Ringkeep__Unwrap m = RINGKEEP__UNWRAP__INIT;
    struct creation k = { 0 };
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, UNWRAP, m),
                                .write = with->token ? &k.write : NULL };
    TRY(begin_creation(c, &with->by, with->template_size, &k));
    if (with->wrapped_size > LIMIT_WRAPPED) {
        return ERR_WRAPPED_KEY;
    }
    m.key = &k.key;
    m.mechanism = with->mechanism;
    m.has_parameter = with->parameter_size > 0;
    m.parameter = wire_array(with->parameter, with->parameter_size);
    m.wrapped = wire_array(with->wrapped, with->wrapped_size);
    if (slow_unwrap(bytes_of(with->template_tlv, with->template_size), with->wrapped_size)) {
        r.min_timeout_ms = LIMIT_KEYGEN_TOTAL_MS;
    }
    m.template_ = wire_array(with->template_tlv, with->template_size);
    m.object_id = wire_array(k.ids.object, ID_SIZE);
    m.token = with->token;
    m.write = r.write;
    m.authorization = authorization_of(&with->by, &m.has_authorization);
    k.write.claim = claim.message;
    return (int)client_ops_make(c, &r, 1, k.ids.object, claim.cb, claim.arg);
}

int ringkeep_unwrap_with(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_unwrapping *with,
                         ringkeep_object_cb cb,
                         void *arg)
{
    return client_unwrap(c, keyring_id, with, (struct client_claim){ NULL, cb, arg });
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_unwrap(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_key *by,
                    uint64_t mechanism,
                    const void *parameter,
                    size_t parameter_size,
                    const void *wrapped,
                    size_t wrapped_size,
                    const void *template_tlv,
                    size_t template_size,
                    bool token,
                    ringkeep_object_cb cb,
                    void *arg)
{
    const struct ringkeep_unwrapping with = { *by,     mechanism,    parameter,    parameter_size,
                                              wrapped, wrapped_size, template_tlv, template_size,
                                              token };
    return ringkeep_unwrap_with(c, keyring_id, &with, cb, arg);
}

enum err client_ops_derive(const struct ringkeep_derivation *with,
                           const struct client_ids *ids,
                           struct Ringkeep__KeyRef *key,
                           struct Ringkeep__Write *write,
                           struct Ringkeep__Derive *m,
                           struct client_request *r)
{
    if (with->template_size > LIMIT_TEMPLATE) {
        return ERR_TOO_LARGE;
    }
    TRY(client_ops_ref(&with->base, key));
    ringkeep__derive__init(m);
    m->key = key;
    m->mechanism = with->mechanism;
    m->has_parameter = with->parameter_size > 0;
    m->parameter = wire_array(with->parameter, with->parameter_size);
    m->template_ = wire_array(with->template_tlv, with->template_size);
    m->object_id = wire_array(ids->object, ID_SIZE);
    m->token = with->token;
    m->write = with->token ? write : NULL;
    m->authorization = authorization_of(&with->base, &m->has_authorization);
    r->write = m->write;
    r->type = FRAME_DERIVE;
    r->message = m;
    r->session = &m->session;
    r->has_min_index = &m->has_min_index;
    r->min_index = &m->min_index;
    return ERR_OK;
}

int ringkeep_derive_with(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_derivation *with,
                         ringkeep_object_cb cb,
                         void *arg)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_DERIVE, .key = &with->base, .derive = with,
                      .token = with->token, .cb = cb, .arg = arg);
    c = client_route(c, keyring_id);
    Ringkeep__Derive m;
    struct creation k = { 0 };
    struct client_request r = { .keyring_id = keyring_id };
    client_ops_begin_write(c, &k.ids, &k.write);
    TRY(client_ops_derive(with, &k.ids, &k.key, &k.write, &m, &r));
    return (int)client_ops_make(c, &r, 1, k.ids.object, cb, arg);
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_derive(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_key *base,
                    uint64_t mechanism,
                    const void *parameter,
                    size_t parameter_size,
                    const void *template_tlv,
                    size_t template_size,
                    bool token,
                    ringkeep_object_cb cb,
                    void *arg)
{
    const struct ringkeep_derivation with = { *base,          mechanism,    parameter,
                                              parameter_size, template_tlv, template_size,
                                              token };
    return ringkeep_derive_with(c, keyring_id, &with, cb, arg);
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_copy(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  const struct ringkeep_key *object,
                  const void *template_tlv,
                  size_t template_size,
                  bool token,
                  ringkeep_object_cb cb,
                  void *arg)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_COPY, .key = object, .token = token,
                      .attributes = bytes_of(template_tlv, template_size), .cb = cb, .arg = arg);
    c = client_route(c, keyring_id);
    Ringkeep__Copy m = RINGKEEP__COPY__INIT;
    struct creation k = { 0 };
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, COPY, m),
                                .write = token ? &k.write : NULL };
    TRY(begin_creation(c, object, template_size, &k));
    m.key = &k.key;
    m.template_ = wire_array(template_tlv, template_size);
    m.object_id = wire_array(k.ids.object, ID_SIZE);
    m.token = token;
    m.write = r.write;
    return (int)client_ops_make(c, &r, 1, k.ids.object, cb, arg);
}

/* -- reveal ------------------------------------------------------------------------------ */

/* Copies the ticket's secret. Fails if the login with this serial number has ended. */
static enum err copy_ticket_secret(struct ringkeep_client *c,
                                   const uint8_t keyring_id[ID_SIZE],
                                   uint64_t serial,
                                   uint8_t ts[ENVELOPE_TS])
{
    enum err e = ERR_LOGIN_REQUIRED;
    client_lock(c);
    const struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    if (k != NULL && serial != 0 && k->login.serial == serial) {
        memcpy(ts, k->login.ts, ENVELOPE_TS);
        e = ERR_OK;
    }
    client_unlock(c);
    return e;
}

enum err client_reveal_open(struct ringkeep_client *c,
                            const struct client_request *r,
                            const uint8_t request_id[ID_SIZE],
                            void *out,
                            size_t *out_size)
{
    uint8_t ts[ENVELOPE_TS];
    if (!r->reply->has_data || r->reply->data.len < ENVELOPE_REVEAL_OVERHEAD) {
        return ERR_PROTOCOL;
    }
    const struct bytes sealed = wire_bytes(r->reply->data);
    const size_t size = sealed.size - ENVELOPE_REVEAL_OVERHEAD;
    const bool fits = out != NULL && size <= *out_size;
    *out_size = size;
    if (!fits) {
        return ERR_TOO_LARGE;
    }
    TRY(copy_ticket_secret(c, r->keyring_id, r->serial, ts));
    const enum err e = envelope_reveal_open(sealed, ts, request_id, out);
    bytes_wipe(ts, sizeof(ts));
    REQUIRE(e == ERR_OK, ERR_IDENTITY);
    return ERR_OK;
}

enum err client_reveal_request(const struct ringkeep_key *key,
                               uint8_t request_id[ID_SIZE],
                               Ringkeep__KeyRef *ref,
                               Ringkeep__Reveal *m,
                               struct client_request *r)
{
    ringkeep__reveal__init(m);
    *r = (struct client_request){ CLIENT_REQUEST_AT(r->keyring_id, REVEAL, *m),
                                  .request_ms = LIMIT_REQUEST_MS };
    TRY(client_ops_ref(key, ref));
    random_fill(random_system(), request_id, ID_SIZE);
    m->key = ref;
    m->type = 0x11; /* CKA_VALUE */
    m->request_id = wire_array(request_id, ID_SIZE);
    m->authorization = authorization_of(key, &m->has_authorization);
    return ERR_OK;
}

int ringkeep_reveal(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_key *key,
                    void *out,
                    size_t *out_size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_REVEAL, .key = key, .reveal = { out, out_size });
    c = client_route(c, keyring_id);
    Ringkeep__Reveal m;
    Ringkeep__KeyRef ref;
    uint8_t request_id[ID_SIZE];
    struct client_request r = { .keyring_id = keyring_id };
    TRY(client_reveal_request(key, request_id, &ref, &m, &r));
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        e = client_reveal_open(c, &r, request_id, out, out_size);
    }
    message_drop(&r.arena);
    return (int)e;
}

/* -- trusted keys ---------------------------------------------------------------------------- */

int ringkeep_trust(struct ringkeep_client *c,
                   const uint8_t keyring_id[16],
                   const uint8_t object_id[16],
                   bool trusted)
{
    c = client_route(c, keyring_id);
    Ringkeep__Trust m = RINGKEEP__TRUST__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, TRUST, m) };
    m.object_id = wire_array(object_id, ID_SIZE);
    m.trusted = trusted;
    return (int)client_call_run_discard(c, &r);
}

/* -- per-key authorization data -- */

struct sealing {
    const uint8_t *keyring_id;
    uint8_t list[ENVELOPE_KEY_PURPOSE], challenge[ID_SIZE];
    struct bytes data;
    struct buf envelope;
    ProtobufCBinaryData *to_challenge, *to_envelope; /* the message fields to fill in */
};

static enum err prepare_sealing(struct client_call *call, void *arg)
{
    struct sealing *s = arg;
    TRY(client_ops_envelope(call, s->keyring_id, bytes_of(s->list, sizeof(s->list)), s->data,
                            s->challenge, &s->envelope));
    *s->to_challenge = wire_array(s->challenge, ID_SIZE);
    *s->to_envelope = wire_array(s->envelope.data, s->envelope.size);
    return ERR_OK;
}

int ringkeep_key_assign(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        const struct ringkeep_key *key,
                        const void *data,
                        size_t size)
{
    c = client_route(c, keyring_id);
    Ringkeep__KeyAssign m = RINGKEEP__KEY_ASSIGN__INIT;
    struct client_ids ids;
    Ringkeep__Write write;
    struct sealing s = { .keyring_id = keyring_id, .data = bytes_of(data, size) };
    struct client_request r = { CLIENT_REQUEST(keyring_id, KEY_ASSIGN, m), .write = &write,
                                .prepare = prepare_sealing, .arg = &s };
    if (key->object_id == NULL) {
        return ERR_USAGE;
    }
    if (size != 0 && (size < LIMIT_KEY_SECRET_MIN || size > LIMIT_KEY_SECRET)) {
        return ERR_PIN_LENGTH;
    }
    client_ops_begin_write(c, &ids, &write);
    envelope_key_purpose(ENVELOPE_KEY_ASSIGN, key->object_id, s.list);
    s.to_challenge = &m.challenge;
    s.to_envelope = &m.envelope;
    m.object_id = wire_array(key->object_id, ID_SIZE);
    m.authorization = authorization_of(key, &m.has_authorization);
    m.write = &write;
    const enum err e = client_call_run_discard(c, &r);
    buf_drop(&s.envelope);
    if (e == ERR_OK) { /* the old data would count as a failure */
        client_authorization_forget_key(c, keyring_id, key->object_id);
    }
    return (int)e;
}

static enum err present_data(struct ringkeep_client *c, struct client_authorizing *g)
{
    Ringkeep__KeyAuthorize m = RINGKEEP__KEY_AUTHORIZE__INIT;
    struct sealing s = { .keyring_id = g->keyring_id, .data = g->secret };
    struct client_request r = { CLIENT_REQUEST_AT(g->keyring_id, KEY_AUTHORIZE, m),
                                .prepare = prepare_sealing,
                                .arg = &s,
                                .timeout_ms = g->timeout_ms,
                                .excluded = g->excluded,
                                .avoid = g->avoid };
    envelope_key_purpose(ENVELOPE_KEY_USE, g->object_id, s.list);
    s.to_challenge = &m.challenge;
    s.to_envelope = &m.envelope;
    m.object_id = wire_array(g->object_id, ID_SIZE);
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK && (!r.reply->has_data || r.reply->data.len != ID_SIZE)) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        memcpy(g->id, r.reply->data.data, ID_SIZE);
    }
    g->member = r.member;
    g->serial = r.serial;
    message_drop(&r.arena);
    buf_drop(&s.envelope);
    return e;
}

struct uses {
    bool known, once;
};

static bool take_uses(void *arg, const struct ringkeep_object *o)
{
    struct uses *u = arg;
    const enum err e = template_get_bool(bytes_of(o->attributes, o->attributes_size),
                                         CKA_ALWAYS_AUTHENTICATE, &u->once);
    u->known = e == ERR_OK || e == ERR_NOTFOUND;
    return false;
}

/* Only the key's attributes tell how many uses an authorization covers. */
static void hold_data(struct ringkeep_client *c, const struct client_authorizing *g)
{
    const struct ringkeep_filter filter = { .object_id = g->object_id, .local = true };
    struct uses u = { 0 };
    if (ringkeep_find_filtered(c, g->keyring_id, &filter, take_uses, &u) == ERR_OK && u.known) {
        client_authorization_hold(c, g, u.once);
    }
}

int ringkeep_key_authorize(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const uint8_t object_id[16],
                           const void *data,
                           size_t size,
                           uint8_t authorization[16])
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_KEY_AUTHORIZE,
                      .authorize = { object_id, bytes_of(data, size), authorization });
    c = client_route(c, keyring_id);
    struct client_authorizing g = { .present = present_data,
                                    .keyring_id = keyring_id,
                                    .object_id = object_id,
                                    .secret = bytes_of(data, size) };
    REQUIRE(size >= 1 && size <= LIMIT_KEY_SECRET, ERR_PIN_LENGTH);
    TRY(present_data(c, &g));
    hold_data(c, &g);
    memcpy(authorization, g.id, ID_SIZE);
    return ERR_OK;
}

static enum err forget_secret(void *authorization, const struct keyring_visit *k)
{
    client_authorization_forget(k->client, k->id, authorization);
    return ERR_OK;
}

void client_key_forget_secret(struct ringkeep_client *c,
                              const uint8_t keyring_id[ID_SIZE],
                              const uint8_t authorization[ID_SIZE])
{
    uint8_t handle[ID_SIZE];
    memcpy(handle, authorization, ID_SIZE);
    (void)!client_each_keyring(c, keyring_id, KEYRINGS_ALL, forget_secret, handle);
}

int ringkeep_key_release(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const uint8_t authorization[16])
{
    client_key_forget_secret(c, keyring_id, authorization);
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_KEY_RELEASE, .authorization = authorization);
    c = client_route(c, keyring_id);
    Ringkeep__KeyRelease m = RINGKEEP__KEY_RELEASE__INIT;
    struct client_request r = { CLIENT_REQUEST(keyring_id, KEY_RELEASE, m),
                                .request_ms = LIMIT_REQUEST_MS };
    m.authorization = wire_array(authorization, ID_SIZE);
    return (int)client_call_run_discard(c, &r);
}

int ringkeep_audit_note(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        const void *text,
                        size_t size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_AUDIT_NOTE, .note = bytes_of(text, size));
    c = client_route(c, keyring_id);
    Ringkeep__AuditNote m = RINGKEEP__AUDIT_NOTE__INIT;
    struct client_request r = { CLIENT_REQUEST(keyring_id, AUDIT_NOTE, m),
                                .request_ms = LIMIT_REQUEST_MS };
    if (size == 0 || size > LIMIT_AUDIT_TEXT) {
        return ERR_DATA_LENGTH;
    }
    m.text = wire_array(text, size);
    return (int)client_call_run_discard(c, &r);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Manages a keyring's roles under a superior role's login. A new password is sealed with the secret
 * of that login's ticket, so a daemon cannot set one. */
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/login.h"
#include "client/ops.h"
#include "client/route.h"
#include "client/link/internal.h"
#include "client/link/session.h"
#include "proto/envelope_purpose.h"

/* A password that accompanies the message, sealed again for each attempt. */
struct sealed_password {
    const uint8_t *keyring_id;
    unsigned command; /* ENVELOPE_SET (new password) or ENVELOPE_INIT_TOKEN (current one) */
    unsigned role;
    struct bytes password;
    ProtobufCBinaryData *to_challenge, *to_envelope; /* the message fields to fill in */
    uint8_t challenge[ID_SIZE];
    uint8_t envelope[LIMIT_PIN_ENVELOPE];
};

static enum err copy_ticket_secret(struct ringkeep_client *c,
                                   const uint8_t keyring_id[ID_SIZE],
                                   uint8_t ts[ENVELOPE_TS])
{
    client_lock(c);
    const struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    const bool in = k != NULL && k->login.serial != 0;
    if (in) {
        memcpy(ts, k->login.ts, ENVELOPE_TS);
    }
    client_unlock(c);
    REQUIRE(in, ERR_LOGIN_REQUIRED);
    return ERR_OK;
}

static enum err fill_pin(struct ringkeep_client *c,
                         const struct sealed_password *s,
                         struct envelope_pin *pin)
{
    const struct bytes none = bytes_of(NULL, 0);
    uint8_t ts[ENVELOPE_TS];
    if (s->command == ENVELOPE_INIT_TOKEN) {
        return envelope_pin_fill(s->command, s->password, none, NULL, pin);
    }
    TRY(copy_ticket_secret(c, s->keyring_id, ts));
    const enum err e = envelope_pin_fill(ENVELOPE_SET, none, s->password, ts, pin);
    bytes_wipe(ts, sizeof(ts));
    return e;
}

static enum err seal_set(struct client_call *call,
                         struct sealed_password *s,
                         const struct client_challenge *ch)
{
    struct envelope_context context = { .role = (uint8_t)s->role };
    struct envelope_pin pin = { 0 };
    uint8_t packed[ENVELOPE_PIN_CONTEXT];
    memcpy(context.cluster_id, call->client->config.cluster_id, ID_SIZE);
    memcpy(context.challenge, ch->challenge, ID_SIZE);
    memcpy(context.kr_id, s->keyring_id, ID_SIZE);
    memcpy(context.client_spki, call->client->spki_hash, X509_SPKI_HASH);
    envelope_pin_context(&context, packed);
    enum err e = fill_pin(call->client, s, &pin);
    if (e == ERR_OK) {
        e = envelope_pin_seal_to(client_challenge_key(ch), packed, &pin, s->envelope);
    }
    envelope_pin_wipe(&pin);
    return e;
}

/* Seals the password for this attempt. An envelope is valid for only one challenge of one core. */
static enum err prepare_set(struct client_call *call, void *arg)
{
    struct sealed_password *s = arg;
    CLIENT_CHALLENGE_SCOPED ch = { 0 };
    TRY(client_login_challenge(call, s->keyring_id, false, &ch));
    TRY(seal_set(call, s, &ch));
    memcpy(s->challenge, ch.challenge, ID_SIZE);
    *s->to_challenge = wire_array(s->challenge, ID_SIZE);
    *s->to_envelope = wire_array(s->envelope, envelope_pin_size(ch.hybrid));
    return ERR_OK;
}

int ringkeep_set_role(struct ringkeep_client *c,
                      const uint8_t keyring_id[16],
                      unsigned role,
                      const void *password,
                      size_t size,
                      unsigned flags)
{
    c = client_route(c, keyring_id);
    Ringkeep__RoleSet m = RINGKEEP__ROLE_SET__INIT;
    struct sealed_password s = { .keyring_id = keyring_id,
                                 .command = ENVELOPE_SET,
                                 .role = role,
                                 .to_challenge = &m.challenge,
                                 .to_envelope = &m.envelope };
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, ROLE_SET, m), .changes = true,
                                .prepare = prepare_set, .arg = &s };
    NEW_PASSWORD_SCOPED fresh = { .size = 0 };
    TRY(client_login_new(password, size, &fresh));
    s.password = bytes_of(fresh.text, fresh.size);
    m.role = role;
    m.has_end_sessions = (flags & RINGKEEP_END_SESSIONS) != 0;
    m.end_sessions = m.has_end_sessions;
    return (int)client_call_run_discard(c, &r);
}

int ringkeep_remove_role(struct ringkeep_client *c, const uint8_t keyring_id[16], unsigned role)
{
    c = client_route(c, keyring_id);
    Ringkeep__RoleRemove m = RINGKEEP__ROLE_REMOVE__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, ROLE_REMOVE, m), .changes = true };
    m.role = role;
    return (int)client_call_run_discard(c, &r);
}

int ringkeep_deactivate(struct ringkeep_client *c, const uint8_t keyring_id[16], unsigned role)
{
    c = client_route(c, keyring_id);
    Ringkeep__Deactivate m = RINGKEEP__DEACTIVATE__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, DEACTIVATE, m), .write = &write,
                                .min_timeout_ms = LIMIT_CALL_MS };
    client_ops_begin_write(c, &ids, &write);
    m.write = &write;
    m.role = role;
    return (int)client_call_run_discard(c, &r);
}

int ringkeep_init_token(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        const void *password,
                        size_t size,
                        const char *label)
{
    c = client_route(c, keyring_id);
    Ringkeep__InitToken m = RINGKEEP__INIT_TOKEN__INIT;
    struct sealed_password s = { .keyring_id = keyring_id,
                                 .command = ENVELOPE_INIT_TOKEN,
                                 .role = RINGKEEP_ROLE_KRSO,
                                 .password = bytes_of(password, size),
                                 .to_challenge = &m.challenge,
                                 .to_envelope = &m.envelope };
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, INIT_TOKEN, m), .changes = true,
                                .prepare = prepare_set, .arg = &s };
    if (size == 0 || size > LIMIT_PASSWORD) {
        return ERR_PIN_LENGTH;
    }
    m.has_challenge = 1;
    m.has_envelope = 1;
    m.label = (char *)(uintptr_t)label; /* protobuf-c only reads it */
    return (int)client_call_run_discard(c, &r);
}

int ringkeep_roles(struct ringkeep_client *c,
                   const uint8_t keyring_id[16],
                   struct ringkeep_role *out,
                   size_t capacity,
                   size_t *count)
{
    struct ringkeep_pin_bounds bounds;
    return ringkeep_roles_bounds(c, keyring_id, out, capacity, count, &bounds, 0);
}

/* Reads the password length limits and the quota from the reply. Uses the default limits if they
 * are invalid or missing. */
static void take_bounds(const Ringkeep__Reply *reply, struct ringkeep_pin_bounds *out)
{
    const bool valid = reply->has_pin_min && reply->has_pin_max && reply->pin_min > 0 &&
                       reply->pin_min <= reply->pin_max && reply->pin_max <= LIMIT_PASSWORD;
    out->min = valid ? reply->pin_min : LIMIT_PASSWORD_MIN;
    out->max = valid ? reply->pin_max : LIMIT_PASSWORD;
    out->quota = reply->quota;
    out->free = reply->quota > reply->used ? reply->quota - reply->used : 0;
}

/* Before a login, avoids opening a public session only for this request. */
static enum err attempt_roles(struct client_call *call, void *arg)
{
    struct client_request *outer = call->request;
    Ringkeep__Roles m = RINGKEEP__ROLES__INIT;
    Ringkeep__KeyringRoles direct = RINGKEEP__KEYRING_ROLES__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(outer->keyring_id, ROLES, m) };
    (void)arg;
    if (client_session_serial(call->client, outer->keyring_id) == 0) {
        direct.keyring_id = wire_array(outer->keyring_id, ID_SIZE);
        r = (struct client_request){ .type = FRAME_KEYRING_ROLES,
                                     .message = &direct,
                                     .has_min_index = &direct.has_min_index,
                                     .min_index = &direct.min_index };
    }
    r.flags = outer->flags;
    const enum err e = client_call_ask(call, &r);
    message_drop(&outer->arena);
    outer->arena = r.arena;
    outer->reply = r.reply;
    return e;
}

static bool has_role(const Ringkeep__Reply *reply, unsigned role)
{
    for (size_t i = 0; i < reply->n_roles; i++) {
        if (reply->roles[i]->role == role) {
            return true;
        }
    }
    return false;
}

/* A caller with a timeout precedes a login, and misses no role but its own. */
int ringkeep_roles_bounds(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          struct ringkeep_role *out,
                          size_t capacity,
                          size_t *count,
                          struct ringkeep_pin_bounds *bounds,
                          uint64_t timeout_ms)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_ROLES, .roles = { out, capacity, count, bounds },
                      .optional = timeout_ms != 0);
    c = client_route(c, keyring_id);
    struct client_request r = { .keyring_id = keyring_id,
                                .attempt = attempt_roles,
                                .flags = timeout_ms == 0 ? FRAME_CONFIRM : 0,
                                .timeout_ms = timeout_ms };
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK && r.flags == 0 && r.reply->n_roles > 0 &&
        !has_role(r.reply, client_user_role(c))) {
        r.flags = FRAME_CONFIRM;
        e = client_call_run(c, &r);
    }
    if (e == ERR_OK) {
        take_bounds(r.reply, bounds);
        *count = r.reply->n_roles;
        for (size_t i = 0; i < r.reply->n_roles && i < capacity; i++) {
            const Ringkeep__RoleRow *row = r.reply->roles[i];
            out[i] =
                (struct ringkeep_role){ row->role,  row->must_change, row->locked, row->resettable,
                                        row->tried, row->tries_left,  row->wait_s };
        }
    }
    message_drop(&r.arena);
    return (int)e;
}

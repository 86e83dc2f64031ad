/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches the core's challenges and seals passwords into envelopes (docs/internals/formats.md 3).
 * Passwords of core and cluster roles are sealed to the core's key AK, which this administrator has
 * pinned. Passwords of keyring roles are sealed to the cluster's login key LK, which a pinned core
 * has signed. */
#include <string.h>

#include "admin.pb-c.h"
#include "proto/wire.h"
#include "cli/admin/admin.h"
#include "proto/envelope_purpose.h"
#include "proto/role.h"
#include "proto/suite.h"
#include "proto/voucher.h"

void cli_challenge_drop(struct cli_challenge *c)
{
    buf_drop(&c->login_key);
    buf_drop(&c->identities);
    buf_drop(&c->suite_offer);
}

static enum err copy_field(const struct cli_reply *r,
                           const char *name,
                           size_t limit,
                           struct buf *out)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    buf_clear(out);
    if (f == NULL || !f->has_data) {
        return ERR_OK;
    }
    return buf_append(out, wire_bytes(f->data), limit);
}

/* `argument` may be NULL. */
static enum err fetch(struct admin_link *link,
                      Ringkeep__AdminArgument *argument,
                      struct cli_reply *r,
                      struct cli_challenge *out)
{
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    request.command = wire_text("challenge");
    request.arguments = &argument;
    request.n_arguments = argument != NULL ? 1 : 0;
    TRY(admin_link_ask(link, &request, r));
    TRY(admin_reply_bytes(&link->failure, r, "challenge", out->challenge, ID_SIZE));
    TRY(admin_reply_bytes(&link->failure, r, "ak", out->core.ak_pub, 32));
    TRY(admin_reply_bytes(&link->failure, r, "id", out->core.id_pub, 32));
    TRY(admin_reply_bytes(&link->failure, r, "core", out->core.core_id, ID_SIZE));
    memset(out->cluster_id, 0, ID_SIZE);
    const struct bytes cluster = admin_socket_data(r, "cluster");
    if (cluster.size == ID_SIZE) {
        memcpy(out->cluster_id, cluster.data, ID_SIZE);
    }
    TRY(copy_field(r, "login_key", ENVELOPE_LOGIN_KEY, &out->login_key));
    TRY(copy_field(r, "suite_offer", LIMIT_KEM_OFFER, &out->suite_offer));
    return copy_field(r, "identities", ENVELOPE_IDENTITIES_MAX, &out->identities);
}

enum err admin_challenge_get(struct admin_link *link, struct cli_challenge *out)
{
    REPLY_SCOPED r = { 0 };
    Ringkeep__AdminArgument member = RINGKEEP__ADMIN_ARGUMENT__INIT;
    if (link->challenges != NULL) {
        return admin_challenge_read(link, out);
    }
    member.name = wire_text("member");
    member.text = wire_text(link->peer);
    return fetch(link, link->peer != NULL ? &member : NULL, &r, out);
}

static enum err check_voucher(struct admin_link *link, struct cli_challenge *peer)
{
    REPLY_SCOPED r = { 0 };
    CHALLENGE_SCOPED own = { 0 };
    Ringkeep__AdminArgument question = RINGKEEP__ADMIN_ARGUMENT__INIT;
    struct voucher_text text = { .label = VOUCHER_LABEL };
    uint8_t voucher[VOUCHER_SIZE];
    TRY(crypt_init());
    TRY(hex_to(link->peer, text.question.core_id, ID_SIZE));
    TRY(crypt_random(text.question.nonce, sizeof text.question.nonce));
    memcpy(text.id_pub, peer->core.id_pub, sizeof text.id_pub);
    memcpy(text.ak_pub, peer->core.ak_pub, sizeof text.ak_pub);
    question.name = wire_text("vouch_for");
    question.has_data = 1;
    question.data = wire_data(bytes_of(&text.question, sizeof text.question));
    TRY(fetch(link, &question, &r, &own));
    TRY(admin_cores_check(link, &own.core));
    TRY(admin_reply_bytes(&link->failure, &r, "voucher", voucher, sizeof voucher));
    if (ed25519_verify(own.core.id_pub, bytes_of(&text, sizeof text), voucher) != ERR_OK) {
        return failure_set(&link->failure, ERR_IDENTITY,
                           "its core is not the one in the membership list; no password was sent");
    }
    peer->voucher = own.core;
    return ERR_OK;
}

enum err admin_challenge_checked(struct admin_link *link, struct cli_challenge *out)
{
    TRY(admin_challenge_get(link, out));
    if (link->peer != NULL) {
        return check_voucher(link, out);
    }
    return admin_cores_check(link, &out->core);
}

enum err admin_challenge_too_early(struct admin_link *link)
{
    return failure_set(
        &link->failure, ERR_SEALED,
        "this member has no login key yet: unseal it first (ringkeep cluster unseal)");
}

enum err admin_challenge_login_key(struct admin_link *link,
                                   const struct cli_challenge *c,
                                   uint8_t out[32])
{
    struct envelope_login_key l;
    uint8_t id_pub[32];
    if (envelope_login_key_parse(buf_bytes(&c->login_key), &l) != ERR_OK) {
        return admin_challenge_too_early(link);
    }
    bool known = memcmp(l.member_id, c->core.core_id, ID_SIZE) == 0;
    if (known) {
        memcpy(id_pub, c->core.id_pub, sizeof(id_pub));
    } else {
        known = admin_cores_has(link, l.member_id, id_pub);
    }
    if (!known ||
        envelope_login_key_verify(buf_bytes(&c->login_key), c->cluster_id, id_pub) != ERR_OK) {
        return failure_set(&link->failure, ERR_IDENTITY,
                           "the member's login key is not signed by a known core: to pin the other "
                           "cores, first run a command with a password on each other member");
    }
    memcpy(out, l.lk_pub, 32);
    return ERR_OK;
}

static void fill_context(const struct cli_challenge *c,
                         const struct answer_login *login,
                         const uint8_t *keyring_id,
                         struct envelope_context *out)
{
    const uint8_t *kr = c->core.core_id; /* scope of the cluster secret, HSM SO and Auditor */
    if (login->role == 3 || login->role == 4) {
        kr = c->cluster_id;
    } else if (login->role >= 5) {
        kr = keyring_id;
    }
    memset(out, 0, sizeof(*out)); /* client_spki stays zero on the local socket */
    memcpy(out->cluster_id, c->cluster_id, ID_SIZE);
    memcpy(out->challenge, c->challenge, ID_SIZE);
    memcpy(out->kr_id, kr, ID_SIZE);
    out->role = (uint8_t)login->role;
}

bool challenge_delegation(const struct answer_login *login,
                          const struct cli_password *p,
                          uint8_t out[DELEGATION_SIZE],
                          uint8_t ts[ENVELOPE_TS])
{
    if (login->set || login->change || !delegation_from_text(bytes_of(p->data, p->size), out)) {
        return false;
    }
    delegation_ts(out, ts);
    return true;
}

/* Decides whether the envelope uses the hybrid suite 2, and refuses a downgrade. A core outside any
 * cluster gets suite 2 if it offers it, because it may be about to join or restore such a cluster.
 * `cluster suite` never sends recovery shares (role 0) in suite 1. */
static enum err choose_suite(struct admin_link *link,
                             const struct cli_challenge *c,
                             unsigned role,
                             struct suite_offer *offer,
                             bool *hybrid)
{
    const struct bytes given = buf_bytes(&c->suite_offer);
    const bool valid = suite_offer_read_signed(given, c->core.id_pub, offer) == ERR_OK;
    const unsigned level = suite_offer_level(given);
    const bool raises = link->raises_suite;
    const bool early = raises || bytes_all_zero(bytes_of(c->cluster_id, ID_SIZE));
    *hybrid = false;
    if (hybrid_available()) {
        const struct known_core *pinned = link->peer != NULL ? &c->voucher : &c->core;
        TRY(admin_cores_suite(link, pinned, valid && level != SUITE_CLASSICAL, hybrid));
        *hybrid = *hybrid || level != SUITE_CLASSICAL || (early && given.size > 0);
    }
    if (*hybrid && !valid) {
        return failure_set(&link->failure, ERR_DOWNGRADE, "%s", err_text(ERR_DOWNGRADE));
    }
    if (!*hybrid && (level == SUITE_REQUIRED || (raises && role == 0))) {
        return failure_set(
            &link->failure, ERR_SUITE,
            "suite 2 is required, so no secret was sent: use OpenSSL 3.5 (Debian 13) "
            "on this host and on the member");
    }
    return ERR_OK;
}

enum err admin_challenge_seal(struct admin_link *link,
                              struct cli_challenge *c,
                              const struct answer_login *login,
                              const struct cli_password *p,
                              const struct cli_password *fresh,
                              const uint8_t ts[ENVELOPE_TS],
                              const uint8_t *keyring_id,
                              uint8_t out[LIMIT_PIN_ENVELOPE])
{
    struct envelope_context context;
    struct envelope_pin pin = { 0 };
    uint8_t packed[ENVELOPE_PIN_CONTEXT], recipient[32];
    const struct bytes none = { NULL, 0 }, secret = bytes_of(p->data, p->size);
    const struct bytes next = bytes_of(fresh->data, fresh->size);
    if (login->role >= 5) {
        TRY(admin_challenge_login_key(link, c, recipient));
        if (keyring_id == NULL) {
            return failure_set(&link->failure, ERR_USAGE, "no keyring given for the %s",
                               password_name(login));
        }
    } else {
        memcpy(recipient, c->core.ak_pub, sizeof(recipient));
    }
    struct suite_offer offer;
    bool hybrid = false;
    TRY(choose_suite(link, c, login->role, &offer, &hybrid));
    c->envelope_size = envelope_pin_size(hybrid);
    fill_context(c, login, keyring_id, &context);
    envelope_pin_context(&context, packed);
    enum err e;
    if (login->set) {
        e = envelope_pin_fill(ENVELOPE_SET, none, secret, ts, &pin);
    } else if (login->envelope != 0) {
        e = envelope_pin_fill(login->envelope, secret, next, ts, &pin);
    } else if (login->change) {
        e = envelope_pin_fill(ENVELOPE_CHANGE, secret, next, ts, &pin);
    } else {
        e = envelope_pin_fill(login->role >= ROLE_KRSO ? (unsigned)ENVELOPE_ENTER
                                                       : (unsigned)ENVELOPE_LOGIN,
                              secret, none, ts, &pin);
    }
    if (e == ERR_OK) {
        e = envelope_pin_seal_to((struct hybrid_public){ recipient, hybrid ? offer.kem : NULL },
                                 packed, &pin, out);
    }
    envelope_pin_wipe(&pin);
    if (e == ERR_OK) {
        return e;
    }
    return failure_set(&link->failure, e, "%s: cannot seal it to this member's core: %s",
                       password_name(login), err_text(e));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Gets a member's challenge, and checks its login key and member list against the client's pins. */
#include "client/login.h"

#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/syserr.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/lineage.h"
#include "client/link/pins.h"
#include "client/link/spare_challenge.h"
#include "proto/envelope_purpose.h"
#include "proto/wire.h"

/* -- pins ------------------------------------------------------------------------- */

enum err client_login_get_pins(struct ringkeep_client *c, struct envelope_pinned *out)
{
    struct envelope_pinned saved;
    enum err e = client_pins_load(c->config.state, &saved);
    /* After setuid the file may be unreadable, and after chroot the whole directory is gone. */
    if (c->have_first_pins &&
        (e == ERR_IO || (e == ERR_NOTFOUND && access(c->config.key, F_OK) != 0))) {
        saved = c->first_pins;
        e = ERR_OK;
    }
    client_lock(c);
    client_pins_raise(&c->pins, saved.suite);
    client_pins_raise(&saved, c->pins.suite);
    if (e == ERR_OK && (!c->have_pins || client_pins_older(&c->pins, &saved))) {
        c->pins = saved;
        c->have_pins = true;
    }
    const bool have = c->have_pins;
    if (have) {
        *out = c->pins;
    }
    client_unlock(c);
    if (!have && e == ERR_IO) {
        client_text_set("%s; give the file to the application's user", syserr_text(e));
        return ERR_CONFIG;
    }
    if (!have) {
        client_text_set("%s: %s; register this client again", c->config.state,
                        e == ERR_REFUSED ? "belongs to another user, or is writable by others"
                                         : syserr_text(e));
        return ERR_CONFIG;
    }
    return ERR_OK;
}

void client_login_set_pins(struct ringkeep_client *c,
                           const struct client_challenge *ch,
                           struct envelope_pinned *p)
{
    uint8_t before[CLIENT_PINS_MAX], after[CLIENT_PINS_MAX];
    client_lock(c);
    p->suite = c->pins.suite;
    client_pins_raise(p, ch->offer.level);
    if (!ch->list_trusted) {
        p->identities = c->pins.identities;
    }
    const size_t old_size = client_pins_encode(&c->pins, before);
    const size_t new_size = client_pins_encode(p, after);
    const bool same = old_size == new_size && memcmp(before, after, new_size) == 0;
    const bool changed = !same && !client_pins_older(p, &c->pins);
    if (changed) {
        c->pins = *p;
    }
    c->pins.suite = p->suite;
    client_unlock(c);
    if (changed && client_pins_save(c->config.state, p) != ERR_OK) {
        client_debug("%s: cannot be written: %s", c->config.state, syserr_text(ERR_IO));
    }
}

void client_challenge_drop(struct client_challenge *c)
{
    buf_drop(&c->identities);
}

/* -- challenge ---------------------------------------------------------------------- */

#define PROBE 32u

static Ringkeep__Challenge message_of(const uint8_t keyring_id[ID_SIZE], struct bytes probe)
{
    Ringkeep__Challenge m = RINGKEEP__CHALLENGE__INIT;
    m.keyring_id = wire_array(keyring_id, ID_SIZE);
    m.has_probe = probe.size > 0;
    m.probe = wire_data(probe);
    return m;
}

static enum err require_complete(struct client_call *call, const struct Ringkeep__Reply *reply)
{
    if (!reply->has_challenge || reply->challenge.len != ID_SIZE || !reply->has_login_key ||
        reply->login_key.len != ENVELOPE_LOGIN_KEY || !reply->has_identities) {
        client_text_set("a member returned an incomplete challenge");
        client_call_break(call);
        return ERR_PROTOCOL;
    }
    return ERR_OK;
}

static enum err ask_challenge(struct client_call *call,
                              const uint8_t keyring_id[ID_SIZE],
                              struct bytes probe,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out)
{
    const Ringkeep__Challenge m = message_of(keyring_id, probe);
    TRY(client_call_exchange(call, FRAME_CHALLENGE, &m, arena, out));
    return require_complete(call, *out);
}

/* Requests a challenge from a member that is not yet in *tried, to obtain the signatures in its
 * reply. */
static enum err ask_other(struct client_call *call,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t *tried,
                          struct message_arena **arena,
                          struct Ringkeep__Reply **reply)
{
    static const uint8_t any_probe[PROBE] = { 9 }; /* nothing is sealed to that member */
    struct client_call other;
    TRY(client_call_other(call, tried, &other));
    const enum err e = ask_challenge(&other, keyring_id, bytes_of(any_probe, PROBE), arena, reply);
    client_call_leave(&other);
    return e;
}

/* Fetches another member's signed statement of the login key. */
static enum err ask_second(struct client_call *call,
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t *tried,
                           uint8_t second[ENVELOPE_LOGIN_KEY])
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    TRY(ask_other(call, keyring_id, tried, &arena, &reply));
    memcpy(second, reply->login_key.data, ENVELOPE_LOGIN_KEY);
    return ERR_OK;
}

/* -- the list of members ------------------------------------------------------------- */

#define OTHERS_ASKED 2u /* members to ask for a second signature of the list */

/* Returns true if the member that signed the reply's login key is pinned and has also signed the
 * member list `i`. */
static bool has_signed_list(const struct client_call *call,
                            const struct envelope_pinned *pins,
                            const struct Ringkeep__Reply *reply,
                            struct bytes i,
                            struct envelope_login_key *signer)
{
    return reply->has_data &&
           envelope_login_key_parse(wire_bytes(reply->login_key), signer) == ERR_OK &&
           envelope_identities_signed(pins, call->client->config.cluster_id, i, signer->member_id,
                                      wire_bytes(reply->data)) == ERR_OK;
}

static bool is_pinned_list(const struct envelope_pinned *pins, struct bytes i)
{
    uint8_t known[ENVELOPE_IDENTITIES_MAX];
    return bytes_equal(bytes_of(known, envelope_identities_encode(&pins->identities, known)), i);
}

/* Like a login key, a changed list is accepted only if previously known members signed it. */
static bool list_is_trusted(struct client_call *call,
                            const uint8_t keyring_id[ID_SIZE],
                            const struct envelope_pinned *pins,
                            const struct Ringkeep__Reply *reply)
{
    struct envelope_login_key first, second;
    const struct bytes i = wire_bytes(reply->identities);
    uint64_t tried = 0;
    if (is_pinned_list(pins, i)) {
        return true;
    }
    bool trusted =
        has_signed_list(call, pins, reply, i, &first) && !envelope_needs_two_signers(pins);
    for (unsigned n = 0;
         n < OTHERS_ASKED && !trusted && has_signed_list(call, pins, reply, i, &first); n++) {
        MESSAGE_SCOPED *arena = NULL;
        Ringkeep__Reply *other = NULL;
        const enum err e = ask_other(call, keyring_id, &tried, &arena, &other);
        if (e == ERR_NOTFOUND) {
            return false;
        }
        trusted = e == ERR_OK && has_signed_list(call, pins, other, i, &second) &&
                  memcmp(first.member_id, second.member_id, ID_SIZE) != 0;
    }
    return trusted;
}

/* Verifies the reply's login key against the pins. If it needs a second signer, the statements in
 * `published` are tried before other members are asked. */
static enum err choose_key(struct client_call *call,
                           const uint8_t keyring_id[ID_SIZE],
                           const struct envelope_pinned *pins,
                           bool login,
                           const struct Ringkeep__Reply *reply,
                           struct bytes published,
                           struct envelope_chosen *out)
{
    uint8_t second[ENVELOPE_LOGIN_KEY];
    struct bytes more = { NULL, 0 };
    uint64_t tried = 0;
    const struct bytes l = wire_bytes(reply->login_key), i = wire_bytes(reply->identities);
    const uint8_t *cluster = call->client->config.cluster_id;
    const uint64_t now = clock_wall_s(clock_system());
    enum err e = envelope_accept_two(pins, cluster, l, more, i, login, now, out);
    for (size_t at = 0; e == ERR_WRONG_STATE && at + sizeof second <= published.size;
         at += sizeof second) {
        more = bytes_of(published.data + at, sizeof second);
        if (envelope_accept_two(pins, cluster, l, more, i, login, now, out) == ERR_OK) {
            e = ERR_OK;
        }
    }
    while (e == ERR_WRONG_STATE && client_now_ms() < call->deadline_ms) {
        const enum err asked = ask_second(call, keyring_id, &tried, second);
        if (asked == ERR_NOTFOUND) {
            return ERR_REFUSED; /* no member is left to ask */
        }
        if (asked == ERR_OK) {
            more = bytes_of(second, sizeof(second));
            e = envelope_accept_two(pins, cluster, l, more, i, login, now, out);
        }
        /* try the next member */
        if (e == ERR_REFUSED || e == ERR_BAD_TAG) {
            e = ERR_WRONG_STATE;
        }
    }
    REQUIRE(e != ERR_WRONG_STATE, ERR_REFUSED);
    return e;
}

/* Runs choose_key for a login, and advances *pins along the membership history if the cluster has
 * changed. Returns ERR_IDENTITY if the key is not trusted. */
static enum err follow_to_key(struct client_call *call,
                              const uint8_t keyring_id[ID_SIZE],
                              struct envelope_pinned *pins,
                              const struct Ringkeep__Reply *reply,
                              struct envelope_chosen *out)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *hello = NULL;
    struct envelope_login_key l;
    struct bytes published = { NULL, 0 };
    TRY(envelope_login_key_parse(wire_bytes(reply->login_key), &l));
    struct history_walk w = { .anchor = *pins, .new_key = l.lk_version != pins->lk_version };
    const bool same = !w.new_key && is_pinned_list(pins, wire_bytes(reply->identities));
    enum err fetched = ERR_NOTFOUND;
    if (!same) {
        fetched = client_lineage_fetch(call, &arena, &hello);
    }
    if (fetched != ERR_NOTFOUND) {
        TRY(fetched);
        published = wire_bytes(hello->trust->login_keys);
        client_lineage_follow(call->client, hello, &w);
        history_pins_for(&w, l.member_id, pins);
        if (client_pins_older(&w.anchor, pins) &&
            choose_key(call, keyring_id, pins, true, reply, published, out) == ERR_OK) {
            return ERR_OK;
        }
        *pins = w.anchor; /* a shorter list may require fewer signers */
    }
    if (choose_key(call, keyring_id, pins, true, reply, published, out) != ERR_OK) {
        /* Members switch keys moments apart, so a second signer may be there in the next round. */
        call->retryable = call->retryable ||
                          (fetched == ERR_OK && client_lineage_holds(call->client, hello, true));
        client_text_set("too few members that this client knows have signed the cluster's new "
                        "login key: " CLIENT_TRUST_ADVICE ", or register this client again");
        return ERR_IDENTITY;
    }
    return ERR_OK;
}

/* Pins the members that replaced the known ones in a restore, if the reply has a valid statement of
 * that succession. Otherwise the pins stay unchanged. */
static void take_successors(struct ringkeep_client *c,
                            const struct Ringkeep__Reply *reply,
                            struct envelope_pinned *pins)
{
    if (!reply->has_successors ||
        envelope_successors_take(pins, c->config.cluster_id, wire_bytes(reply->successors)) !=
            ERR_OK) {
        return;
    }
    client_lock(c);
    c->pins.identities = pins->identities;
    client_unlock(c);
}

/* Chooses the classical or the hybrid envelope suite, and refuses a downgrade from the pinned
 * level. probe_private is NULL if this OpenSSL lacks ML-KEM. */
static enum err choose_suite(unsigned pinned,
                             const uint8_t *probe_private,
                             struct bytes offer,
                             struct client_challenge *out)
{
    out->hybrid = false;
    out->offer.level = SUITE_CLASSICAL;
    if (probe_private == NULL) {
        REQUIRE(pinned != SUITE_REQUIRED, ERR_SUITE);
        return ERR_OK;
    }
    if (pinned == SUITE_CLASSICAL && suite_offer_level(offer) == SUITE_CLASSICAL) {
        return ERR_OK;
    }
    out->hybrid = true;
    REQUIRE(suite_offer_read_tagged(offer, out->key.lk_pub, probe_private, &out->offer) == ERR_OK,
            ERR_DOWNGRADE);
    return ERR_OK;
}

/* Leaves the private key empty if this OpenSSL lacks ML-KEM. */
static enum err make_probe(struct secret *private_key, uint8_t public_key[PROBE])
{
    if (!hybrid_available()) {
        return ERR_OK;
    }
    TRY(secret_alloc(private_key, PROBE));
    TRY(crypt_random(private_key->data, PROBE));
    return x25519_public(private_key->data, public_key);
}

void client_login_challenge_ahead(struct client_call *call, const uint8_t keyring_id[ID_SIZE])
{
    SECRET_SCOPED probe_private = { 0 };
    uint8_t probe[PROBE] = { 0 };
    if (client_spare_challenge_is_due(call) && make_probe(&probe_private, probe) == ERR_OK) {
        const Ringkeep__Challenge m = message_of(keyring_id, bytes_of(probe, probe_private.size));
        client_spare_challenge_ask(call, &m, &probe_private);
    }
}

enum err client_login_challenge(struct client_call *call,
                                const uint8_t keyring_id[ID_SIZE],
                                bool login,
                                struct client_challenge *out)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    struct envelope_pinned pins;
    TRY(client_login_get_pins(call->client, &pins));
    SECRET_SCOPED probe_private = { 0 };
    if (out->may_be_spare) {
        reply = client_spare_challenge_take(call, &arena, &probe_private);
    }
    out->is_spare = reply != NULL;
    if (reply != NULL) {
        TRY(require_complete(call, reply));
    } else {
        uint8_t probe[PROBE] = { 0 };
        TRY(make_probe(&probe_private, probe));
        TRY(ask_challenge(call, keyring_id, bytes_of(probe, probe_private.size), &arena, &reply));
    }
    take_successors(call->client, reply, &pins);
    client_lock(call->client);
    const bool rotated = call->client->trust.rotated; /* if so, logins outlast their login key */
    client_unlock(call->client);
    if (login || rotated) {
        TRY(follow_to_key(call, keyring_id, &pins, reply, &out->key));
    } else if (choose_key(call, keyring_id, &pins, false, reply, bytes_of(NULL, 0), &out->key) !=
               ERR_OK) {
        client_text_set("the cluster has a new login key: log in first");
        return ERR_LOGIN_REQUIRED;
    }
    TRY(choose_suite(pins.suite, probe_private.data, wire_bytes(reply->suite_offer), out));
    out->list_trusted = login && list_is_trusted(call, keyring_id, &pins, reply);
    memcpy(out->challenge, reply->challenge.data, ID_SIZE);
    buf_clear(&out->identities);
    return buf_append(&out->identities, wire_bytes(reply->identities), ENVELOPE_IDENTITIES_MAX);
}

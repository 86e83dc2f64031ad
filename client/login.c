/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of the login protocol (docs/internals/formats.md 3): challenge, envelope, reply
 * and pinned keys. The password is held in one envelope_pin that is wiped on every return. Only the
 * ticket and its secret ts are kept. */
#include "client/login.h"

#include <string.h>

#include "base/clock.h"
#include "base/random.h"
#include "base/syserr.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/link/hello.h"
#include "client/link/lineage.h"
#include "client/link/pins.h"
#include "client/link/session.h"
#include "client/route.h"
#include "client/link/internal.h"
#include "proto/envelope_purpose.h"
#include "proto/password.h"
#include "proto/policy.h"

#define MINOR_OF_STC 4u

/* -- pins ------------------------------------------------------------------------- */

/* Returns the pinned keys from memory or from the state file, whichever are newer. Another process
 * may have updated the file. */
static enum err get_pins(struct ringkeep_client *c, struct envelope_pinned *out)
{
    struct envelope_pinned saved;
    const enum err e = client_pins_load(c->config.state, &saved);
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
    if (!have) {
        client_text_set("%s: %s; register this client again", c->config.state,
                        e == ERR_REFUSED ? "belongs to another user, or is writable by others"
                                         : syserr_text(e));
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* Pins and saves the keys of a verified login, unless they are older than the current pins. An
 * untrusted member list does not replace the pinned list. */
static void set_pins(struct ringkeep_client *c,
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

static enum err ask_challenge(struct client_call *call,
                              const uint8_t keyring_id[ID_SIZE],
                              const uint8_t *probe,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out)
{
    Ringkeep__Challenge m = RINGKEEP__CHALLENGE__INIT;
    Ringkeep__Reply *reply = NULL;
    m.keyring_id = wire_array(keyring_id, ID_SIZE);
    m.has_probe = probe != NULL;
    m.probe = wire_array(probe, probe != NULL ? 32 : 0);
    TRY(client_call_exchange(call, FRAME_CHALLENGE, &m, arena, &reply));
    if (!reply->has_challenge || reply->challenge.len != ID_SIZE || !reply->has_login_key ||
        reply->login_key.len != ENVELOPE_LOGIN_KEY || !reply->has_identities) {
        client_text_set("a member returned an incomplete challenge");
        client_call_break(call);
        return ERR_PROTOCOL;
    }
    *out = reply;
    return ERR_OK;
}

/* Requests a challenge from a member that is not yet in *tried, to obtain the signatures in its
 * reply. */
static enum err ask_other(struct client_call *call,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t *tried,
                          struct message_arena **arena,
                          struct Ringkeep__Reply **reply)
{
    static const uint8_t any_probe[32] = { 9 }; /* nothing is sealed to that member */
    struct client_call other;
    TRY(client_call_other(call, tried, &other));
    const enum err e = ask_challenge(&other, keyring_id, any_probe, arena, reply);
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

enum err client_login_challenge(struct client_call *call,
                                const uint8_t keyring_id[ID_SIZE],
                                bool login,
                                struct client_challenge *out)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    struct envelope_pinned pins;
    TRY(get_pins(call->client, &pins));
    SECRET_SCOPED probe_private = { 0 };
    uint8_t probe[32];
    if (hybrid_available()) {
        TRY(secret_alloc(&probe_private, sizeof probe));
        TRY(crypt_random(probe_private.data, sizeof probe));
        TRY(x25519_public(probe_private.data, probe));
    }
    const uint8_t *own_probe = probe_private.data != NULL ? probe : NULL;
    TRY(ask_challenge(call, keyring_id, own_probe, &arena, &reply));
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
    /* With STC, never send an unnamed purpose: a daemon could relay it as a login without STC. */
    out->has_purposes = call->client->config.stc ||
                        (reply->has_data && reply->data.len == ENVELOPE_IDENTITIES_SIGNATURE);
    memcpy(out->challenge, reply->challenge.data, ID_SIZE);
    buf_clear(&out->identities);
    return buf_append(&out->identities, wire_bytes(reply->identities), ENVELOPE_IDENTITIES_MAX);
}

/* -- login and change ----------------------------------------------------------------- */

struct attempt {
    const uint8_t *keyring_id;
    unsigned role;
    struct bytes password, new_password;
    const uint8_t *object_id; /* the key to authorize, or NULL for a login */
    bool change;
    bool end_sessions;
    bool hybrid;          /* result of client_login_probe */
    bool outcome_unknown; /* an earlier attempt may have changed the password */
    bool logged_out;      /* the change ended the existing logins */
    uint64_t serial;      /* of the new login; 0 until it has succeeded */
};

/* The secrets and buffers of one password exchange, grouped so that they are wiped together. */
struct sealed {
    struct envelope_pin pin;
    uint8_t envelope[LIMIT_PIN_ENVELOPE];
    uint8_t request_id[ID_SIZE];
};

WIPE_FUNCTION(sealed_wipe, struct sealed)
#define SEALED_SCOPED __attribute__((cleanup(sealed_wipe))) struct sealed

/* Fills in the envelope's plaintext with the password and its purpose. Cores of release 1 do not
 * distinguish logins from key authorizations, and get ENVELOPE_LOGIN for both. */
static enum err fill_pin(const struct attempt *a,
                         const struct client_challenge *ch,
                         struct envelope_pin *out)
{
    if (a->change) {
        return envelope_pin_fill(ENVELOPE_CHANGE, a->password, a->new_password, NULL, out);
    }
    if (a->object_id != NULL && ch->has_purposes) {
        return envelope_pin_fill(ENVELOPE_USE, a->password, bytes_of(a->object_id, ID_SIZE), NULL,
                                 out);
    }
    return envelope_pin_fill(ch->has_purposes ? (unsigned)ENVELOPE_ENTER : (unsigned)ENVELOPE_LOGIN,
                             a->password, bytes_of(NULL, 0), NULL, out);
}

static enum err seal_password(const struct client_call *call,
                              const struct attempt *a,
                              const struct client_challenge *ch,
                              struct sealed *s)
{
    struct envelope_context context = { 0 };
    uint8_t packed[ENVELOPE_PIN_CONTEXT];
    memcpy(context.cluster_id, call->client->config.cluster_id, ID_SIZE);
    memcpy(context.challenge, ch->challenge, ID_SIZE);
    memcpy(context.kr_id, a->keyring_id, ID_SIZE);
    memcpy(context.client_spki, call->client->spki_hash, X509_SPKI_HASH);
    context.role = (uint8_t)a->role;
    envelope_pin_context(&context, packed);
    random_fill(random_system(), s->request_id, ID_SIZE);
    TRY(fill_pin(a, ch, &s->pin));
    if (call->client->config.stc && !a->change) {
        if (call->first.conn->minor < MINOR_OF_STC) {
            client_text_set("stc = yes requires release 0.4.0 or later on every member");
            return ERR_RELEASE;
        }
        if (a->object_id == NULL) {
            s->pin.command = (uint8_t)ENVELOPE_ENTER_STC;
        }
    }
    return envelope_pin_seal_to(client_challenge_key(ch), packed, &s->pin, s->envelope);
}

static enum err keep_ticket(struct ringkeep_client *c,
                            struct attempt *a,
                            struct bytes ticket,
                            const uint8_t *ts)
{
    struct buf copy = { 0 };
    TRY(buf_append(&copy, ticket, CLIENT_TICKET));
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, a->keyring_id, true);
    if (k != NULL) {
        client_login_forget(&k->login);
        a->serial = k->login.serial = ++c->next_serial;
        k->login.got_ms = clock_boot_ms(clock_system());
        k->login.refresh_at_ms = k->login.got_ms + CLIENT_REFRESH_MS;
        k->login.role = a->role;
        c->epoch_has_login = true;
        k->login.ticket = copy;
        memcpy(k->login.ts, ts, ENVELOPE_TS);
    }
    client_unlock(c);
    if (k == NULL) {
        buf_drop(&copy);
        return ERR_NOMEM;
    }
    return ERR_OK;
}

enum err client_login_adopt(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            unsigned role,
                            struct bytes login)
{
    struct attempt a = { .keyring_id = keyring_id, .role = role };
    if (login.size <= ENVELOPE_TS) {
        return ERR_MALFORMED;
    }
    if (client_route(c, keyring_id)->config.stc) { /* the channel uses the pinned suite */
        struct envelope_pinned pins;
        TRY(get_pins(client_route(c, keyring_id), &pins));
    }
    return keep_ticket(client_route(c, keyring_id), &a,
                       bytes_of(login.data + ENVELOPE_TS, login.size - ENVELOPE_TS), login.data);
}

/* Verifies that the reply comes from a core that opened the envelope and so knows its secret ts.
 * Only then are the keys pinned and the ticket kept. */
static enum err take_reply(struct client_call *call,
                           struct attempt *a,
                           const struct client_challenge *ch,
                           const struct sealed *s,
                           const struct Ringkeep__Reply *reply)
{
    struct envelope_pinned pins;
    if (!reply->has_login_reply || (!a->change && !reply->has_ticket)) {
        client_call_break(call);
        return ERR_PROTOCOL;
    }
    const enum err e =
        envelope_login_reply_open(wire_bytes(reply->login_reply), s->pin.ts, s->request_id,
                                  &ch->key, buf_bytes(&ch->identities), &pins);
    if (e != ERR_OK) {
        client_text_set(
            "the login reply does not match the member's challenge, so the login was discarded");
        return ERR_IDENTITY;
    }
    set_pins(call->client, ch, &pins);
    if (a->change) {
        return ERR_OK;
    }
    return keep_ticket(call->client, a, wire_bytes(reply->ticket), s->pin.ts);
}

static enum err exchange_password(struct client_call *call, struct attempt *a)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    SEALED_SCOPED s = { 0 };
    CLIENT_CHALLENGE_SCOPED ch = { 0 };
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    TRY(client_login_challenge(call, a->keyring_id, true, &ch));
    TRY(seal_password(call, a, &ch, &s));
    m.keyring_id = wire_array(a->keyring_id, ID_SIZE);
    m.role = a->role;
    m.challenge = wire_array(ch.challenge, ID_SIZE);
    m.envelope = wire_array(s.envelope, envelope_pin_size(ch.hybrid));
    m.request_id = wire_array(s.request_id, ID_SIZE);
    m.min_index = client_call_index(call->client);
    m.has_min_index = m.min_index != 0;
    m.has_end_sessions = a->change && a->end_sessions;
    m.end_sessions = m.has_end_sessions;
    /* An STC session needs a handshake that includes the ticket. */
    m.has_open = m.open = !a->change && !call->client->config.stc &&
                          call->first.conn->minor >= CLIENT_MINOR_OF_SHORTCUTS;
    const unsigned frame = a->change ? FRAME_PASSWORD : FRAME_LOGIN;
    TRY(client_call_exchange(call, frame, &m, &arena, &reply));
    a->logged_out = reply->has_logged_out && reply->logged_out;
    const enum err e = take_reply(call, a, &ch, &s, reply);
    client_session_adopt(call, a->keyring_id, a->serial, reply);
    return e;
}

/* Logs in at one member. Retries once after ERR_IDENTITY, because the member list may have changed
 * between challenge and reply. */
static enum err attempt_login(struct client_call *call, void *arg)
{
    const enum err e = exchange_password(call, arg);
    if (e != ERR_IDENTITY) {
        return e;
    }
    return exchange_password(call, arg);
}

static enum err attempt_probe(struct client_call *call, void *arg)
{
    struct attempt *a = arg;
    CLIENT_CHALLENGE_SCOPED ch = { 0 };
    TRY(client_login_challenge(call, a->keyring_id, true, &ch));
    a->hybrid = ch.hybrid;
    return ERR_OK;
}

enum err client_login_probe(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            bool *hybrid)
{
    if (client_is_virtual(c, keyring_id)) {
        return ERR_OK;
    }
    struct attempt a = { .keyring_id = keyring_id };
    struct client_request r = { .attempt = attempt_probe, .arg = &a };
    TRY(client_call_run(client_route(c, keyring_id), &r));
    *hybrid = a.hybrid;
    return ERR_OK;
}

/* Changes the password at one member. An earlier attempt whose reply was lost may have succeeded,
 * so a refusal of the old password is then followed by a login with the new one. */
static enum err attempt_change(struct client_call *call, void *arg)
{
    struct attempt *a = arg;
    enum err e = exchange_password(call, a);
    if (e == ERR_IDENTITY) { /* see attempt_login */
        a->outcome_unknown = true;
        e = exchange_password(call, a);
    }
    if (e == ERR_PIN_INCORRECT && a->outcome_unknown) {
        struct attempt check = *a;
        check.change = false;
        check.password = a->new_password;
        check.new_password = bytes_of(NULL, 0);
        return exchange_password(call, &check);
    }
    const bool lost = call->lost;
    a->outcome_unknown = a->outcome_unknown || lost || e == ERR_UNKNOWN_OUTCOME ||
                         e == ERR_TIMEOUT || e == ERR_IDENTITY;
    return e;
}

/* -- context-specific login, for one use of one key -- */

struct context {
    struct attempt attempt;
    struct client_challenge challenge;
    struct sealed sealed;
    Ringkeep__Login *message;
};
static void context_drop(struct context *x)
{
    client_challenge_drop(&x->challenge);
    sealed_wipe(&x->sealed);
}
#define CONTEXT_SCOPED __attribute__((cleanup(context_drop))) struct context

static enum err prepare_context(struct client_call *call, void *arg)
{
    struct context *x = arg;
    TRY(client_login_challenge(call, x->attempt.keyring_id, true, &x->challenge));
    TRY(seal_password(call, &x->attempt, &x->challenge, &x->sealed));
    x->message->challenge = wire_array(x->challenge.challenge, ID_SIZE);
    x->message->envelope = wire_array(x->sealed.envelope, envelope_pin_size(x->challenge.hybrid));
    x->message->request_id = wire_array(x->sealed.request_id, ID_SIZE);
    return ERR_OK;
}

/* Verifies the reply as take_reply does, and returns the authorization in it. */
static enum err take_context(struct ringkeep_client *c,
                             const struct context *x,
                             const struct Ringkeep__Reply *reply,
                             uint8_t authorization[ID_SIZE])
{
    struct envelope_pinned pins;
    if (!reply->has_login_reply || !reply->has_data || reply->data.len != ID_SIZE) {
        return ERR_PROTOCOL;
    }
    REQUIRE(envelope_login_reply_open(wire_bytes(reply->login_reply), x->sealed.pin.ts,
                                      x->sealed.request_id, &x->challenge.key,
                                      buf_bytes(&x->challenge.identities), &pins) == ERR_OK,
            ERR_IDENTITY);
    set_pins(c, &x->challenge, &pins);
    memcpy(authorization, reply->data.data, ID_SIZE);
    return ERR_OK;
}

int ringkeep_context_login(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const uint8_t object_id[16],
                           const void *password,
                           size_t size,
                           uint8_t authorization[16])
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_CONTEXT_LOGIN, .with = object_id,
                      .data = bytes_of(password, size), .out = authorization);
    c = client_route(c, keyring_id);
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    CONTEXT_SCOPED x = { .message = &m };
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, CONTEXT, m),
                                .prepare = prepare_context, .arg = &x };
    if (size < 1 || size > LIMIT_PASSWORD) {
        return ERR_PIN_LENGTH;
    }
    x.attempt.keyring_id = keyring_id;
    x.attempt.role = ringkeep_login_role(c, keyring_id);
    x.attempt.password = bytes_of(password, size);
    x.attempt.object_id = object_id;
    m.keyring_id = wire_array(keyring_id, ID_SIZE);
    m.role = x.attempt.role;
    m.has_session = 1;
    m.has_object_id = 1;
    m.object_id = wire_array(object_id, ID_SIZE);
    enum err e = ERR_LOGIN_REQUIRED;
    if (x.attempt.role != 0) {
        e = client_call_run(c, &r);
    }
    if (e == ERR_OK) {
        e = take_context(c, &x, r.reply, authorization);
    }
    message_drop(&r.arena);
    return (int)e;
}

void client_login_new_wipe(struct client_new_password *p)
{
    bytes_wipe(p, sizeof(*p));
}

enum err client_login_new(const void *given, size_t size, struct client_new_password *out)
{
    out->size = password_text(bytes_of(given, size), out->text);
    if (out->size < LIMIT_PASSWORD_MIN) {
        return ERR_PIN_LENGTH;
    }
    if (password_check(bytes_of(out->text, out->size)) != ERR_OK) {
        client_text_set("a new password must not contain control or invisible characters");
        return ERR_REFUSED;
    }
    return ERR_OK;
}

static bool size_ok(size_t size)
{
    return size >= 1 && size <= LIMIT_PASSWORD;
}

int ringkeep_login(struct ringkeep_client *c,
                   const uint8_t keyring_id[16],
                   unsigned role,
                   const void *password,
                   size_t size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGIN, .number = role,
                      .data = bytes_of(password, size));
    c = client_route(c, keyring_id);
    struct attempt a = { .keyring_id = keyring_id,
                         .role = role,
                         .password = bytes_of(password, size) };
    struct client_request r = { .attempt = attempt_login, .arg = &a };
    if (!size_ok(size)) {
        return ERR_PIN_LENGTH;
    }
    return (int)client_call_run(c, &r);
}

/* Logs in again if a password change ended the caller's login unasked. That happens when an empty
 * keyring gets a new key with its new password, which invalidates its tickets. If this login fails,
 * the next request reports it. */
static void stay_logged_in(struct ringkeep_client *c, const struct attempt *a)
{
    if (a->logged_out && !a->end_sessions && ringkeep_login_role(c, a->keyring_id) == a->role) {
        (void)!ringkeep_login(c, a->keyring_id, a->role, a->new_password.data,
                              a->new_password.size);
    }
}

int ringkeep_change_password(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             unsigned role,
                             const void *old_password,
                             size_t old_size,
                             const void *new_password,
                             size_t new_size,
                             unsigned flags)
{
    TRY(client_call_real_only(c, keyring_id));
    c = client_route(c, keyring_id);
    struct attempt a = { .keyring_id = keyring_id,
                         .role = role,
                         .change = true,
                         .end_sessions = (flags & RINGKEEP_END_SESSIONS) != 0,
                         .password = bytes_of(old_password, old_size) };
    struct client_request r = { .attempt = attempt_change, .arg = &a, .changes = true };
    NEW_PASSWORD_SCOPED fresh = { .size = 0 };
    TRY(client_login_new(new_password, new_size, &fresh));
    if (!size_ok(old_size)) {
        return ERR_PIN_LENGTH;
    }
    a.new_password = bytes_of(fresh.text, fresh.size);
    const enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        stay_logged_in(c, &a);
    }
    return (int)e;
}

int ringkeep_logout(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGOUT);
    c = client_route(c, keyring_id);
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    const bool was = k != NULL && k->login.serial != 0;
    if (was) {
        client_login_forget(&k->login);
        client_catalogue_drop(k->catalogue);
        k->catalogue = NULL;
        client_session_logout(c, keyring_id);
    }
    client_unlock(c);
    if (was) {
        return ERR_OK;
    }
    return ERR_LOGIN_REQUIRED;
}

unsigned ringkeep_login_role(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    if (client_is_virtual(c, keyring_id)) {
        return (unsigned)VIRTUAL_CALL(c, keyring_id, VIRTUAL_LOGIN_ROLE);
    }
    c = client_route(c, keyring_id);
    client_lock(c);
    const struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    const unsigned role = k == NULL || k->login.serial == 0 ? 0 : k->login.role;
    client_unlock(c);
    return role;
}

bool ringkeep_logged_in(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGIN_ROLE);
    c = client_route(c, keyring_id);
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    bool in = k != NULL && k->login.serial != 0;
    const uint64_t max_age_ms =
        (uint64_t)3600000 * policy_find(POLICY_OF_KEYRING, POLICY_TICKET_HOURS)->max;
    if (in && clock_boot_ms(clock_system()) - k->login.got_ms >= max_age_ms) {
        client_login_forget(&k->login);
        in = false;
    }
    client_unlock(c);
    return in;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of the login protocol (docs/internals/formats.md 3): envelope, reply
 * and ticket. The password is held in one envelope_pin that is wiped on every return. Only the
 * ticket and its secret ts are kept, unless the login has a password source
 * (client/link/relogin.h). */
#include "client/login.h"

#include <string.h>

#include "base/clock.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "client/link/pool.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/link/session.h"
#include "client/route.h"
#include "client/link/internal.h"
#include "client/use_notes.h"
#include "proto/envelope_purpose.h"
#include "proto/password.h"
#include "proto/policy.h"
#include "proto/version.h"

/* -- login and change ----------------------------------------------------------------- */

struct attempt {
    const uint8_t *keyring_id;
    unsigned role;
    struct bytes password, new_password;
    struct client_source source;
    const uint8_t *object_id; /* the key to authorize, or NULL for a login */
    bool change;
    bool end_sessions;
    bool hybrid;          /* result of client_login_probe */
    bool outcome_unknown; /* an earlier attempt may have changed the password */
    bool logged_out;      /* the change ended the existing logins */
    uint64_t serial;      /* of the new login; 0 until it has succeeded */
    uint64_t repeats;     /* id of the login that this one repeats or completes, or 0 */
    const uint8_t *ts;    /* that login's secret, or NULL */
    bool spare;           /* a spare challenge is allowed; afterwards, one was used */
    bool may_relogin;     /* the reply allows the client to keep the password */
    struct client_rotation repeated, accepted;
};

/* The secrets and buffers of one password exchange, grouped so that they are wiped together. */
struct sealed {
    struct envelope_pin pin;
    uint8_t envelope[LIMIT_PIN_ENVELOPE];
    uint8_t request_id[ID_SIZE];
};

WIPE_FUNCTION(sealed_wipe, struct sealed)
#define SEALED_SCOPED __attribute__((cleanup(sealed_wipe))) struct sealed

/* Fills in the envelope's plaintext with the password and its purpose. Nothing that the daemon says
 * affects the purpose, so it cannot spend the password on another. */
static enum err fill_pin(const struct attempt *a, bool stc, struct envelope_pin *out)
{
    if (a->change) {
        return envelope_pin_fill(ENVELOPE_CHANGE, a->password, a->new_password, NULL, out);
    }
    if (a->object_id != NULL) {
        return envelope_pin_fill(ENVELOPE_USE, a->password, bytes_of(a->object_id, ID_SIZE), NULL,
                                 out);
    }
    return envelope_pin_fill(stc ? ENVELOPE_ENTER_STC : ENVELOPE_ENTER, a->password,
                             bytes_of(NULL, 0), a->ts, out);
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
    TRY(fill_pin(a, call->client->config.stc, &s->pin));
    return envelope_pin_seal_to(client_challenge_key(ch), packed, &s->pin, s->envelope);
}

static enum err log_in_again(struct ringkeep_client *c, const struct client_presentation *p);

/* With the lock: replaces the keyring's login by one that has no ticket yet. */
static void begin_login(struct ringkeep_client *c,
                        struct client_login *login,
                        const struct attempt *a)
{
    (void)client_relogin_event(c, login, ON_LOGOUT);
    login->role = a->role;
    login->relogin = (struct client_relogin){ .machine.source = a->source.kind,
                                              .source = a->source,
                                              .id = ++c->next_serial,
                                              .run = log_in_again };
    client_relogin_keep(&login->relogin, a->password);
}

/* With the lock: exchanges *ticket for the login's old one. */
static enum err install_ticket(struct ringkeep_client *c,
                               struct attempt *a,
                               struct buf *ticket,
                               const uint8_t *ts)
{
    struct client_keyring *k = client_keyring_find(c, a->keyring_id, true);
    REQUIRE(k != NULL, ERR_NOMEM);
    if (a->repeats == 0) {
        begin_login(c, &k->login, a);
    }
    /* A repetition must not undo a logout that another thread has made meanwhile. */
    REQUIRE(a->repeats == 0 || a->repeats == k->login.relogin.id, ERR_LOGIN_REQUIRED);
    TRY(client_relogin_accept(c, k, a->may_relogin));
    if (k->login.relogin.password.size > 0) {
        k->login.relogin.rotation = a->accepted;
    }
    const struct buf old = k->login.ticket;
    k->login.ticket = *ticket;
    *ticket = old;
    memcpy(k->login.ts, ts, ENVELOPE_TS);
    a->serial = k->login.serial;
    k->login.got_ms = clock_boot_ms(clock_system());
    k->login.refresh_at_ms = client_trust_refresh_at(&c->trust, k->login.got_ms);
    c->epoch_has_login = true;
    return ERR_OK;
}

static enum err keep_ticket(struct ringkeep_client *c,
                            struct attempt *a,
                            struct bytes ticket,
                            const uint8_t *ts)
{
    BUF_SCOPED copy = { 0 };
    TRY(buf_append(&copy, ticket, CLIENT_TICKET));
    client_lock(c);
    const enum err e = install_ticket(c, a, &copy, ts);
    client_unlock(c);
    return e;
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
        TRY(client_login_get_pins(client_route(c, keyring_id), &pins));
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
    if (!reply->has_login_reply || (!a->change && reply->ticket.len == 0)) {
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
    client_login_set_pins(call->client, ch, &pins);
    if (a->change) {
        return ERR_OK;
    }
    a->may_relogin = reply->may_relogin;
    a->accepted = (struct client_rotation){ reply->has_rotation, reply->rotation };
    return keep_ticket(call->client, a, wire_bytes(reply->ticket), s->pin.ts);
}

static enum err exchange_password(struct client_call *call, struct attempt *a)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    SEALED_SCOPED s = { 0 };
    CLIENT_CHALLENGE_SCOPED ch = { .may_be_spare = a->spare };
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    const enum err challenged = client_login_challenge(call, a->keyring_id, true, &ch);
    a->spare = ch.is_spare;
    TRY(challenged);
    TRY(seal_password(call, a, &ch, &s));
    if (ch.may_be_spare) {
        client_login_challenge_ahead(call, a->keyring_id);
    }
    m.keyring_id = wire_array(a->keyring_id, ID_SIZE);
    m.role = a->role;
    m.challenge = wire_array(ch.challenge, ID_SIZE);
    m.envelope = wire_array(s.envelope, envelope_pin_size(ch.hybrid));
    m.request_id = wire_array(s.request_id, ID_SIZE);
    m.min_index = client_call_index(call->client);
    m.has_min_index = m.min_index != 0;
    m.has_end_sessions = a->change && a->end_sessions;
    m.end_sessions = m.has_end_sessions;
    m.has_rotation = a->repeated.known && call->first.conn->minor >= MINOR_OF_ROTATIONS;
    m.rotation = a->repeated.count;
    /* An STC session needs a handshake that includes the ticket. */
    m.has_open = m.open = !a->change && !call->client->config.stc;
    const unsigned frame = a->change ? FRAME_PASSWORD : FRAME_LOGIN;
    TRY(client_call_exchange(call, frame, &m, &arena, &reply));
    a->logged_out = reply->has_logged_out && reply->logged_out;
    const enum err e = take_reply(call, a, &ch, &s, reply);
    client_session_adopt(call, a->keyring_id, a->serial, reply);
    return e;
}

/* A core that has restarted, or changed its login key or suite, refuses an earlier challenge before
 * it looks at the password. */
static bool may_mean_outdated(enum err e)
{
    return e == ERR_REFUSED || e == ERR_BAD_TAG || e == ERR_SUITE || e == ERR_DOWNGRADE;
}

/* Logs in at one member. Retries once after an outdated spare challenge, and after ERR_IDENTITY,
 * because the member list may have changed between challenge and reply. */
static enum err attempt_login(struct client_call *call, void *arg)
{
    struct attempt *a = arg;
    a->spare = true;
    const enum err e = exchange_password(call, a);
    if (e != ERR_IDENTITY && !(a->spare && may_mean_outdated(e))) {
        return e;
    }
    a->spare = false;
    return exchange_password(call, a);
}

static enum err run_login(struct ringkeep_client *c, struct attempt *a, uint64_t timeout_ms)
{
    struct client_request r = { .attempt = attempt_login, .arg = a, .timeout_ms = timeout_ms };
    TRY(client_call_run(c, &r));
    if (a->ts == NULL) { /* this may be the cluster's first answer */
        client_lock(c);
        client_pool_resolve_all(c);
        client_unlock(c);
        client_confirm_slots(c);
    }
    return ERR_OK;
}

static enum err log_in_again(struct ringkeep_client *c, const struct client_presentation *p)
{
    struct attempt a = { .keyring_id = p->keyring->id,
                         .role = p->role,
                         .password = secret_bytes(&p->password),
                         .repeats = p->id,
                         .ts = p->ts.data,
                         .repeated = p->rotation };
    GROUP_TIMEOUT(LIMIT_REQUEST_MS); /* a password check takes longer than a signature */
    return run_login(c, &a, p->timeout_ms);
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
    client_login_set_pins(c, &x->challenge, &pins);
    memcpy(authorization, reply->data.data, ID_SIZE);
    return ERR_OK;
}

static enum err present_password(struct ringkeep_client *c, struct client_authorizing *g)
{
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    CONTEXT_SCOPED x = { .message = &m };
    struct client_request r = { CLIENT_REQUEST_AT(g->keyring_id, CONTEXT, m),
                                .prepare = prepare_context,
                                .arg = &x,
                                .timeout_ms = g->timeout_ms,
                                .excluded = g->excluded,
                                .avoid = g->avoid };
    x.attempt.keyring_id = g->keyring_id;
    x.attempt.role = ringkeep_login_role(c, g->keyring_id);
    x.attempt.password = g->secret;
    x.attempt.object_id = g->object_id;
    m.keyring_id = wire_array(g->keyring_id, ID_SIZE);
    m.role = x.attempt.role;
    m.has_session = 1;
    m.has_object_id = 1;
    m.object_id = wire_array(g->object_id, ID_SIZE);
    enum err e = ERR_LOGIN_REQUIRED;
    if (x.attempt.role != 0) {
        e = client_call_run(c, &r);
    }
    if (e == ERR_OK) {
        e = take_context(c, &x, r.reply, g->id);
    }
    g->member = r.member;
    g->serial = r.serial;
    message_drop(&r.arena);
    return e;
}

int ringkeep_context_login(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const uint8_t object_id[16],
                           const void *password,
                           size_t size,
                           uint8_t authorization[16])
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_CONTEXT_LOGIN,
                      .authorize = { object_id, bytes_of(password, size), authorization });
    c = client_route(c, keyring_id);
    struct client_authorizing g = { .present = present_password,
                                    .keyring_id = keyring_id,
                                    .object_id = object_id,
                                    .secret = bytes_of(password, size) };
    REQUIRE(size >= 1 && size <= LIMIT_PASSWORD, ERR_PIN_LENGTH);
    TRY(present_password(c, &g));
    client_authorization_hold(c, &g, true);
    memcpy(authorization, g.id, ID_SIZE);
    return ERR_OK;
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

enum err client_login_with(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           const struct client_credentials *with)
{
    struct attempt a = { .keyring_id = keyring_id,
                         .role = with->role,
                         .password = with->password,
                         .source = with->source,
                         .repeated = with->rotation };
    REQUIRE(size_ok(with->password.size), ERR_PIN_LENGTH);
    return run_login(c, &a, 0);
}

enum err client_login_defer(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            const struct client_credentials *with)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGIN_DEFER, .login = with);
    const struct attempt a = { .role = with->role,
                               .password = with->password,
                               .source = with->source };
    bool pending = false;
    c = client_route(c, keyring_id);
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, true);
    if (k != NULL) {
        begin_login(c, &k->login, &a);
        k->login.relogin.wrong_at = with->wrong_at;
        k->login.relogin.rotation = with->rotation;
        (void)client_relogin_event(c, &k->login, ON_DEFERRAL);
        pending = k->login.relogin.machine.state == LOGIN_PENDING;
    }
    client_unlock(c);
    REQUIRE(pending, ERR_NOMEM);
    return ERR_OK;
}

enum err client_login_complete(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGIN_COMPLETE);
    enum err e = ERR_LOGIN_REQUIRED;
    c = client_route(c, keyring_id);
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    if (k != NULL) {
        e = client_relogin_complete(c, k);
    }
    client_unlock(c);
    return e;
}

enum err client_login_to(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const struct client_credentials *with)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGIN, .login = with);
    return client_login_with(client_route(c, keyring_id), keyring_id, with);
}

struct client_credentials client_credentials_of(const struct ringkeep_client *c,
                                                unsigned role,
                                                struct bytes password)
{
    return (struct client_credentials){ .role = role,
                                        .password = password,
                                        .source.kind =
                                            c->config.relogin ? SOURCE_KEPT : SOURCE_NONE };
}

int ringkeep_login(struct ringkeep_client *c,
                   const uint8_t keyring_id[16],
                   unsigned role,
                   const void *password,
                   size_t size)
{
    const struct client_credentials with = client_credentials_of(c, role, bytes_of(password, size));
    return (int)client_login_to(c, keyring_id, &with);
}

/* After a password change, replaces the kept password, or erases it if the logins are to end. */
static void update_kept(struct ringkeep_client *c, const struct attempt *a)
{
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, a->keyring_id, false);
    if (k != NULL && k->login.role == a->role && k->login.relogin.machine.source == SOURCE_KEPT) {
        if (a->end_sessions) {
            (void)client_relogin_event(c, &k->login, ON_WITHDRAWAL);
        } else {
            client_relogin_keep(&k->login.relogin, a->new_password);
        }
    }
    client_unlock(c);
}

struct client_login_status client_login_status(struct ringkeep_client *c,
                                               const uint8_t keyring_id[ID_SIZE])
{
    struct client_login_status status = { 0 };
    if (client_is_virtual(c, keyring_id)) {
        (void)VIRTUAL_CALL(c, keyring_id, VIRTUAL_LOGIN_STATUS, .status = &status);
        return status;
    }
    const uint64_t max_age_ms =
        (uint64_t)3600000 * policy_find(POLICY_OF_KEYRING, POLICY_TICKET_HOURS)->max;
    c = client_route(c, keyring_id);
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    if (k != NULL) {
        struct client_login *login = &k->login;
        if (login->ticket.size > 0 && clock_boot_ms(clock_system()) - login->got_ms >= max_age_ms) {
            (void)client_relogin_event(c, login, ON_END);
        }
        status.role = login->serial == 0 ? 0 : login->role;
        status.round = login->relogin.count;
        status.rotation = login->relogin.rotation;
        status.has_ticket = login->ticket.size > 0;
        status.has_source = login->relogin.machine.source != SOURCE_NONE;
        status.refused = login->relogin.refused;
    }
    client_unlock(c);
    return status;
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
        update_kept(c, &a);
        stay_logged_in(c, &a);
    }
    return (int)e;
}

static enum err log_out(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE], bool waits)
{
    c = client_route(c, keyring_id);
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    const bool was = k != NULL && k->login.serial != 0;
    if (k != NULL) {
        (void)client_relogin_event(c, &k->login, ON_LOGOUT);
    }
    if (was) {
        client_catalogue_drop(k->catalogue);
        k->catalogue = NULL;
        client_session_logout(c, keyring_id, waits);
    }
    client_unlock(c);
    if (was) {
        return ERR_OK;
    }
    return ERR_LOGIN_REQUIRED;
}

int ringkeep_logout(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    use_notes_flush(c);
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_LOGOUT);
    return (int)log_out(c, keyring_id, true);
}

enum err client_logout_unconfirmed(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    return log_out(c, keyring_id, false);
}

unsigned ringkeep_login_role(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    return client_login_status(c, keyring_id).role;
}

bool ringkeep_logged_in(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    const struct client_login_status status = client_login_status(c, keyring_id);
    return status.role != 0 && !status.refused;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions belong to a connection; tickets to the client. A session that the
 * member has forgotten is opened again once; a ticket that it refuses is dropped. */
#include "client/link/session.h"

#include <string.h>

#include "base/clock.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "proto/agent.h"
#include "proto/wire.h"
#include "client/base/limits.h"
#include "client/link/hedge.h"
#include "client/stc/channel.h"

#define REFRESH_AGAIN_MS 60000u /* delay before a failed ticket refresh is retried */
/* Sessions cached per connection. The rest of the member's limit is for opens in flight. */
#define SESSIONS_KEPT (LIMIT_SESSIONS_PER_CONNECTION - LIMIT_REQUESTS_PER_CONNECTION)

/* -- tickets ---------------------------------------------------------------------- */

uint64_t client_session_serial(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    client_lock(c);
    const struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    const uint64_t serial = k == NULL ? 0 : k->login.serial;
    client_unlock(c);
    return serial;
}

/* Returns the login that opened the session, or NULL if it is no longer current. */
static struct client_login *login_of(struct ringkeep_client *c, const struct client_session *s)
{
    struct client_keyring *k = client_keyring_find(c, s->keyring_id, false);
    if (k != NULL && s->serial != 0 && k->login.serial == s->serial) {
        return &k->login;
    }
    return NULL;
}

/* Describes a session that would be opened now. It is public while the login has no ticket. */
static struct client_session current_session(const struct client_keyring *k,
                                             const uint8_t keyring_id[ID_SIZE])
{
    struct client_session s = { 0 };
    memcpy(s.keyring_id, keyring_id, ID_SIZE);
    if (k != NULL && k->login.ticket.size > 0) {
        s.serial = k->login.serial;
        s.round = k->login.relogin.count;
    }
    return s;
}

/* A repeated login may get another family, to which session keys are bound. Workers serve the
 * earlier sessions for up to a second more, so the client itself must stop using them. */
static bool same_login(const struct client_session *a, const struct client_session *b)
{
    return a->serial == b->serial && a->round == b->round;
}

/* Reports the end of the ticket that the call used, unless that has been replaced since. */
static void void_ticket(struct client_call *call, const struct client_session *s)
{
    struct client_login *login = login_of(call->client, s);
    if (login != NULL && login->relogin.count == call->login.count) {
        (void)client_relogin_event(call->client, login, ON_END);
    }
}

void client_session_end_login(struct client_call *call)
{
    struct client_session s = { .serial = call->inactive_login };
    memcpy(s.keyring_id, call->request->keyring_id, ID_SIZE);
    struct client_login *login = login_of(call->client, &s);
    if (login != NULL) { /* no password may be kept for a role with key holders */
        const bool exempt = login_traits_of(login->relogin.machine.source).exempt;
        (void)client_relogin_event(call->client, login, exempt ? ON_END : ON_LOGOUT);
    }
}

static enum err take_ticket(struct ringkeep_client *c,
                            struct client_conn *conn,
                            const struct client_session *about,
                            const Ringkeep__Reply *reply)
{
    BUF_SCOPED ticket = { 0 };
    struct client_login *login = login_of(c, about);
    (void)conn;
    if (login == NULL || login->ticket.size == 0 || login->relogin.count != about->round ||
        reply->error != ERR_OK || !reply->has_ticket ||
        buf_append(&ticket, wire_bytes(reply->ticket), CLIENT_TICKET) != ERR_OK) {
        return ERR_OK; /* harmless while the old ticket is valid */
    }
    const struct buf old = login->ticket;
    login->ticket = ticket;
    login->got_ms = clock_boot_ms(clock_system());
    login->refresh_at_ms = client_trust_refresh_at(&c->trust, login->got_ms);
    ticket = old;
    return ERR_OK;
}

/* Requests a fresh ticket in the background when one is due. */
static enum err refresh(struct ringkeep_client *c,
                        struct client_conn *conn,
                        const struct client_session *s,
                        struct client_login *login)
{
    const uint64_t now = c->now_ms + c->boot_ahead_ms;
    if (now < login->refresh_at_ms) {
        return ERR_OK;
    }
    const struct client_late late = { .take = take_ticket, .about = *s };
    Ringkeep__Refresh m = RINGKEEP__REFRESH__INIT;
    m.session = s->number;
    login->refresh_at_ms = now + REFRESH_AGAIN_MS;
    return client_mux_send_detached(c, conn, FRAME_REFRESH, &m, &late);
}

/* -- closing ------------------------------------------------------------------------ */

static Ringkeep__Close close_of(const struct client_session *s)
{
    Ringkeep__Close m = RINGKEEP__CLOSE__INIT;
    m.session = s->number;
    return m;
}

/* If the member refused to close a session, closing the connection ends it instead. */
static enum err take_closed(struct ringkeep_client *c,
                            struct client_conn *conn,
                            const struct client_session *about,
                            const Ringkeep__Reply *reply)
{
    (void)about;
    if (reply->error != ERR_OK && reply->error != ERR_LOGIN_REQUIRED) {
        conn->retired = c->mux.needs_sweep = true;
    }
    client_mux_notify_changed(c);
    return ERR_OK;
}

static void send_close(struct ringkeep_client *c,
                       struct client_conn *conn,
                       const struct client_session *s)
{
    const Ringkeep__Close m = close_of(s);
    const struct client_late late = { .take = take_closed, .about = *s };
    if (client_mux_send_detached(c, conn, FRAME_CLOSE, &m, &late) != ERR_OK) {
        conn->retired = c->mux.needs_sweep = true;
    }
}

/* Removes the keyring's session, if any, from the connection's table and from the member. */
static void drop_session(struct ringkeep_client *c,
                         struct client_conn *conn,
                         const uint8_t keyring_id[ID_SIZE])
{
    const struct client_session *s = client_conn_session(conn, keyring_id);
    if (s != NULL && s->number != 0) {
        send_close(c, conn, s);
    }
    client_conn_forget_session(conn, keyring_id);
}

/* Whether an outstanding reply leaves it open if the member holds a session of the keyring. */
static bool is_unsettled(const struct client_conn *conn, const uint8_t keyring_id[ID_SIZE])
{
    for (unsigned i = 0; i < conn->late_count && !conn->broken && !conn->retired; i++) {
        if (conn->late[i].take != NULL && id_equal(conn->late[i].about.keyring_id, keyring_id)) {
            return true;
        }
    }
    return false;
}

static struct client_conn *find_unsettled(struct ringkeep_client *c,
                                          const uint8_t keyring_id[ID_SIZE])
{
    struct client_conn *conn = c->mux.all;
    while (conn != NULL && !is_unsettled(conn, keyring_id)) {
        conn = conn->next_all;
    }
    return conn;
}

void client_session_logout(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE], bool waits)
{
    struct client_sleeper sleeper = { .event = -1, .starved = true };
    struct client_conn *conn = NULL;
    client_update_clock(c);
    for (conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        const struct client_session *s = client_conn_session(conn, keyring_id);
        if (s == NULL || s->serial == 0) {
            continue;
        }
        if (s->number == 0 || client_conn_needs(conn, s) || conn->retired ||
            !client_mux_has_space(conn)) {
            conn->retired = true; /* lets the calls in flight finish first */
        } else {
            drop_session(c, conn, keyring_id);
        }
    }
    const uint64_t until_ms = c->now_ms + LIMIT_LOGOUT_MS;
    client_mux_flush(c);
    while (waits && (conn = find_unsettled(c, keyring_id)) != NULL) {
        if (c->now_ms >= until_ms || c->members[conn->member].failures > 0) {
            conn->retired = true;
        } else {
            client_mux_wait(c, &sleeper, until_ms);
        }
    }
    client_mux_sweep(c);
}

/* -- opening ------------------------------------------------------------------------ */

static void note_scope(struct client_login *login, const Ringkeep__Reply *reply)
{
    if (login != NULL) {
        buf_clear(&login->scope);
        (void)!buf_append(&login->scope, wire_bytes(reply->data), AGENT_SCOPE);
    }
}

/* Caches a newly opened session, or closes it if it is a duplicate or its login has ended. */
static enum err take_session(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const struct client_session *about,
                             const Ringkeep__Reply *reply)
{
    struct client_session s = *about;
    const struct client_session *have = client_conn_session(conn, s.keyring_id);
    if (reply->error != ERR_OK || !reply->has_session) {
        return ERR_OK;
    }
    note_scope(login_of(c, &s), reply);
    s.number = reply->session;
    s.used = conn->request;
    const struct client_session current =
        current_session(client_keyring_find(c, s.keyring_id, false), s.keyring_id);
    /* The STC handshake of an abandoned attempt cannot be completed. */
    const bool usable = !c->config.stc || s.serial == 0 || s.channel != NULL;
    const bool wanted = usable && same_login(&current, &s) && (have == NULL || have->number == 0);
    client_mux_notify_changed(c);
    if (!wanted || client_conn_keep_session(conn, &s) != ERR_OK) {
        send_close(c, conn, &s);
    }
    REQUIRE(!conn->broken, ERR_UNREACHABLE);
    return ERR_OK;
}

void client_session_adopt(struct client_call *call,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t serial,
                          const Ringkeep__Reply *reply)
{
    struct ringkeep_client *c = call->client;
    struct client_conn *conn = call->first.conn;
    struct client_session s = { .number = reply->session, .serial = serial };
    if (reply->session == 0) {
        return;
    }
    memcpy(s.keyring_id, keyring_id, ID_SIZE);
    client_lock(c);
    const struct client_session *have = client_conn_session(conn, keyring_id);
    struct client_login *login = login_of(c, &s);
    if (login == NULL || conn->session_count >= SESSIONS_KEPT) {
        send_close(c, conn, &s);
    } else {
        s.round = login->relogin.count;
        if (have != NULL && !same_login(have, &s)) {
            drop_session(c, conn, keyring_id);
        }
        login->view =
            (struct client_login_view){ reply->index, reply->changed_index, reply->record_version };
        (void)take_session(c, conn, &s, reply);
    }
    client_mux_flush(c);
    client_unlock(c);
}

void client_session_leave(struct ringkeep_client *c, struct client_try *t)
{
    client_stc_release(&t->channel);
    if (t->slot.conn != NULL && t->slot.type == FRAME_LOGIN && !t->slot.done) {
        t->conn->retired = c->mux.needs_sweep = true; /* the login may yet open a session */
    }
    if (t->slot.conn == NULL || t->slot.type != FRAME_OPEN) {
        client_mux_forget(c, &t->slot, NULL);
        return;
    }
    if (t->slot.reply != NULL) { /* it arrived, but the attempt did not take the session */
        (void)take_session(c, t->conn, &t->session, t->slot.reply);
    }
    const struct client_late late = { .take = take_session, .about = t->session };
    const struct client_session *have = client_conn_session(t->conn, t->session.keyring_id);
    if (have != NULL && have->number == 0 && same_login(have, &t->session)) {
        client_conn_forget_session(t->conn, t->session.keyring_id);
        client_mux_notify_changed(c);
    }
    client_mux_forget(c, &t->slot, &late);
}

static enum err open_session(struct client_call *call,
                             struct client_try *t,
                             const struct client_login *login)
{
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    m.keyring_id = wire_array(t->session.keyring_id, ID_SIZE);
    m.has_ticket = login != NULL;
    if (login == NULL) {
        m.ticket = wire_array(NULL, 0);
    } else {
        m.ticket = wire_array(login->ticket.data, login->ticket.size);
    }
    m.min_index = call->client->index;
    m.has_min_index = m.min_index != 0;
    if (login != NULL && call->client->config.stc) {
        m.has_stc = 1;
        TRY(client_stc_hello(call->client, login, t, &m.stc));
    }
    t->fresh = true;
    const enum err e = client_try_ask(call, t, FRAME_OPEN, &m);
    if (e == CLIENT_WAITS) {
        TRY(client_conn_keep_session(t->conn, &t->session)); /* other calls wait for this entry */
    }
    return e;
}

/* If the cache is full, evicts the least recently used idle session into *old and returns true. */
static bool evict_oldest(struct client_conn *conn, struct client_session *old)
{
    const struct client_session *s = NULL;
    if (conn->session_count >= SESSIONS_KEPT) {
        s = client_conn_idle_session(conn);
    }
    if (s != NULL) {
        *old = *s;
        client_conn_forget_session(conn, old->keyring_id);
    }
    return s != NULL;
}

/* Sends the next request needed to open a session. If the cache is full, it first closes the least
 * recently used session and awaits the reply, so that the member's limit is never exceeded. */
static enum err request_session(struct client_call *call, struct client_try *t)
{
    struct ringkeep_client *c = call->client;
    struct client_session old;
    drop_session(c, t->conn, t->session.keyring_id); /* left over from an earlier login */
    if (evict_oldest(t->conn, &old)) {
        const Ringkeep__Close m = close_of(&old);
        return client_try_ask(call, t, FRAME_CLOSE, &m);
    }
    return open_session(call, t, login_of(c, &t->session));
}

static enum err take_answer(struct client_call *call, struct client_try *t)
{
    struct ringkeep_client *c = call->client;
    const bool opens = t->slot.type == FRAME_OPEN;
    enum err e = client_try_ask(call, t, t->slot.type, NULL);
    if (e == CLIENT_WAITS) {
        return e;
    }
    const bool answered = t->slot.done && t->slot.error == ERR_OK;
    if (answered && !opens) {
        e = take_closed(c, t->conn, NULL, t->slot.reply);
    } else if (answered && e == ERR_OK && !t->slot.reply->has_session) {
        e = ERR_PROTOCOL;
        client_mux_break(c, t->conn, e);
    } else if (answered && e == ERR_OK) {
        struct client_session opened = t->session;
        opened.channel = t->channel;
        if (t->channel != NULL) {
            e = client_stc_accept(c, t);
        } else {
            e = ERR_OK;
        }
        if (e == ERR_OK) {
            e = take_session(c, t->conn, &opened, t->slot.reply);
            t->slot.reply = NULL;
        }
    } else if (answered && e == ERR_TICKET_EXPIRED &&
               client_relogin_doubts_refusal(call, t->member)) {
        e = ERR_LAGGING;
    } else if (answered && t->session.serial != 0 &&
               (e == ERR_TICKET_EXPIRED || e == ERR_LOGIN_REQUIRED)) {
        void_ticket(call, &t->session);
        e = ERR_LOGIN_REQUIRED;
    } else if (answered && e == ERR_PED_INACTIVE) {
        call->inactive_login = t->session.serial;
    }
    client_session_leave(c, t);
    t->deadline_ms = 0;
    return e;
}

enum err client_session_enter(struct client_call *call, struct client_try *t)
{
    struct ringkeep_client *c = call->client;
    const uint8_t *keyring_id = call->request->keyring_id;
    for (;;) {
        if (t->slot.conn != NULL) {
            TRY(take_answer(call, t));
        }
        struct client_keyring *k = client_keyring_find(c, keyring_id, false);
        TRY(client_relogin_use(call, k));
        const struct client_session current = current_session(k, keyring_id);
        struct client_session *s = client_conn_session(t->conn, keyring_id);
        if (s != NULL && same_login(s, &current) && s->number != 0) {
            s->used = t->conn->request;
            t->session = *s;
            t->session.channel = NULL;
            if (current.serial == 0) {
                return ERR_OK;
            }
            return refresh(c, t->conn, s, &k->login);
        }
        if (s != NULL && same_login(s, &current)) { /* another call is opening the session */
            client_waiter_set_starved(&call->waiter);
            return client_try_await(call, t);
        }
        t->session = current;
        TRY(request_session(call, t));
    }
}

/* -- retrying at the same member -- */

/* Gives a write a new request id and base index after ERR_TOO_OLD. That is safe only if it was sent
 * just once, because the member no longer knows whether an earlier attempt took effect. */
static bool renew(struct client_call *call, struct client_request *r)
{
    if (r->write == NULL || r->sent != 1 || call->outcome_unknown || call->lost) {
        return false;
    }
    random_fill(random_system(), r->write->request_id.data, ID_SIZE);
    r->write->base_index = call->client->index;
    return true;
}

bool client_session_again(struct client_call *call, enum err *e)
{
    struct ringkeep_client *c = call->client;
    struct client_request *r = call->request;
    struct client_try *t = &call->first;
    if (*e == ERR_TOO_OLD) {
        return renew(call, r);
    }
    /* A secure channel hides this error from the daemon, which therefore has not confirmed it. */
    if (*e == ERR_MODULE_ABSENT && r->type == FRAME_MODULE_CALL && c->config.stc && r->flags == 0) {
        r->flags = FRAME_CONFIRM;
        return true;
    }
    if (r->keyring_id == NULL || r->reply == NULL ||
        (*e != ERR_LOGIN_REQUIRED && *e != ERR_TICKET_EXPIRED &&
         (*e != ERR_STC_CHANNEL || t->conn->broken))) {
        return false;
    }
    /* The member no longer holds the session: its core restarted, or dropped it. A public
     * session that lacked a login gets the same error, but remains until it is closed. */
    const struct client_session *have = client_conn_session(t->conn, r->keyring_id);
    const bool known = have != NULL; /* otherwise it was evicted */
    if (known && have->number == t->session.number) {
        if (have->serial != 0 || !client_conn_needs(t->conn, have)) {
            send_close(c, t->conn, have);
        }
        client_conn_forget_session(t->conn, r->keyring_id);
    }
    if (!call->lost) {
        r->sent--;
    }
    const bool again = !t->retried && (!t->fresh || !known);
    t->retried = true;
    if (!again && *e == ERR_TICKET_EXPIRED) {
        void_ticket(call, &t->session);
        *e = ERR_LOGIN_REQUIRED;
    }
    return again;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Multiplexes requests over shared connections. Each reply goes to the slot that waits for it. An
 * unsolicited reply closes the connection, and an abandoned request's reply is dropped. */
#include "client/link/mux.h"

#include <assert.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/limits.h"
#include "client/link/hello.h"
#include "client/link/pool.h"
#include "client/link/resume.h"
#include "client/link/silence.h"

#define MAX_POLL_MS 100u     /* longest wait of the reading thread */
#define MAX_LATE_REPLIES 16u /* a silent connection that owes this many is closed */
#define RECENT_REPLY_MS 5u   /* a reply this recent shows that the connection is alive */
#define MAX_TIMEOUTS 2u      /* doublings of a handshake's timeout */
#define REQUEST_SLOTS LIMIT_REQUESTS_PER_CONNECTION

_Static_assert(CLIENT_CONN_FULL < CLIENT_CONN_REQUESTS,
               "another connection before there is no room");
_Static_assert(CLIENT_CONN_REQUESTS + MAX_LATE_REPLIES <= LIMIT_REQUESTS_PER_CONNECTION,
               "a member takes what we send, what nobody waits for and all");
_Static_assert(CLIENT_MEMBERS == 64, "dialing has a place for each");
_Static_assert(REQUEST_SLOTS == 64, "a connection's places are one u64");

enum err client_mux_init(struct ringkeep_client *c)
{
    c->mux.poller = os_poller_open();
    REQUIRE(c->mux.poller != -1, ERR_NOMEM);
    return ERR_OK;
}

void client_mux_drop(struct ringkeep_client *c)
{
    while (c->mux.all != NULL) {
        struct client_conn *conn = c->mux.all;
        c->mux.all = conn->next_all;
        client_conn_close(conn, true);
    }
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        tls_session_drop(c->mux.resume[i].session);
        c->mux.resume[i].session = NULL;
    }
    client_wakeup_set_drop(&c->mux.wakeup_set);
    os_poller_close(&c->mux.poller);
}

/* -- completing requests -- */

static void complete_slot(struct client_slot *slot, enum err e)
{
    slot->conn->in_flight &= ~(1ull << slot->number % REQUEST_SLOTS);
    slot->error = e;
    slot->done = true;
}

static void finish(struct ringkeep_client *c, struct client_slot *slot, enum err e)
{
    complete_slot(slot, e);
    client_waiter_notify(c, slot->waiter, NULL);
}

/* Whether a failure counts against the member. Losing an idle or replaced connection does not. */
static bool is_blamed(const struct client_conn *conn, enum err e)
{
    return !conn->replaced && (e != ERR_UNREACHABLE || !conn->ready || conn->in_flight > 0);
}

static void fail_all(struct ringkeep_client *c, struct client_conn *conn, enum err e)
{
    const enum tls_fault fault = tls_fault(conn->tls);
    c->trust.other_ca |= fault == TLS_FAULT_OTHER_CA || fault == TLS_FAULT_NO_ROOT;
    if (conn->error == ERR_OK) {
        conn->error = e;
        if (is_blamed(conn, e)) {
            client_pool_failed(c, conn->member);
        }
    }
    client_conn_shutdown(conn);
    c->mux.needs_sweep = true;
    while (conn->in_flight != 0) {
        finish(c, conn->waiting[__builtin_ctzll(conn->in_flight)], e);
    }
    client_mux_notify_changed(c);
}

void client_mux_break(struct ringkeep_client *c, struct client_conn *conn, enum err e)
{
    fail_all(c, conn, e);
}

static void end_conn(struct ringkeep_client *c, struct client_conn *conn, enum err e)
{
    if (e == ERR_TLS) {
        (void)snprintf(conn->why, sizeof(conn->why), "%s: TLS: %s", conn->address,
                       tls_reason(conn->tls));
    } else if (e == ERR_PROTOCOL) {
        (void)snprintf(conn->why, sizeof(conn->why), "%s: the member returned a malformed reply",
                       conn->address);
    } else if (e == ERR_UNREACHABLE) {
        (void)snprintf(conn->why, sizeof(conn->why), "%s: the connection closed", conn->address);
    }
    fail_all(c, conn, e);
}

/* -- reading ---------------------------------------------------------------------------------- */

static enum err deliver_late(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const struct client_late *late,
                             const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *reply = NULL;
    if (late->take == NULL) {
        return ERR_OK;
    }
    TRY(message_unpack_lenient(&ringkeep__reply__descriptor, f->payload, &arena, &reply));
    return late->take(c, conn, &late->about, reply);
}

static enum err take_late(struct ringkeep_client *c,
                          struct client_conn *conn,
                          const struct frame *f)
{
    for (unsigned i = 0; i < conn->late_count; i++) {
        const struct client_late late = conn->late[i];
        if (late.number == f->request) {
            conn->late[i] = conn->late[--conn->late_count];
            client_pool_worked(c, conn->member); /* even a late reply shows that it is alive */
            return deliver_late(c, conn, &late, f);
        }
    }
    return ERR_PROTOCOL; /* unsolicited reply */
}

/* Delivers a reply to its slot. The reply is unpacked first, while the slot is being prefetched. */
static enum err take_frame(struct ringkeep_client *c,
                           struct client_conn *conn,
                           const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    const unsigned at = f->request % REQUEST_SLOTS;
    struct client_slot *slot = NULL;
    if ((conn->in_flight >> at & 1) != 0) {
        slot = conn->waiting[at];
    }
    __builtin_prefetch(slot, 1);
    conn->heard_ms = c->now_ms;
    const enum err e =
        message_unpack_lenient(&ringkeep__reply__descriptor, f->payload, &arena, &message);
    if (slot == NULL || slot->number != f->request) {
        return take_late(c, conn, f);
    }
    if (f->type != (slot->type | FRAME_REPLY) || e == ERR_MALFORMED) {
        return ERR_PROTOCOL;
    }
    slot->arena = arena;
    slot->reply = message;
    arena = NULL;
    finish(c, slot, e);
    return ERR_OK;
}

/* Processes the hello reply once it has arrived, and makes the connection available to calls. */
static enum err finish_hello(struct ringkeep_client *c, struct client_conn *conn)
{
    if (conn->ready || !conn->greeting.done) {
        return ERR_OK;
    }
    TRY(client_hello_take(c, conn));
    conn->ready = true;
    c->members[conn->member].timeouts = 0;
    client_resume_keep(c, conn);
    if (!conn->greeting.reply->has_more) { /* otherwise it stays for client_hello_slots */
        message_drop(&conn->greeting.arena);
    }
    client_pool_worked(c, conn->member);
    client_mux_notify_changed(c);
    return ERR_OK;
}

/* Processes the connection's next frame. Returns false if there is none, or on failure. */
static bool take_next(struct ringkeep_client *c, struct client_conn *conn)
{
    struct frame f;
    conn->unread = conn->unread && !conn->broken;
    if (!conn->unread) {
        return false;
    }
    enum err e = client_conn_frame(conn, &f);
    if (e == ERR_OK) {
        e = take_frame(c, conn, &f);
    }
    if (e == ERR_OK) {
        e = finish_hello(c, conn);
    }
    conn->unread = e == ERR_OK;
    if (e == ERR_NOTFOUND) {
        e = conn->read_error;
    }
    if (e == ERR_IDENTITY || conn->too_old) {
        fail_all(c, conn, e); /* client/link/hello.c has set conn->why */
    } else if (e != ERR_OK) {
        end_conn(c, conn, e);
    }
    return conn->unread;
}

/* Delivers received replies to their waiters. */
static void deliver_replies(struct ringkeep_client *c)
{
    struct client_conn *conn = c->mux.all;
    c->mux.reading = true;
    while (conn != NULL) {
        if (!take_next(c, conn)) {
            conn = conn->next_all;
        }
    }
    c->mux.reading = false;
}

/* Writes queued frames, releasing the lock during the send. Frames that other threads queue
 * meanwhile are sent by this thread too. */
static void push(struct ringkeep_client *c, struct client_conn *conn)
{
    enum err e = ERR_OK;
    if (conn->sending) {
        return;
    }
    conn->sending = true;
    do {
        client_combine_close(conn);
        e = client_conn_seal(conn);
        if (e == ERR_OK) {
            client_unlock(c);
            e = client_conn_send(conn);
            client_lock(c);
        }
    } while (e == ERR_OK && conn->out.size > 0 && conn->wire.size == 0 && !conn->broken);
    conn->sending = false;
    if (!conn->broken) {
        if (e == ERR_OK) {
            e = client_conn_watch(conn, c->mux.poller);
        }
        if (e != ERR_OK) {
            end_conn(c, conn, e);
        }
    }
}

void client_mux_flush(struct ringkeep_client *c)
{
    while (c->mux.unsent > 0) {
        c->mux.unsent = 0;
        for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
            if (conn->out.size > 0 && conn->phase == CLIENT_CONN_OPEN && !conn->broken) {
                push(c, conn);
            }
        }
    }
}

/* Whether the event signals input, a hangup or an error. */
static bool has_input(const struct os_event *e)
{
    return (e->ready & OS_READABLE) != 0;
}

static void serve(struct ringkeep_client *c, const struct os_event *event)
{
    struct client_conn *conn = event->owner;
    if (!conn->broken && conn->phase != CLIENT_CONN_OPEN) {
        const enum err e = client_conn_advance(conn);
        if (e != ERR_OK) {
            fail_all(c, conn, e);
        } else if (conn->phase != CLIENT_CONN_OPEN) {
            (void)!client_conn_watch(conn, c->mux.poller);
        } else {
            push(c, conn); /* sends the queued hello */
        }
        return;
    }
    if (!conn->broken && (event->ready & OS_WRITABLE) != 0) {
        push(c, conn);
    }
    if (!conn->broken && has_input(event)) {
        conn->read_error = client_conn_pull(conn);
        conn->unread = true;
        conn->pinged_ms = 0;
    }
}

/* The next handshake gets more time, or an overloaded member would never complete one. */
static void expire(struct ringkeep_client *c, struct client_conn *conn)
{
    if (conn->phase != CLIENT_CONN_DIALING && conn->timeouts < MAX_TIMEOUTS) {
        c->members[conn->member].timeouts = conn->timeouts + 1;
    }
    enum err e = client_conn_expire(conn);
    if (e == ERR_OK) {
        e = client_conn_watch(conn, c->mux.poller);
    }
    if (e != ERR_OK) {
        fail_all(c, conn, e);
    }
}

/* Times out connections that are not ready by their deadline, and closes broken or retired ones
 * that no call uses. It never blocks. */
static void sweep_connections(struct ringkeep_client *c)
{
    struct client_conn **at = &c->mux.all;
    const bool any = c->mux.needs_sweep;
    c->mux.needs_sweep = false;
    while (any && *at != NULL) {
        struct client_conn *conn = *at;
        if (!conn->ready && !conn->broken && c->now_ms >= conn->ready_by_ms) {
            expire(c, conn);
        }
        const bool ends = conn->broken || conn->retired;
        if (ends && conn->users == 0 && !conn->sending) {
            *at = conn->next_all;
            client_conn_close(conn, true);
            continue;
        }
        c->mux.needs_sweep = c->mux.needs_sweep || ends || !conn->ready;
        at = &conn->next_all;
    }
}

/* Runs one wait on behalf of all threads, and handles its events. */
static void poll_once(struct ringkeep_client *c, uint64_t until_ms)
{
    struct os_event events[OS_POLLER_EVENTS];
    const uint64_t left = until_ms > c->now_ms ? until_ms - c->now_ms : 0;
    c->mux.reading = true;
    client_unlock(c);
    const int count =
        os_poller_wait(c->mux.poller, events, (int)(left < MAX_POLL_MS ? left : MAX_POLL_MS));
    client_conn_read_ahead(count > 0 && has_input(&events[0]) ? events[0].owner : NULL);
    client_lock(c);
    client_update_clock(c);
    for (int i = 0; i < count; i++) {
        serve(c, &events[i]);
    }
    c->mux.reading = false;
    sweep_connections(c);
}

/* -- waiting ------------------------------------------------------------------------------ */

/* Sleeps while another thread reads, until woken or until_ms. */
static void sleep_for_reader(struct ringkeep_client *c, struct client_sleeper *s, uint64_t until_ms)
{
    struct client_wakeup *wakeup = client_wakeup_take(&c->mux.wakeup_set);
    if (wakeup == NULL) {
        client_unlock(c);
        (void)sched_yield(); /* behaves like a spurious wakeup */
        client_lock(c);
        return;
    }
    s->wakeup = wakeup;
    s->next = c->mux.sleepers;
    c->mux.sleepers = s;
    client_wakeup_arm(wakeup);
    client_unlock(c);
    client_wakeup_sleep(wakeup, until_ms);
    client_lock(c);
    client_update_clock(c);
    struct client_sleeper **at = &c->mux.sleepers;
    while (*at != s) {
        at = &(*at)->next;
    }
    *at = s->next;
    s->wakeup = NULL;
    client_wakeup_release(&c->mux.wakeup_set, wakeup);
}

/* Whether a thread that is about to wake can send the queued requests. Threads that are woken
 * together make their next requests in quick succession, so the last can send all in one write. */
static bool another_sends(const struct ringkeep_client *c)
{
    const struct client_sleeper *s = c->mux.sleepers;
    if (c->mux.unsent == 0 || c->mux.unsent >= LIMIT_SEND_TOGETHER) {
        return false;
    }
    while (s != NULL && !client_wakeup_is_marked(s->wakeup)) {
        s = s->next;
    }
    return s != NULL;
}

static enum err dial(struct ringkeep_client *c, unsigned member, struct client_conn **out);

static void check_silence(struct ringkeep_client *c)
{
    struct client_conn *fresh = NULL;
    const unsigned member = client_silence_check(c);
    if (member != CLIENT_NO_MEMBER) {
        (void)!dial(c, member, &fresh);
    }
}

static void wait_once(struct ringkeep_client *c, struct client_sleeper *s, uint64_t until_ms)
{
    if (c->mux.reading || s->follows) {
        sleep_for_reader(c, s, until_ms);
        return;
    }
    poll_once(c, until_ms);
    deliver_replies(c);
    check_silence(c);
    s->woken = s->woken || s->starved;
}

static _Thread_local struct {
    uint64_t left_us; /* the end of this thread's last wait */
    unsigned prompt;  /* recent calls that closely followed the previous one */
} pace;

/* Counts a call. True if this thread makes one call after another. */
static bool is_looping(const struct ringkeep_client *c)
{
    if (c->now_us - pace.left_us >= LIMIT_SEND_LOOP_US) {
        pace.prompt /= 2;
    } else if (pace.prompt < 2 * LIMIT_SEND_LOOP_CALLS) {
        pace.prompt++;
    }
    return pace.prompt >= LIMIT_SEND_LOOP_CALLS;
}

static void hand_over_reading(struct ringkeep_client *c)
{
    for (const struct client_sleeper *s = c->mux.sleepers; s != NULL && !c->mux.reading;
         s = s->next) {
        if (!s->follows) {
            client_wakeup_mark(s->wakeup, &c->mux.wakeups);
            return;
        }
    }
}

void client_mux_wait(struct ringkeep_client *c, struct client_sleeper *s, uint64_t until_ms)
{
    const uint64_t send_by_ms =
        c->now_ms + LIMIT_SEND_TOGETHER_MS; /* in case the other thread is not scheduled */
    const bool loops = is_looping(c);
    do {
        const bool holds = c->now_ms < send_by_ms && send_by_ms < until_ms && another_sends(c);
        if (!holds) {
            client_mux_flush(c);
        }
        if (!s->woken) {
            if (holds) {
                c->mux.holding++;
            }
            wait_once(c, s, holds ? send_by_ms : until_ms);
            if (holds) {
                c->mux.holding--;
            }
        }
    } while (!s->woken && c->now_ms < until_ms);
    hand_over_reading(c);
    pace.left_us = c->now_us;
    /* A looping thread sends the held requests with its next one. If it stops, their owners do. */
    if (!another_sends(c) && !(loops && c->mux.holding > 0)) {
        client_mux_flush(c);
    }
    s->woken = false;
}

/* -- sending ------------------------------------------------------------------------------ */

/* Queues a frame. Its request number encodes `at`, the slot's index in conn->waiting. */
static enum err append(struct ringkeep_client *c,
                       struct client_conn *conn,
                       unsigned type,
                       const void *message,
                       unsigned at)
{
    const uint64_t number = (conn->request / REQUEST_SLOTS + 1) * REQUEST_SLOTS + at;
    if (conn->broken) {
        return ERR_UNREACHABLE;
    }
    TRY(message_append(&conn->out, type, number, message, LIMIT_FRAME_CLIENT));
    conn->request = number;
    c->mux.unsent++;
    if (conn->in_flight == 0 && conn->late_count == 0) {
        conn->heard_ms = c->now_ms;
    }
    return ERR_OK;
}

enum err client_mux_send(struct ringkeep_client *c,
                         struct client_conn *conn,
                         unsigned type,
                         const void *message,
                         struct client_slot *slot)
{
    const unsigned at = (unsigned)__builtin_ctzll(~conn->in_flight);
    assert(slot->conn == NULL && slot->arena == NULL && ~conn->in_flight != 0);
    const size_t head = conn->out.size;
    TRY(append(c, conn, type, message, at));
    frame_set_flags(conn->out.data + head, slot->flags);
    conn->in_flight |= 1ull << at;
    conn->waiting[at] = slot;
    slot->type = type;
    slot->number = conn->request;
    slot->conn = conn;
    return ERR_OK;
}

void client_mux_withdraw(struct client_slot *slot)
{
    struct buf *out = &slot->conn->out;
    struct frame f = { 0 };
    size_t end = 0, size = 0;
    do {
        const enum err e =
            frame_parse(bytes_of(out->data + end, out->size - end), LIMIT_FRAME_CLIENT, &f, &size);
        assert(e == ERR_OK && size > 0);
        end += size;
    } while (f.request != slot->number);
    memmove(out->data + end - size, out->data + end, out->size - end);
    out->size -= size;
    bytes_wipe(out->data + out->size, size);
    complete_slot(slot, ERR_CANCELLED);
}

static void expect_late_reply(struct ringkeep_client *c,
                              struct client_conn *conn,
                              uint64_t number,
                              const struct client_late *late)
{
    const bool silent =
        conn->late_count >= MAX_LATE_REPLIES && c->now_ms >= conn->heard_ms + LIMIT_SILENCE_MS;
    if (silent || conn->late_count == LIMIT_REQUESTS_PER_CONNECTION) {
        fail_all(c, conn, ERR_TIMEOUT);
        return;
    }
    struct client_late *l = &conn->late[conn->late_count++];
    l->take = NULL;
    if (late != NULL) {
        *l = *late;
    }
    l->number = number;
}

void client_mux_forget(struct ringkeep_client *c,
                       struct client_slot *slot,
                       const struct client_late *late)
{
    if (slot->conn != NULL && !slot->done) {
        complete_slot(slot, ERR_TIMEOUT);
        expect_late_reply(c, slot->conn, slot->number, late);
    }
    message_drop(&slot->arena);
    *slot = (struct client_slot){ 0 };
}

enum err client_mux_send_detached(struct ringkeep_client *c,
                                  struct client_conn *conn,
                                  unsigned type,
                                  const void *message,
                                  const struct client_late *late)
{
    TRY(append(c, conn, type, message, 0));
    expect_late_reply(c, conn, conn->request, late);
    REQUIRE(!conn->broken, ERR_UNREACHABLE);
    return ERR_OK;
}

/* -- connections -------------------------------------------------------------------------- */

/* Starts a connection, releasing the lock because the name lookup may block. Returns CLIENT_WAITS
 * if another thread is already dialing this member. */
static enum err dial(struct ringkeep_client *c, unsigned member, struct client_conn **out)
{
    char address[LIMIT_ADDRESS];
    struct client_conn *conn = NULL;
    if (c->mux.dialing[member]) {
        return CLIENT_WAITS;
    }
    memcpy(address, c->members[member].address, LIMIT_ADDRESS);
    struct tls_context *tls = client_trust_context(c);
    const uint64_t swaps = c->trust.swaps;
    c->mux.dialing[member] = true;
    struct client_host host = c->members[member].host;
    const enum client_lookup how = client_pool_lookup(c, member);
    const uint64_t begun_ms = client_now_ms();
    c->members[member].outstanding++; /* keeps the member's entry from being freed */
    client_unlock(c);
    client_host_resolve(address, how, &host);
    const uint64_t lookup_ms = client_now_ms() - begun_ms;
    enum err e = client_conn_begin(tls, address, &host, &conn);
    client_lock(c);
    client_update_clock(c);
    client_pool_release(c, member);
    client_pool_looked_up(c, lookup_ms);
    c->members[member].host = host;
    c->mux.dialing[member] = false;
    client_mux_notify_changed(c);
    if (e == ERR_OK) {
        conn->member = member;
        conn->timeouts = c->members[member].timeouts;
        conn->trust = swaps;
        client_resume_offer(c, conn);
        e = client_hello_put(c, conn);
        if (e == ERR_OK) {
            e = client_conn_watch(conn, c->mux.poller);
        }
    }
    if (e != ERR_OK) {
        client_conn_close(conn, false);
        client_pool_failed(c, member);
        return e;
    }
    conn->next_all = c->mux.all;
    c->mux.all = conn;
    c->mux.needs_sweep = true;
    c->counters.connections++;
    *out = conn;
    return ERR_OK;
}

bool client_mux_has_space(const struct client_conn *conn)
{
    return conn->users + conn->late_count < CLIENT_CONN_REQUESTS;
}

/* Detects and ends an idle connection that the member closed while no thread was polling it. */
static bool died_idle(struct ringkeep_client *c, struct client_conn *conn)
{
    const bool known_alive =
        conn->in_flight > 0 || c->mux.reading || c->now_ms < conn->heard_ms + RECENT_REPLY_MS;
    if (known_alive || !client_conn_ended(conn)) {
        return false;
    }
    end_conn(c, conn, ERR_UNREACHABLE);
    return true;
}

struct choice {
    struct client_conn *best, *pending; /* the best ready one; one still opening */
    unsigned count;                     /* all usable connections to the member */
};

static struct choice choose(struct ringkeep_client *c, unsigned member, bool packed)
{
    struct choice x = { 0 };
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        if (conn->member != member || conn->broken || conn->retired) {
            continue;
        }
        x.count++;
        if (!conn->ready) {
            x.pending = conn;
        } else if (client_mux_has_space(conn) &&
                   (x.best == NULL || (conn->users > x.best->users) == packed)) {
            x.best = conn;
        }
    }
    return x;
}

enum err client_mux_take(struct ringkeep_client *c,
                         unsigned member,
                         bool packed,
                         struct client_conn **out)
{
    struct choice x = choose(c, member, packed);
    while (x.best != NULL && died_idle(c, x.best)) {
        x = choose(c, member, packed);
    }
    const bool may_more = x.pending == NULL && x.count < CLIENT_CONNS;
    if (x.best != NULL) {
        x.best->users++;
        *out = x.best;
        if (may_more && !packed && x.best->users > CLIENT_CONN_FULL) {
            (void)!dial(c, member, &x.pending);
        }
        return ERR_OK;
    }
    if (may_more) {
        TRY(dial(c, member, &x.pending));
    }
    if (x.pending == NULL || !client_mux_has_space(x.pending)) {
        return CLIENT_WAITS;
    }
    x.pending->users++;
    *out = x.pending;
    return ERR_OK;
}

struct client_conn *client_mux_take_new(struct ringkeep_client *c, unsigned member)
{
    struct choice x = choose(c, member, false);
    if (x.pending == NULL && x.count <= CLIENT_CONNS) {
        (void)!dial(c, member, &x.pending);
    }
    if (x.pending == NULL || !client_mux_take_this(x.pending)) {
        return NULL;
    }
    return x.pending;
}

bool client_mux_take_this(struct client_conn *conn)
{
    if (conn->broken || conn->retired || !client_mux_has_space(conn)) {
        return false;
    }
    conn->users++;
    return true;
}

void client_mux_release(struct ringkeep_client *c, struct client_conn *conn)
{
    assert(conn->users > 0);
    conn->users--;
    client_mux_notify_changed(c);
    if (conn->users == 0 && (conn->broken || conn->retired) && !c->mux.reading) {
        sweep_connections(c);
    }
}

void client_mux_probe(struct ringkeep_client *c, unsigned member)
{
    struct choice x = choose(c, member, false);
    if (x.best != NULL && x.best->late_count == 0 && c->members[member].failures > 0) {
        (void)!client_hello_ask(c, x.best);
    } else if (x.count == 0) {
        (void)!dial(c, member, &x.pending);
    }
}

void client_mux_retire(struct ringkeep_client *c, unsigned member)
{
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        conn->retired = conn->retired || conn->member == member;
    }
    client_mux_sweep(c);
}

void client_mux_sweep(struct ringkeep_client *c)
{
    c->mux.needs_sweep = true;
    if (!c->mux.reading) {
        sweep_connections(c);
    }
}

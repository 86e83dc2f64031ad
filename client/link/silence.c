/* SPDX-License-Identifier: Apache-2.0 */
/* A slow request is not silence, because the member answers pings meanwhile. A connection is closed
 * only if its calls have somewhere else to go.
 *
 * The client closes the silent connection as soon as a new one answers, or after 1.2 s if
 * another member is up. While a connection opens, the member's time runs from the client's last
 * step, so a client that is short of processor time does not repeat its handshakes. */
#include "client/link/silence.h"

#include <stdio.h>
#include <string.h>

#include "client/link/hello.h"
#include "client/link/pool.h"

#define MAX_CONNS (2 * CLIENT_CONNS) /* per member; doubled so silent ones can be replaced */
#define MAX_DOUBLINGS 6u

struct siblings {
    unsigned count;
    uint64_t dialed_ms; /* when the newest connection was dialed */
    bool overtaken;     /* a connection opened during the silence got a reply */
};

static struct siblings siblings_of(const struct ringkeep_client *c, const struct client_conn *conn)
{
    struct siblings s = { 0 };
    const uint64_t since_ms = conn->ready ? conn->pinged_ms : conn->dialed_ms;
    for (const struct client_conn *o = c->mux.all; o != NULL; o = o->next_all) {
        if (o->member == conn->member && !o->broken && !o->retired) {
            s.count++;
            if (o->dialed_ms > s.dialed_ms) {
                s.dialed_ms = o->dialed_ms;
            }
            s.overtaken = s.overtaken || (o->ready && o->dialed_ms > since_ms);
        }
    }
    return s;
}

/* Returns the pause before another connection. It grows with every unanswered handshake, at any
 * member: they indicate overload, which more handshakes would sustain. */
static uint64_t dial_pause_ms(const struct ringkeep_client *c, unsigned member)
{
    unsigned count = 2 * c->members[member].timeouts;
    for (const struct client_conn *o = c->mux.all; o != NULL; o = o->next_all) {
        if (!o->ready && !o->broken && o->phase != CLIENT_CONN_DIALING) {
            count++;
        }
    }
    const unsigned doublings = count > 0 ? count - 1 : 0;
    return LIMIT_PING_MS << (doublings < MAX_DOUBLINGS ? doublings : MAX_DOUBLINGS);
}

/* Closes a silent connection, and the others to that member that have been silent as long. */
static void give_up(struct ringkeep_client *c, const struct client_conn *conn, bool replaced)
{
    for (struct client_conn *o = c->mux.all; o != NULL; o = o->next_all) {
        const bool same = o->ready && o->member == conn->member && o->heard_ms < conn->pinged_ms &&
                          memcmp(o->member_id, conn->member_id, ID_SIZE) == 0;
        if (!o->broken && (o == conn || same)) {
            o->replaced = replaced;
            (void)snprintf(o->why, sizeof(o->why), "%s: no response", o->address);
            client_mux_break(c, o, ERR_UNREACHABLE);
        }
    }
}

/* Pings or closes a silent connection. Returns true if another connection should be opened. */
static bool check(struct ringkeep_client *c, struct client_conn *conn)
{
    if (conn->ready && conn->pinged_ms == 0) {
        if (c->now_ms >= conn->heard_ms + LIMIT_PING_MS && client_conn_delivered(conn) &&
            client_hello_ping(c, conn) == ERR_OK) {
            conn->pinged_ms = c->now_ms;
        }
        return false;
    }
    const struct siblings s = siblings_of(c, conn);
    const bool timed_out = conn->ready && c->now_ms >= conn->pinged_ms + LIMIT_PING_TIMEOUT_MS &&
                           client_pool_has_other(c, 1ull << conn->member);
    if (s.overtaken || timed_out) {
        give_up(c, conn, s.overtaken);
        return false;
    }
    /* After the handshake, a first hello may be waiting for the leader. */
    const bool greeting = !conn->ready && conn->phase == CLIENT_CONN_OPEN &&
                          c->now_ms < conn->heard_ms + LIMIT_PING_TIMEOUT_MS;
    const uint64_t asked_ms = conn->ready ? conn->pinged_ms : conn->heard_ms;
    const uint64_t last_ms = s.dialed_ms > asked_ms ? s.dialed_ms : asked_ms;
    return !greeting && s.count < MAX_CONNS &&
           c->now_ms >= last_ms + dial_pause_ms(c, conn->member) &&
           c->now_ms >= c->members[conn->member].failed_at_ms + LIMIT_PING_MS;
}

unsigned client_silence_check(struct ringkeep_client *c)
{
    unsigned member = CLIENT_NO_MEMBER;
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        const bool awaits = conn->in_flight != 0 || conn->late_count > 0;
        if (!conn->broken && awaits && (conn->users > 0 || !conn->ready) && check(c, conn) &&
            conn->users > 0) {
            member = conn->member;
        }
    }
    return member;
}

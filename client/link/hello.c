/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a connection's hello request, and checks the reply's cluster and protocol version. */
#include "client/link/hello.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/link/call.h"
#include "client/link/mux.h"
#include "client/link/pool.h"
#include "client/link/recovered.h"
#include "proto/epoch.h"
#include "proto/version.h"

void client_hello_init(Ringkeep__Hello *hello)
{
    static char software[] = "libringkeep " RINGKEEP_VERSION;
    ringkeep__hello__init(hello);
    hello->major = PROTOCOL_MAJOR;
    hello->minor = PROTOCOL_MINOR;
    hello->software = software;
    hello->has_min_index = 1;
}

enum err client_hello_ping(struct ringkeep_client *c, struct client_conn *conn)
{
    Ringkeep__Hello hello;
    client_hello_init(&hello);
    hello.has_ping = hello.ping = true;
    return client_mux_send_detached(c, conn, FRAME_HELLO, &hello, NULL);
}

static void fill(struct ringkeep_client *c, Ringkeep__Hello *hello)
{
    client_hello_init(hello);
    hello->min_index = c->index;
    hello->has_min_index = hello->min_index != 0;
}

enum err client_hello_put(struct ringkeep_client *c, struct client_conn *conn)
{
    Ringkeep__Hello hello;
    fill(c, &hello);
    hello.has_slots = hello.slots = !hello.has_min_index;
    return client_mux_send(c, conn, FRAME_HELLO, &hello, &conn->greeting);
}

Ringkeep__Reply *client_hello_slots(struct ringkeep_client *c,
                                    struct client_conn *conn,
                                    uint64_t since_ms,
                                    struct message_arena **arena)
{
    Ringkeep__Reply *reply = NULL;
    client_lock(c);
    if (conn->greeting.arena != NULL && conn->dialed_ms >= since_ms &&
        conn->greeting.reply->index >= c->index) {
        reply = conn->greeting.reply;
        *arena = conn->greeting.arena;
        conn->greeting.arena = NULL;
    }
    client_unlock(c);
    return reply;
}

static void learn(struct ringkeep_client *c, struct client_conn *conn, const Ringkeep__Reply *reply)
{
    const unsigned member = conn->member;
    if (reply->has_member_id && reply->member_id.len == ID_SIZE) {
        memcpy(conn->member_id, reply->member_id.data, ID_SIZE);
        client_pool_identify(c, member, conn->member_id);
    }
    uint64_t gone = 0;
    const bool outdated = reply->has_current && !reply->current && reply->index < c->index;
    if (reply->map != NULL && outdated && c->have_map) { /* it may omit the current members */
        c->members[member].map_taken = reply->map->epoch;
    } else if (reply->map != NULL) {
        gone = client_pool_take_map(c, member, reply->map);
    }
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        if ((gone >> i & 1) != 0) {
            client_mux_retire(c, i); /* the new map freed its table entry */
        }
    }
}

static bool is_other_cluster(const struct ringkeep_client *c, const Ringkeep__Reply *reply)
{
    return reply->has_cluster_id &&
           !bytes_equal(wire_bytes(reply->cluster_id), bytes_of(c->config.cluster_id, ID_SIZE));
}

static enum err take(struct ringkeep_client *c,
                     struct client_conn *conn,
                     const Ringkeep__Reply *reply)
{
    if (is_other_cluster(c, reply)) {
        (void)snprintf(conn->why, sizeof(conn->why),
                       "%s: the member's cluster does not match [cluster] id", conn->address);
        return ERR_IDENTITY;
    }
    c->trust.other_ca = false;
    c->slots.quiet_until_ms = 0;
    /* A reply that lay unread while the application was idle has an outdated time. */
    if (reply->has_wall_s && conn->users > 0 && c->now_ms < conn->dialed_ms + LIMIT_CALL_MS &&
        !conn->ready) {
        c->renewal.skew_s = (int64_t)(reply->wall_s - clock_wall_s(clock_system()));
    }
    client_call_note(c, conn->member, reply);
    learn(c, conn, reply);
    if (reply->ca == NULL) {
        return ERR_OK;
    }
    return client_trust_follow(c, conn, reply);
}

static bool epoch_serves(const struct ringkeep_client *c)
{
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        const struct client_member *m = &c->members[conn->member];
        if (conn->ready && !conn->broken && !conn->retired && conn->pinged_ms == 0 &&
            m->failures == 0 && m->backoff_until_ms <= c->now_ms && !client_conn_ended(conn)) {
            return true;
        }
    }
    return false;
}

/* Adopts the reply's recovery epoch even if the hello was refused, because indexes of different
 * epochs cannot be compared. Unless the new one is known to replace it, the client keeps its epoch
 * while that still serves its logins; otherwise an abandoned member could draw it away. */
static enum err follow_epoch(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const Ringkeep__Reply *reply)
{
    const struct bytes epoch = wire_bytes(reply->recovery_epoch);
    if (!c->have_recovery_epoch || epoch.size != ID_SIZE || is_other_cluster(c, reply) ||
        bytes_equal(epoch, bytes_of(c->recovery_epoch, ID_SIZE))) {
        return ERR_OK;
    }
    if (c->epoch_has_login && !epoch_replaces(epoch.data, c->recovery_epoch) && epoch_serves(c)) {
        return ERR_LAGGING;
    }
    for (struct client_conn *old = c->mux.all; old != NULL; old = old->next_all) {
        old->retired = old->retired || old->ready;
    }
    client_call_note(c, conn->member, reply);
    return ERR_OK;
}

/* The first protocol version states no number. */
bool client_hello_is_too_old(const Ringkeep__Reply *reply)
{
    return reply->minor < PROTOCOL_MINOR_FLOOR && (reply->has_minor || reply->error == ERR_OK);
}

/* Nothing in such a member's reply counts, not even its recovery epoch. */
static enum err check_protocol(struct client_conn *conn, const Ringkeep__Reply *reply)
{
    conn->minor = reply->minor;
    conn->too_old = client_hello_is_too_old(reply);
    if (!conn->too_old) {
        return ERR_OK;
    }
    (void)snprintf(conn->why, sizeof(conn->why),
                   "%s: the member runs a release before 1.0.0 (protocol version %u): upgrade it, "
                   "or use a client of 1.0.0 until then",
                   conn->address, (unsigned)reply->minor);
    return ERR_PROTOCOL;
}

enum err client_hello_take(struct ringkeep_client *c, struct client_conn *conn)
{
    const Ringkeep__Reply *reply = conn->greeting.reply;
    enum err e = conn->greeting.error;
    if (e == ERR_OK && !is_other_cluster(c, reply)) {
        TRY(check_protocol(conn, reply));
        /* A refusal does not name its cluster, so its epoch counts only if it is related. */
        const struct bytes epoch = wire_bytes(reply->recovery_epoch);
        const bool ours =
            reply->has_cluster_id || (c->have_recovery_epoch && epoch.size == ID_SIZE &&
                                      epoch_replaces(epoch.data, c->recovery_epoch));
        client_recovered_learn(c, ours ? epoch : bytes_of(NULL, 0));
        TRY(client_recovered_check(c, conn, epoch));
    }
    if (e == ERR_OK) {
        e = follow_epoch(c, conn, reply);
    }
    if (e == ERR_OK) {
        e = err_from_wire(reply->error);
        if (e == ERR_IDENTITY) {
            client_current_note(c, &conn->greeting);
        }
    }
    if (e != ERR_OK) {
        char cause[sizeof(conn->why) / 2] = "";
        if (e == ERR_BUSY && reply != NULL && reply->text != NULL) { /* it names the limit */
            (void)text_printable(bytes_of_text(reply->text), cause, sizeof(cause));
        }
        (void)snprintf(conn->why, sizeof(conn->why), "%.200s: %s", conn->address,
                       cause[0] != '\0' ? cause : err_text(e));
        return e;
    }
    c->members[conn->member].map_reported = 0; /* map epochs restart when the member does */
    TRY(take(c, conn, reply));
    client_current_note(c, &conn->greeting);
    return ERR_OK;
}

/* Handles the reply to a map request. A refusal is ignored, because a later call asks again. */
static enum err on_map_reply(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const struct client_session *about,
                             const Ringkeep__Reply *reply)
{
    (void)about;
    TRY(client_recovered_check(c, conn, wire_bytes(reply->recovery_epoch)));
    if (reply->error != ERR_OK) {
        return ERR_OK;
    }
    return take(c, conn, reply);
}

enum err client_hello_ask(struct ringkeep_client *c, struct client_conn *conn)
{
    static const struct client_late late = { .take = on_map_reply };
    Ringkeep__Hello hello;
    fill(c, &hello);
    return client_mux_send_detached(c, conn, FRAME_HELLO, &hello, &late);
}

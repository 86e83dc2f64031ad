/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a client insists on a current member, and when it does without one.
 *
 * The client avoids a member that answers BEHIND for 3 s. Behind a load balancer, it opens up to
 * 8 new connections to reach another.
 *
 * Without FRAME_IF_CURRENT, a member that is behind answers LAGGING. One that still expects a
 * majority answers NO_QUORUM instead of reporting something as missing. The client retries both
 * until the call times out. */
#include "client/link/current.h"

#include "client.pb-c.h"
#include "client/base/limits.h"
#include "client/link/call.h"
#include "proto/wire.h"

/* The library has no thread, so only this many calls, this close together, complete a probe. */
#define BUSY_CALLS 8u
#define BUSY_PAUSE_MS 350u

bool client_current_is_lacking(const struct ringkeep_client *c)
{
    return c->now_ms < c->current.stale_until_ms;
}

void client_current_begin(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    struct client_current *k = &c->current;
    call->seeking =
        (struct client_seeking){ .wanted = call->request->excluded == 0, .replies = k->replies };
    if (!client_current_is_lacking(c) || !call->seeking.wanted) {
        return;
    }
    k->calls = c->now_ms < k->called_ms + BUSY_PAUSE_MS ? k->calls + 1 : 0;
    k->called_ms = c->now_ms;
    if (c->now_ms < k->seek_at_ms) {
        return;
    }
    k->seek_at_ms = UINT64_MAX;
    call->seeking.for_all = true;
    /* A busy client leaves the members that are down to its probes, so that no call waits. */
    for (unsigned i = 0; i < c->member_end && k->calls >= BUSY_CALLS; i++) {
        call->tried |= (uint64_t)(c->members[i].failures > 0) << i;
    }
    call->retryable = call->tried != 0;
}

unsigned client_current_flags(const struct client_call *call, unsigned type)
{
    /* These two release what only this member holds. */
    if (type == FRAME_CLOSE || type == FRAME_KEY_RELEASE) {
        return 0;
    }
    const unsigned flags = type == call->request->type ? call->request->flags : 0;
    if (call->seeking.for_all ||
        (call->seeking.wanted && !client_current_is_lacking(call->client))) {
        return flags | FRAME_IF_CURRENT;
    }
    return flags;
}

/* A member that was just cut off still takes itself for current. The refusal's index keeps it from
 * serving this client. */
static void note_standing(struct ringkeep_client *c, const Ringkeep__Reply *reply)
{
    if (!reply->has_index || !c->have_recovery_epoch ||
        !bytes_equal(wire_bytes(reply->recovery_epoch), bytes_of(c->recovery_epoch, ID_SIZE))) {
        c->current.refused = c->current.refused && reply->error != ERR_OK;
    } else if (reply->index >= c->index) {
        c->current.refused = reply->error == ERR_IDENTITY;
        c->index = reply->index;
    }
}

/* Behind a load balancer, other connections to the address may lead to members that are behind. */
static void leave_stale_connections(struct ringkeep_client *c, const struct client_conn *current)
{
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        if (conn->member == current->member && conn->behind &&
            !id_equal(conn->member_id, current->member_id)) {
            conn->retired = c->mux.needs_sweep = true;
        }
    }
}

void client_current_note(struct ringkeep_client *c, const struct client_slot *slot)
{
    const Ringkeep__Reply *reply = slot->reply;
    struct client_member *m = &c->members[slot->conn->member];
    if (!reply->has_current && (slot->flags & FRAME_IF_CURRENT) == 0) {
        return; /* the refusal of an unknown request says nothing about the member */
    }
    slot->conn->behind = reply->has_current && !reply->current;
    if (slot->conn->behind) {
        m->behind_until_ms = c->now_ms + LIMIT_SEEK_CURRENT_MS;
        c->rated_ms = 0;
        return;
    }
    c->current.replies++;
    c->current.stale_until_ms = 0;
    if (c->current.refused || reply->error == ERR_IDENTITY) {
        note_standing(c, reply);
    }
    if (m->behind_until_ms != 0) {
        m->behind_until_ms = c->rated_ms = 0;
        leave_stale_connections(c, slot->conn);
    }
}

/* Half of the remaining time is kept for the stale answer. */
void client_current_sent_away(struct client_call *call)
{
    if (call->seeking.until_ms == 0) {
        call->seeking.until_ms = (call->client->now_ms + call->deadline_ms) / 2;
    }
}

bool client_current_end_round(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    struct client_current *k = &c->current;
    const bool none =
        call->seeking.until_ms != 0 && call->seeking.replies == k->replies && !k->refused;
    call->seeking =
        (struct client_seeking){ .wanted = call->seeking.wanted, .replies = k->replies };
    if (none) {
        k->seek_at_ms = c->now_ms + LIMIT_SEEK_CURRENT_MS;
        k->stale_until_ms = c->now_ms + LIMIT_ACCEPT_STALE_MS;
        c->rated_ms = 0;
    }
    return none;
}

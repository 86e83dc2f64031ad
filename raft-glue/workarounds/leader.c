/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for a follower whose leader is gone. Loop thread.
 *
 * libraft rejects every candidate while it has a leader, and forgets the leader only when its own
 * election timer expires. An election would thus wait for the slowest timer of a majority, and a
 * non-voter, which has no timer, would reject candidates forever. */
#include "raft-glue/workarounds/internal.h"

static void forget(struct raft *r)
{
    raft_free(r->follower_state.current_leader.address);
    r->follower_state.current_leader.address = NULL;
    r->follower_state.current_leader.id = 0;
}

void workarounds_forget_silent(struct workarounds *f)
{
    struct raft *r = f->raft;
    const bool silent = r->io->time(r->io) - r->election_timer_start >= r->election_timeout;
    if (r->state == RAFT_FOLLOWER && silent) {
        forget(r);
    }
}

/* Returns the delay before this voter campaigns: one heartbeat for the first remaining voter, and
 * two more for each one ahead of it, so that two rarely campaign at once. */
static raft_time turn_ms(const struct raft *r, raft_id lost)
{
    raft_time before = 0;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        const struct raft_server *s = &r->configuration.servers[i];
        before += s->role == RAFT_VOTER && s->id != lost && s->id < r->id ? 1u : 0u;
    }
    return (1 + 2 * before) * r->heartbeat_timeout;
}

void workarounds_lost(struct workarounds *f, raft_id id)
{
    struct raft *r = f->raft;
    if (r->state != RAFT_FOLLOWER || r->follower_state.current_leader.id != id) {
        return;
    }
    forget(r);
    /* Moves the timer's start rather than its timeout, which libraft does not reset when it hears
     * from a leader. */
    const raft_time due = r->io->time(r->io) + turn_ms(r, id);
    const raft_time start = due - r->follower_state.randomized_election_timeout;
    if (start < r->election_timer_start) {
        r->election_timer_start = start;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for a follower whose leader is gone. Loop thread.
 *
 * libraft rejects every candidate while it has a leader, and forgets the leader only when its own
 * election timer expires. An election would thus wait for the slowest timer of a majority, and a
 * non-voter, which has no timer, would reject candidates forever. */
#include "raft-glue/workarounds/internal.h"

void workarounds_forget_silent(struct workarounds *f)
{
    struct raft *r = f->raft;
    const bool silent = libraft_election_timed_out(r);
    if (libraft_state(r) == RAFT_FOLLOWER && silent) {
        libraft_forget_leader(r);
    }
}

/* Returns the delay before this voter campaigns: one heartbeat for the first remaining voter, and
 * two more for each one ahead of it, so that two rarely campaign at once. */
static raft_time campaign_delay_ms(const struct raft *r, raft_id lost)
{
    raft_time before = 0;
    for (unsigned i = 0; i < libraft_server_count(r); i++) {
        const struct raft_server *s = &libraft_servers(r)[i];
        if (s->role == RAFT_VOTER && s->id != lost && s->id < libraft_id(r)) {
            before++;
        }
    }
    return (1 + 2 * before) * libraft_heartbeat_ms(r);
}

void workarounds_lost(struct workarounds *f, raft_id id)
{
    struct raft *r = f->raft;
    if (libraft_state(r) != RAFT_FOLLOWER || libraft_follower_leader(r) != id) {
        return;
    }
    libraft_forget_leader(r);
    libraft_campaign_within(r, campaign_delay_ms(r, id));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workaround for a sole voter (B22). Loop thread.
 *
 * After a restart, or when the other voters are gone, libraft lets a sole voter lead without an
 * election, in a term that already had a leader. A standby may still hold entries from that term
 * which this log has lost. New entries at the same indexes would have the same index and term, so
 * the two logs would diverge permanently without detection. The voter therefore does what an
 * election would do: it starts a new term and votes for itself. */
#include "raft-glue/workarounds/internal.h"

static unsigned voters_of(const struct raft *r)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        voters += r->configuration.servers[i].role == RAFT_VOTER ? 1u : 0u;
    }
    return voters;
}

void workarounds_elect_alone(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (f->alone_term == r->current_term || voters_of(r) != 1 ||
        !workarounds_act(f, WORKAROUND_ALONE)) {
        return;
    }
    f->alone_term = r->current_term + 1;
    (void)f->io.set_term(&f->io, f->alone_term); /* a failure ends the process */
    (void)f->io.set_vote(&f->io, r->id);
    r->current_term = f->alone_term;
    r->voted_for = r->id;
}

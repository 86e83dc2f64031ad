/* SPDX-License-Identifier: Apache-2.0 */
/* The fence around an only voter (B22). Loop thread.
 *
 * libraft lets it lead without an election, in the term that it, or somebody else, led
 * before: after a restart, or when the other voters are gone. A standby may still hold
 * entries of that leadership that this log has lost. New ones at their indexes would be
 * taken for the same, since index and term agree, and the two logs differ for good. So it
 * takes what an election would have given it: a new term, and its own vote in it. */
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

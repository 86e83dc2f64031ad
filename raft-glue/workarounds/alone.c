/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workaround for a sole voter (B22). Loop thread.
 *
 * After a restart, or when the other voters are gone, libraft lets a sole voter lead without an
 * election, in a term that already had a leader. A standby may still hold entries from that term
 * which this log has lost. New entries at the same indexes would have the same index and term, so
 * the two logs would diverge permanently without detection. The voter therefore does what an
 * election would do: it starts a new term and votes for itself. */
#include "raft-glue/workarounds/internal.h"

void workarounds_elect_alone(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (f->alone_term == libraft_term(r) || libraft_voters(r) != 1 ||
        !workarounds_act(f, WORKAROUND_ALONE)) {
        return;
    }
    f->alone_term = libraft_term(r) + 1;
    (void)f->io.set_term(&f->io, f->alone_term); /* a failure ends the process */
    (void)f->io.set_vote(&f->io, libraft_id(r));
    libraft_vote_for_self(r, f->alone_term);
}

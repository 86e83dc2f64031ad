/* SPDX-License-Identifier: Apache-2.0 */
/* Readmits a member that has lost its log or its vote (docs/internals/replication.md 27). It does
 * not know what it promised, and its old votes and acknowledgments may still be under way. Loop
 * thread.
 *
 * 1. It ignores all messages until a majority without it has confirmed the leader's term T.
 * 2. An election for term t starts only after a majority has reached t - 1 (B25). So the member
 *    acknowledged nothing after term T, and voted in no term after T + 1.
 * 3. It adopts T + 1 without voting. Its next reply deposes the leader, which campaigns at once.
 * 4. Its quarantine ends once it has stored an entry from T + 1 or later. The leader of that entry
 *    was elected by members that remember, so it has all that was or can be committed in T. */
#include <sys/param.h>

#include "base/mutant.h"
#include "raft-glue/workarounds/internal.h"

/* -- terms -- */

/* Returns false if the term cannot be adopted now. */
static bool adopt_term(struct workarounds *f, raft_term term)
{
    struct raft *r = f->raft;
    if (term <= libraft_term(r)) {
        return true;
    }
    if (libraft_state(r) == RAFT_FOLLOWER && !workarounds_hold_installing(f)) {
        (void)f->io.set_term(&f->io, term); /* a failure ends the process */
        libraft_adopt_term(r, term);
        return true;
    }
    for (unsigned i = 0; i < libraft_server_count(r) && libraft_term(r) < term; i++) {
        if (libraft_servers(r)[i].id != libraft_id(r)) {
            f->raise_to = MAX(f->raise_to, term);
            f->raise_from = libraft_servers(r)[i].id;
            workarounds_raise_term(f);
        }
    }
    return libraft_term(r) >= term;
}

/* B25: libraft grants a pre-vote without adopting the candidate's own term. A request from the
 * leader itself also shows that it no longer leads. */
bool workarounds_admit_pre_vote(struct workarounds *f, const struct raft_message *m)
{
    const struct raft *r = f->raft;
    const struct raft_request_vote *v = &m->request_vote;
    raft_id leader = 0;
    if (libraft_state(r) == RAFT_FOLLOWER) {
        leader = libraft_follower_leader(r);
    }
    const bool refuses = libraft_state(r) == RAFT_LEADER || (leader != 0 && leader != m->server_id);
    if (!v->pre_vote || v->term <= libraft_term(r) + 1 || (refuses && !v->disrupt_leader) ||
        !workarounds_act(f, WORKAROUND_PRE_VOTE)) {
        return true;
    }
    return adopt_term(f, v->term - 1);
}

/* B25: libraft counts a pre-vote that was granted for the term that it has reached since. */
bool workarounds_is_old_pre_vote(struct workarounds *f, const struct raft_request_vote_result *v)
{
    return v->vote_granted && v->pre_vote == raft_tribool_true &&
           v->term <= libraft_term(f->raft) && workarounds_act(f, WORKAROUND_PRE_VOTE);
}

/* B25: after a failed election, libraft starts each further one without a pre-vote. */
void workarounds_pre_vote_again(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (libraft_state(r) == RAFT_CANDIDATE && !libraft_candidate_in_pre_vote(r) &&
        libraft_candidate_timed_out(r) && workarounds_act(f, WORKAROUND_PRE_VOTE)) {
        libraft_return_to_pre_vote(r);
    }
}

/* -- the member that rejoins -- */

bool workarounds_is_asking(const struct workarounds *f)
{
    struct rollback *p = (struct rollback *)(uintptr_t)&f->rollback;
    return rollback_is_asking(rollback_find(p, libraft_id(f->raft)));
}

void workarounds_rejoin(struct workarounds *f)
{
    struct rollback_row *self = rollback_row(&f->rollback, libraft_id(f->raft));
    if (self == NULL) {
        workarounds_die(f, "raft: no room to record this member's quarantine");
    }
    if (workarounds_act(f, WORKAROUND_REJOIN)) {
        rollback_begin_asking(&f->rollback, self);
        workarounds_save_rollback(f);
    }
}

/* A log that is being refilled can end at an old configuration with this member as the only voter.
 * raft_start would make it the leader and commit that log, unless it misses its id there. */
int workarounds_start(struct workarounds *f)
{
    const raft_id id = libraft_id(f->raft);
    if (workarounds_is_asking(f)) {
        libraft_set_id(f->raft, UINT64_MAX); /* ids are random, and libraft forbids 0 */
    }
    const int rc = raft_start(f->raft);
    libraft_set_id(f->raft, id);
    return rc;
}

bool workarounds_ignores(struct workarounds *f, const struct raft_message *m)
{
    if (!workarounds_is_asking(f)) {
        return false;
    }
    if (m->type == RAFT_IO_APPEND_ENTRIES || m->type == RAFT_IO_INSTALL_SNAPSHOT) {
        f->leader_heard = m->server_id;
    }
    return true;
}

/* Any higher term that is known counts as well, since B25 can have left one on a disk. */
bool workarounds_confirm(struct workarounds *f, raft_term term, raft_index committed)
{
    struct rollback *p = &f->rollback;
    raft_term first = MAX(term + (mutant(rejoin_same_term) ? 0 : 1), libraft_term(f->raft));
    if (!workarounds_is_asking(f)) {
        return false;
    }
    for (unsigned i = 0; i < p->count; i++) {
        first = MAX(first, p->row[i].highest.term);
    }
    if (!adopt_term(f, first)) {
        return false;
    }
    const struct rollback_point until = { first, mutant(rejoin_same_term) ? 0 : committed + 1 };
    rollback_end_asking(p, rollback_find(p, libraft_id(f->raft)), until);
    workarounds_save_rollback(f);
    workarounds_finish(f);
    return true;
}

/* -- its leader -- */

/* Nobody else campaigns for the term that deposed this leader, so it need not wait for a timeout.
 */
void workarounds_deposed_by(struct workarounds *f, raft_id id)
{
    const struct rollback_row *row = rollback_find(&f->rollback, id);
    if (libraft_state(f->raft) == RAFT_FOLLOWER && row != NULL && row->quarantined) {
        libraft_campaign_within(f->raft, 0);
    }
}

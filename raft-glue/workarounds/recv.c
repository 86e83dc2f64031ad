/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for incoming messages. Each message is passed on, modified or dropped
 * before libraft sees it. Loop thread. */
#include <string.h>

#include "base/log.h"
#include "raft-glue/workarounds/internal.h"

/* -- entries ------------------------------------------------------------------------------ */

/* Turns a message into a heartbeat: the contact and commit index count, but nothing is appended.
 * Dropping entries is safe, since the leader resends them. */
void workarounds_strip(struct raft_append_entries *a)
{
    if (a->n_entries > 0) {
        raft_free(a->entries[0].batch); /* a message's entries share one batch */
    }
    raft_free(a->entries);
    a->entries = NULL;
    a->n_entries = 0;
}

static bool indexes_are_right(const struct raft_append_entries *a)
{
    for (unsigned i = 0; i < a->n_entries; i++) {
        if (!workarounds_index_is_right(&a->entries[i], a->prev_log_index + 1 + i)) {
            return false;
        }
    }
    return true;
}

/* B17: drops entries below the start of the compacted log, which libraft would append as new. */
static void cut_to_log_start(struct workarounds *f, struct raft_append_entries *a)
{
    const struct raft *r = f->raft;
    const raft_index start = libraft_snapshot_index(r);
    const raft_index end = a->prev_log_index + a->n_entries;
    if (a->n_entries == 0 || a->prev_log_index >= libraft_log_offset(r) ||
        !workarounds_act(f, WORKAROUND_LOG_START)) {
        return;
    }
    unsigned skip;
    if (end > start) {
        skip = (unsigned)(start - a->prev_log_index);
    } else {
        skip = a->n_entries;
    }
    if (skip == a->n_entries) {
        workarounds_strip(a);
    } else {
        a->n_entries -= skip;
        memmove(a->entries, a->entries + skip, a->n_entries * sizeof(*a->entries));
    }
    a->prev_log_index = start;
    a->prev_log_term = libraft_snapshot_term(r);
}

/* B18: an entry that was truncated while a write or a send still holds it, then
 * appended again under the same term, is freed twice. */
static bool is_still_referenced(const struct raft *r, const struct raft_append_entries *a)
{
    for (unsigned i = 0; i < a->n_entries; i++) {
        const raft_index index = a->prev_log_index + 1 + i;
        const struct raft_entry *e = workarounds_entry(r, index);
        const bool held = e != NULL && e->term == a->entries[i].term;
        if (!held && libraft_has_reference(r, index, a->entries[i].term)) {
            return true;
        }
    }
    return false;
}

/* B6: an entry that carries another index comes from a sender whose log was renumbered. */
static void drop_other_indexes(struct workarounds *f, struct raft_append_entries *a)
{
    if (!indexes_are_right(a) && workarounds_act(f, WORKAROUND_INDEX_RECV)) {
        log_error("raft: dropped entries after %llu that contain different indexes",
                  a->prev_log_index);
        workarounds_strip(a);
    }
}

/* C21: refuses entries while overloaded, since committed ones queue in memory for the applier. */
static void drop_if_overloaded(struct workarounds *f, struct raft_append_entries *a)
{
    if (a->n_entries > 0 && f->overloaded(f->arg) &&
        workarounds_act(f, WORKAROUND_APPLIER_BEHIND)) {
        workarounds_strip(a);
    }
}

static void drop_referenced(struct workarounds *f, struct raft_append_entries *a)
{
    if (is_still_referenced(f->raft, a) && workarounds_act(f, WORKAROUND_REFERENCE)) {
        workarounds_strip(a);
    }
}

/* B14: writing a snapshot ends by removing segments, as a truncation does, and raft_uv does not
 * serialize the two. */
static void truncate_later(struct workarounds *f, struct raft_append_entries *a)
{
    if (f->put_original != NULL && workarounds_truncates_from(f->raft, a) != 0 &&
        workarounds_act(f, WORKAROUND_TRUNCATE)) {
        workarounds_strip(a);
    }
}

/* C25: libraft commits up to the leader's commit index or its own last entry, although its tail
 * after this message may be stale. The same bound limits what the reply may acknowledge (B2). */
static void bound_commit(struct workarounds *f, struct raft_append_entries *a)
{
    f->bound = a->prev_log_index + a->n_entries;
    if (a->leader_commit > f->bound && workarounds_act(f, WORKAROUND_COMMIT_BOUND)) {
        a->leader_commit = f->bound;
    }
}

/* Applies all workarounds for AppendEntries. A message that must not append becomes a heartbeat. */
static void admit_entries(struct workarounds *f, struct raft_append_entries *a)
{
    drop_other_indexes(f, a);
    cut_to_log_start(f, a);
    drop_if_overloaded(f, a);
    drop_referenced(f, a);
    workarounds_pause_for_snapshot(f, a);
    truncate_later(f, a);
    workarounds_revert_config(f, a);
    bound_commit(f, a);
}

/* B1 (figure 8 of the Raft paper): no acknowledgment counts until this term's barrier is stored
 * here. From then on, a majority for any index is a majority for the barrier's term. The result is
 * rewritten rather than dropped, which would hide the contact (C25 i). */
static void hold_early_ack(struct workarounds *f, struct raft_append_entries_result *result)
{
    const struct raft *r = f->raft;
    if (libraft_state(r) != RAFT_LEADER || result->term != libraft_term(r) ||
        result->rejected != 0) {
        return;
    }
    const bool early =
        f->barrier_term != libraft_term(r) || libraft_last_stored(r) < f->barrier_index;
    if (early && workarounds_act(f, WORKAROUND_EARLY_ACK)) {
        result->last_log_index = 0;
    }
}

/* -- votes ---------------------------------------------------------------------------------- */

/* B4: whether a vote request names a candidate other than its authenticated sender. */
static bool candidate_is_not_sender(struct workarounds *f, const struct raft_message *m)
{
    return m->request_vote.candidate_id != m->server_id && workarounds_act(f, WORKAROUND_CANDIDATE);
}

/* B4, C20: during a transfer libraft would vote twice in a term. */
static bool vote_is_double(struct workarounds *f, const struct raft_request_vote *v)
{
    const struct raft *r = f->raft;
    return !v->pre_vote && v->term == libraft_term(r) && libraft_voted_for(r) != 0 &&
           libraft_voted_for(r) != v->candidate_id && workarounds_act(f, WORKAROUND_DOUBLE_VOTE);
}

static bool is_installing(const struct raft *r)
{
    /* A nonzero pending term means that this server is writing its own snapshot instead. */
    return libraft_state(r) == RAFT_FOLLOWER && libraft_is_writing_snapshot(r) &&
           !libraft_is_taking_snapshot(r);
}

/* B10: libraft campaigns and votes in the middle of an install, without a log. */
bool workarounds_hold_installing(struct workarounds *f)
{
    return is_installing(f->raft) && workarounds_act(f, WORKAROUND_INSTALLING);
}

static bool admit_vote(struct workarounds *f, struct raft_message *m)
{
    struct raft_request_vote *v = &m->request_vote;
    if (candidate_is_not_sender(f, m) || !workarounds_admit_pre_vote(f, m)) {
        return false;
    }
    workarounds_filter_vote_request(f, v);
    return !workarounds_hold_installing(f) && !vote_is_double(f, v);
}

/* B8: libraft obeys TimeoutNow and campaigns even if the end of its log is not on disk yet. */
static bool has_unwritten(struct workarounds *f)
{
    return f->appends != NULL && workarounds_act(f, WORKAROUND_TIMEOUT_NOW);
}

static bool admit_timeout_now(struct workarounds *f)
{
    return !f->abstains && !workarounds_hold_installing(f) && !workarounds_hold_campaign(f) &&
           !has_unwritten(f);
}

/* -- a stalled disk -------------------------------------------------------------------- */

static bool writes_term_or_vote(const struct raft *r, const struct raft_message *m)
{
    const raft_term now = libraft_term(r);
    switch (m->type) {
        case RAFT_IO_APPEND_ENTRIES: return m->append_entries.term > now;
        case RAFT_IO_APPEND_ENTRIES_RESULT: return m->append_entries_result.term > now;
        case RAFT_IO_REQUEST_VOTE:
            return m->request_vote.term >= now + (m->request_vote.pre_vote ? 2 : 0);
        case RAFT_IO_REQUEST_VOTE_RESULT: return m->request_vote_result.term > now;
        case RAFT_IO_INSTALL_SNAPSHOT: return m->install_snapshot.term > now;
        default: return false;
    }
}

/* B7: terms and votes are written on the loop thread. With a stalled disk that would block every
 * timer, including the watchdog's (DISK_STALL). */
static bool would_block_on_disk(struct workarounds *f, const struct raft_message *m)
{
    return workarounds_disk_is_late(f) && writes_term_or_vote(f->raft, m) &&
           workarounds_act(f, WORKAROUND_LATE_DEAF);
}

static void drop(struct raft_message *m)
{
    if (m->type == RAFT_IO_APPEND_ENTRIES) {
        workarounds_strip(&m->append_entries);
    } else if (m->type == RAFT_IO_INSTALL_SNAPSHOT) {
        workarounds_drop_snapshot(&m->install_snapshot);
    }
}

/* -- dispatching messages -- */

/* Returns false if the message was dropped. */
static bool admit(struct workarounds *f, struct raft_message *m)
{
    if (workarounds_ignores(f, m) || would_block_on_disk(f, m)) {
        drop(m);
        return false;
    }
    switch (m->type) {
        case RAFT_IO_APPEND_ENTRIES: admit_entries(f, &m->append_entries); return true;
        case RAFT_IO_APPEND_ENTRIES_RESULT:
            workarounds_forget_match(f, m);
            hold_early_ack(f, &m->append_entries_result);
            return true;
        case RAFT_IO_REQUEST_VOTE: return admit_vote(f, m);
        case RAFT_IO_REQUEST_VOTE_RESULT:
            return !workarounds_is_old_pre_vote(f, &m->request_vote_result) &&
                   workarounds_counts_vote(f, m);
        case RAFT_IO_INSTALL_SNAPSHOT:
            return workarounds_admit_snapshot(f, &m->install_snapshot, m->server_id);
        case RAFT_IO_TIMEOUT_NOW: return admit_timeout_now(f);
        default: return false;
    }
}

/* B20: libraft lets a server vote only if its own log makes it a voter. If a promotion commits
 * without the promoted server, losing one more voter stops the cluster although a majority is
 * alive. The candidate, whose log is at least as new, should decide whose vote counts. */
static const struct raft_server *find_temporary_voter(struct workarounds *f,
                                                      const struct raft_message *m)
{
    const struct raft_configuration *c = libraft_configuration(f->raft);
    for (unsigned i = 0; m->type == RAFT_IO_REQUEST_VOTE && i < c->n; i++) {
        const bool is_non_voter =
            c->servers[i].id == libraft_id(f->raft) && c->servers[i].role != RAFT_VOTER;
        if (is_non_voter && workarounds_act(f, WORKAROUND_STANDBY_VOTES)) {
            workarounds_forget_silent(f);
            return &c->servers[i];
        }
    }
    return NULL;
}

static void receive(struct workarounds *f, struct raft_message *m)
{
    const struct raft_server *self = find_temporary_voter(f, m);
    const int role = self != NULL ? self->role : 0;
    if (self != NULL) {
        libraft_set_role(f->raft, self, RAFT_VOTER);
    }
    f->in_recv = m->type == RAFT_IO_APPEND_ENTRIES || m->type == RAFT_IO_INSTALL_SNAPSHOT;
    if (m->type == RAFT_IO_APPEND_ENTRIES) {
        workarounds_keep_heartbeat(f, m);
        workarounds_begin_reapply(f, &m->append_entries);
    }
    f->recv(&f->io, m);
    workarounds_end_reapply(f);
    f->in_recv = false;
    if (self != NULL) {
        libraft_set_role(f->raft, self, role);
    }
}

void workarounds_receive(struct raft_io *io, struct raft_message *m)
{
    struct workarounds *f = (struct workarounds *)(void *)io;
    workarounds_filter_term(f, m);
    const bool entries = m->type == RAFT_IO_APPEND_ENTRIES;
    const raft_term term = entries ? m->append_entries.term : 0;
    workarounds_note_sender(f, m);
    const bool may_depose =
        m->type == RAFT_IO_APPEND_ENTRIES_RESULT && libraft_state(f->raft) == RAFT_LEADER;
    if (admit(f, m)) {
        receive(f, m);
    }
    if (may_depose) {
        workarounds_deposed_by(f, m->server_id);
    }
    if (entries && term == libraft_term(f->raft)) {
        f->contact_ms = workarounds_now_ms(f);
    }
    workarounds_finish(f);
}

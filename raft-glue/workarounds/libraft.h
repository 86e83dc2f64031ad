/* SPDX-License-Identifier: Apache-2.0 */
/* All access to the private fields of libraft's struct raft, which tests/lint/libraft_fields.py
 * rejects elsewhere. Add none for speed alone. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_LIBRAFT_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_LIBRAFT_H

#include <raft.h>

_Static_assert(sizeof(struct raft) == 656, "libraft 0.15 of Debian 12: its struct is read here");

/* -- reads -------------------------------------------------------------------------------- */

#define GETTER(type, name, value)                                                                  \
    static inline type name(const struct raft *r)                                                  \
    {                                                                                              \
        return (value);                                                                            \
    }
GETTER(raft_id, libraft_id, r->id)
GETTER(int, libraft_state, r->state)
GETTER(raft_term, libraft_term, r->current_term)
GETTER(raft_id, libraft_voted_for, r->voted_for)
GETTER(unsigned, libraft_heartbeat_ms, r->heartbeat_timeout)
GETTER(raft_index, libraft_commit_index, r->commit_index)
GETTER(raft_index, libraft_last_applied, r->last_applied)
GETTER(raft_index, libraft_last_stored, r->last_stored)
GETTER(raft_index, libraft_log_offset, r->log.offset)
GETTER(raft_index, libraft_snapshot_index, r->log.snapshot.last_index)
GETTER(raft_term, libraft_snapshot_term, r->log.snapshot.last_term)
GETTER(bool, libraft_is_taking_snapshot, r->snapshot.pending.term != 0)
GETTER(bool, libraft_is_writing_snapshot, r->snapshot.put.data != NULL)
GETTER(bool, libraft_is_transferring, r->transfer != NULL)
GETTER(raft_index, libraft_configuration_index, r->configuration_index)
GETTER(raft_index, libraft_uncommitted_change, r->configuration_uncommitted_index)
GETTER(unsigned, libraft_server_count, r->configuration.n)
GETTER(const struct raft_server *, libraft_servers, r->configuration.servers)
GETTER(const struct raft_configuration *, libraft_configuration, &r->configuration)
GETTER(bool,
       libraft_election_timed_out,
       r->io->time(r->io) - r->election_timer_start >= r->election_timeout)
/* These fields share a union, so each is valid only in the state that it names. */
GETTER(raft_id, libraft_follower_leader, r->follower_state.current_leader.id)
GETTER(bool, libraft_candidate_in_pre_vote, r->candidate_state.in_pre_vote)
GETTER(bool,
       libraft_candidate_timed_out,
       r->io->time(r->io) - r->election_timer_start >=
           r->candidate_state.randomized_election_timeout)
GETTER(raft_id, libraft_leader_promotee, r->leader_state.promotee_id)
#undef GETTER

static inline size_t libraft_log_count(const struct raft_log *l)
{
    if (l->size == 0) {
        return 0;
    }
    if (l->front <= l->back) {
        return l->back - l->front;
    }
    return l->size - l->front + l->back;
}

/* Returns the entry at `index` in the in-memory log, or NULL. */
static inline const struct raft_entry *workarounds_entry(const struct raft *r, raft_index index)
{
    const struct raft_log *l = &r->log;
    if (index <= l->offset || index > l->offset + libraft_log_count(l)) {
        return NULL;
    }
    return &l->entries[(l->front + (size_t)(index - l->offset - 1)) % l->size];
}

/* Returns 0 if the term is unknown. */
static inline raft_term libraft_term_at(const struct raft *r, raft_index index)
{
    const struct raft_entry *e = workarounds_entry(r, index);
    if (e != NULL) {
        return e->term;
    }
    if (index != r->log.snapshot.last_index) {
        return 0;
    }
    return r->log.snapshot.last_term;
}

/* B18: whether the log, a write or a send holds this entry. */
static inline bool libraft_has_reference(const struct raft *r, raft_index index, raft_term term)
{
    const struct raft_log *l = &r->log;
    if (l->refs == NULL) {
        return false;
    }
    const struct raft_entry_ref *slot = &l->refs[(index - 1) % l->refs_size];
    for (; slot != NULL && slot->count > 0; slot = slot->next) {
        if (slot->index == index && slot->term == term) {
            return true;
        }
    }
    return false;
}

static inline unsigned libraft_voters(const struct raft *r)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        if (r->configuration.servers[i].role == RAFT_VOTER) {
            voters++;
        }
    }
    return voters;
}

/* Returns NULL if the server is not in the configuration. */
static inline const struct raft_server *libraft_server(const struct raft *raft, raft_id id)
{
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        if (raft->configuration.servers[i].id == id) {
            return &raft->configuration.servers[i];
        }
    }
    return NULL;
}

static inline bool libraft_is_probed(const struct raft *r, raft_id id)
{
    enum { PROGRESS_PROBE = 0 }; /* from libraft's private header progress.h */
    for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
        if (r->configuration.servers[i].id == id) {
            return r->leader_state.progress[i].state == PROGRESS_PROBE;
        }
    }
    return false;
}

/* Leader only. Returns 0 if the server is not in the configuration. */
static inline raft_index libraft_match_index(const struct raft *r, raft_id id)
{
    const struct raft_server *s = libraft_server(r, id);
    if (s == NULL) {
        return 0;
    }
    return r->leader_state.progress[s - r->configuration.servers].match_index;
}

/* -- writes ------------------------------------------------------------------------------- */

/* C12, leader only. `s` points into the current configuration. */
static inline void libraft_set_match_index(struct raft *r,
                                           const struct raft_server *s,
                                           raft_index index)
{
    r->leader_state.progress[s - r->configuration.servers].match_index = index;
}

/* B20: changes the role in memory only. `s` points into the current configuration. */
static inline void libraft_set_role(struct raft *r, const struct raft_server *s, int role)
{
    r->configuration.servers[s - r->configuration.servers].role = role;
}

/* B22: the term and the vote must already be on disk. */
static inline void libraft_vote_for_self(struct raft *r, raft_term term)
{
    r->current_term = term;
    r->voted_for = r->id;
}

/* B12: the index of the last committed configuration. */
static inline void libraft_set_configuration_index(struct raft *r, raft_index index)
{
    r->configuration_index = index;
}

/* B12: the index of the uncommitted configuration, or 0 if there is none. */
static inline void libraft_set_uncommitted_change(struct raft *r, raft_index index)
{
    r->configuration_uncommitted_index = index;
}

/* B12: takes ownership of `c`. */
static inline void libraft_replace_configuration(struct raft *r, struct raft_configuration c)
{
    raft_configuration_close(&r->configuration);
    r->configuration = c;
}

/* C5: only inside fsm.snapshot. */
static inline void libraft_set_snapshot_end(struct raft *r, raft_index index, raft_term term)
{
    r->snapshot.pending.index = index;
    r->snapshot.pending.term = term;
}

/* C5: makes libraft commit and apply the entries after `index` again. */
static inline void libraft_rewind_applied(struct raft *r, raft_index index)
{
    r->commit_index = r->last_applied = index;
}

/* Undoes a rewind from `index`, unless libraft has already caught up. */
static inline void libraft_restore_applied(struct raft *r, raft_index index)
{
    if (r->last_applied < index) {
        r->last_applied = index;
    }
    if (r->commit_index < index) {
        r->commit_index = index;
    }
}

/* Follower only. */
static inline void libraft_forget_leader(struct raft *r)
{
    raft_free(r->follower_state.current_leader.address);
    r->follower_state.current_leader.address = NULL;
    r->follower_state.current_leader.id = 0;
}

/* Follower only. The term must already be on disk. */
static inline void libraft_adopt_term(struct raft *r, raft_term term)
{
    r->current_term = term;
    r->voted_for = 0;
    libraft_forget_leader(r);
}

/* B25, candidate only, directly before the tick that starts its next election. */
static inline void libraft_return_to_pre_vote(struct raft *r)
{
    r->candidate_state.in_pre_vote = r->pre_vote;
    r->candidate_state.disrupt_leader = false;
}

/* C27: only around raft_start. */
static inline void libraft_set_id(struct raft *r, raft_id id)
{
    r->id = id;
}

/* Follower only. */
static inline void libraft_campaign_within(struct raft *r, raft_time delay_ms)
{
    /* Moves the timer's start rather than its timeout, which libraft does not reset when it hears
     * from a leader. */
    const raft_time due = r->io->time(r->io) + delay_ms;
    const raft_time start = due - r->follower_state.randomized_election_timeout;
    if (start < r->election_timer_start) {
        r->election_timer_start = start;
    }
}

/* Leader only. `tick` is libraft's own callback. */
static inline void libraft_send_heartbeats(struct raft *r, raft_io_tick_cb tick, raft_time now_ms)
{
    const unsigned heartbeat_ms = r->heartbeat_timeout;
    const raft_time since_ms = r->election_timer_start;
    r->heartbeat_timeout = 0;         /* makes every heartbeat due */
    r->election_timer_start = now_ms; /* leaves the quorum check to regular ticks */
    tick(r->io);
    r->heartbeat_timeout = heartbeat_ms;
    r->election_timer_start = since_ms;
}

#endif

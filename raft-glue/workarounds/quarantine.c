/* SPDX-License-Identifier: Apache-2.0 */
/* Enforces the quarantine of members whose disk was rolled back (docs/internals/replication.md 12).
 * rollback.c makes the decisions, and this file applies them to libraft. Loop thread. */
#include <sys/param.h>

#include "raft-glue/limits.h"
#include "raft-glue/workarounds/internal.h"

/* -- this member ---------------------------------------------------------------------- */

/* Returns the last entry on disk. Cached, since libraft has none during a snapshot install. */
static struct rollback_point last_stored(struct workarounds *f)
{
    const struct rollback_point now = { libraft_term_at(f->raft, libraft_last_stored(f->raft)),
                                        libraft_last_stored(f->raft) };
    if (now.index != 0 && now.term != 0) {
        f->stored = now;
    }
    return f->stored;
}

static struct rollback_row *self_of(struct workarounds *f)
{
    return rollback_find(&f->rollback, libraft_id(f->raft));
}

void workarounds_claim(struct workarounds *f, struct rollback_claim *out)
{
    const struct rollback_row *self = self_of(f);
    *out = (struct rollback_claim){ .run = f->run,
                                    .term = libraft_term(f->raft),
                                    .vote = libraft_voted_for(f->raft),
                                    .stored = last_stored(f) };
    if (self != NULL) {
        out->truncation = self->highest.truncation;
    }
}

void workarounds_save_rollback(struct workarounds *f)
{
    if (f->keep_rollback != NULL) {
        f->keep_rollback(f->arg);
    }
}

/* Updates and returns this member's row, or NULL if 32 others fill the table. */
static struct rollback_row *update_self(struct workarounds *f)
{
    struct rollback_row *self = rollback_row(&f->rollback, libraft_id(f->raft));
    struct rollback_claim now;
    if (self != NULL) {
        workarounds_claim(f, &now);
        rollback_update_self(&f->rollback, self, &now);
    }
    return self;
}

void workarounds_check_own_rollback(struct workarounds *f)
{
    struct rollback_row *self = rollback_row(&f->rollback, libraft_id(f->raft));
    struct rollback_claim now;
    if (self == NULL) {
        return;
    }
    const struct rollback_claim highest = self->highest;
    workarounds_claim(f, &now);
    rollback_update_self(&f->rollback, self, &now);
    if (rollback_reported(&f->rollback, self, &highest) == ROLLBACK_DETECTED) {
        workarounds_save_rollback(f);
    }
}

enum rollback_event workarounds_reported(struct workarounds *f,
                                         const struct rollback_claim *highest,
                                         raft_id from)
{
    struct rollback_row *self = update_self(f);
    if (self == NULL) {
        return ROLLBACK_NOTHING;
    }
    const enum rollback_event event = rollback_reported(&f->rollback, self, highest);
    if (event == ROLLBACK_DETECTED) {
        workarounds_save_rollback(f);
    }
    if (highest->term > libraft_term(f->raft)) {
        f->raise_to = highest->term;
        f->raise_from = from;
        workarounds_raise_term(f);
        workarounds_finish(f);
    }
    return event;
}

/* Raises this member's term to one that it has forgotten, so that it keeps Raft's promise to reject
 * entries of older leaders. It injects a vote request for that term from the member that reported
 * it. The vote is not granted, but libraft adopts the term from any state. */
void workarounds_raise_term(struct workarounds *f)
{
    const struct raft *r = f->raft;
    const struct raft_server *from = libraft_server(r, f->raise_from);
    if (f->raise_to <= libraft_term(r) || from == NULL) {
        f->raise_to = 0;
        return;
    }
    if (libraft_is_writing_snapshot(r) || !workarounds_act(f, WORKAROUND_BACK_TERM)) {
        return; /* B10: the next tick retries, after the snapshot write */
    }
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE, .server_id = from->id };
    m.server_address = from->address;
    m.request_vote = (struct raft_request_vote){ .term = f->raise_to,
                                                 .candidate_id = from->id,
                                                 .disrupt_leader = true };
    f->raise_to = 0;
    f->recv(&f->io, &m);
}

void workarounds_note_truncation(struct workarounds *f, raft_index from)
{
    struct rollback_row *self = update_self(f);
    const struct rollback_claim cut = { .truncation = { libraft_term(f->raft), from } };
    if (self != NULL) {
        rollback_note(&f->rollback, self, &cut);
        workarounds_save_rollback(f);
    }
}

/* A snapshot replaces the whole log. If the log ended in a later term than the snapshot, with
 * entries that were never committed, that would look like a loss. */
void workarounds_note_install(struct workarounds *f, const struct raft_snapshot *s)
{
    const struct rollback_row *self = self_of(f);
    if (self != NULL && s->term < MAX(self->highest.stored.term, f->stored.term)) {
        workarounds_note_truncation(f, MIN(s->index, f->stored.index) + 1);
    }
}

/* -- votes -------------------------------------------------------------------------------- */

/* Whether rollback quarantine allows server `id` to vote or be elected in this term. */
static bool workarounds_may_vote(struct workarounds *f, raft_id id, raft_term term)
{
    struct rollback_row *row = rollback_find(&f->rollback, id);
    if (row != NULL && row->quarantined && id == libraft_id(f->raft)) {
        (void)update_self(f);
    }
    return rollback_may_vote(row, term);
}

/* If the candidate or this member is quarantined, makes the candidate's log look empty. libraft
 * then refuses the vote, but still replies with our term. */
void workarounds_filter_vote_request(struct workarounds *f, struct raft_request_vote *v)
{
    const bool may_vote = workarounds_may_vote(f, libraft_id(f->raft), v->term) ||
                          !workarounds_act(f, WORKAROUND_BACK_VOTE);
    const bool may_be_elected = workarounds_may_vote(f, v->candidate_id, v->term) ||
                                !workarounds_act(f, WORKAROUND_BACK_COUNT);
    if (!may_vote || !may_be_elected) {
        v->last_log_index = 0;
        v->last_log_term = 0;
    }
}

/* Returns the term that this member is campaigning for, which is the next one during a pre-vote. */
static raft_term campaign_term(const struct raft *r)
{
    const bool pre = libraft_state(r) == RAFT_CANDIDATE && libraft_candidate_in_pre_vote(r);
    return libraft_term(r) + (pre ? 1 : 0);
}

bool workarounds_counts_vote(struct workarounds *f, const struct raft_message *m)
{
    const raft_term term = campaign_term(f->raft);
    if (!m->request_vote_result.vote_granted) {
        return true;
    }
    return (workarounds_may_vote(f, m->server_id, term) ||
            !workarounds_act(f, WORKAROUND_BACK_COUNT)) &&
           (workarounds_may_vote(f, libraft_id(f->raft), term) ||
            !workarounds_act(f, WORKAROUND_BACK_VOTE));
}

bool workarounds_asks_for_vote(struct workarounds *f, const struct raft_message *m)
{
    return workarounds_may_vote(f, m->server_id, m->request_vote.term) ||
           !workarounds_act(f, WORKAROUND_BACK_COUNT);
}

bool workarounds_hold_campaign(struct workarounds *f)
{
    const struct raft *r = f->raft;
    return libraft_state(r) != RAFT_LEADER &&
           !workarounds_may_vote(f, libraft_id(r), libraft_term(r) + 1) &&
           workarounds_act(f, WORKAROUND_BACK_VOTE);
}

bool workarounds_accepts_term(struct workarounds *f, raft_term term)
{
    const raft_term now = libraft_term(f->raft);
    return term <= now || term - now < LIMIT_TERM_JUMP || !workarounds_act(f, WORKAROUND_TERM_JUMP);
}

static raft_term *term_in(struct raft_message *m)
{
    switch (m->type) {
        case RAFT_IO_APPEND_ENTRIES: return &m->append_entries.term;
        case RAFT_IO_APPEND_ENTRIES_RESULT: return &m->append_entries_result.term;
        case RAFT_IO_REQUEST_VOTE: return &m->request_vote.term;
        case RAFT_IO_REQUEST_VOTE_RESULT: return &m->request_vote_result.term;
        case RAFT_IO_INSTALL_SNAPSHOT: return &m->install_snapshot.term;
        case RAFT_IO_TIMEOUT_NOW: return &m->timeout_now.term;
        default: return NULL;
    }
}

/* Replaces an implausible term with 0, so that libraft itself refuses and frees the message. */
void workarounds_filter_term(struct workarounds *f, struct raft_message *m)
{
    raft_term *term = term_in(m);
    if (term != NULL && !workarounds_accepts_term(f, *term)) {
        *term = 0;
    }
}

/* -- tracking the other members -- */

static void read_ack(const struct raft *r,
                     const struct raft_append_entries_result *ack,
                     struct rollback_claim *known)
{
    known->term = ack->term;
    if (ack->rejected == 0 && libraft_state(r) == RAFT_LEADER && ack->term == libraft_term(r)) {
        known->stored.term = libraft_term_at(r, ack->last_log_index);
        known->stored.index = known->stored.term != 0 ? ack->last_log_index : 0;
    }
}

static void read_vote(const struct raft *r,
                      const struct raft_request_vote_result *v,
                      struct rollback_claim *known)
{
    if (v->vote_granted && v->pre_vote == raft_tribool_false && v->term == libraft_term(r)) {
        known->term = v->term;
        known->vote = libraft_id(r);
    }
}

/* Records what a message reveals about its sender's disk. A pre-vote reveals nothing, since its
 * term is not stored. A candidate has voted for itself (a sole voter leads without doing so). */
void workarounds_note_sender(struct workarounds *f, const struct raft_message *m)
{
    struct rollback_claim known = { .term = 0 };
    switch (m->type) {
        case RAFT_IO_APPEND_ENTRIES: known.term = m->append_entries.term; break;
        case RAFT_IO_APPEND_ENTRIES_RESULT:
            read_ack(f->raft, &m->append_entries_result, &known);
            break;
        case RAFT_IO_REQUEST_VOTE:
            known.term = m->request_vote.pre_vote ? 0 : m->request_vote.term;
            known.vote = m->server_id;
            break;
        case RAFT_IO_REQUEST_VOTE_RESULT:
            read_vote(f->raft, &m->request_vote_result, &known);
            break;
        default: break;
    }
    struct rollback_row *row = NULL;
    if (known.term != 0) {
        row = rollback_row(&f->rollback, m->server_id);
    }
    if (row != NULL) {
        rollback_note(&f->rollback, row, &known);
        if (rollback_before(row->last.stored, known.stored)) {
            row->last.stored = known.stored;
        }
    }
}

/* Lowers a follower's match index when it rejects entries that it had acknowledged, as after a disk
 * rollback. libraft would treat the rejection as stale, and count entries that are gone. */
void workarounds_forget_match(struct workarounds *f, const struct raft_message *m)
{
    const struct raft *r = f->raft;
    const struct raft_append_entries_result *a = &m->append_entries_result;
    if (libraft_state(r) != RAFT_LEADER || a->term != libraft_term(r) || a->rejected == 0) {
        return;
    }
    raft_index max_match;
    if (a->rejected - 1 < a->last_log_index) {
        max_match = a->rejected - 1;
    } else {
        max_match = a->last_log_index;
    }
    if (libraft_match_index(r, m->server_id) > max_match &&
        workarounds_act(f, WORKAROUND_BACK_MATCH)) {
        libraft_set_match_index(f->raft, libraft_server(r, m->server_id), max_match);
    }
}

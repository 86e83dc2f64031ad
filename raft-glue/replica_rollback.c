/* SPDX-License-Identifier: Apache-2.0 */
/* The replica's interface to rollback detection (raft-glue/workarounds/rollback.h and
 * quarantine.c), and the saving and loading of its state. Loop thread. */
#include "base/log.h"
#include "raft-glue/internal.h"
#include "raft-glue/limits.h"

static void save(struct replica *r, bool now);

/* libraft's files have no checksum, so each term and vote is also saved here before any message can
 * reveal it (log_verdict.c). */
static int copy_vote(struct workarounds *f, int rc)
{
    struct replica *r = f->arg;
    const struct rollback_claim vote = { .term = f->vote_term, .vote = f->voted_for };
    struct rollback_row *self = rollback_row(&f->rollback, r->options.raft_id);
    if (self != NULL) {
        rollback_note(&f->rollback, self, &vote);
        save(r, true);
    }
    return rc;
}

static int set_term(struct raft_io *io, raft_term term)
{
    struct workarounds *f = (struct workarounds *)(void *)io;
    const struct replica *r = f->arg;
    return copy_vote(f, r->set_term(io, term));
}

static int set_vote(struct raft_io *io, raft_id id)
{
    struct workarounds *f = (struct workarounds *)(void *)io;
    const struct replica *r = f->arg;
    return copy_vote(f, r->set_vote(io, id));
}

/* Unreadable rollback detection state offers no protection, but is no reason to stop serving. */
void replica_load_rollback(struct replica *r)
{
    struct rollback *p = &r->workarounds.rollback;
    if (r->options.rollback.size > 0 && rollback_decode(r->options.rollback, p) != ERR_OK) {
        log_error(
            "cannot read the rollback detection records of the other members; discarding them");
    }
    if (r->options.run != 0) {
        r->workarounds.run = r->options.run;
    } else {
        r->workarounds.run = clock_mono_ms(r->options.clock) + 1;
    }
    r->set_term = r->workarounds.io.set_term;
    r->set_vote = r->workarounds.io.set_vote;
    r->workarounds.io.set_term = set_term;
    r->workarounds.io.set_vote = set_vote;
}

static void save(struct replica *r, bool now)
{
    uint8_t out[ROLLBACK_ENCODED];
    struct rollback *p = &r->workarounds.rollback;
    if (r->options.keep_rollback != NULL) {
        r->options.keep_rollback(r->options.event_arg, bytes_of(out, rollback_encode(p, out)), now);
    }
    p->dirty = false;
}

void replica_save_rollback(void *replica)
{
    save(replica, true);
}

/* Drops the rows of removed members to free space. */
static void prune(struct replica *r)
{
    struct rollback *p = &r->workarounds.rollback;
    const struct raft_configuration *c = libraft_configuration(&r->raft);
    for (unsigned i = p->count; p->count == LIMIT_MEMBERS && i > 0; i--) {
        bool member = p->row[i - 1].raft_id == r->options.raft_id;
        for (unsigned k = 0; k < c->n; k++) {
            member = member || c->servers[k].id == p->row[i - 1].raft_id;
        }
        if (!member) {
            p->row[i - 1] = p->row[--p->count];
        }
    }
}

static void update_self(struct replica *r)
{
    struct rollback *p = &r->workarounds.rollback;
    struct rollback_claim self;
    workarounds_claim(&r->workarounds, &self);
    struct rollback_row *row = rollback_row(p, r->options.raft_id);
    if (row != NULL) {
        rollback_update_self(p, row, &self);
        if (rollback_end_quarantine(p, row)) {
            log_info("this member has caught up after its rollback, and votes again");
            save(r, true); /* or a restart would make it rejoin, although the others count on it */
        }
    }
}

void replica_step_rollback(struct replica *r)
{
    const uint64_t now = clock_mono_ms(r->options.clock);
    const struct rollback_row *self = rollback_find(&r->workarounds.rollback, r->options.raft_id);
    if (self != NULL && self->quarantined) {
        update_self(r);
    }
    if (now < r->rollback_ms) {
        return;
    }
    r->rollback_ms = now + LIMIT_ROLLBACK_MS;
    prune(r);
    update_self(r);
    if (r->workarounds.rollback.dirty) {
        save(r, false);
    }
}

static bool is_running(const struct replica *r)
{
    return r->started && !r->stopped;
}

void replica_claim(struct replica *r, struct rollback_claim *out)
{
    *out = (struct rollback_claim){ 0 };
    if (is_running(r)) {
        workarounds_claim(&r->workarounds, out);
    }
}

bool replica_known(const struct replica *r, uint64_t raft_id, struct rollback_claim *out)
{
    struct rollback *p = (struct rollback *)(uintptr_t)&r->workarounds.rollback;
    const struct rollback_row *row = rollback_find(p, raft_id);
    if (row != NULL) {
        *out = row->highest;
    }
    return row != NULL;
}

enum rollback_event replica_heard(struct replica *r,
                                  uint64_t raft_id,
                                  const struct rollback_claim *claim)
{
    struct rollback *p = &r->workarounds.rollback;
    struct rollback_row *row = NULL;
    if (is_running(r)) {
        row = rollback_row(p, raft_id);
    }
    if (row == NULL || !workarounds_accepts_term(&r->workarounds, claim->term)) {
        return ROLLBACK_NOTHING;
    }
    const enum rollback_event event = rollback_process_claim(p, row, claim, libraft_term(&r->raft));
    if (event == ROLLBACK_DETECTED) {
        save(r, true);
    }
    return event;
}

/* With more than two voters, the reporter may not know all that this member has forgotten. */
static enum rollback_event hear_of_self(struct replica *r,
                                        const struct rollback_claim *highest,
                                        uint64_t from)
{
    struct rollback_point until;
    const unsigned voters = libraft_voters(&r->raft);
    const bool knew = replica_rollback(r, r->options.raft_id, &until) == REPLICA_ROLLBACK_BEHIND;
    if (knew && until.term > highest->stored.term && highest->term <= libraft_term(&r->raft)) {
        return ROLLBACK_NOTHING; /* the repair covers it, and must not wait for yet another term */
    }
    const enum rollback_event event = workarounds_reported(&r->workarounds, highest, from);
    if (event == ROLLBACK_DETECTED && !knew && voters != 1 && voters != 2) {
        workarounds_rejoin(&r->workarounds);
    }
    return event;
}

enum rollback_event replica_reported(struct replica *r,
                                     uint64_t from,
                                     uint64_t raft_id,
                                     const struct rollback_claim *highest)
{
    struct rollback *p = &r->workarounds.rollback;
    if (!is_running(r) || !workarounds_accepts_term(&r->workarounds, highest->term)) {
        return ROLLBACK_NOTHING;
    }
    if (raft_id == r->options.raft_id) {
        return hear_of_self(r, highest, from);
    }
    struct rollback_row *row = rollback_row(p, raft_id);
    if (row != NULL) {
        rollback_note(p, row, highest);
    }
    return ROLLBACK_NOTHING;
}

enum replica_rollback replica_rollback(const struct replica *r,
                                       uint64_t raft_id,
                                       struct rollback_point *until)
{
    struct rollback *p = (struct rollback *)(uintptr_t)&r->workarounds.rollback;
    const struct rollback_row *row = rollback_find(p, raft_id);
    *until = (struct rollback_point){ 0, 0 };
    if (row == NULL || !row->quarantined) {
        return REPLICA_ROLLBACK_NONE;
    }
    *until = row->until;
    if (rollback_has_caught_up(row)) {
        return REPLICA_ROLLBACK_CAUGHT_UP;
    }
    return REPLICA_ROLLBACK_BEHIND;
}

void replica_keep_rollback(struct replica *r)
{
    update_self(r);
    save(r, true);
}

void replica_rewrite_vote(struct replica *r)
{
    for (unsigned file = 0; file < 2; file++) {
        (void)r->set_vote(&r->workarounds.io, libraft_voted_for(&r->raft)); /* a failure is fatal */
    }
}

bool replica_is_asking(const struct replica *r, uint64_t *leader)
{
    *leader = r->workarounds.leader_heard;
    return is_running(r) && workarounds_is_asking(&r->workarounds);
}

bool replica_confirm(struct replica *r, uint64_t term, uint64_t read_index)
{
    return is_running(r) && workarounds_accepts_term(&r->workarounds, term) &&
           workarounds_confirm(&r->workarounds, term, read_index);
}

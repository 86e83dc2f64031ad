/* SPDX-License-Identifier: Apache-2.0 */
/* Rollback detection: compares what each member claims to have on disk with what it is known to
 * have had, and decides who may vote. */
#include "raft-glue/workarounds/rollback.h"

#include <sys/param.h>

bool rollback_before(struct rollback_point a, struct rollback_point b)
{
    return a.term < b.term || (a.term == b.term && a.index < b.index);
}

struct rollback_row *rollback_find(struct rollback *p, uint64_t raft_id)
{
    for (unsigned i = 0; i < p->count; i++) {
        if (p->row[i].raft_id == raft_id) {
            return &p->row[i];
        }
    }
    return NULL;
}

struct rollback_row *rollback_row(struct rollback *p, uint64_t raft_id)
{
    struct rollback_row *row = rollback_find(p, raft_id);
    if (row != NULL || p->count == LIMIT_MEMBERS) {
        return row;
    }
    row = &p->row[p->count++];
    *row = (struct rollback_row){ .raft_id = raft_id };
    return row;
}

/* -- decisions ------------------------------------------------------------------------ */

/* Whether a newer leader truncated what an older one wrote. That is not a loss, even if the member
 * crashed before the new entries reached its disk. */
static bool was_truncated(const struct rollback_claim *highest, const struct rollback_claim *claim)
{
    return claim->truncation.index != 0 && claim->truncation.term > highest->stored.term &&
           claim->stored.index + 1 >= claim->truncation.index;
}

bool rollback_lost_state(const struct rollback_claim *highest, const struct rollback_claim *claim)
{
    if (claim->term < highest->term ||
        (claim->term == highest->term && highest->vote != 0 && claim->vote != highest->vote)) {
        return true;
    }
    return rollback_before(claim->stored, highest->stored) && !was_truncated(highest, claim);
}

bool rollback_has_caught_up(const struct rollback_row *row)
{
    return !rollback_before(row->last.stored, row->until);
}

bool rollback_may_vote(const struct rollback_row *row, uint64_t term)
{
    return row == NULL || !row->quarantined ||
           (rollback_has_caught_up(row) && term > row->return_term);
}

/* -- merging claims -- */

static bool raise_point(struct rollback_point *to, struct rollback_point from)
{
    const bool changed = rollback_before(*to, from);
    if (changed) {
        *to = from;
    }
    return changed;
}

static bool raise_vote(struct rollback_claim *to, const struct rollback_claim *from)
{
    if (from->term < to->term || (from->term == to->term && (to->vote != 0 || from->vote == 0))) {
        return false;
    }
    to->term = from->term;
    to->vote = from->vote;
    return true;
}

static bool raise_all(struct rollback_claim *to, const struct rollback_claim *from)
{
    const bool voted = raise_vote(to, from);
    const bool stored = raise_point(&to->stored, from->stored);
    const bool cut = raise_point(&to->truncation, from->truncation);
    return voted || stored || cut;
}

static void quarantine(struct rollback_row *row,
                       const struct rollback_claim *highest,
                       uint64_t term)
{
    row->quarantined = true;
    (void)raise_point(&row->until, highest->stored);
    row->return_term = MAX(row->return_term, MAX(highest->term, term));
}

bool rollback_end_quarantine(struct rollback *p, struct rollback_row *row)
{
    if (!row->quarantined || !rollback_has_caught_up(row) || row->last.term <= row->return_term) {
        return false;
    }
    row->quarantined = false;
    row->until = (struct rollback_point){ 0, 0 };
    row->return_term = 0;
    p->dirty = true;
    return true;
}

/* Claims from one process may arrive out of order on different connections. That is no evidence of
 * a rollback, and the newest counts. */
enum rollback_event rollback_process_claim(struct rollback *p,
                                           struct rollback_row *row,
                                           const struct rollback_claim *claim,
                                           uint64_t now_term)
{
    const bool rolled_back =
        claim->run != row->highest.run && rollback_lost_state(&row->highest, claim);
    if (rolled_back) {
        quarantine(row, &row->highest, MAX(claim->term, now_term));
    }
    if (claim->run != row->last.run) {
        row->last = *claim;
    }
    (void)raise_all(&row->last, claim);
    p->dirty = raise_all(&row->highest, claim) || claim->run != row->highest.run || rolled_back ||
               p->dirty;
    row->highest.run = claim->run;
    if (rolled_back) {
        return ROLLBACK_DETECTED;
    }
    if (rollback_end_quarantine(p, row)) {
        return ROLLBACK_OVER;
    }
    return ROLLBACK_NOTHING;
}

void rollback_note(struct rollback *p, struct rollback_row *row, const struct rollback_claim *known)
{
    if (raise_all(&row->highest, known)) {
        if (known->run != 0) {
            row->highest.run = known->run;
        }
        p->dirty = true;
    }
}

/* -- this member ---------------------------------------------------------------------------- */

void rollback_update_self(struct rollback *p,
                          struct rollback_row *self,
                          const struct rollback_claim *now)
{
    self->last = *now;
    p->dirty = raise_all(&self->highest, now) || p->dirty;
    self->highest.run = now->run;
}

/* The term in which the rollback is detected counts as the one in which the member returned. It
 * remembers what it does in later terms. */
enum rollback_event rollback_reported(struct rollback *p,
                                      struct rollback_row *self,
                                      const struct rollback_claim *highest)
{
    const struct rollback_row before = *self;
    if (!rollback_lost_state(highest, &self->last)) {
        return ROLLBACK_NOTHING;
    }
    quarantine(self, highest, before.quarantined ? 0 : self->last.term);
    (void)raise_all(&self->highest, highest);
    const bool changed = !before.quarantined || rollback_before(before.until, self->until) ||
                         before.return_term < self->return_term;
    p->dirty = p->dirty || changed;
    if (changed) {
        return ROLLBACK_DETECTED;
    }
    return ROLLBACK_NOTHING;
}

void rollback_begin_asking(struct rollback *p, struct rollback_row *self)
{
    self->quarantined = true;
    self->until = (struct rollback_point){ UINT64_MAX, self->highest.stored.index + 1 };
    self->return_term = UINT64_MAX;
    p->dirty = true;
}

bool rollback_is_asking(const struct rollback_row *self)
{
    return self != NULL && self->quarantined && self->return_term == UINT64_MAX;
}

void rollback_end_asking(struct rollback *p, struct rollback_row *self, struct rollback_point until)
{
    self->until = until;
    self->return_term = until.term;
    p->dirty = true;
}

/* -- encoding -- */

enum { NUMBERS = 12 };
_Static_assert(ROLLBACK_ENCODED == 8 + LIMIT_MEMBERS * NUMBERS * 8, "a row's numbers");

size_t rollback_encode(const struct rollback *p, uint8_t out[ROLLBACK_ENCODED])
{
    size_t at = 8;
    put_u64(out, p->count);
    for (unsigned i = 0; i < p->count; i++) {
        const struct rollback_row *r = &p->row[i];
        const struct rollback_claim *m = &r->highest;
        const uint64_t number[NUMBERS] = { r->raft_id,
                                           m->run,
                                           m->term,
                                           m->vote,
                                           m->stored.term,
                                           m->stored.index,
                                           m->truncation.term,
                                           m->truncation.index,
                                           r->quarantined ? 1 : 0,
                                           r->until.term,
                                           r->until.index,
                                           r->return_term };
        for (unsigned k = 0; k < NUMBERS; k++, at += 8) {
            put_u64(out + at, number[k]);
        }
    }
    return at;
}

enum err rollback_decode(struct bytes b, struct rollback *out)
{
    *out = (struct rollback){ 0 };
    if (b.size < 8 || get_u64(b.data) > LIMIT_MEMBERS ||
        b.size != 8 + get_u64(b.data) * NUMBERS * 8) {
        return ERR_CORRUPT;
    }
    out->count = (unsigned)get_u64(b.data);
    for (unsigned i = 0; i < out->count; i++) {
        uint64_t n[NUMBERS];
        for (unsigned k = 0; k < NUMBERS; k++) {
            n[k] = get_u64(b.data + 8 + ((size_t)i * NUMBERS + k) * 8);
        }
        out->row[i] = (struct rollback_row){
            .raft_id = n[0],
            .highest = { n[1], n[2], n[3], { n[4], n[5] }, { n[6], n[7] } },
            .quarantined = n[8] != 0,
            .until = { n[9], n[10] },
            .return_term = n[11],
        };
    }
    return ERR_OK;
}

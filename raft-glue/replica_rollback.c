/* SPDX-License-Identifier: Apache-2.0 */
/* The replica's interface to rollback detection (raft-glue/workarounds/rollback.h and
 * quarantine.c), and the saving and loading of its state. Loop thread. */
#include "base/log.h"
#include "raft-glue/internal.h"
#include "raft-glue/limits.h"

/* Unreadable rollback detection state offers no protection, but is no reason to stop serving. */
void replica_load_rollback(struct replica *r)
{
    struct rollback *p = &r->workarounds.rollback;
    if (r->options.rollback.size > 0 && rollback_decode(r->options.rollback, p) != ERR_OK) {
        log_error(
            "cannot read the rollback detection records of the other members; discarding them");
    }
    r->workarounds.run = r->options.run != 0 ? r->options.run : clock_mono_ms(r->options.clock) + 1;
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

void replica_step_rollback(struct replica *r)
{
    const uint64_t now = clock_mono_ms(r->options.clock);
    struct rollback_claim self;
    struct rollback_row *row = NULL;
    if (now < r->rollback_ms) {
        return;
    }
    r->rollback_ms = now + LIMIT_ROLLBACK_MS;
    prune(r);
    workarounds_claim(&r->workarounds, &self);
    row = rollback_row(&r->workarounds.rollback, r->options.raft_id);
    if (row != NULL) {
        rollback_update_self(&r->workarounds.rollback, row, &self);
        if (rollback_end_quarantine(&r->workarounds.rollback, row)) {
            log_info("this member has caught up after its rollback, and votes again");
        }
    }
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
    struct rollback_row *row = is_running(r) ? rollback_row(p, raft_id) : NULL;
    if (row == NULL || !workarounds_accepts_term(&r->workarounds, claim->term)) {
        return ROLLBACK_NOTHING;
    }
    const enum rollback_event event = rollback_process_claim(p, row, claim, libraft_term(&r->raft));
    if (event == ROLLBACK_DETECTED) {
        save(r, true);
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
        return workarounds_reported(&r->workarounds, highest, from);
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
    return rollback_has_caught_up(row) ? REPLICA_ROLLBACK_CAUGHT_UP : REPLICA_ROLLBACK_BEHIND;
}

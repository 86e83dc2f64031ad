/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a member's Raft directory before libraft reads it, and repairs what can be repaired
 * (docs/internals/replication.md 27). Loop thread, or a process that inspects a stopped member. */
#include <stdio.h>
#include <string.h>

#include "base/repair.h"
#include "base/syserr.h"
#include "cluster/join/internal.h"
#include "raft-glue/log_repair.h"

static enum err read_witnesses(struct cluster *c, struct log_witnesses *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(c->o.store, &view));
    out->store_index = store_view_index(view);
    out->store_logged = store_view_logged(view);
    out->store_damaged = store_is_damaged(c->o.store);
    return ERR_OK;
}

enum err start_log_examine(struct cluster *c,
                           const struct directory *members,
                           struct log_examination *out)
{
    const struct log_check_options options = { .cluster_id = c->self.cluster_id };
    struct log_witnesses witnesses = { 0 };
    for (unsigned i = 0; i < members->count; i++) {
        if (!members->row[i].non_voting) {
            witnesses.members++;
        }
    }
    const struct bytes saved = rollback_sync_load(c);
    if (rollback_decode(saved, &out->past) != ERR_OK) {
        out->past = (struct rollback){ 0 };
    }
    witnesses.self = rollback_find(&out->past, c->self.raft_id);
    TRY(read_witnesses(c, &witnesses));
    TRY(log_check_with(c->raft_dir, &options, &out->check));
    log_verdict(&out->check.facts, &witnesses, &out->verdict);
    return ERR_OK;
}

static void note_repairs(struct cluster *c, const struct log_examination *x)
{
    const struct log_verdict *v = &x->verdict;
    const char *past = rollback_sync_fault(c, v->value.term != 0 && !v->rejoins);
    if (v->log_lost) {
        const bool snapshot = strncmp(v->log_cause, "snapshot", strlen("snapshot")) == 0;
        repair_note(snapshot ? REPAIR_SNAPSHOT : REPAIR_LOG, "raft: %s", v->log_cause);
    } else if (x->check.spare_snapshot[0] != '\0') {
        repair_note(REPAIR_SNAPSHOT, "raft: %s is damaged", x->check.spare_snapshot);
    }
    if (!v->log_lost && x->check.excess == LOG_EXCESS_STRAY) {
        repair_note(REPAIR_LOG, "raft: %s: stray data after its last entry", x->check.cut);
    }
    if (v->vote != LOG_VOTE_SOUND) {
        repair_note(REPAIR_VOTE, "raft: %s", v->vote_cause);
    }
    if (past != NULL) {
        repair_note(REPAIR_VOTE, "raft: past: %s", past);
        rollback_sync_rewrite(c);
    }
}

/* Nothing is changed on a member that has nobody to ask. */
static enum err refuse_alone(const struct log_verdict *v, char *text, size_t text_size)
{
    const char *cause = v->log_lost ? v->log_cause : v->vote_cause;
    (void)snprintf(text, text_size,
                   "raft: %s; no other member has a copy: run ringkeep cluster recover with "
                   "this member's configuration file, which builds a new log from the store",
                   cause[0] != '\0' ? cause : "a repair of the log has not finished");
    return ERR_CORRUPT;
}

static enum err carry_out(struct cluster *c, const struct log_examination *x)
{
    TRY(log_repair(c->raft_dir, &x->check, &x->verdict));
    note_repairs(c, x);
    return ERR_OK;
}

/* Returns the members, or none if this member is not among them. Valid until the next call. */
static const struct directory *load_members(const struct cluster *c)
{
    static _Thread_local struct directory d; /* 18 KiB, kept off the stack */
    if (directory_load(c->o.store, c->self.member_id, &d) != ERR_OK ||
        directory_by_raft_id(&d, c->self.raft_id) == NULL) {
        d.count = 0;
    }
    return &d;
}

enum err start_log_repair(struct cluster *c, bool *rejoins, char *text, size_t text_size)
{
    struct log_examination x;
    const struct directory *members = load_members(c);
    enum err e = start_log_examine(c, members, &x);
    if (e == ERR_OK && members->count == 1 && x.verdict.rejoins) {
        return refuse_alone(&x.verdict, text, text_size);
    }
    if (e == ERR_OK) {
        *rejoins = x.verdict.rejoins;
        e = carry_out(c, &x);
    }
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "raft: %s: cannot be opened: %s", c->raft_dir,
                       syserr_text(e));
    }
    return e;
}

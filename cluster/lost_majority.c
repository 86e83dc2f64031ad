/* SPDX-License-Identifier: Apache-2.0 */
/* Inspects the data of a member whose cluster has permanently lost its majority, and rewrites its
 * log with itself as the only voter in a new recovery epoch (docs/internals/replication.md 9). The
 * member must be stopped. join/recover.c continues once it leads.
 *
 * The other members' rows stay until `member delete`, so that those members learn why they are
 * refused. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/syserr.h"
#include "cluster/cluster.h"
#include "cluster/join/internal.h"
#include "raft-glue/log_rebuild.h"
#include "raft-glue/log_repair.h"
#include "raft-glue/recover.h"
#include "raft-glue/snapshot_floor.h"

static void add_other(struct cluster_survivor *out,
                      const struct directory_row *row,
                      struct rollback *rollback)
{
    struct cluster_other *o = &out->other[out->others++];
    const struct rollback_row *known = rollback_find(rollback, row->raft_id);
    (void)snprintf(o->name, sizeof o->name, "%s", row->name);
    (void)snprintf(o->peer_address, sizeof o->peer_address, "%s", row->peer_address);
    o->known = known != NULL;
    if (known != NULL) {
        o->stored = known->highest.stored;
    }
}

static enum err fail_with(char *text, size_t text_size, enum err e, const char *reason)
{
    (void)snprintf(text, text_size, "%s", reason);
    return e;
}

/* -- reading the member's files -- */

struct remains {
    struct cluster c; /* never opened; holds what start_log_examine needs */
    struct log_examination log;
    const struct directory_row *own;
    uint8_t stored_epoch[ID_SIZE];
    uint64_t applied_index;
};

static void remains_free(struct remains **r)
{
    if (*r != NULL && (*r)->c.rollback_sync.has_mutex) {
        uv_mutex_destroy(&(*r)->c.rollback_sync.mutex);
    }
    free(*r);
}
#define REMAINS_SCOPED __attribute__((cleanup(remains_free))) struct remains

static enum err read_store(struct remains *r, char *text, size_t text_size)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct cluster *c = &r->c;
    enum err e = local_state_load(c->o.store, &c->self);
    if (e != ERR_OK) {
        return fail_with(text, text_size, e, "this member belongs to no cluster");
    }
    e = recover_stored_epoch(c->o.store, r->stored_epoch);
    if (e != ERR_OK) {
        return fail_with(text, text_size, e,
                         "its store holds no cluster yet: recover another member");
    }
    e = directory_load(c->o.store, c->self.member_id, &c->directory);
    r->own = directory_by_raft_id(&c->directory, c->self.raft_id);
    if (e != ERR_OK || r->own == NULL) {
        return fail_with(text, text_size, e != ERR_OK ? e : ERR_REFUSED,
                         "this member was removed, or has not received its own member record");
    }
    TRY(store_view_open(c->o.store, &view));
    r->applied_index = store_view_index(view);
    return ERR_OK;
}

/* A new log rests on the store alone, which must therefore be sound. */
static enum err check_store(const struct remains *r, char *text, size_t text_size)
{
    char problem[CLUSTER_TEXT] = "it is marked as damaged";
    if (!r->log.verdict.log_lost && !store_is_damaged(r->c.o.store) &&
        store_is_behind_snapshot(r->applied_index, snapshot_floor(r->c.raft_dir))) {
        return fail_with(
            text, text_size, ERR_CORRUPT,
            "its store is behind its log: recover another member, or restore a backup");
    }
    if (r->log.verdict.rejoins && (store_is_damaged(r->c.o.store) ||
                                   store_check(r->c.o.store, problem, sizeof problem) != ERR_OK)) {
        (void)snprintf(text, text_size,
                       "its log is damaged, and so is its store (%s): recover another member, or "
                       "restore a backup",
                       problem);
        return ERR_CORRUPT;
    }
    return ERR_OK;
}

static enum err remains_read(
    struct store *store, const char *raft_dir, struct remains **out, char *text, size_t text_size)
{
    struct remains *r = *out = calloc(1, sizeof *r);
    if (r == NULL) {
        return fail_with(text, text_size, ERR_NOMEM, "out of memory");
    }
    r->c.o.store = store;
    (void)snprintf(r->c.raft_dir, sizeof r->c.raft_dir, "%s", raft_dir);
    TRY(read_store(r, text, text_size));
    enum err e = file_make_directory(raft_dir, 0700, NULL);
    if (e == ERR_OK) {
        e = start_log_examine(&r->c, &r->c.directory, &r->log);
    }
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "raft: %s", syserr_text(e));
        return e;
    }
    return check_store(r, text, text_size);
}

/* -- inspecting -- */

/* Describes the log that log_rebuild would write. */
static enum err inspect_damaged(const struct remains *r, struct cluster_survivor *out)
{
    const struct log_verdict *v = &r->log.verdict;
    const char *cause = v->log_lost ? v->log_cause : v->vote_cause;
    struct log_salvage salvage = { 0 };
    (void)snprintf(out->log_damage, sizeof out->log_damage, "%s",
                   cause[0] != '\0' ? cause : "its repair has not finished");
    const enum err e = log_salvage(r->c.raft_dir, r->applied_index, &salvage);
    buf_drop(&salvage.batches);
    out->last = salvage.last;
    if (out->last.term == 0) {
        out->last.term = r->log.check.facts.end.term; /* a lower bound */
    }
    return e;
}

enum err cluster_inspect(struct store *store,
                         const char *raft_dir,
                         struct cluster_survivor *out,
                         char *text,
                         size_t text_size)
{
    REMAINS_SCOPED *r = NULL;
    memset(out, 0, sizeof *out);
    TRY(remains_read(store, raft_dir, &r, text, text_size));
    const struct cluster *c = &r->c;
    memcpy(out->cluster_id, c->self.cluster_id, ID_SIZE);
    memcpy(out->recovery_epoch, r->stored_epoch, ID_SIZE);
    out->pending = memcmp(r->stored_epoch, c->self.recovery_epoch, ID_SIZE) != 0;
    out->applied_index = r->applied_index;
    out->last = r->log.check.facts.end;
    (void)snprintf(out->name, sizeof out->name, "%s", r->own->name);
    (void)snprintf(out->peer_address, sizeof out->peer_address, "%s", r->own->peer_address);
    (void)snprintf(out->rollback_path, sizeof out->rollback_path, "%s", c->rollback_sync.path);
    for (unsigned i = 0; i < c->directory.count; i++) {
        if (&c->directory.row[i] != r->own) {
            add_other(out, &c->directory.row[i], &r->log.past);
        }
    }
    if (!r->log.verdict.rejoins && out->last.index == 0) {
        return fail_with(text, text_size, ERR_NOTFOUND,
                         "it has received no log yet: recover another member");
    }
    enum err e = ERR_OK;
    if (r->log.verdict.rejoins) {
        e = inspect_damaged(r, out);
    }
    (void)snprintf(text, text_size, "raft: %s", syserr_text(e));
    return e;
}

/* -- recovering -- */

static enum err rewrite_log(const struct remains *r, char *text, size_t text_size)
{
    const struct cluster *c = &r->c;
    const struct log_verdict *v = &r->log.verdict;
    struct log_rebuild plan = {
        .manifest = { .index = r->applied_index, .state_index = r->applied_index },
        .raft_id = c->self.raft_id,
        .address = r->own->peer_address,
        .term = v->value.term,
    };
    memcpy(plan.manifest.cluster_id, c->self.cluster_id, ID_SIZE);
    memcpy(plan.manifest.recovery_epoch, r->stored_epoch, ID_SIZE);
    enum err e;
    if (v->rejoins) {
        e = log_rebuild(c->raft_dir, &plan);
    } else {
        e = log_repair(c->raft_dir, &r->log.check, v);
    }
    if (e != ERR_OK || v->rejoins) {
        (void)snprintf(text, text_size, "raft: %s", syserr_text(e));
        return e;
    }
    return recover_alone(c->raft_dir, plan.raft_id, plan.address, text, text_size);
}

/* Write the renewal marker first: it names the new recovery epoch and has no effect without it.
 * Then write the local state: with that alone, the member finds no majority and no peer talks to
 * it. */
enum err cluster_recover(struct store *store,
                         const char *raft_dir,
                         const uint8_t recovery_epoch[ID_SIZE],
                         char *text,
                         size_t text_size)
{
    REMAINS_SCOPED *r = NULL;
    TRY(remains_read(store, raft_dir, &r, text, text_size));
    struct local_state self = r->c.self;
    memcpy(self.recovery_epoch, recovery_epoch, ID_SIZE);
    enum err e = renew_mark((struct identity_dirs){ store_dir(store), raft_dir }, recovery_epoch);
    if (e == ERR_OK) {
        e = local_state_save(store, &self, bytes_of(NULL, 0));
    }
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "store: cannot save this member's identity: %s",
                       syserr_text(e));
        return e;
    }
    TRY(rewrite_log(r, text, text_size));
    r->c.self = self;
    r->c.rollback_sync.kept_size = 0; /* the positions of the old epoch do not describe this log */
    rollback_sync_rewrite(&r->c);
    return ERR_OK;
}

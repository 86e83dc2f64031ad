/* SPDX-License-Identifier: Apache-2.0 */
/* Inspects the data of a member whose cluster has permanently lost its majority, and rewrites its
 * log with itself as the only voter in a new recovery epoch (docs/internals/replication.md 9). The
 * member must be stopped. join/recover.c continues once it leads. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/syserr.h"
#include "cluster/cluster.h"
#include "cluster/join/internal.h"
#include "raft-glue/recover.h"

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

/* Lists the other members and their last known log positions. The temporary struct cluster is never
 * opened; it exists only because rollback_sync_load needs one. */
static enum err list_others(struct store *store,
                            const char *raft_dir,
                            const struct local_state *self,
                            struct cluster_survivor *out)
{
    struct cluster *c = calloc(1, sizeof *c);
    struct rollback rollback = { 0 };
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->self = *self;
    (void)snprintf(c->raft_dir, sizeof c->raft_dir, "%s", raft_dir);
    const struct bytes saved = rollback_sync_load(c);
    if (saved.size > 0 && rollback_decode(saved, &rollback) != ERR_OK) {
        rollback = (struct rollback){ 0 };
    }
    (void)snprintf(out->rollback_path, sizeof out->rollback_path, "%s", c->rollback_sync.path);
    const enum err e = directory_load(store, self->member_id, &c->directory);
    for (unsigned i = 0; e == ERR_OK && i < c->directory.count; i++) {
        const struct directory_row *row = &c->directory.row[i];
        if (row->raft_id != self->raft_id) {
            add_other(out, row, &rollback);
            continue;
        }
        (void)snprintf(out->name, sizeof out->name, "%s", row->name);
        (void)snprintf(out->peer_address, sizeof out->peer_address, "%s", row->peer_address);
    }
    uv_mutex_destroy(&c->rollback_sync.mutex);
    free(c);
    return e;
}

static enum err fail_with(char *text, size_t text_size, enum err e, const char *reason)
{
    (void)snprintf(text, text_size, "%s", reason);
    return e;
}

enum err cluster_inspect(struct store *store,
                         const char *raft_dir,
                         struct cluster_survivor *out,
                         char *text,
                         size_t text_size)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct local_state self;
    memset(out, 0, sizeof *out);
    enum err e = local_state_load(store, &self);
    if (e != ERR_OK) {
        return fail_with(text, text_size, e, "this member belongs to no cluster");
    }
    memcpy(out->cluster_id, self.cluster_id, ID_SIZE);
    e = recover_stored_epoch(store, out->recovery_epoch);
    if (e != ERR_OK) {
        return fail_with(text, text_size, e,
                         "its store holds no cluster yet: recover another member");
    }
    out->pending = memcmp(out->recovery_epoch, self.recovery_epoch, ID_SIZE) != 0;
    e = list_others(store, raft_dir, &self, out);
    if (e != ERR_OK || out->name[0] == '\0') {
        return fail_with(text, text_size, e != ERR_OK ? e : ERR_REFUSED,
                         "this member was removed, or has not received its own member record");
    }
    TRY(store_view_open(store, &view));
    out->applied_index = store_view_index(view);
    return recover_inspect_log(raft_dir, store_view_logged(view), &out->last, text, text_size);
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
    struct directory *d = calloc(1, sizeof *d);
    struct local_state self;
    if (d == NULL) {
        return fail_with(text, text_size, ERR_NOMEM, "out of memory");
    }
    enum err e = local_state_load(store, &self);
    if (e == ERR_OK) {
        e = directory_load(store, self.member_id, d);
    }
    const struct directory_row *row = e == ERR_OK ? directory_by_raft_id(d, self.raft_id) : NULL;
    if (row == NULL) {
        free(d);
        return fail_with(text, text_size, ERR_CORRUPT, "cannot read its own member record");
    }
    memcpy(self.recovery_epoch, recovery_epoch, ID_SIZE);
    e = renew_mark(raft_dir, recovery_epoch);
    e = e == ERR_OK ? local_state_save(store, &self, bytes_of(NULL, 0)) : e;
    (void)snprintf(text, text_size, "store: cannot save this member's identity: %s",
                   syserr_text(e));
    if (e == ERR_OK) {
        e = recover_alone(raft_dir, self.raft_id, row->peer_address, text, text_size);
    }
    free(d);
    return e;
}

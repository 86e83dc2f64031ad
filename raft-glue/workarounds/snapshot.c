/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for snapshots (B9, B10; docs/internals/replication.md 5). Loop thread. */
#include <stdlib.h>
#include <string.h>

#include "base/minimum.h"
#include "raft-glue/workarounds/internal.h"

/* -- writing and reading snapshots -- */

/* C5: libraft sets the pending index and term before fsm.snapshot, and reads them afterward. */
void workarounds_move_snapshot(struct workarounds *f, raft_index index)
{
    const struct raft_entry *e = workarounds_entry(f->raft, index);
    if (e == NULL) {
        workarounds_die(f, "raft: a snapshot would end outside the log");
    }
    libraft_set_snapshot_end(f->raft, index, e->term);
}

static void keep_manifest(struct workarounds *f, const struct raft_snapshot *s)
{
    if (s->n_bufs == 1 && s->bufs[0].len == sizeof f->manifest) {
        memcpy(f->manifest, s->bufs[0].base, sizeof f->manifest);
        f->manifest_index = s->index;
    }
}

/* B9: libraft would acknowledge a snapshot that could not be written. */
static void check_put(struct workarounds *f, int status)
{
    if (status != 0 && workarounds_act(f, WORKAROUND_INSTALL_ERROR)) {
        workarounds_die_of_disk(f, "raft: a snapshot could not be written", status);
    }
}

static void on_put(struct raft_io_snapshot_put *req, int status)
{
    struct workarounds *f = req->data;
    struct raft_io_snapshot_put *original = f->put_original;
    check_put(f, status);
    f->put_original = NULL;
    f->put_cb(original, status);
    workarounds_finish(f);
}

/* A snapshot without trailing entries replaces the log, so the next append follows its index. */
int workarounds_put_snapshot(struct raft_io *io,
                             unsigned trailing,
                             struct raft_io_snapshot_put *req,
                             const struct raft_snapshot *snapshot,
                             raft_io_snapshot_put_cb cb)
{
    struct workarounds *f = (struct workarounds *)(void *)io;
    if (f->put_original != NULL) {
        workarounds_die(f, "raft: two snapshots are being written at once");
    }
    if (trailing == 0) {
        f->next_index = snapshot->index + 1;
        workarounds_note_install(f, snapshot);
    }
    keep_manifest(f, snapshot);
    f->put.data = f;
    f->put_original = req;
    f->put_cb = cb;
    f->put_since_ms = workarounds_awake_ms(f);
    if (f->inner.snapshot_put(io, trailing, &f->put, snapshot, on_put) != 0) {
        workarounds_die(f, "raft: a snapshot could not be submitted");
    }
    return 0;
}

struct get {
    struct raft_io_snapshot_get req; /* submitted instead of libraft's `original` */
    struct workarounds *workarounds;
    struct raft_io_snapshot_get *original;
    raft_io_snapshot_get_cb cb;
};

/* B9: a leader that cannot read its own snapshot retries forever, and the server that needs it
 * never catches up. */
static void check_read(struct workarounds *f, int status)
{
    if (status != 0 && workarounds_act(f, WORKAROUND_READ_ERROR)) {
        workarounds_die(f, "raft: a snapshot could not be read");
    }
}

/* A manifest has no checksum, so the one in memory is sent. If the snapshot's files are gone,
 * libraft reports success and returns uninitialized memory. Returns false in that case. */
static bool restore_manifest(const struct workarounds *f, struct raft_snapshot *s)
{
    if (f->manifest_index == 0) {
        return true;
    }
    if (s->index == 0 || s->index > f->manifest_index || s->n_bufs != 1 ||
        s->bufs[0].len != sizeof f->manifest) {
        return false;
    }
    if (s->index == f->manifest_index) {
        memcpy(s->bufs[0].base, f->manifest, sizeof f->manifest);
    }
    return true;
}

static void on_get(struct raft_io_snapshot_get *req, struct raft_snapshot *snapshot, int status)
{
    struct get *g = req->data;
    struct workarounds *f = g->workarounds;
    check_read(f, status == 0 && !restore_manifest(f, snapshot) ? RAFT_CORRUPT : status);
    g->cb(g->original, snapshot, status);
    free(g);
    workarounds_finish(f);
}

int workarounds_get_snapshot(struct raft_io *io,
                             struct raft_io_snapshot_get *req,
                             raft_io_snapshot_get_cb cb)
{
    struct workarounds *f = (struct workarounds *)(void *)io;
    struct get *g = malloc(sizeof(*g));
    if (g == NULL) {
        return RAFT_NOMEM;
    }
    *g = (struct get){ .workarounds = f, .original = req, .cb = cb };
    g->req.data = g;
    const int rc = f->inner.snapshot_get(io, &g->req, on_get);
    if (rc != 0) {
        free(g);
    }
    return rc;
}

bool workarounds_check_snapshot(struct workarounds *f, const struct raft_snapshot *s)
{
    if (s->n_bufs != 1 || !f->matches_store(f->arg, &s->bufs[0], f->text, sizeof(f->text))) {
        return false;
    }
    if (!workarounds_copy_configuration(&s->configuration, &f->committed)) {
        workarounds_die(f, "raft: no memory for a configuration");
    }
    f->committed_index = s->configuration_index;
    keep_manifest(f, s);
    return true;
}

void workarounds_free_snapshot(struct raft_snapshot *s)
{
    if (s == NULL) {
        return;
    }
    for (unsigned i = 0; i < s->n_bufs; i++) {
        raft_free(s->bufs[i].base);
    }
    raft_free(s->bufs);
    raft_configuration_close(&s->configuration);
    raft_free(s);
}

/* -- receiving snapshots -- */

void workarounds_drop_snapshot(struct raft_install_snapshot *s)
{
    raft_free(s->data.base);
    raft_configuration_close(&s->conf);
}

/* B14: if a truncation or another snapshot is in progress, raft_uv removes segments that are in
 * use. */
static bool log_is_changing(struct workarounds *f)
{
    return (f->truncating || f->put_original != NULL) && workarounds_act(f, WORKAROUND_TRUNCATE);
}

/* B9: drops a snapshot that cannot be installed yet. B2: the reply acknowledges only its index. */
bool workarounds_admit_snapshot(struct workarounds *f,
                                struct raft_install_snapshot *s,
                                raft_id from)
{
    const bool current_term = s->term >= libraft_term(f->raft);
    if (current_term && (log_is_changing(f) || !f->admits(f->arg, s, from))) {
        workarounds_drop_snapshot(s);
        return false;
    }
    /* libraft replies at once if it has the snapshot's entries, even while they are being written.
     */
    f->bound =
        minimum(s->last_index, f->appends != NULL ? libraft_last_stored(f->raft) : UINT64_MAX);
    return true;
}

/* -- a follower whose snapshot is overdue ---------------------------------------------- */

/* C5: the applier gets nothing new until it has finished its queue. Dropping entries is safe, and
 * the contact still counts. */
void workarounds_pause_for_snapshot(struct workarounds *f, struct raft_append_entries *a)
{
    const struct raft *r = f->raft;
    if (libraft_state(r) != RAFT_FOLLOWER || f->due(f->arg) == WORKAROUNDS_NOT_DUE ||
        !workarounds_act(f, WORKAROUND_GATHER)) {
        return;
    }
    if (a->n_entries > 0) {
        workarounds_strip(a);
    }
    if (a->leader_commit > libraft_last_applied(r)) {
        a->leader_commit = libraft_last_applied(r);
    }
}

/* C5: libraft requests a snapshot only after it has applied something. So the last entry is applied
 * again (the state machine skips it), through a heartbeat that declares it committed. It is
 * committed, whatever this leader knows. Otherwise a new leader that knows less would wait for this
 * follower, which accepts no entries until its snapshot is taken. */
void workarounds_begin_reapply(struct workarounds *f, struct raft_append_entries *a)
{
    struct raft *r = f->raft;
    const raft_index last = libraft_last_applied(r);
    if (libraft_state(r) != RAFT_FOLLOWER || a->n_entries > 0 || a->term != libraft_term(r) ||
        libraft_commit_index(r) != last || workarounds_entry(r, last) == NULL ||
        f->due(f->arg) != WORKAROUNDS_READY) {
        return;
    }
    f->reapplied = last;
    a->leader_commit = last;
    libraft_rewind_applied(r, last - 1);
}

void workarounds_end_reapply(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (f->reapplied == 0) {
        return;
    }
    libraft_restore_applied(r, f->reapplied);
    f->reapplied = 0;
}

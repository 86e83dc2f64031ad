/* SPDX-License-Identifier: Apache-2.0 */
/* The fences around snapshots (B9, B10, docs/design/consistency.md 5). Loop thread. */
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mutant.h"
#include "raft-glue/fences/parts.h"

/* -- written and read ---------------------------------------------------------------- */

/* B9: libraft answers a snapshot that could not be written as if it had been. */
static void check_put(struct fences *f, int status)
{
    if (status != 0 && fences_act(f, FENCE_INSTALL_ERROR)) {
        fences_die_of_disk(f, "raft: a snapshot could not be written", status);
    }
}

static void on_put(struct raft_io_snapshot_put *req, int status)
{
    struct fences *f = req->data;
    struct raft_io_snapshot_put *original = f->put_original;
    check_put(f, status);
    f->put_original = NULL;
    f->put_cb(original, status);
    fences_finish(f);
}

/* Without trailing entries it replaces the log: the next append follows it. */
int fences_put_snapshot(struct raft_io *io,
                        unsigned trailing,
                        struct raft_io_snapshot_put *req,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb cb)
{
    struct fences *f = (struct fences *)(void *)io;
    if (f->put_original != NULL) {
        fences_die(f, "raft: a second snapshot is written at a time");
    }
    if (trailing == 0) {
        f->next_index = snapshot->index + 1;
    }
    f->put.data = f;
    f->put_original = req;
    f->put_cb = cb;
    f->put_since_ms = fences_awake_ms(f);
    if (f->inner.snapshot_put(io, trailing, &f->put, snapshot, on_put) != 0) {
        fences_die(f, "raft: a snapshot could not be submitted");
    }
    return 0;
}

struct get {
    struct raft_io_snapshot_get req; /* ours; the original is libraft's */
    struct fences *fences;
    struct raft_io_snapshot_get *original;
    raft_io_snapshot_get_cb cb;
};

/* B9: a leader that cannot read its own snapshot tries again for ever, and the server
 * that needs it never comes back. */
static void check_read(struct fences *f, int status)
{
    if (status != 0 && fences_act(f, FENCE_READ_ERROR)) {
        fences_die(f, "raft: a snapshot could not be read");
    }
}

static void on_get(struct raft_io_snapshot_get *req, struct raft_snapshot *snapshot, int status)
{
    struct get *g = req->data;
    struct fences *f = g->fences;
    check_read(f, status);
    g->cb(g->original, snapshot, status);
    free(g);
    fences_finish(f);
}

int fences_get_snapshot(struct raft_io *io,
                        struct raft_io_snapshot_get *req,
                        raft_io_snapshot_get_cb cb)
{
    struct fences *f = (struct fences *)(void *)io;
    struct get *g = malloc(sizeof(*g));
    if (g == NULL) {
        return RAFT_NOMEM;
    }
    *g = (struct get){ .fences = f, .original = req, .cb = cb };
    g->req.data = g;
    const int rc = f->inner.snapshot_get(io, &g->req, on_get);
    if (rc != 0) {
        free(g);
    }
    return rc;
}

bool fences_check_snapshot(struct fences *f, const struct raft_snapshot *s)
{
    if (s->n_bufs != 1 || !f->fits(f->arg, &s->bufs[0], f->text, sizeof(f->text))) {
        return false;
    }
    if (!fences_copy_configuration(&s->configuration, &f->committed)) {
        fences_die(f, "raft: no memory for a configuration");
    }
    f->committed_index = s->configuration_index;
    return true;
}

void fences_free_snapshot(struct raft_snapshot *s)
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

/* -- received ---------------------------------------------------------------------------- */

void fences_drop_snapshot(struct raft_install_snapshot *s)
{
    raft_free(s->data.base);
    raft_configuration_close(&s->conf);
}

/* B14: beside a truncation, or another snapshot, raft_uv removes segments that are in use. */
static bool log_is_changing(struct fences *f)
{
    return (f->truncating || f->put_original != NULL) && fences_act(f, FENCE_TRUNCATE);
}

/* B9, and the same as B2: an answer may speak for this snapshot only. */
bool fences_admit_snapshot(struct fences *f, struct raft_install_snapshot *s, raft_id from)
{
    const bool present = s->term >= f->raft->current_term;
    if (present && (log_is_changing(f) || !f->admits(f->arg, s, from))) {
        fences_drop_snapshot(s);
        return false;
    }
    f->bound = s->last_index;
    return true;
}

/* -- a follower that owes one -------------------------------------------------------------- */

/* C5: nothing new is handed to the applier until it is done with the rest. Losing
 * entries is legal, the contact stays. */
void fences_gather(struct fences *f, struct raft_append_entries *a)
{
    const struct raft *r = f->raft;
    if (r->state != RAFT_FOLLOWER || f->due(f->arg) == FENCES_NOT_DUE ||
        !fences_act(f, FENCE_GATHER)) {
        return;
    }
    if (a->n_entries > 0) {
        fences_strip(a);
    }
    if (a->leader_commit > r->last_applied) {
        a->leader_commit = r->last_applied;
    }
}

/* C5: libraft asks for a snapshot only after it has applied something. Its last
 * entry is applied once more (the state machine skips it), by a heartbeat that says
 * that it is committed: it was, whatever this leader knows by now. A new leader that
 * knows less waits for this follower, which takes no entries before (found by the
 * simulator). */
void fences_prime(struct fences *f, struct raft_append_entries *a)
{
    struct raft *r = f->raft;
    const raft_index last = r->last_applied;
    if (r->state != RAFT_FOLLOWER || a->n_entries > 0 || a->term != r->current_term ||
        r->commit_index != last || fences_entry(r, last) == NULL ||
        f->due(f->arg) != FENCES_READY) {
        return;
    }
    f->primed = last;
    a->leader_commit = last;
    r->commit_index = r->last_applied = last - 1;
}

void fences_unprime(struct fences *f)
{
    struct raft *r = f->raft;
    if (f->primed == 0) {
        return;
    }
    r->last_applied = r->last_applied < f->primed ? f->primed : r->last_applied;
    r->commit_index = r->commit_index < f->primed ? f->primed : r->commit_index;
    f->primed = 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates libraft's snapshots on disk, and state transfer between members. The production store
 * creates, stages, checks and adopts the copy. */
#include "tests/sim/sim.h"

#include <assert.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* -- configurations -------------------------------------------------------------------- */

void sim_snapshot_of(struct sim_snapshot *out, const struct raft_configuration *c)
{
    assert(c->n <= SIM_SLOTS + 4);
    out->servers = c->n;
    for (unsigned i = 0; i < c->n; i++) {
        out->server[i].id = c->servers[i].id;
        out->server[i].role = c->servers[i].role;
        (void)snprintf(out->server[i].address, sizeof(out->server[i].address), "%s",
                       c->servers[i].address);
    }
}

void sim_configuration_of(const struct sim_snapshot *s, struct raft_configuration *out)
{
    raft_configuration_init(out);
    for (unsigned i = 0; i < s->servers; i++) {
        const int rc =
            raft_configuration_add(out, s->server[i].id, s->server[i].address, s->server[i].role);
        assert(rc == 0);
    }
}

struct raft_snapshot *sim_snapshot_load(const struct sim_snapshot *s)
{
    struct raft_snapshot *r = raft_malloc(sizeof(*r));
    *r = (struct raft_snapshot){
        .index = s->index, .term = s->term, .configuration_index = s->conf_index, .n_bufs = 1
    };
    sim_configuration_of(s, &r->configuration);
    r->bufs = raft_malloc(sizeof(*r->bufs));
    r->bufs[0] = (struct raft_buffer){ raft_malloc(MANIFEST_SIZE), MANIFEST_SIZE };
    memcpy(r->bufs[0].base, s->data, MANIFEST_SIZE);
    return r;
}

uint64_t sim_snapshot_needs(const struct sim_member *m)
{
    struct replica_manifest manifest;
    const struct sim_snapshot *s = &m->disk.snapshot;
    if (s->index == 0 || manifest_read(bytes_of(s->data, MANIFEST_SIZE), &manifest) != ERR_OK) {
        return 0;
    }
    return manifest.state_index;
}

/* -- on disk ---------------------------------------------------------------------------- */

struct put {
    struct sim_snapshot snapshot;
    unsigned trailing;
    struct raft_io_snapshot_put *req;
    raft_io_snapshot_put_cb cb;
};

/* Stores a snapshot that the member took itself, and drops all but the trailing entries before
 * it. */
static void on_stored(struct sim_member *m, void *arg)
{
    const struct put *p = arg;
    struct sim_disk *d = &m->disk;
    const uint64_t index = p->snapshot.index;
    d->snapshot = p->snapshot;
    if (index > p->trailing && d->first < index - p->trailing + 1) {
        d->first = index - p->trailing + 1;
    }
    p->cb(p->req, 0);
}

int sim_snapshot_put(struct raft_io *io,
                     unsigned trailing,
                     struct raft_io_snapshot_put *req,
                     const struct raft_snapshot *snapshot,
                     raft_io_snapshot_put_cb cb)
{
    struct sim_member *m = io->impl;
    struct put *p = sim_alloc(sizeof(*p));
    sim_death_point();
    *p = (struct put){ .trailing = trailing, .req = req, .cb = cb };
    p->snapshot.index = snapshot->index;
    p->snapshot.term = snapshot->term;
    p->snapshot.conf_index = snapshot->configuration_index;
    sim_snapshot_of(&p->snapshot, &snapshot->configuration);
    if (snapshot->n_bufs != 1 || snapshot->bufs[0].len != MANIFEST_SIZE) {
        sim_violation("m%u: a snapshot that is not a manifest", m->slot);
    }
    memcpy(p->snapshot.data, snapshot->bufs[0].base, MANIFEST_SIZE);
    sim_trace("%s snapshot %llu", trailing == 0 ? "installs" : "takes", snapshot->index);
    sim_count(FAULT_SNAPSHOT);
    if (trailing == 0) {
        sim_disk_install(m, &p->snapshot, req, cb);
    } else {
        sim_after(3 * sim_disk_time(m), 'd', m, on_stored, p);
    }
    return 0;
}

struct get {
    struct raft_io_snapshot_get *req;
    raft_io_snapshot_get_cb cb;
};

static void on_got(struct sim_member *m, void *arg)
{
    const struct get *g = arg;
    if (sim_strikes(FAULT_APPEND_ERROR, 30)) {
        g->cb(g->req, NULL, RAFT_IOERR);
        return;
    }
    g->cb(g->req, sim_snapshot_load(&m->disk.snapshot), 0);
}

int sim_snapshot_get(struct raft_io *io,
                     struct raft_io_snapshot_get *req,
                     raft_io_snapshot_get_cb cb)
{
    struct get *g = sim_alloc(sizeof(*g));
    *g = (struct get){ req, cb };
    sim_after(sim_disk_time(io->impl), 'd', io->impl, on_got, g);
    return 0;
}

/* -- fetching ------------------------------------------------------------------------------ */

struct fetch {
    uint64_t source;
    struct replica_manifest manifest;
};

static void copy_file(const char *from, const char *to)
{
    static uint8_t data[65536];
    const int in = open(from, O_RDONLY | O_CLOEXEC);
    const int out = open(to, O_WRONLY | O_TRUNC | O_CREAT | O_CLOEXEC, 0600);
    ssize_t n;
    assert(in >= 0 && out >= 0);
    while ((n = read(in, data, sizeof(data))) > 0) {
        const ssize_t written = write(out, data, (size_t)n);
        assert(written == n);
    }
    close(in);
    close(out);
}

/* Replaces LMDB's compacting copy (ld --wrap) with a plain file copy, which is safe in one thread.
 * The original starts a thread and clears 2 MiB, and would take a tenth of a seed's time. */
int __wrap_mdb_env_copyfd2(MDB_env *env, int fd, unsigned flags);
int __wrap_mdb_env_copyfd2(MDB_env *env, int fd, unsigned flags)
{
    char from[200], to[40];
    const char *directory = NULL;
    const int code = mdb_env_get_path(env, &directory);
    (void)flags;
    (void)snprintf(from, sizeof(from), "%s/data.mdb", directory);
    (void)snprintf(to, sizeof(to), "/proc/self/fd/%d", fd);
    if (code == MDB_SUCCESS) {
        copy_file(from, to);
    }
    return code;
}

static struct store_staged *stage_copy(struct sim_member *m,
                                       struct sim_member *source,
                                       uint64_t min_index)
{
    struct store_staged *staged = NULL;
    struct store_copy copy;
    char text[128];
    if (store_copy_make(source->store, &copy) != ERR_OK) {
        sim_violation("m%u: the store cannot be copied", source->slot);
    }
    if (copy.index >= min_index) {
        if (store_stage_begin(m->store, copy.size, &staged) != ERR_OK) {
            sim_violation("m%u: no copy can be staged", m->slot);
        }
        copy_file(copy.path, store_stage_path(staged));
        if (store_stage_check(staged, text, sizeof(text)) != ERR_OK) {
            sim_violation("m%u: the copy of m%u is not right: %s", m->slot, source->slot, text);
        }
    }
    store_copy_drop(&copy);
    return staged;
}

static void on_fetched(struct sim_member *m, void *arg)
{
    const struct fetch *f = arg;
    struct sim_member *source = sim_member_of(f->source);
    const bool there = source != NULL && source->up && !sim.cut[source->slot][m->slot] &&
                       !sim.cut[m->slot][source->slot];
    if (!there || sim_strikes(FAULT_FETCH_FAILS, 300)) {
        replica_fetched(m->replica, ERR_UNREACHABLE, NULL);
        return;
    }
    struct store_staged *staged = stage_copy(m, source, f->manifest.state_index);
    sim_trace("has fetched %s of m%u", staged != NULL ? "the state" : "nothing", source->slot);
    replica_fetched(m->replica, staged != NULL ? ERR_OK : ERR_LAGGING, staged);
}

void sim_snapshot_fetch(void *arg, uint64_t source, const struct replica_manifest *m)
{
    struct sim_member *member = arg;
    struct fetch *f = sim_alloc(sizeof(*f));
    *f = (struct fetch){ source, *m };
    const uint64_t ms = sim_strikes(FAULT_FETCH_FAILS, 200) ? sim_random_between(400, 4000)
                                                            : sim_random_between(5, 400);
    sim_after(ms * SIM_MS, 'f', member, on_fetched, f);
}

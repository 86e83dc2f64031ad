/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a member's disk: term, vote, log and pending writes. A crash keeps some of the pending
 * writes, in order. A torn write counts as lost, because raft_uv detects it by checksum. Segments
 * carry no index, so entries after a hole shift into it at load, as in raft_uv. */
#include "tests/sim/sim.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "tests/lib/command_samples.h"
#include "raft-glue/workarounds/payload.h"

struct sim_write {
    struct sim_write *next;
    enum { APPEND, TRUNCATE, INSTALL } kind;
    uint64_t first; /* TRUNCATE: the first index to remove */
    unsigned count;
    struct sim_entry *entries;
    struct raft_io_append *req;
    raft_io_append_cb cb;
    const struct sim_snapshot *snapshot; /* INSTALL: the snapshot to install */
    struct raft_io_snapshot_put *put;
    raft_io_snapshot_put_cb put_cb;
};

static struct sim_member *member_of(struct raft_io *io)
{
    return io->impl;
}

void sim_death_point(void)
{
    if (sim.cur != NULL && sim_strikes(FAULT_POINT, 2)) {
        sim_member_crash(sim.cur);
    }
}

/* -- the log ------------------------------------------------------------------------- */

struct sim_entry *sim_disk_copy(const struct raft_entry *entries, unsigned n)
{
    struct sim_entry *copy = sim_alloc(n * sizeof(*copy));
    for (unsigned i = 0; i < n; i++) {
        copy[i] = (struct sim_entry){ entries[i].term, entries[i].type, entries[i].buf.len,
                                      sim_alloc(entries[i].buf.len) };
        memcpy(copy[i].data, entries[i].buf.base, entries[i].buf.len);
    }
    return copy;
}

static void put_entries(struct sim_disk *d, const struct sim_entry *entries, unsigned n)
{
    if (d->last + n >= SIM_INDEXES) {
        sim_violation("the log is longer than the simulator's disk");
    }
    memcpy(&d->entries[d->last + 1], entries, n * sizeof(*entries));
    d->last += n;
}

static void make_durable(struct sim_disk *d, const struct sim_write *w)
{
    switch (w->kind) {
        case APPEND: put_entries(d, w->entries, w->count); break;
        case TRUNCATE: d->last = d->last >= w->first ? w->first - 1 : d->last; break;
        case INSTALL:
            d->snapshot = *w->snapshot;
            d->first = w->snapshot->index + 1;
            d->last = w->snapshot->index;
            break;
    }
}

/* Simulates B6, a crash after storing a snapshot but before removing the old open segments. Their
 * entries carry no index, so the next load numbers them as if they followed the snapshot. */
static void renumber(struct sim_disk *d, const struct sim_write *w)
{
    const uint64_t have = d->last + 1 - d->first;
    const uint64_t left =
        have > 0 ? sim_random_between(1, sim_with_probability(500) && have > 3 ? 3 : have) : 0;
    struct sim_entry *old = sim_alloc((size_t)left * sizeof(*old));
    memcpy(old, &d->entries[d->last + 1 - left], (size_t)left * sizeof(*old));
    make_durable(d, w);
    put_entries(d, old, (unsigned)left);
}

static void append_fixed(struct sim_disk *d, unsigned short type, const void *data, size_t size)
{
    struct sim_entry e = { 1, type, size, sim_alloc(size) };
    memcpy(e.data, data, size);
    put_entries(d, &e, 1);
}

void sim_disk_alone(struct sim_member *m)
{
    struct raft_configuration c;
    struct raft_buffer b;
    sim.cur = m; /* libraft allocates from the current member's heap */
    raft_configuration_init(&c);
    (void)raft_configuration_add(&c, m->raft_id, m->address, RAFT_VOTER);
    (void)raft_configuration_encode(&c, &b);
    append_fixed(&m->disk, RAFT_CHANGE, b.base, b.len);
    sim.cur = NULL;
}

struct rollback_point sim_disk_end(const struct sim_disk *d)
{
    const bool entry = d->last >= d->first;
    return (struct rollback_point){ entry ? d->entries[d->last].term : d->snapshot.term, d->last };
}

static void append_command(struct sim_disk *d, const struct buf *command)
{
    uint8_t payload[65536];
    payload_write(payload, buf_bytes(command));
    payload_set_index(payload, d->last + 1);
    append_fixed(d, RAFT_COMMAND, payload, payload_size(command->size));
}

static void limit_keyring(void *command)
{
    Ringkeep__KeyringPut *put = command;
    put->has_strict = 1;
    put->strict = sim.strict;
    put->has_max_fail = 1;
    put->max_fail = SIM_MAX_FAIL;
    put->has_active = 1;
    put->active = 1;
}

/* The initial log creates a cluster, its members, a keyring, and a client assigned to it. */
void sim_disk_begin(struct sim_member *m)
{
    struct sim_disk *d = &m->disk;
    struct raft_configuration c;
    struct raft_buffer b;
    struct sample s;
    BUF_SCOPED command = { 0 };
    raft_configuration_init(&c);
    for (unsigned i = 0; i < sim.members; i++) {
        (void)raft_configuration_add(&c, sim.member[i].raft_id, sim.member[i].address, RAFT_VOTER);
    }
    (void)raft_configuration_encode(&c, &b);
    append_fixed(d, RAFT_CHANGE, b.base, b.len);
    sim_disk_vote(d, 1, 0);
    sample_begin(&s);
    sample_init(&command, &s, (1u << sim.members) - 1);
    append_command(d, &command);
    for (unsigned i = 2; i <= sim.members; i++) {
        sample_member_put(&command, &s, i);
        append_command(d, &command);
    }
    s.edit = limit_keyring;
    s.key = SIM_FIRST_KEY;
    sample_keyring_put(&command, &s, 1, "one", 1, 1);
    append_command(d, &command);
    sample_client_put(&command, &s, 1, "web");
    append_command(d, &command);
    sample_assign(&command, &s, 1, 1);
    append_command(d, &command);
}

/* -- writes ------------------------------------------------------------------------------ */

uint64_t sim_disk_time(struct sim_member *m)
{
    if (m->disk.stall_until > sim.now) {
        return 3600 * (uint64_t)SIM_S;
    }
    if (sim.healed || sim.quiet) {
        return sim_random_between(100, 1000);
    }
    if (sim_strikes(FAULT_SLOW_DISK, 200)) {
        return sim_random_between(20, sim_with_probability(150) ? 4000 : 800) * SIM_MS;
    }
    return sim_random_between(100, 8000);
}

static int write_status(struct sim_member *m)
{
    if (m->disk.full_until > sim.now && !sim.healed) {
        return RAFT_NOSPACE;
    }
    if (sim_strikes(FAULT_NO_SPACE, 3)) {
        m->disk.full_until = sim.now + sim_random_between(100, 4000) * SIM_MS;
        return RAFT_NOSPACE;
    }
    return sim_strikes(FAULT_APPEND_ERROR, 3) ? RAFT_IOERR : 0;
}

static void kick(struct sim_member *m);

static void on_written(struct sim_member *m, void *arg)
{
    struct sim_disk *d = &m->disk;
    struct sim_write *w = d->writes;
    (void)arg;
    d->busy = false;
    d->writes = w->next;
    if (d->writes == NULL) {
        d->writes_end = &d->writes;
    }
    const int status = w->kind == TRUNCATE ? 0 : write_status(m);
    if (status == 0 || sim_with_probability(300)) {
        make_durable(d, w);
    }
    d->failed = status != 0;
    if (w->kind == APPEND) {
        w->cb(w->req, status);
    } else if (w->kind == INSTALL) {
        w->put_cb(w->put, status);
    }
    kick(m);
}

static void kick(struct sim_member *m)
{
    if (m->disk.writes != NULL && !m->disk.busy) {
        m->disk.busy = true;
        /* A stall begins only at an append, because the product detects only stalled appends. */
        if (m->disk.writes->kind == APPEND && sim_strikes(FAULT_STALL, 2)) {
            m->disk.stall_until = UINT64_MAX; /* until the member restarts */
        }
        sim_after(sim_disk_time(m), 'd', m, on_written, NULL);
    }
}

static void enqueue(struct sim_member *m, struct sim_write *w)
{
    *m->disk.writes_end = w;
    m->disk.writes_end = &w->next;
    kick(m);
}

static int io_append(struct raft_io *io,
                     struct raft_io_append *req,
                     const struct raft_entry entries[],
                     unsigned n,
                     raft_io_append_cb cb)
{
    struct sim_member *m = member_of(io);
    struct sim_write *w = sim_alloc(sizeof(*w));
    sim_death_point();
    *w = (struct sim_write){ .kind = APPEND, .count = n, .req = req, .cb = cb };
    w->entries = sim_disk_copy(entries, n);
    enqueue(m, w);
    sim_death_point();
    return 0;
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    struct sim_member *m = member_of(io);
    struct sim_write *w = sim_alloc(sizeof(*w));
    *w = (struct sim_write){ .kind = TRUNCATE, .first = index };
    enqueue(m, w);
    sim_death_point();
    return 0;
}

void sim_disk_install(struct sim_member *m,
                      const struct sim_snapshot *s,
                      struct raft_io_snapshot_put *req,
                      raft_io_snapshot_put_cb cb)
{
    struct sim_write *w = sim_alloc(sizeof(*w));
    *w = (struct sim_write){ .kind = INSTALL, .snapshot = s, .put = req, .put_cb = cb };
    enqueue(m, w);
    if (sim_strikes(FAULT_RENUMBER, 600)) {
        sim_member_crash(m);
    }
}

void sim_disk_vote(struct sim_disk *d, uint64_t term, uint64_t vote)
{
    const uint64_t version = 1 + MAX(d->votes[0].version, d->votes[1].version);
    d->votes[1 - version % 2] = (struct log_vote_file){ LOG_VOTE_READ, version, { term, vote } };
    d->term = term;
    d->vote = vote;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    sim_death_point();
    sim_disk_vote(&member_of(io)->disk, term, 0);
    sim_death_point();
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id id)
{
    sim_death_point();
    sim_disk_vote(&member_of(io)->disk, member_of(io)->disk.term, id);
    sim_death_point();
    return 0;
}

/* -- crash and start ------------------------------------------------------------------------ */

void sim_disk_crash(struct sim_member *m)
{
    struct sim_disk *d = &m->disk;
    unsigned count = 0;
    for (const struct sim_write *w = d->writes; w != NULL; w = w->next) {
        count++;
    }
    unsigned keep = count;
    if (d->failed) {
        keep = 0;
    } else if (count > 0) {
        keep = sim_strikes(FAULT_TORN, 600) ? (unsigned)sim_random_between(0, count - 1)
                                            : (unsigned)sim_random_between(0, count);
    }
    for (const struct sim_write *w = d->writes; w != NULL && keep > 0; w = w->next) {
        if (w->kind == INSTALL && sim_nemesis_may_lose(m) && sim_strikes(FAULT_RENUMBER, 900)) {
            renumber(d, w);
            m->harmed = true;
            break;
        }
        make_durable(d, w);
        keep--;
    }
    d->writes = NULL;
    d->writes_end = &d->writes;
    d->busy = false;
    d->stall_until = 0;
}

void sim_disk_harm(struct sim_member *m)
{
    struct sim_disk *d = &m->disk;
    /* Damages the log only below the store's index. sim_rollback.c simulates losses above it. */
    if (m->committed <= d->first + 1 || d->last < m->committed || m->copied >= m->committed) {
        return;
    }
    if (sim_strikes(FAULT_LOST_TAIL, 700)) {
        d->last = sim_random_between(d->first, m->committed - 1);
        m->harmed = true;
        sim_trace("m%u: the log is cut at %llu", m->slot, (unsigned long long)d->last);
    } else if (sim_strikes(FAULT_BIT_FLIP, 700)) {
        d->corrupt = sim_with_probability(500); /* in a closed segment, else in the open one */
        d->last = d->corrupt ? d->last : sim_random_between(d->first, m->committed - 1);
        m->harmed = true;
        sim_trace("m%u: a bit flips, %s", m->slot,
                  d->corrupt ? "in a closed segment" : "in the open one");
    }
}

static int io_load(struct raft_io *io,
                   raft_term *term,
                   raft_id *voted_for,
                   struct raft_snapshot **snapshot,
                   raft_index *start,
                   struct raft_entry **entries,
                   size_t *count)
{
    struct sim_disk *d = &member_of(io)->disk;
    if (d->corrupt) {
        return RAFT_CORRUPT;
    }
    *term = d->term;
    *voted_for = d->vote;
    *snapshot = d->snapshot.index != 0 ? sim_snapshot_load(&d->snapshot) : NULL;
    *start = d->first;
    *count = (size_t)(d->last + 1 - d->first);
    *entries = *count > 0 ? raft_malloc(*count * sizeof(**entries)) : NULL;
    for (size_t i = 0; i < *count; i++) {
        const struct sim_entry *e = &d->entries[d->first + i];
        struct raft_buffer b = { raft_malloc(e->size), e->size };
        memcpy(b.base, e->data, e->size);
        (*entries)[i] = (struct raft_entry){ e->term, e->type, b, NULL };
    }
    return 0;
}

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io;
    (void)id;
    (void)address;
    return 0;
}

static void on_tick(struct sim_member *m, void *arg)
{
    const uint64_t period = SIM_HEARTBEAT_MS * SIM_MS;
    (void)arg;
    sim_after(period * 1000000u / (uint64_t)(1000000 + m->time.rate_ppm), 't', m, on_tick, NULL);
    m->tick(&m->replica->workarounds.io);
    sim_cluster_tick(m);
    sim_damage_tick(m);
}

static int io_start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct sim_member *m = member_of(io);
    (void)ms;
    m->tick = tick;
    m->recv = recv;
    sim_after(sim_random_between(1, SIM_HEARTBEAT_MS * SIM_MS), 't', m, on_tick, NULL);
    return 0;
}

/* libraft needs a clock before replica.c installs its own. */
static raft_time io_time(struct raft_io *io)
{
    return sim_mono_us(member_of(io)) / SIM_MS;
}

void sim_io_open(struct sim_member *m, struct raft_io *io)
{
    m->disk.writes = NULL;
    m->disk.writes_end = &m->disk.writes;
    m->disk.busy = m->disk.failed = false;
    *io = (struct raft_io){ .version = 1,
                            .impl = m,
                            .init = io_init,
                            .load = io_load,
                            .start = io_start,
                            .set_term = io_set_term,
                            .set_vote = io_set_vote,
                            .send = sim_net_send,
                            .append = io_append,
                            .truncate = io_truncate,
                            .snapshot_put = sim_snapshot_put,
                            .snapshot_get = sim_snapshot_get,
                            .time = io_time };
}

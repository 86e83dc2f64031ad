/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates member processes: start and crash, clocks, event loop timers, the executor, and the
 * store images that a crash may revert to.
 *
 * libuv's timer functions are overridden by name, so production code that starts a timer on its
 * replica's loop gets one in virtual time. */
#include "keyring/store/internal.h"
#include "tests/lib/raft/applier_hooks.h"
#include "tests/sim/sim.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_MAP ((size_t)32 << 20)
#define WALL_BASE 1700000000u

/* -- clocks ------------------------------------------------------------------------ */

uint64_t sim_mono_us(const struct sim_member *m)
{
    const struct sim_clock *c = &m->time;
    const uint64_t now = c->frozen_until > sim.now ? c->since : sim.now;
    const uint64_t elapsed = now > c->since ? now - c->since : 0;
    return c->mono_us + elapsed + (uint64_t)((int64_t)elapsed * c->rate_ppm / 1000000);
}

/* Makes the clock's current reading the base for later readings. */
static void rebase(struct sim_member *m)
{
    m->time.mono_us = sim_mono_us(m);
    m->time.since = sim.now;
}

void sim_clock_jump(struct sim_member *m, uint64_t us)
{
    rebase(m);
    m->time.mono_us += us;
    m->time.jumped_us += us;
}

void sim_clock_freeze(struct sim_member *m, uint64_t until)
{
    rebase(m);
    m->time.frozen_until = until;
    m->time.since = until; /* the clock resumes at that time */
    m->paused_until = until;
}

uint64_t sim_boot_us(const struct sim_member *m)
{
    return sim_mono_us(m) - m->time.jumped_us;
}

static uint64_t read_boot(void *impl)
{
    return sim_boot_us(impl) * 1000u;
}

static uint64_t read_mono(void *impl)
{
    return sim_mono_us(impl) * 1000u;
}

static uint64_t read_wall(void *impl)
{
    const struct sim_member *m = impl;
    return (uint64_t)((int64_t)(WALL_BASE + sim.now / SIM_S) + m->time.wall_offset_s);
}

static void fill_random(void *impl, void *out, size_t size)
{
    uint8_t *at = out;
    (void)impl;
    for (size_t i = 0; i < size; i++) {
        at[i] = (uint8_t)sim_random_between(0, 255);
    }
}

/* -- the loop's timers ----------------------------------------------------------------- */

struct alarm { /* one start of a timer; timer->u.reserved[0] points to it */
    uv_timer_t *timer;
    bool live;
    uint64_t repeat;
};

static uint64_t in_true_time(const struct sim_member *m, uint64_t ms)
{
    return ms * SIM_MS * 1000000u / (uint64_t)(1000000 + m->time.rate_ppm);
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *timer)
{
    void *data = timer->data;
    memset(timer, 0, sizeof(*timer));
    timer->data = data;
    timer->loop = loop;
    return 0;
}

static void on_alarm(struct sim_member *m, void *arg)
{
    struct alarm *a = arg;
    if (!a->live) {
        return;
    }
    if (a->repeat > 0) {
        sim_after(in_true_time(m, a->repeat), 'a', m, on_alarm, a);
    } else {
        (void)uv_timer_stop(a->timer);
    }
    a->timer->timer_cb(a->timer);
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
    struct alarm *a = sim_alloc(sizeof(*a));
    struct sim_member *m = timer->loop->data;
    (void)uv_timer_stop(timer);
    timer->timer_cb = cb;
    timer->flags = 1;
    timer->u.reserved[0] = a;
    *a = (struct alarm){ timer, true, repeat };
    sim_after(timeout == 0 ? sim_random_between(1, 50) : in_true_time(m, timeout), 'a', m, on_alarm,
              a);
    return 0;
}

int uv_timer_stop(uv_timer_t *timer)
{
    struct alarm *a = timer->u.reserved[0];
    if (a != NULL) {
        a->live = false; /* the timer may be freed before the alarm's event runs */
    }
    timer->flags = 0;
    return 0;
}

struct closing {
    uv_handle_t *handle;
    uv_close_cb cb;
};

static void on_closed(struct sim_member *m, void *arg)
{
    const struct closing *c = arg;
    (void)m;
    c->cb(c->handle);
}

void uv_close(uv_handle_t *handle, uv_close_cb cb)
{
    struct closing *c = sim_alloc(sizeof(*c));
    *c = (struct closing){ handle, cb };
    (void)uv_timer_stop((uv_timer_t *)handle);
    sim_after(sim_random_between(1, 50), 'a', handle->loop->data, on_closed, c);
}

int uv_is_active(const uv_handle_t *handle)
{
    return handle->flags != 0;
}

/* -- the executor ------------------------------------------------------------------------ */

struct completion {
    executor_done_cb done;
    void *arg;
};

static void on_completion(struct sim_member *m, void *arg)
{
    const struct completion *c = arg;
    (void)m;
    c->done(c->arg);
}

static void complete(void *impl, executor_done_cb done, void *arg)
{
    struct sim_member *m = impl;
    struct completion *c = sim_alloc(sizeof(*c));
    *c = (struct completion){ done, arg };
    const uint64_t at = sim.now + sim_random_between(5, 300);
    m->completed_at = at > m->completed_at ? at : m->completed_at + 1;
    sim_after(m->completed_at - sim.now, 'c', m, on_completion, c);
}

static void keep_image(struct sim_member *m);
static unsigned current_of(const struct sim_member *m);

/* Forgets the store's images if m has adopted another member's state. */
static void note_adoption(struct sim_member *m)
{
    const unsigned directory = current_of(m);
    if (directory != m->directory) {
        m->directory = directory;
        m->image_count = m->image_have = 0;
        m->copied = m->committed;
    }
}

static void note_commit(struct sim_member *m)
{
    STORE_VIEW_SCOPED *v = NULL;
    const enum err e = store_view_open(m->store, &v);
    assert(e == ERR_OK);
    const uint64_t index = store_view_index(v);
    if (index != m->committed) {
        m->committed = index;
        note_adoption(m);
        if ((sim.mix >> FAULT_STORE_BACK & 1u) != 0) {
            keep_image(m);
        }
        sim_oracle_commit(m);
    }
}

static void start_job(struct sim_member *m);

static void on_job(struct sim_member *m, void *arg)
{
    const struct sim_job j = m->jobs[m->job_first];
    (void)arg;
    m->job_first = (m->job_first + 1) % SIM_JOBS;
    m->job_count--;
    if (m->store != NULL && sim_strikes(FAULT_STORE_FAIL, 4)) {
        m->store->fail_in = (unsigned)sim_random_between(1, 12);
    }
    j.work(j.arg);
    if (j.done != NULL) {
        complete(m, j.done, j.arg);
    }
    m->job_running = false;
    note_commit(m);
    start_job(m);
}

static void start_job(struct sim_member *m)
{
    if (m->job_count > 0 && !m->job_running) {
        m->job_running = true;
        const uint64_t us = sim_strikes(FAULT_SLOW_APPLY, 40)
                                ? sim_random_between(50, 3000) * SIM_MS
                                : sim_random_between(20, 2000);
        sim_after(us, 'j', m, on_job, NULL);
    }
}

static enum err post(void *impl, executor_work_cb work, executor_done_cb done, void *arg)
{
    struct sim_member *m = impl;
    if (m->abandoning) {
        work(arg);
        return ERR_OK;
    }
    if (m->job_count == SIM_JOBS || sim_strikes(FAULT_EXECUTOR_FULL, 20)) {
        return ERR_BUSY;
    }
    m->jobs[(m->job_first + m->job_count++) % SIM_JOBS] = (struct sim_job){ work, done, arg };
    start_job(m);
    return ERR_OK;
}

/* -- the store's file ------------------------------------------------------------------------ */

/* Returns the number of the store directory that the file CURRENT names, or 0. */
static unsigned current_of(const struct sim_member *m)
{
    char path[160], text[16] = "";
    (void)snprintf(path, sizeof(path), "%s/CURRENT", m->dir);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd >= 0 ? read(fd, text, sizeof(text) - 1) : 0;
    if (fd >= 0) {
        close(fd);
    }
    return n > 0 ? (unsigned)strtoul(text, NULL, 10) : 0;
}

static void file_of(const struct sim_member *m, char out[160])
{
    (void)snprintf(out, 160, "%s/%u/data.mdb", m->dir, m->directory);
}

void sim_store_read(struct sim_member *m, struct sim_image *i)
{
    char path[160];
    struct stat st;
    m->directory = current_of(m);
    file_of(m, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        sim_violation("the store's file is gone");
    }
    if (i->capacity < (size_t)st.st_size) {
        free(i->data);
        i->capacity = 2 * (size_t)st.st_size;
        i->data = malloc(i->capacity);
        assert(i->data != NULL);
    }
    i->size = (size_t)st.st_size;
    i->index = m->committed;
    const ssize_t n = read(fd, i->data, i->size);
    assert(n == (ssize_t)i->size);
    close(fd);
}

void sim_store_write(struct sim_member *m, const struct sim_image *i)
{
    char path[160];
    m->directory = current_of(m);
    file_of(m, path);
    const int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    assert(fd >= 0);
    const ssize_t n = write(fd, i->data, i->size);
    assert(n == (ssize_t)i->size);
    close(fd);
    m->committed = i->index;
}

static void keep_image(struct sim_member *m)
{
    sim_store_read(m, &m->images[m->image_count % SIM_IMAGES]);
    m->image_count++;
    m->image_have += m->image_have < SIM_IMAGES ? 1u : 0u;
}

/* Reverts the store to a recent commit. A power cut may lose commits, but never tears one. */
static void revert_store(struct sim_member *m)
{
    unsigned have = m->image_have;
    const uint64_t min_index = sim_snapshot_needs(m); /* synced before libraft compacted its log */
    while (have > 0 && m->images[(m->image_count - have) % SIM_IMAGES].index < min_index) {
        have--;
    }
    if (have == 0) {
        return;
    }
    const unsigned back = (unsigned)sim_random_between(1, have);
    sim_store_write(m, &m->images[(m->image_count - back) % SIM_IMAGES]);
    m->image_count -= back - 1; /* discard the later images */
    m->image_have -= back - 1;
}

static void make_store_dir(struct sim_member *m)
{
    (void)snprintf(m->dir, sizeof(m->dir), "%s/%u-%u", sim.dir, m->slot, m->life);
    if (mkdir(m->dir, 0700) != 0) {
        sim_violation("%s cannot be made", m->dir);
    }
}

void sim_store_empty(struct sim_member *m)
{
    m->life++;
    make_store_dir(m);
    m->image_count = m->image_have = 0;
    m->committed = m->copied = 0;
}

/* creating, starting and crashing members */

void sim_member_create(struct sim_member *m, unsigned slot)
{
    const unsigned life = m->life;
    uint8_t *arena = m->arena;
    struct sim_disk *d = &m->disk;
    const struct sim_clock time = m->time;
    memset(&d->entries[0], 0, (size_t)(d->last + 1) * sizeof(d->entries[0]));
    d->term = d->vote = d->last = 0;
    d->first = 1;
    d->snapshot.index = 0;
    d->corrupt = false;
    d->full_until = d->stall_until = 0;
    m->slot = slot;
    m->life = life + 1;
    m->arena = arena;
    m->time = time;
    m->knows = sim_update_release();
    m->number = ++sim.numbers;
    m->raft_id = 1000 + m->number; /* must match the member row in tests/lib/command_samples.c */
    (void)snprintf(m->address, sizeof(m->address), "m%u", slot);
    m->recovery_epoch = sim.recovery_epoch;
    m->exists = true;
    m->up = m->refused = m->harmed = m->going = m->leaving = false;
    m->image_count = m->image_have = 0;
    m->committed = m->copied = 0;
    m->replica = NULL;
    sim_rollback_create(m);
    sim_damage_create(m);
    make_store_dir(m);
}

struct sim_member *sim_member_of(uint64_t raft_id)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        if (sim.member[i].exists && sim.member[i].raft_id == raft_id) {
            return &sim.member[i];
        }
    }
    return NULL;
}

struct sim_member *sim_member_leader(void)
{
    struct sim_member *best = NULL;
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        const bool leads = m->up && m->replica != NULL && sim_raft(m)->state == RAFT_LEADER;
        if (leads && (best == NULL || sim_raft(m)->current_term > sim_raft(best)->current_term)) {
            best = m;
        }
    }
    return best;
}

static enum err open_io(void *impl, struct raft_io *io)
{
    sim_io_open(impl, io);
    return ERR_OK;
}

static void on_role(void *arg, enum replica_role role)
{
    (void)arg;
    sim_trace("role %d", (int)role);
}

static void open_store(struct sim_member *m)
{
    const struct store_test test = {
        .map_size = STORE_MAP,
        .window = SIM_WINDOW,
        .mark_every = 16,
        .max_version = m->knows,
        .no_sync = true,
    };
    const enum err e = store_open_test(m->dir, &test, &m->store);
    if (e != ERR_OK) {
        sim_violation("member %u: the store does not open: %s", m->slot, err_text(e));
    }
}

static void open_replica(struct sim_member *m)
{
    m->executor = (struct executor){ post, complete, m };
    m->clock = (struct clock){ read_mono, read_boot, read_wall, m };
    m->random = (struct random_source){ fill_random, m };
    m->io = (struct replica_io){ open_io, m, &m->random };
    m->loop.data = m;
    const bool rejoins = sim_damage_examine(m);
    const bool snapshots = (sim.mix >> FAULT_SNAPSHOT & 1u) != 0;
    const struct replica_options o = { .loop = &m->loop,
                                       .raft_dir = m->dir,
                                       .store = m->store,
                                       .applier = &m->executor,
                                       .clock = &m->clock,
                                       .io = &m->io,
                                       .raft_id = m->raft_id,
                                       .address = m->address,
                                       .election_ms = SIM_ELECTION_MS,
                                       .heartbeat_ms = SIM_HEARTBEAT_MS,
                                       .fatal = sim_member_die,
                                       .stay_down = sim_update_missed,
                                       .fatal_arg = m,
                                       .snapshot_threshold = snapshots ? sim.threshold : 0,
                                       .snapshot_trailing = snapshots ? sim.trailing : 0,
                                       .on_role = on_role,
                                       .on_applied = sim_cluster_applied,
                                       .ask_term = sim_cluster_ask_term,
                                       .on_fetch = sim_snapshot_fetch,
                                       .keep_rollback = sim_rollback_keep,
                                       .rejoins = rejoins,
                                       .rollback =
                                           bytes_of(m->rollback.kept.data, m->rollback.kept.size),
                                       .run = m->life,
                                       .event_arg = m };
    const enum err e = replica_open(&o, &m->replica);
    if (e != ERR_OK) {
        sim_violation("member %u: replica_open: %s", m->slot, err_text(e));
    }
}

/* Handles a log that does not load, which is a violation unless the disk was damaged. In the
 * product log_check finds a renumbered tail first, so the next start treats the log as damaged. */
static void refuse(struct sim_member *m, const char *text)
{
    sim_trace("refuses to start: %s", text);
    if (!m->harmed || strstr(text, "different index") == NULL) {
        sim_violation("member %u does not start: %s", m->slot, text);
    }
    m->disk.corrupt = true;
    sim_member_crash(m);
}

static void boot(struct sim_member *m, void *arg)
{
    char text[256] = "";
    (void)arg;
    m->up = true;
    m->life++;
    m->paused_until = 0;
    m->job_first = m->job_count = 0;
    m->job_running = m->abandoning = false;
    m->completed_at = 0;
    m->seen_applied = m->seen_visible = m->seen_index = m->led_term = 0;
    m->replica = NULL;
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        sim.last_arrival[i][m->slot] = sim.last_arrival[m->slot][i] = 0;
    }
    sim_heap_reset(m);
    open_store(m);
    m->directory = current_of(m);
    open_replica(m);
    if (replica_start(m->replica, text, sizeof(text)) != ERR_OK) {
        refuse(m, text);
    }
    sim_cluster_boot(m);
    sim_use_boot(m);
    sim_rollback_boot(m);
    sim_trace("starts: id %llu, log to %llu, term %llu", (unsigned long long)m->raft_id,
              (unsigned long long)m->disk.last, (unsigned long long)m->disk.term);
}

void sim_member_boot(struct sim_member *m)
{
    if (!m->up && m->exists && !m->refused) {
        (void)sim_enter(m, boot, NULL);
    }
}

static void on_restart(struct sim_member *none, void *arg)
{
    (void)none;
    sim_rollback_return(arg);
    sim_damage_return(arg);
    sim_member_boot(arg);
}

static void close_store(struct sim_member *m)
{
    m->abandoning = true;
    if (m->replica != NULL && m->replica->applier != NULL) {
        applier_abandon(m->replica->applier);
    }
    store_close(m->store);
    m->store = NULL;
}

static void add_workarounds(const struct sim_member *m)
{
    for (unsigned i = 0; m->replica != NULL && i < WORKAROUND_COUNT; i++) {
        sim.result->workarounds[i] += m->replica->workarounds.fired[i];
    }
}

void sim_member_crash(struct sim_member *m)
{
    const bool own = sim.cur == m;
    if (m->up) {
        sim_trace("m%u goes down", m->slot);
        add_workarounds(m);
        close_store(m);
        sim_disk_crash(m);
        if (!m->harmed && sim_strikes(FAULT_STORE_BACK, 400)) {
            revert_store(m);
        }
        if (sim_nemesis_may_lose(m)) {
            sim_disk_harm(m);
        }
        m->up = false;
        m->life++;
        sim_net_died(m);
        const uint64_t rest = sim.healed
                                  ? sim_random_between(10, 100)
                                  : sim_random_between(20, sim_with_probability(200) ? 6000 : 1500);
        sim_after((rest + sim_rollback_away_ms(m)) * SIM_MS, 'r', NULL, on_restart, m);
    }
    if (own) {
        longjmp(sim.step, 1);
    }
}

void sim_member_die(void *arg, const char *reason)
{
    struct sim_member *m = arg;
    sim_trace("fatal: %s", reason);
    sim.result->fatals++;
    assert(sim.cur == m);
    sim_member_crash(m);
    abort();
}

void sim_member_account(void)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        if (sim.member[i].up) {
            add_workarounds(&sim.member[i]);
        }
    }
}

void sim_member_show(struct sim_member *m)
{
    if (!m->exists || !m->up) {
        sim_trace("m%u: %s", m->slot, !m->exists ? "none" : m->refused ? "refuses" : "down");
        return;
    }
    const struct raft *r = sim_raft(m);
    const struct workarounds *f = &m->replica->workarounds;
    for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
        const struct raft_progress *p = &r->leader_state.progress[i];
        sim_trace("  for %llu: progress %u, next %llu, match %llu, snapshot %llu",
                  r->configuration.servers[i].id, p->state, p->next_index, p->match_index,
                  p->snapshot_index);
    }
    sim_trace("m%u: state %u, term %llu, log to %llu, stored %llu, committed %llu, applied %llu, "
              "visible %llu of %u servers%s%s%s%s",
              m->slot, r->state, r->current_term, raft_last_index(&m->replica->raft),
              r->last_stored, r->commit_index, r->last_applied, (unsigned long long)m->seen_visible,
              r->configuration.n, f->appends != NULL ? ", writes" : "",
              f->put_original != NULL ? ", writes a snapshot" : "",
              f->truncating ? ", truncates" : "", m->replica->snapshots.held ? ", holds" : "");
}

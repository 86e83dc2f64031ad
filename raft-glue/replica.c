/* SPDX-License-Identifier: Apache-2.0 */
/* One member's Raft instance: implements replica.h and wires its parts together. Loop thread.
 *
 * libraft's callbacks only record what happened. `step` runs after each event, outside libraft, and
 * delivers the notifications. on_submit runs once at the end of a loop iteration that queued
 * requests, and issues one raft_apply for all proposals and one barrier for all readers. Neither
 * runs while the replica is idle. */
#include "raft-glue/replica.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/log.h"
#include "base/mutant.h"
#include "base/syserr.h"
#include "keyring/store/command.h"
#include "keyring/store/query.h"
#include "raft-glue/limits.h"
#include "raft-glue/internal.h"
#include "raft-glue/log_check.h"

_Noreturn void replica_die(struct replica *r, const char *reason)
{
    r->options.fatal(r->options.fatal_arg, reason);
    abort();
}

/* -- submitting queued requests -- */

static void on_submit(uv_timer_t *timer);

static void schedule_submit(struct replica *r)
{
    if (!uv_is_active((uv_handle_t *)&r->submit_timer)) {
        (void)uv_timer_start(&r->submit_timer, on_submit, 0, 0);
    }
}

static void step(void *arg);
static enum err check_leader(const struct replica *r);

/* Starts the next read index round if readers are waiting, by asking each voter for its term. */
static void ask_voters(struct replica *r)
{
    const uint64_t deadline = clock_mono_ms(r->options.clock) + r->options.election_ms;
    if (r->reads.queued.count == 0 || check_leader(r) != ERR_OK ||
        !change_is_idle(&r->change, &r->raft) || !reads_begin(&r->reads, &r->raft, deadline)) {
        return;
    }
    for (unsigned i = 0; i < r->reads.voters; i++) {
        if (r->reads.voter[i] != r->options.raft_id) {
            r->options.ask_term(r->options.event_arg, r->reads.voter[i], r->reads.round);
        }
    }
}

static void step_reads(struct replica *r)
{
    struct reads *reads = &r->reads;
    if (reads->queued.count + reads->in_flight.count == 0) {
        return;
    }
    const bool leads = check_leader(r) == ERR_OK;
    const bool settled = leads && change_is_idle(&r->change, &r->raft);
    reads_step(reads, &r->raft, leads, settled, clock_mono_ms(r->options.clock));
    /* Schedule on_submit only if it can start a round. libuv before 1.45 reruns a 0 ms timer that
     * restarts itself without ever polling for I/O. The end of a membership change is an event,
     * which leads back here. */
    if (reads->queued.count > 0 && reads->in_flight.count == 0 && settled) {
        schedule_submit(r);
    }
}

static void on_submit(uv_timer_t *timer)
{
    struct replica *r = timer->data;
    if (r->stopped) {
        return;
    }
    const uint64_t now_ms = clock_mono_ms(r->options.clock);
    if ((!r->snapshots.held && proposals_submit(&r->proposals, &r->raft, now_ms) != ERR_OK) ||
        barriers_submit(&r->barriers, &r->raft) != ERR_OK) {
        replica_die(r, "raft: an entry could not be appended");
    }
    ask_voters(r);
    step(r);
}

/* -- processing after each event -- */

static enum replica_role role_of(const struct raft *raft)
{
    switch (libraft_state(raft)) {
        case RAFT_LEADER: return REPLICA_LEADER;
        case RAFT_CANDIDATE: return REPLICA_CANDIDATE;
        case RAFT_FOLLOWER: return REPLICA_FOLLOWER;
        default: return REPLICA_UNAVAILABLE;
    }
}

static void follow_role(struct replica *r)
{
    const enum replica_role role = role_of(&r->raft);
    const bool ready = role == REPLICA_LEADER && r->workarounds.leader_ready;
    const bool lost = r->role == REPLICA_LEADER &&
                      (role != REPLICA_LEADER || r->role_term != libraft_term(&r->raft));
    const bool changed = role != r->role || (ready && !r->ready);
    r->role = role;
    r->role_term = libraft_term(&r->raft);
    r->ready = ready;
    if (lost && !mutant(answer_by_index)) {
        proposals_fail(&r->proposals);
    }
    if (changed && r->options.on_role != NULL) {
        r->options.on_role(r->options.event_arg, role);
    }
}

/* Whether this leader has nothing in flight. */
static bool is_idle(const struct replica *r)
{
    const struct proposals *p = &r->proposals;
    return r->workarounds.leader_ready && p->handed + p->logged + p->waiting == 0 &&
           r->barriers.in_flight + r->barriers.queued.count == 0 &&
           change_is_idle(&r->change, &r->raft) && r->workarounds.appends == NULL;
}

/* Sends the commit index to the followers at once, before the applier can answer any client.
 * Normally they learn it with the next entries or heartbeat. If this member died after answering, a
 * client that had seen the new index would wait at the others until they elected a leader. */
static void report_commit(struct replica *r)
{
    if (libraft_state(&r->raft) == RAFT_LEADER && r->workarounds.leader_ready &&
        libraft_commit_index(&r->raft) > r->reported_commit) {
        r->reported_commit = libraft_commit_index(&r->raft);
        workarounds_send_heartbeats(&r->workarounds);
    }
}

/* Advances every part of the replica, after each libraft or disk event, and after on_submit. */
static void step(void *arg)
{
    struct replica *r = arg;
    if (!r->started || r->stopped) {
        return;
    }
    report_commit(r);
    /* Barriers and configurations never reach fsm.apply, but readers may wait for their indexes
     * (docs/internals/replication.md 6). */
    if (!mutant(no_marker)) {
        applier_mark(r->applier, raft_last_applied(&r->raft));
    }
    follow_role(r);
    barriers_deliver(&r->barriers);
    step_reads(r);
    (void)change_step(&r->change, &r->raft);
    handover_step(&r->handover, &r->raft, is_idle(r), clock_mono_ms(r->options.clock));
    snapshots_step(r);
    replica_step_rollback(r);
    applier_kick(r->applier);
    if (proposals_ready(&r->proposals, clock_mono_ms(r->options.clock)) && !r->snapshots.held) {
        schedule_submit(r);
    }
}

static bool is_overloaded(void *arg)
{
    const struct replica *r = arg;
    return r->full || snapshots_log_is_full(r) ||
           (r->applier != NULL && applier_bytes(r->applier) > LIMIT_APPLY_QUEUE);
}

static void on_fatal(void *arg, const char *reason)
{
    replica_die(arg, reason);
}

/* -- readers ------------------------------------------------------------------------------ */

static void on_reader_timer(uv_timer_t *timer);

/* Sets the timer to the readers' next deadline, and tells the applier their lowest index. */
static void arm_readers(struct replica *r)
{
    const uint64_t next = waiters_next_deadline(&r->readers);
    const uint64_t now = clock_mono_ms(r->options.clock);
    applier_want(r->applier, waiters_lowest(&r->readers));
    if (next == UINT64_MAX) {
        (void)uv_timer_stop(&r->reader_timer);
        return;
    }
    (void)uv_timer_start(&r->reader_timer, on_reader_timer, next > now ? next - now : 1, 0);
}

static void on_reader_timer(uv_timer_t *timer)
{
    struct replica *r = timer->data;
    waiters_expire(&r->readers, clock_mono_ms(r->options.clock));
    arm_readers(r);
}

static void on_visible(void *arg, uint64_t index)
{
    struct replica *r = arg;
    if (r->readers.count > 0) {
        waiters_wake(&r->readers, index);
        arm_readers(r);
    }
    if (r->options.on_applied != NULL) {
        r->options.on_applied(r->options.event_arg, index);
    }
}

static void on_outcome(void *arg, uint64_t index, const struct outcome *outcome)
{
    struct replica *r = arg;
    proposals_outcome(&r->proposals, index, outcome);
}

/* Fails all pending proposals. Clients learn the outcomes when they retry at the next leader. */
static void on_damage(void *arg, uint64_t index)
{
    struct replica *r = arg;
    if (r->stopped) {
        return;
    }
    r->stuck_index = index; /* set first: a callback may propose again */
    proposals_fail_all(&r->proposals);
}

/* -- hooks for libraft ----------------------------------------------------------------- */

/* raft_uv uses rand() without a seed, so all members would choose the same election timeouts. */
static int io_random(struct raft_io *io, int low, int high)
{
    const struct workarounds *f = (const struct workarounds *)(const void *)io;
    const struct replica *r = f->arg;
    const struct random_source *random;
    if (r->options.io != NULL) {
        random = r->options.io->random;
    } else {
        random = random_system();
    }
    const uint64_t span = high > low ? (uint64_t)(high - low) : 1;
    return low + (int)(random_u64(random) % span);
}

static raft_time io_time(struct raft_io *io)
{
    const struct workarounds *f = (const struct workarounds *)(const void *)io;
    return clock_mono_ms(f->clock);
}

static bool is_truncated(void *arg, uint64_t index)
{
    const struct replica *r = arg;
    return log_is_truncated(r->raft_dir, index);
}

static void set_workarounds(struct replica *r)
{
    struct workarounds *f = &r->workarounds;
    f->io.random = io_random;
    f->io.time = io_time;
    f->raft = &r->raft;
    f->clock = r->options.clock;
    f->step = step;
    f->overloaded = is_overloaded;
    f->due = snapshots_due;
    f->admits = snapshots_admit;
    f->matches_store = snapshots_match_store;
    f->is_truncated = r->options.io == NULL ? is_truncated : NULL;
    f->keep_rollback = replica_save_rollback;
    f->fatal = on_fatal;
    f->arg = r;
    workarounds_wrap(f);
}

static enum err open_raft(struct replica *r)
{
    const struct replica_options *o = &r->options;
    struct raft_io *io = &r->workarounds.io;
    if (o->io != NULL) {
        TRY(o->io->open(o->io->impl, io));
    } else {
        TRY(transport_open_io(&r->transport, o->raft_dir, o->election_ms / 2, io));
    }
    set_workarounds(r);
    replica_load_rollback(r);
    fsm_init(r);
    if (raft_init(&r->raft, io, &r->fsm, o->raft_id, r->address) != 0) {
        log_error("raft: %s: %s", o->raft_dir, raft_errmsg(&r->raft));
        (void)syserr_code(0, "open %s: %s", r->raft_dir, raft_errmsg(&r->raft));
        if (o->io == NULL) {
            raft_uv_close(io);
        }
        return ERR_IO;
    }
    raft_set_election_timeout(&r->raft, o->election_ms);
    raft_set_heartbeat_timeout(&r->raft, o->heartbeat_ms);
    raft_set_pre_vote(&r->raft, true);
    snapshots_init(r);
    return ERR_OK;
}

/* -- the public interface -------------------------------------------------------------- */

enum err replica_open(const struct replica_options *options, struct replica **out)
{
    assert(options->fatal != NULL && options->raft_id != 0);
    assert(options->heartbeat_ms > 0 && options->heartbeat_ms < options->election_ms);
    struct replica *r = calloc(1, sizeof(*r));
    if (r == NULL) {
        return ERR_NOMEM;
    }
    r->options = *options;
    const char *dir = options->raft_dir != NULL ? options->raft_dir : "";
    if (strlen(options->address) >= sizeof(r->address) || strlen(dir) >= sizeof(r->raft_dir)) {
        free(r);
        return ERR_TOO_LARGE;
    }
    (void)snprintf(r->address, sizeof(r->address), "%s", options->address);
    (void)snprintf(r->raft_dir, sizeof(r->raft_dir), "%s", dir);
    r->options.address = r->address;
    r->options.raft_dir = r->raft_dir;
    transport_init(&r->transport, options->loop, options->transport);
    barriers_init(&r->barriers);
    reads_init(&r->reads);
    waiters_init(&r->readers);
    change_init(&r->change);
    handover_init(&r->handover);
    enum err e = proposals_open(&r->proposals);
    if (e == ERR_OK) {
        e = open_raft(r);
    }
    if (e != ERR_OK) {
        proposals_close(&r->proposals);
        free(r);
        return e;
    }
    (void)uv_timer_init(options->loop, &r->submit_timer);
    (void)uv_timer_init(options->loop, &r->reader_timer);
    r->submit_timer.data = r;
    r->reader_timer.data = r;
    *out = r;
    return ERR_OK;
}

enum err replica_bootstrap(struct replica *r)
{
    if (r->started) {
        return ERR_EXISTS;
    }
    struct raft_server self = { r->options.raft_id, r->address, RAFT_VOTER };
    const int rc = raft_bootstrap(&r->raft, &(struct raft_configuration){ &self, 1 });
    if (rc == RAFT_CANTBOOTSTRAP) {
        return ERR_EXISTS;
    }
    if (rc != 0) {
        log_error("raft: bootstrap: %s", raft_errmsg(&r->raft));
    }
    REQUIRE(rc == 0, ERR_IO);
    return ERR_OK;
}

static enum err stored_index(struct replica *r, uint64_t *out, uint64_t *logged)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->options.store, &view));
    *out = store_view_index(view);
    *logged = store_view_logged(view);
    return ERR_OK;
}

static void on_outdated(void *arg, const char *reason)
{
    struct replica *r = arg;
    if (r->options.stay_down != NULL) {
        r->options.stay_down(r->options.fatal_arg, reason);
    }
    replica_die(r, reason);
}

static enum err open_applier(struct replica *r)
{
    uint64_t stored = 0;
    TRY(stored_index(r, &stored, &r->workarounds.store_index));
    r->workarounds.abstains = store_is_damaged(r->options.store);
    const struct applier_options o = { .loop = r->options.loop,
                                       .executor = r->options.applier,
                                       .store = r->options.store,
                                       .stored = stored,
                                       .hold = r->workarounds.abstains,
                                       .on_outcome = on_outcome,
                                       .on_visible = on_visible,
                                       .on_damage = on_damage,
                                       .fatal = on_fatal,
                                       .outdated = on_outdated,
                                       .arg = r };
    return applier_open(&o, &r->applier);
}

enum err replica_start(struct replica *r, char *text, size_t text_size)
{
    enum err e = open_applier(r);
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "store: %s", syserr_text(e));
        return e;
    }
    if (r->options.rejoins) {
        r->workarounds.store_index = 0; /* the log is refilled from its start */
        workarounds_rejoin(&r->workarounds);
    }
    const int rc = workarounds_start(&r->workarounds);
    if (rc != 0) {
        const bool has_reason = r->workarounds.text[0] != '\0';
        (void)snprintf(text, text_size, "%s",
                       has_reason ? r->workarounds.text : raft_errmsg(&r->raft));
        if (rc == RAFT_CORRUPT) {
            return ERR_CORRUPT;
        }
        return ERR_IO;
    }
    r->started = true;
    snapshots_measure(r);
    workarounds_started(&r->workarounds);
    fsm_replay_committed(r);
    return ERR_OK;
}

void replica_stop(struct replica *r)
{
    if (r == NULL || !r->started || r->stopped) {
        return;
    }
    applier_mark(r->applier, raft_last_applied(&r->raft));
    r->stopped = true;
    (void)uv_timer_stop(&r->submit_timer);
    (void)uv_timer_stop(&r->reader_timer);
    proposals_fail(&r->proposals);
    applier_stop(r->applier);
}

static enum err check_leader(const struct replica *r)
{
    if (r->stopped) {
        return ERR_CANCELLED;
    }
    const bool leads =
        r->started && libraft_state(&r->raft) == RAFT_LEADER && !libraft_is_transferring(&r->raft);
    REQUIRE(leads && r->workarounds.leader_ready && !r->handover.busy && r->stuck_index == 0,
            ERR_NOT_LEADER);
    return ERR_OK;
}

/* Refuses commands that grow the store once three quarters of its map are in use, because the map
 * is never resized (docs/internals/replication.md 10). */
static enum err check_quota(const struct replica *r, struct bytes command)
{
    size_t quota = 0;
    const size_t size = store_size(r->options.store, &quota);
    REQUIRE(size < quota || !command_grows(command), ERR_FULL);
    return ERR_OK;
}

/* Checks that every member supports this command. The store is read only if the command is newer
 * than the cached cluster version. */
static enum err check_version(struct replica *r, uint32_t needed, struct bytes command)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (needed <= r->version || mutant(version_ignored)) {
        return ERR_OK;
    }
    TRY(store_view_open(r->options.store, &view));
    TRY(query_version(view, &r->version));
    REQUIRE(needed <= r->version || command_creates_cluster(command), ERR_RELEASE);
    return ERR_OK;
}

static uint64_t log_entries(const struct replica *r)
{
    return raft_last_index((struct raft *)(uintptr_t)&r->raft) - libraft_log_offset(&r->raft);
}

enum err replica_propose(struct replica *r, struct bytes command, replica_outcome_cb cb, void *arg)
{
    TRY(check_leader(r));
    if (command.size > LIMIT_COMMAND) {
        return ERR_TOO_LARGE;
    }
    TRY(r->refusal);
    if (is_overloaded(r)) {
        if (r->full) {
            return ERR_FULL;
        }
        return ERR_BUSY;
    }
    TRY(check_quota(r, command));
    const uint64_t now = clock_wall_s(r->options.clock);
    if (r->options.clock_fits != NULL && !r->options.clock_fits(r->options.event_arg, now)) {
        return ERR_NOT_LEADER;
    }
    BUF_SCOPED stamped = { 0 };
    uint32_t version = 0;
    TRY(buf_append(&stamped, command, LIMIT_COMMAND));
    TRY(command_stamp(&stamped, now, &version));
    TRY(check_version(r, version, buf_bytes(&stamped)));
    TRY(proposals_add(&r->proposals, buf_bytes(&stamped), cb, arg));
    schedule_submit(r);
    return ERR_OK;
}

enum err replica_barrier(struct replica *r, replica_index_cb cb, void *arg)
{
    TRY(check_leader(r));
    TRY(barriers_ask(&r->barriers, cb, arg));
    schedule_submit(r);
    return ERR_OK;
}

enum err replica_read_index(struct replica *r, replica_index_cb cb, void *arg)
{
    TRY(check_leader(r));
    if (r->options.ask_term == NULL || !change_is_idle(&r->change, &r->raft)) {
        return replica_barrier(r, cb, arg);
    }
    TRY(reads_ask(&r->reads, cb, arg));
    schedule_submit(r);
    return ERR_OK;
}

void replica_reported_term(struct replica *r, uint64_t raft_id, uint64_t round, uint64_t term)
{
    if (r->started && !r->stopped) {
        reads_reported(&r->reads, raft_id, round, term);
        step_reads(r);
    }
}

void replica_lost(struct replica *r, uint64_t raft_id)
{
    if (r->started && !r->stopped) {
        workarounds_lost(&r->workarounds, raft_id);
    }
}

enum err replica_wait_visible(
    struct replica *r, uint64_t index, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    if (!r->started || r->stopped) {
        return ERR_CANCELLED;
    }
    const uint64_t visible = applier_visible(r->applier);
    if (index <= visible) {
        cb(arg, ERR_OK, visible);
        return ERR_OK;
    }
    const uint64_t deadline = clock_mono_ms(r->options.clock) + timeout_ms;
    TRY(waiters_add(&r->readers, index, deadline, cb, arg));
    arm_readers(r);
    schedule_submit(r); /* defers applier_kick, which may run callbacks */
    return ERR_OK;
}

/* -- membership ------------------------------------------------------------------------------- */

static int raft_role_of(enum replica_vote vote)
{
    switch (vote) {
        case REPLICA_VOTER: return RAFT_VOTER;
        case REPLICA_STANDBY: return RAFT_STANDBY;
        case REPLICA_SPARE: return RAFT_SPARE;
    }
    return RAFT_SPARE;
}

static enum replica_vote vote_of(int role)
{
    if (role == RAFT_VOTER) {
        return REPLICA_VOTER;
    }
    if (role == RAFT_STANDBY) {
        return REPLICA_STANDBY;
    }
    return REPLICA_SPARE;
}

static enum err begin_change(
    struct replica *r, enum change_kind kind, uint64_t id, int role, replica_index_cb cb, void *arg)
{
    TRY(check_leader(r));
    if (!change_is_idle(&r->change, &r->raft)) {
        return ERR_BUSY;
    }
    r->change.kind = kind;
    r->change.id = id;
    r->change.role = role;
    r->change.cb = cb;
    r->change.arg = arg;
    TRY(change_begin(&r->change, &r->raft));
    schedule_submit(r);
    return ERR_OK;
}

enum err replica_add(
    struct replica *r, uint64_t raft_id, const char *address, replica_index_cb cb, void *arg)
{
    if (raft_id == 0 || strlen(address) >= LIMIT_ADDRESS) {
        return ERR_USAGE;
    }
    if (r->change.busy) {
        return ERR_BUSY;
    }
    (void)snprintf(r->change.address, sizeof(r->change.address), "%s", address);
    return begin_change(r, CHANGE_ADD, raft_id, RAFT_STANDBY, cb, arg);
}

enum err replica_assign(
    struct replica *r, uint64_t raft_id, enum replica_vote vote, replica_index_cb cb, void *arg)
{
    return begin_change(r, CHANGE_ASSIGN, raft_id, raft_role_of(vote), cb, arg);
}

enum err replica_remove(struct replica *r, uint64_t raft_id, replica_index_cb cb, void *arg)
{
    return begin_change(r, CHANGE_REMOVE, raft_id, RAFT_SPARE, cb, arg);
}

void replica_abandon_proposals(struct replica *r)
{
    if (r->started && !r->stopped && (r->role != REPLICA_LEADER || r->handover.busy)) {
        proposals_fail_all(&r->proposals);
    }
}

void replica_take_entries(struct replica *r, bool on)
{
    r->full = !on;
}

enum err replica_visit(struct replica *r,
                       void (*work)(void *arg, struct store_txn *open),
                       void (*done)(void *arg),
                       void *arg)
{
    REQUIRE(r->started && !r->stopped, ERR_CANCELLED);
    return applier_visit(r->applier, work, done, arg);
}

void replica_refuse(struct replica *r, enum err e)
{
    r->refusal = e;
}

enum err replica_hand_over(struct replica *r,
                           const uint64_t *ids,
                           unsigned count,
                           unsigned timeout_ms,
                           replica_index_cb cb,
                           void *arg)
{
    if (!r->started || r->stopped || libraft_state(&r->raft) != RAFT_LEADER) {
        return ERR_NOT_LEADER;
    }
    if (r->handover.busy) {
        return ERR_BUSY;
    }
    const uint64_t deadline_ms = clock_mono_ms(r->options.clock) + timeout_ms;
    r->handover.cb = cb;
    r->handover.arg = arg;
    TRY(handover_begin(&r->handover, &r->raft, ids, count, deadline_ms));
    schedule_submit(r);
    return ERR_OK;
}

/* status */

static uint64_t contact_age(const struct replica *r)
{
    if (libraft_state(&r->raft) == RAFT_LEADER) {
        return 0;
    }
    const uint64_t now = clock_mono_ms(r->options.clock);
    const uint64_t last = r->workarounds.contact_ms;
    if (last == 0 || last > now) {
        return UINT64_MAX;
    }
    return now - last;
}

void replica_status(const struct replica *r, struct replica_status *out)
{
    *out = (struct replica_status){ 0 };
    if (!r->started) {
        return;
    }
    struct raft *raft = (struct raft *)(uintptr_t)&r->raft; /* libraft's getters lack const */
    raft_id leader = 0;
    const char *address = NULL;
    raft_leader(raft, &leader, &address);
    out->role = role_of(raft);
    out->leader_ready = out->role == REPLICA_LEADER && r->workarounds.leader_ready;
    if (workarounds_is_asking(&r->workarounds)) {
        out->term = 0;
    } else {
        out->term = libraft_term(raft);
    }
    out->last_index = raft_last_index(raft);
    out->commit_index = libraft_commit_index(raft);
    out->applied_index = applier_applied(r->applier);
    out->visible_index = applier_visible(r->applier);
    out->leader_id = leader;
    out->contact_ms = contact_age(r);
    out->proposals = r->proposals.handed + r->proposals.logged + r->proposals.waiting;
    out->servers = libraft_server_count(raft);
    const struct raft_entry *last = workarounds_entry(raft, out->last_index);
    if (last != NULL) {
        out->last_term = last->term;
    } else {
        out->last_term = libraft_snapshot_term(raft);
    }
    out->snapshot_index = libraft_snapshot_index(raft);
    out->log_entries = log_entries(r);
    out->log_bytes = r->snapshots.size.bytes;
    out->fetches = r->snapshots.fetches;
    out->fetching = r->snapshots.fetching;
    out->writes_snapshot = r->workarounds.put_original != NULL;
    out->truncates = r->workarounds.truncating;
    out->held = applier_is_held(r->applier);
    out->stuck_index = r->stuck_index;
}

unsigned replica_servers(const struct replica *r, struct replica_server *out, unsigned capacity)
{
    const struct raft *raft = &r->raft;
    unsigned n = 0;
    for (; n < libraft_server_count(raft) && n < capacity; n++) {
        const struct raft_server *s = &libraft_servers(raft)[n];
        out[n] = (struct replica_server){ .raft_id = s->id, .vote = vote_of(s->role) };
        (void)snprintf(out[n].address, sizeof(out[n].address), "%s", s->address);
        if (libraft_state(raft) == RAFT_LEADER) {
            out[n].match_index = libraft_match_index(raft, s->id);
        }
    }
    return n;
}

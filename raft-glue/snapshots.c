/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when this replica takes a snapshot, and fetches another member's state before it accepts
 * the leader's snapshot. */
#include "raft-glue/snapshots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/log.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "keyring/store/rollover.h"
#include "raft-glue/internal.h"
#include "raft-glue/limits.h"
#include "raft-glue/workarounds/manifest.h"
#include "raft-glue/workarounds/payload.h"

#define LEASE_CHECK_MS 100u
#define RETRY_MS 1000u

static uint64_t now_ms(const struct replica *r)
{
    return clock_mono_ms(r->options.clock);
}

void snapshots_init(struct replica *r)
{
    const unsigned threshold = r->options.snapshot_threshold;
    const unsigned trailing = r->options.snapshot_trailing;
    if (threshold != 0) {
        r->snapshots.threshold = threshold;
    } else {
        r->snapshots.threshold = LIMIT_SNAPSHOT_THRESHOLD;
    }
    raft_set_snapshot_threshold(&r->raft, r->snapshots.threshold);
    r->snapshots.trailing = trailing != 0 ? trailing : LIMIT_SNAPSHOT_TRAILING;
    if (r->options.log_bytes != 0) {
        r->snapshots.log_bytes = r->options.log_bytes;
    } else {
        r->snapshots.log_bytes = LIMIT_LOG_BYTES;
    }
    raft_set_install_snapshot_timeout(&r->raft, LIMIT_INSTALL_SNAPSHOT_MS);
}

/* -- measuring the log -- */

static size_t size_of(const struct raft *raft, raft_index index)
{
    const struct raft_entry *e = workarounds_entry(raft, index);
    if (e == NULL) {
        return 0;
    }
    return e->buf.len;
}

/* Returns an entry's size, inflated for an SMK rollover's batches so that they are compacted
 * sooner. A rollover sends every object through the log, which is held in memory. */
static size_t weight_of(const struct raft *raft, raft_index index)
{
    enum { SMALL = 4096, BATCH_WEIGHT = 8 };
    const struct raft_entry *e = workarounds_entry(raft, index);
    struct bytes command;
    const bool batch = e != NULL && e->buf.len > SMALL &&
                       payload_read(bytes_of(e->buf.base, e->buf.len), index, &command) == ERR_OK &&
                       rollover_is_batch(command);
    return size_of(raft, index) * (batch ? BATCH_WEIGHT : 1);
}

void snapshots_measure(struct replica *r)
{
    struct log_size *l = &r->snapshots.size;
    const raft_index last = raft_last_index(&r->raft), offset = libraft_log_offset(&r->raft);
    const uint64_t truncations = r->workarounds.truncations;
    if (l->offset != offset || l->truncations != truncations || last < l->last) {
        *l = (struct log_size){ .offset = offset, .last = offset, .truncations = truncations };
    }
    while (l->last < last) {
        l->bytes += size_of(&r->raft, ++l->last);
        l->weight += weight_of(&r->raft, l->last);
    }
}

/* Returns how many of the newest entries up to `index` fit into `bytes` by weight, at least 1. */
static unsigned count_fitting(const struct raft *raft, raft_index index, size_t bytes)
{
    size_t sum = weight_of(raft, index);
    unsigned n = 1;
    while (index - n > libraft_log_offset(raft) && sum + weight_of(raft, index - n) <= bytes) {
        sum += weight_of(raft, index - n);
        n++;
    }
    return n;
}

/* Whether the log's size makes a snapshot due, even if few entries were applied. */
static bool is_heavy(const struct replica *r)
{
    return r->snapshots.size.weight > r->snapshots.log_bytes / 2;
}

/* Whether the log is so large that it is compacted despite transfer leases. The transfer then
 * fails, and writes continue. */
static bool is_too_heavy(const struct replica *r)
{
    return r->snapshots.size.bytes > r->snapshots.log_bytes / 4 * 3;
}

bool snapshots_log_is_full(const struct replica *r)
{
    return r->snapshots.size.bytes > r->snapshots.log_bytes;
}

/* Sets how many entries are kept after a snapshot: as configured, but within a quarter of the size
 * limit. */
static void set_trailing(struct replica *r, raft_index index)
{
    const struct snapshots *s = &r->snapshots;
    const unsigned fitting = count_fitting(&r->raft, index, s->log_bytes / 4);
    raft_set_snapshot_trailing(&r->raft, fitting < s->trailing ? fitting : s->trailing);
}

/* -- taking a snapshot -- */

/* Copies the cluster id and recovery epoch to *m. Returns ERR_NOTFOUND before a cluster exists. */
static enum err read_cluster_ids(const struct store_view *v, struct replica_manifest *m)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    TRY(query_cluster(v, &row));
    if (row->cluster_id.len != ID_SIZE || row->recovery_epoch.len != ID_SIZE) {
        return ERR_CORRUPT;
    }
    memcpy(m->cluster_id, row->cluster_id.data, ID_SIZE);
    memcpy(m->recovery_epoch, row->recovery_epoch.data, ID_SIZE);
    return ERR_OK;
}

/* Whether a transfer lease forbids compaction, by the later of wall clock and store timestamp. */
static bool is_leased(const struct replica *r, const struct store_view *v)
{
    bool leased = false;
    if (is_too_heavy(r)) {
        return false;
    }
    uint64_t now_s = clock_wall_s(r->options.clock);
    if (now_s <= store_view_stamp(v)) {
        now_s = store_view_stamp(v);
    }
    const uint64_t next = raft_last_applied((struct raft *)(uintptr_t)&r->raft) + 1;
    return query_leased(v, now_s, next, &leased) != ERR_OK || leased;
}

/* Whether a snapshot at `index` is far enough from the last one. */
static bool is_worthwhile(const struct replica *r, raft_index index)
{
    return index >= libraft_snapshot_index(&r->raft) + (is_heavy(r) ? 1 : r->snapshots.threshold);
}

/* Moves the snapshot back to the store's last commit, if the applier is not finished. libraft
 * stores the current configuration with it, which must therefore be no newer. */
static bool may_take(const struct replica *r, struct replica_manifest *m)
{
    STORE_VIEW_SCOPED *v = NULL;
    if (applier_is_held(r->applier) || libraft_uncommitted_change(&r->raft) != 0 ||
        r->workarounds.truncating || store_view_open(r->options.store, &v) != ERR_OK) {
        return false;
    }
    if (!applier_is_durable(r->applier)) {
        const uint64_t stored = store_view_index(v);
        if (stored > m->index || stored < libraft_configuration_index(&r->raft) ||
            !is_worthwhile(r, stored)) {
            return false;
        }
        m->index = stored;
    }
    return !is_leased(r, v) && read_cluster_ids(v, m) == ERR_OK;
}

int snapshots_take(struct replica *r, struct raft_buffer **bufs, unsigned *count)
{
    struct replica_manifest m = { .index = raft_last_applied(&r->raft) };
    if (!may_take(r, &m) && workarounds_act(&r->workarounds, WORKAROUND_DURABLE)) {
        return RAFT_BUSY;
    }
    workarounds_move_snapshot(&r->workarounds, m.index);
    set_trailing(r, m.index); /* libraft reads this setting after the callback */
    const uint64_t added = applier_added(r->applier);
    m.state_index = added < m.index ? added : m.index;
    struct raft_buffer *buf = raft_malloc(sizeof(*buf));
    uint8_t *bytes = raft_malloc(MANIFEST_SIZE);
    if (buf == NULL || bytes == NULL) {
        raft_free(buf);
        raft_free(bytes);
        return RAFT_NOMEM;
    }
    manifest_write(&m, bytes);
    *buf = (struct raft_buffer){ .base = bytes, .len = MANIFEST_SIZE };
    *bufs = buf;
    *count = 1;
    return 0;
}

/* -- deciding when a snapshot is due -- */

/* Leases are checked only periodically, since one can postpone a due snapshot for a long time. */
static bool is_due(struct replica *r)
{
    const struct raft *raft = &r->raft;
    struct snapshots *s = &r->snapshots;
    if (!is_worthwhile(r, libraft_last_applied(raft)) || libraft_is_taking_snapshot(raft) ||
        libraft_is_writing_snapshot(raft) || libraft_uncommitted_change(raft) != 0 ||
        r->workarounds.truncating || now_ms(r) < s->retry_ms ||
        (now_ms(r) < s->lease_check_ms && !is_too_heavy(r))) {
        return false;
    }
    STORE_VIEW_SCOPED *v = NULL;
    if (store_view_open(r->options.store, &v) == ERR_OK && !is_leased(r, v)) {
        return true;
    }
    s->lease_check_ms = now_ms(r) + LEASE_CHECK_MS;
    return false;
}

enum workarounds_due snapshots_due(void *arg)
{
    struct replica *r = arg;
    struct snapshots *s = &r->snapshots;
    if (!r->started || r->stopped || applier_is_held(r->applier) || !is_due(r)) {
        s->overdue_ms = 0;
        return WORKAROUNDS_NOT_DUE;
    }
    if (s->overdue_ms == 0) {
        s->overdue_ms = now_ms(r) + LIMIT_SNAPSHOT_OVERDUE_MS;
        applier_flush(r->applier);
    }
    if (now_ms(r) < s->overdue_ms && !is_too_heavy(r)) {
        return WORKAROUNDS_NOT_DUE;
    }
    if (applier_is_durable(r->applier)) {
        return WORKAROUNDS_READY;
    }
    return WORKAROUNDS_DRAINING;
}

static void on_barrier(struct raft_barrier *req, int status)
{
    struct replica *r = req->data;
    struct snapshots *s = &r->snapshots;
    (void)status;
    free(req);
    s->barrier_term = 0;
    s->barrier_done = true; /* libraft considers a snapshot right after this callback */
}

/* Appends the barrier after which libraft requests a snapshot. Everything before it is durable. */
static void append_barrier(struct replica *r)
{
    struct snapshots *s = &r->snapshots;
    struct raft_barrier *req = calloc(1, sizeof(*req));
    if (req == NULL) {
        return;
    }
    req->data = r;
    s->barrier_term = libraft_term(&r->raft);
    if (raft_barrier(&r->raft, req, on_barrier) != 0) {
        free(req);
        s->barrier_term = 0;
        s->retry_ms = now_ms(r) + RETRY_MS;
    }
}

void snapshots_step(struct replica *r)
{
    struct snapshots *s = &r->snapshots;
    snapshots_measure(r);
    raft_set_snapshot_threshold(&r->raft, is_heavy(r) ? 1 : s->threshold);
    if (s->barrier_done && !libraft_is_taking_snapshot(&r->raft)) {
        s->retry_ms = now_ms(r) + RETRY_MS; /* no snapshot was taken; let writes continue */
    }
    s->barrier_done = false;
    const enum workarounds_due due = snapshots_due(r);
    const bool leads = libraft_state(&r->raft) == RAFT_LEADER && r->workarounds.leader_ready;
    s->held = leads && due != WORKAROUNDS_NOT_DUE;
    if (due == WORKAROUNDS_DRAINING) {
        applier_flush(r->applier);
    }
    if (due != WORKAROUNDS_READY || !leads || r->proposals.logged > 0 || s->barrier_term != 0) {
        return;
    }
    append_barrier(r);
}

/* -- another member's snapshot --------------------------------------------------------- */

/* Whether the snapshot belongs to this cluster. The recovery epoch is not compared, since a
 * recovered member offers a snapshot from before the recovery. A member that is itself in another
 * epoch never gets here, because its links are refused. */
static bool is_same_cluster(const struct replica *r, const struct replica_manifest *m)
{
    struct replica_manifest own;
    STORE_VIEW_SCOPED *v = NULL;
    if (store_view_open(r->options.store, &v) != ERR_OK) {
        return false;
    }
    const enum err e = read_cluster_ids(v, &own);
    return e == ERR_NOTFOUND ||
           (e == ERR_OK && memcmp(own.cluster_id, m->cluster_id, ID_SIZE) == 0);
}

static void fetch(struct replica *r, const struct replica_manifest *m, raft_id from)
{
    struct snapshots *s = &r->snapshots;
    if (s->fetching || now_ms(r) < s->fetch_at_ms) {
        return;
    }
    if (r->options.on_fetch == NULL) {
        log_error("raft: this member lacks entries that the leader has compacted, and cannot fetch "
                  "the state");
        return;
    }
    s->fetching = true;
    s->fetches++;
    r->options.on_fetch(r->options.event_arg, from, m);
}

/* Fetches the state before accepting the snapshot, because libraft discards its log before it
 * learns that a snapshot cannot be installed (B9). */
bool snapshots_admit(void *arg, const struct raft_install_snapshot *install, raft_id from)
{
    struct replica *r = arg;
    struct replica_manifest m;
    if (!r->started || r->stopped || applier_is_held(r->applier)) {
        return false; /* offered again once this member's state is repaired */
    }
    if (manifest_read(bytes_of(install->data.base, install->data.len), &m) != ERR_OK ||
        m.index != install->last_index || !is_same_cluster(r, &m)) {
        log_error(
            "raft: dropped a snapshot that is not a manifest of this cluster and recovery epoch");
        return false;
    }
    if (applier_visible(r->applier) >= m.state_index ||
        !workarounds_act(&r->workarounds, WORKAROUND_FETCH_FIRST)) {
        return true;
    }
    if (applier_applied(r->applier) >= m.state_index) {
        applier_flush(r->applier); /* the leader's next offer will be accepted */
    } else {
        fetch(r, &m, from);
    }
    return false;
}

bool snapshots_match_store(void *arg, const struct raft_buffer *buf, char *text, size_t text_size)
{
    struct replica *r = arg;
    struct replica_manifest m;
    if (manifest_read(bytes_of(buf->base, buf->len), &m) != ERR_OK) {
        (void)snprintf(text, text_size, "the Raft snapshot is not a Ringkeep manifest");
        return false;
    }
    const uint64_t have = applier_visible(r->applier);
    r->snapshots.needs = m.state_index;
    if (have < m.state_index && !applier_is_held(r->applier)) {
        (void)snprintf(text, text_size,
                       "the store ends at %llu but the log's snapshot needs %llu: the store is "
                       "behind the log",
                       (unsigned long long)have, (unsigned long long)m.state_index);
        return false;
    }
    return true;
}

/* installing a fetched state */

static void end_fetch(struct replica *r, bool failed)
{
    struct snapshots *s = &r->snapshots;
    s->fetching = false;
    if (!failed) {
        s->pause_ms = 0;
    } else if (s->pause_ms == 0) {
        s->pause_ms = LIMIT_TRANSFER_RETRY_MS;
    } else if (s->pause_ms < LIMIT_TRANSFER_RETRY_LAST_MS / 2) {
        s->pause_ms = s->pause_ms * 2;
    } else {
        s->pause_ms = LIMIT_TRANSFER_RETRY_LAST_MS;
    }
    s->fetch_at_ms = now_ms(r) + s->pause_ms;
}

static void on_adopted(void *arg, enum err e)
{
    struct replica *r = arg;
    if (e == ERR_OK) {
        log_info("raft: installed another member's state at index %llu",
                 (unsigned long long)applier_visible(r->applier));
        r->workarounds.abstains = false;
    }
    end_fetch(r, false);
}

void replica_fetched(struct replica *r, enum err e, struct store_staged *staged)
{
    if (e == ERR_OK && store_stage_index(staged) < r->snapshots.needs) {
        e = ERR_LAGGING;
    }
    if (e != ERR_OK || r->stopped || r->stuck_index != 0 ||
        libraft_state(&r->raft) == RAFT_LEADER) {
        store_stage_drop(staged);
        end_fetch(r, e != ERR_OK);
        return;
    }
    applier_adopt(r->applier, staged, on_adopted, r);
    applier_kick(r->applier);
}

/* replacing a damaged state */

enum err replica_repair(struct replica *r,
                        uint64_t source_raft_id,
                        const uint8_t cluster_id[ID_SIZE])
{
    struct replica_manifest m = { 0 };
    STORE_VIEW_SCOPED *v = NULL;
    if (!r->started || r->stopped) {
        return ERR_CANCELLED;
    }
    if (!applier_is_held(r->applier)) {
        return ERR_REFUSED;
    }
    if (r->snapshots.fetching || now_ms(r) < r->snapshots.fetch_at_ms) {
        return ERR_BUSY;
    }
    TRY(store_view_open(r->options.store, &v));
    memcpy(m.cluster_id, cluster_id, ID_SIZE);
    m.index = m.state_index = MAX(store_view_index(v), r->snapshots.needs);
    fetch(r, &m, source_raft_id);
    return ERR_OK;
}

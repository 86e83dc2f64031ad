/* SPDX-License-Identifier: Apache-2.0 */
/* Retains the log for the target of a state transfer, with a replicated lease
 * (docs/internals/replication.md 21). The source renews the lease until the target's log has nearly
 * caught up. It releases the lease then, or once the target has been silent for a full lease
 * period. If renewal is refused, the transfer is abandoned so that writes can continue. If the
 * lease request gets no decision, the transfer starts without it. Loop thread. */
#include <string.h>

#include "base/log.h"
#include "cluster/limits.h"
#include "cluster/transfer/internal.h"
#include "command.pb-c.h"

#define RETRY_MS 1000u
#define CATCH_UP_MS 600000u

static unsigned lease_s(const struct cluster *c)
{
    if (c->o.lease_s == 0) {
        return LIMIT_LEASE_S;
    }
    return c->o.lease_s;
}

static void drop(struct lease *l)
{
    l->raft_id = l->from_index = 0;
    l->first = false;
}

/* -- requesting -- */

static enum err propose(
    struct lease *l, unsigned seconds, uint64_t entries, replica_outcome_cb cb, void *arg)
{
    Ringkeep__TransferLease m = RINGKEEP__TRANSFER_LEASE__INIT;
    m.member_id.data = l->member_id;
    m.member_id.len = ID_SIZE;
    m.seconds = seconds;
    m.entries = entries;
    return forward_command(l->c, RINGKEEP__COMMAND__OP_TRANSFER_LEASE, &m, LIMIT_REQUEST_MS, cb,
                           arg);
}

static void report_spent(const struct lease *l)
{
    if (l->on.spent != NULL) {
        l->on.spent(l->on.arg);
    }
}

/* Whether the transfer may start without a lease: no majority answered, or the proposal queue is
 * full. A diverged state must wait, because its copy would count as a second vote for it. */
static bool may_go_without(const struct lease *l, enum err e)
{
    return (e == ERR_NO_QUORUM || e == ERR_UNKNOWN_OUTCOME || e == ERR_BUSY) &&
           !l->c->health->compare.divergence;
}

/* Lets the transfer start, with a state at `index` or later. */
static void grant(struct lease *l, uint64_t index)
{
    l->first = false;
    if (l->from_index == 0) {
        l->from_index = index;
    }
    l->on.granted(l->on.arg, ERR_OK, index);
}

/* Starts the transfer without a lease, since the majority may need this target, which accepts no
 * entries until it has the state. A stalled log is not compacted, and tick keeps requesting. */
static void go_without(struct lease *l)
{
    struct replica_status s;
    cluster_raft_status(l->c, &s);
    log_info("transfer: no quorum has accepted the lease yet; sending the state without it");
    grant(l, s.visible_index);
}

static void answer_first(struct lease *l, enum err e, const struct outcome *o)
{
    const enum err refusal = e == ERR_OK ? o->error : e;
    if (refusal == ERR_OK) {
        grant(l, o->index);
    } else if (may_go_without(l, e)) {
        go_without(l);
    } else {
        drop(l);
        l->on.granted(l->on.arg, refusal, 0);
    }
}

static void on_outcome(void *arg, enum err e, const struct outcome *o)
{
    struct lease *l = arg;
    struct cluster *c = l->c;
    const enum err refusal = e == ERR_OK ? o->error : e;
    l->asking = false;
    l->renew_ms = cluster_now_ms(c) + (refusal == ERR_OK ? lease_s(c) * 1000 / 3 : RETRY_MS);
    if (refusal == ERR_OK) {
        l->until_index = o->number;
    }
    const bool wanted = !c->stopped && l->raft_id != 0;
    if (wanted && l->first) {
        answer_first(l, e, o);
    } else if (wanted && refusal == ERR_FULL) {
        drop(l);
        report_spent(l);
    }
    cluster_release(c);
}

static enum err request_lease(struct lease *l)
{
    uint64_t entries = LIMIT_LEASE_ENTRIES;
    if (l->c->o.lease_entries != 0) {
        entries = l->c->o.lease_entries;
    }
    l->asking = true;
    l->asked_ms = cluster_now_ms(l->c);
    cluster_hold(l->c);
    const enum err e = propose(l, lease_s(l->c), entries, on_outcome, l);
    if (e != ERR_OK) {
        l->asking = false;
        l->renew_ms = cluster_now_ms(l->c) + RETRY_MS;
        cluster_release(l->c);
    }
    return e;
}

/* Returns the target's existing lease, or else a free slot, or NULL. */
static struct lease *find(struct transfer_state *t, uint64_t raft_id)
{
    struct lease *unused = NULL;
    for (unsigned i = 0; i < LIMIT_TRANSFER_LEASES; i++) {
        struct lease *l = &t->lease[i];
        if (l->raft_id == raft_id) {
            return l;
        }
        if (l->raft_id == 0 && !l->asking) {
            unused = l;
        }
    }
    return unused;
}

enum err lease_take(struct cluster *c,
                    const struct directory_row *target,
                    const struct lease_callbacks *callbacks,
                    struct lease **out)
{
    struct lease *l = find(c->transfer, target->raft_id);
    if (l == NULL || l->asking) {
        return ERR_BUSY;
    }
    const bool fresh = l->raft_id == 0;
    memcpy(l->member_id, target->member_id, ID_SIZE);
    l->c = c;
    l->raft_id = target->raft_id;
    if (fresh) {
        l->since_ms = cluster_now_ms(c);
    }
    l->until_ms = l->served_ms = 0;
    l->on = *callbacks;
    l->first = true;
    const enum err e = request_lease(l);
    if (e != ERR_OK && !may_go_without(l, e)) {
        drop(l);
        return e;
    }
    *out = l;
    if (e != ERR_OK) {
        go_without(l);
    }
    return ERR_OK;
}

/* -- releasing -- */

static void on_released(void *arg, enum err e, const struct outcome *o)
{
    struct cluster *c = arg;
    (void)e; /* if the release fails, the lease expires anyway */
    (void)o;
    cluster_release(c);
}

static void release_lease(struct lease *l)
{
    cluster_hold(l->c);
    if (propose(l, 0, 0, on_released, l->c) != ERR_OK) {
        cluster_release(l->c);
    }
    drop(l);
}

/* Whether the target has reported, since the transfer, a last index close to ours. */
static bool has_caught_up(const struct lease *l)
{
    struct replica_status s;
    const struct peer *p = peer_find(l->c, l->raft_id);
    const uint64_t near =
        (l->c->o.snapshot_trailing != 0 ? l->c->o.snapshot_trailing : LIMIT_SNAPSHOT_TRAILING) / 2;
    cluster_raft_status(l->c, &s);
    return l->served_ms != 0 && p != NULL && p->heard && p->heard_ms > l->served_ms &&
           p->last_index + near >= s.last_index;
}

/* Whether the target has been silent for a full lease period after the transfer. */
static bool is_abandoned(const struct lease *l, uint64_t now_ms)
{
    const struct peer *p = peer_find(l->c, l->raft_id);
    const bool heard = p != NULL && p->heard && p->heard_ms > l->served_ms;
    const uint64_t last_ms = heard ? p->heard_ms : l->served_ms;
    return l->served_ms != 0 && now_ms >= last_ms + (uint64_t)lease_s(l->c) * 1000;
}

/* Whether the log has passed the leased range. Renewing now gets the refusal without delay. */
static bool is_used_up(const struct lease *l, uint64_t now_ms)
{
    struct replica_status s;
    cluster_raft_status(l->c, &s);
    return s.commit_index > l->until_index && now_ms >= l->asked_ms + RETRY_MS;
}

/* Whether entries that the target needs were compacted. Members ignore leases once the log exceeds
 * its byte limit (raft-glue/snapshots.c). */
static bool is_compacted(const struct lease *l)
{
    struct replica_status s;
    cluster_raft_status(l->c, &s);
    return l->from_index != 0 && s.last_index - s.log_entries > l->from_index;
}

static void tick(struct lease *l, uint64_t now_ms)
{
    if (l->raft_id == 0 || l->asking) {
        return;
    }
    if (has_caught_up(l) || is_abandoned(l, now_ms) ||
        (l->until_ms != 0 && now_ms >= l->until_ms)) {
        log_info("transfer: log compaction resumes after %llu s",
                 (unsigned long long)((now_ms - l->since_ms) / 1000));
        release_lease(l);
    } else if (is_compacted(l)) {
        release_lease(l);
        report_spent(l);
    } else if (now_ms >= l->renew_ms || is_used_up(l, now_ms)) {
        (void)request_lease(l); /* a failure is retried after RETRY_MS */
    }
}

void lease_tick(struct cluster *c, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_TRANSFER_LEASES; i++) {
        tick(&c->transfer->lease[i], now_ms);
    }
}

void lease_served(struct lease *l, bool complete)
{
    const uint64_t now_ms = cluster_now_ms(l->c);
    l->on.spent = NULL; /* the connection slot may now be reused for another target */
    l->served_ms = complete ? now_ms : 0;
    l->until_ms = now_ms + (complete ? CATCH_UP_MS : (uint64_t)LIMIT_TRANSFER_KEEP_S * 1000);
}

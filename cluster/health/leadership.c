/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether this member is healthy enough to lead, and transfers leadership if not
 * (docs/internals/replication.md 20). Loop thread.
 *
 * A leader with a damaged store steps down, because an election costs less than a wrong result
 * from that store. A busy daemon does not make its core count as unhealthy, unless the daemon's
 * client loop stalls for ten seconds. */
#include "base/disk_space.h"
#include "base/log.h"
#include "base/stall.h"
#include "base/syserr.h"
#include "cluster/health/internal.h"
#include "proto/version.h"
#include "proto/service.h"
#include "cluster/limits.h"

#define CHECK_MS 500u
#define UNANSWERED_HELLOS_MAX 2u

bool leadership_core_is_healthy(const struct cluster *c)
{
    const struct cluster_core *core = c->o.core;
    if (store_is_damaged(c->o.store)) {
        return false; /* a core cannot serve clients without a valid store */
    }
    if (stall_now() != STALL_NONE || version_is_below_floor(c->directory.version)) {
        return false;
    }
    if (core->service != NULL && core->service(core->impl) == SERVICE_SMK) {
        return false;
    }
    if (core->healthy != NULL) {
        return core->healthy(core->impl);
    }
    return core->authorized(core->impl);
}

bool leadership_stores_writes(const struct cluster *c)
{
    return c->health->leadership.space != CLUSTER_SPACE_SHORT && stall_now() == STALL_NONE &&
           turns_own_store(c) < CLUSTER_STORE_UNUSABLE;
}

/* Whether a peer is alive, reachable and undamaged, has a working disk with space, and has the
 * given `authorized` state. */
static bool is_eligible(struct cluster *c, uint64_t raft_id, bool authorized)
{
    const struct peer *p = peer_find(c, raft_id);
    return peer_is_alive(p) && p->authorized == authorized && !p->damaged && !p->differs &&
           p->space == CLUSTER_SPACE_ENOUGH && p->service != SERVICE_STALLED && !paths_is_cut(p);
}

/* Appends the eligible voters to `ids`, longest log first, and returns the new count. */
static unsigned find_targets(struct cluster *c, bool authorized, uint64_t *ids, unsigned count)
{
    struct replica_server server[LIMIT_MEMBERS];
    const unsigned n = replica_servers(c->replica, server, LIMIT_MEMBERS);
    const unsigned first = count;
    uint64_t match[LIMIT_MEMBERS];
    for (unsigned i = 0; i < n && count < LIMIT_MEMBERS; i++) {
        const struct replica_server *s = &server[i];
        const struct directory_row *row = directory_by_raft_id(&c->directory, s->raft_id);
        const bool votes = s->vote == REPLICA_VOTER && (row == NULL || !row->non_voting);
        if (!votes || !is_eligible(c, s->raft_id, authorized)) {
            continue;
        }
        unsigned at = count++;
        for (; at > first && match[at - 1] < s->match_index; at--) {
            match[at] = match[at - 1];
            ids[at] = ids[at - 1];
        }
        match[at] = s->match_index;
        ids[at] = s->raft_id;
    }
    return count;
}

static void on_handed_over(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    (void)index;
    c->health->leadership.busy = false;
    if (e == ERR_OK) {
        log_info("leadership transferred");
    } else if (!c->stopped) {
        log_info("leadership transfer failed: %s", err_text(e));
    }
    cluster_release(c);
}

static enum err hand_over_to(struct cluster *c,
                             const uint64_t *ids,
                             unsigned count,
                             const char *why)
{
    if (c->health->leadership.busy) {
        return ERR_BUSY;
    }
    cluster_hold(c);
    const enum err e =
        replica_hand_over(c->replica, ids, count, LIMIT_HAND_OVER_MS, on_handed_over, c);
    if (e != ERR_OK) {
        cluster_release(c);
        return e;
    }
    c->health->leadership.busy = true;
    log_info("transferring leadership: %s", why);
    return ERR_OK;
}

static enum err hand_over(struct cluster *c, bool any, const char *why)
{
    uint64_t ids[LIMIT_MEMBERS];
    unsigned count = find_targets(c, true, ids, 0);
    if (any) {
        count = find_targets(c, false, ids, count);
    }
    return hand_over_to(c, ids, count, why);
}

/* Hands over to a voter that has a link to p, if p keeps refusing our hellos. A member that was
 * down when we joined, and has a damaged store, learns our key only from the log, so it needs a
 * leader that it knows. */
static void hand_over_if_unknown(struct cluster *c, struct peer *p)
{
    uint64_t ids[LIMIT_MEMBERS];
    unsigned known = 0;
    const unsigned count = find_targets(c, false, ids, find_targets(c, true, ids, 0));
    for (unsigned i = 0; i < count; i++) {
        if (peer_has_link(peer_find(c, ids[i]), p->row.raft_id)) {
            ids[known++] = ids[i];
        }
    }
    if (known == 0 ||
        (p->unanswered_hellos > UNANSWERED_HELLOS_MAX &&
         hand_over_to(c, ids, known, "a returning member does not know this one") == ERR_OK)) {
        p->unanswered_hellos = 0;
    }
}

enum err leadership_hand_over(struct cluster *c, const char *why)
{
    return hand_over(c, true, why);
}

/* -- monitoring disk space, the clock and the core -- */

/* Reports the free bytes and directory of the log's disk or the store's, whichever has fewer. */
static enum err min_free_space(const struct cluster *c, uint64_t *free_bytes, const char **dir)
{
    const char *const dirs[] = { c->raft_dir, store_dir(c->o.store) };
    *free_bytes = UINT64_MAX;
    for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++) {
        struct disk_space disk;
        if (!disk_space_of(dirs[i], &disk)) {
            return syserr("read the free space of %s", dirs[i]);
        }
        /* Without inodes, no segment or snapshot can be created. */
        const uint64_t available = disk.full ? 0 : disk.available;
        if (available < *free_bytes) {
            *dir = dirs[i];
            *free_bytes = available;
        }
    }
    return ERR_OK;
}

/* Classifies free space. To avoid flapping, recovering requires an extra eighth of the floor. */
static enum cluster_space evaluate_space(const struct cluster *c, uint64_t free_bytes)
{
    uint64_t floor = LIMIT_DISK_FLOOR;
    if (c->o.disk_floor != 0) {
        floor = c->o.disk_floor;
    }
    const uint64_t low =
        2 * floor + (c->health->leadership.space >= CLUSTER_SPACE_LOW ? floor / 8 : 0);
    const uint64_t minimum =
        floor + (c->health->leadership.space == CLUSTER_SPACE_SHORT ? floor / 8 : 0);
    if (free_bytes < minimum) {
        return CLUSTER_SPACE_SHORT;
    }
    if (free_bytes < low) {
        return CLUSTER_SPACE_LOW;
    }
    return CLUSTER_SPACE_ENOUGH;
}

static void check_disk_space(struct cluster *c)
{
    static const char *const texts[] = { "has free space again: accepting log entries",
                                         "is nearly full: this member avoids leadership",
                                         "is full: refusing log entries until space is freed" };
    const char *dir = NULL;
    uint64_t free_bytes = 0;
    if (min_free_space(c, &free_bytes, &dir) != ERR_OK) {
        return;
    }
    const enum cluster_space space = evaluate_space(c, free_bytes);
    if (space == c->health->leadership.space) {
        return;
    }
    log_warn("the disk of %s %s", dir, texts[space]);
    c->health->leadership.space = space;
    c->health->status.next_ms = 0; /* send the new status at once */
    replica_take_entries(c->replica, space != CLUSTER_SPACE_SHORT);
}

/* Returns false if wall_s is too far ahead of a majority's clocks, estimated from their last status
 * (docs/internals/replication.md 15). The replicated timestamp never decreases by itself, so a
 * future one would affect all members until their clocks caught up. */
bool leadership_clock_fits(void *cluster, uint64_t wall_s)
{
    struct cluster *c = cluster;
    struct replica_server server[LIMIT_MEMBERS];
    const uint64_t now_ms = cluster_now_ms(c);
    unsigned n = 0;
    if (c->replica != NULL) {
        n = replica_servers(c->replica, server, LIMIT_MEMBERS);
    }
    unsigned voters = 0, behind = 0;
    for (unsigned i = 0; i < n; i++) {
        const struct peer *p = peer_find(c, server[i].raft_id);
        const bool votes = server[i].vote == REPLICA_VOTER;
        if (votes) {
            voters++;
        }
        if (votes && p != NULL && p->heard &&
            wall_s > p->wall_s + (now_ms - p->heard_ms) / 1000 + LIMIT_CLOCK_AHEAD_S) {
            behind++;
        }
    }
    return behind * 2 <= voters;
}

/* Returns the reason why this leader should transfer leadership, or NULL if there is none. */
static const char *reason_to_step_down(const struct cluster *c,
                                       const struct replica_status *s,
                                       uint64_t now_ms)
{
    if (c->directory.count > 0 && !c->directory.complete && s->visible_index > 1) {
        return "this member was removed";
    }
    const struct directory_row *own = directory_by_raft_id(&c->directory, c->self.raft_id);
    if (own != NULL && own->non_voting) {
        return "this member is non-voting";
    }
    if (turns_own_store(c) == CLUSTER_STORE_UNUSABLE ||
        atomic_load(&c->health->compare.outvoted) != 0) {
        return "this member's state is damaged";
    }
    if (c->health->leadership.space == CLUSTER_SPACE_SHORT) {
        return "this member's disk is full";
    }
    if (!leadership_clock_fits((void *)(uintptr_t)c, clock_wall_s(c->o.clock))) {
        return "this member's clock is ahead of the others'";
    }
    if (now_ms - c->health->leadership.healthy_ms > LIMIT_CORE_AWAY_MS) {
        return "this member's core is unavailable";
    }
    return NULL;
}

/* Even a sealed member leads better than one whose disk has stalled. */
static void give_way(struct cluster *c, const struct replica_status *s)
{
    if (s->role == REPLICA_LEADER) {
        (void)hand_over(c, true, "this member's disk is not responding");
    }
    replica_abandon_proposals(c->replica);
}

void leadership_tick(struct cluster *c, uint64_t now_ms)
{
    struct leadership *w = &c->health->leadership;
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (leadership_core_is_healthy(c) || s.role != REPLICA_LEADER) {
        w->healthy_ms = now_ms;
    }
    if (now_ms < w->next_ms) {
        return;
    }
    w->next_ms = now_ms + CHECK_MS;
    if (stall_now() != STALL_NONE) {
        give_way(c, &s);
        return;
    }
    check_disk_space(c);
    const char *why = NULL;
    if (s.role == REPLICA_LEADER) {
        why = reason_to_step_down(c, &s, now_ms);
    }
    if (why != NULL) {
        (void)hand_over(c, false, why);
    }
    for (unsigned i = 0; i < c->peer_count && s.role == REPLICA_LEADER; i++) {
        if (c->peers[i]->unanswered_hellos > 0) {
            hand_over_if_unknown(c, c->peers[i]);
        }
    }
}

void leadership_leave(void *cluster)
{
    struct cluster *c = cluster;
    if (c->replica != NULL && !c->stopped) {
        c->health->leadership.stopping = true;
        c->health->leadership.leaving =
            leadership_hand_over(c, "this member is stopping") == ERR_OK ||
            c->health->leadership.busy;
    }
}

/* Whether a linked peer is sealed, as after a restart, and only this member can give it the SMK. */
static bool is_last_donor(const struct cluster *c)
{
    bool sealed = false;
    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct peer *p = c->peers[i];
        if (p->up && peer_is_alive(p) && p->authorized) {
            return false;
        }
        sealed = sealed || p->up;
    }
    return sealed && leadership_core_is_healthy(c);
}

/* A stopping leader stays until it knows its successor, which may need its vote to be elected. */
bool leadership_has_left(const struct cluster *c)
{
    struct replica_status s;
    if (c->health->leadership.stopping && is_last_donor(c)) {
        return false; /* the daemon waits LIMIT_HAND_OVER_MS at most */
    }
    cluster_raft_status(c, &s);
    return !c->health->leadership.leaving || (s.role != REPLICA_LEADER && s.leader_id != 0);
}

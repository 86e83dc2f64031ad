/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the paths between running members that are blocked, and the members whose log does not grow
 * (docs/internals/replication.md 32). A fault counts only while its member demonstrably runs, and
 * only for the time that this member ran, so a slow or paused machine causes none. Loop thread.
 *
 * The tests are a ping on the outgoing link every second, the arrival of the peer's status, a
 * TCP connection to the peer port and the transfer port every 2 s, and the growth of a log that
 * lacks committed entries. A path is blocked once its test has failed for 6 s, during which some
 * member kept hearing from the peer. A blocked transfer port is a problem, but does not lower
 * the tolerance. */
#include <sys/param.h>

#include "cluster/health/internal.h"
#include "peer.pb-c.h"

/* Release 1.0.0 repeats the faults of PeerStatus.paths as this service fault. */
#define PATHS_SERVICE 940u
#define CUT ((1u << CLUSTER_BLOCK_PEER) | PATH_INBOUND)

struct peer_path paths_reported(const struct peer *by, uint64_t raft_id)
{
    for (unsigned i = 0; by != NULL && i < by->paths.count; i++) {
        if (by->paths.reported[i].raft_id == raft_id && peer_is_alive(by)) {
            return by->paths.reported[i];
        }
    }
    return (struct peer_path){ 0 };
}

/* -- observing -- */

static bool has_contact(const struct peer *p)
{
    return cluster_is_recent(p->c, peer_contact_ms(p), CLUSTER_ALIVE_MS);
}

static bool is_running(const struct peer *p)
{
    bool running = has_contact(p);
    for (unsigned i = 0; i < p->c->peer_count && !running; i++) {
        running = (paths_reported(p->c->peers[i], p->row.raft_id).flags & PATH_CONTACT) != 0;
    }
    return running;
}

static void accumulate(unsigned *held_ms, bool holds, unsigned step_ms)
{
    if (holds) {
        *held_ms = MIN(*held_ms + step_ms, LIMIT_STUCK_MS);
    } else {
        *held_ms = 0;
    }
}

/* Pings our link, and returns whether it works. A ping is no call, so it has no deadline. */
static bool ping(struct peer *p, uint64_t now_ms)
{
    const Ringkeep__PeerTerm term = RINGKEEP__PEER_TERM__INIT;
    if (!p->up) {
        return false;
    }
    if (now_ms >= p->paths.ping_ms && link_send(p->link, FRAME_PEER_TERM, 0, &term) == ERR_OK) {
        p->paths.ping_ms = now_ms + LIMIT_PING_MS;
    }
    return cluster_is_recent(p->c, p->answered_ms, LIMIT_QUIET_MS);
}

static bool is_quiet(const struct peer *p)
{
    return !cluster_is_recent(p->c, p->arrived_ms, LIMIT_QUIET_MS);
}

static void observe(struct peer *p, uint64_t now_ms, unsigned step_ms)
{
    struct peer_paths *w = &p->paths;
    const bool running = is_running(p), answers = ping(p, now_ms);
    if (running) {
        probe_tick(&p->peer_port, now_ms);
        probe_tick(&p->transfer_port, now_ms);
    }
    accumulate(&w->inbound, running && is_quiet(p), step_ms);
    accumulate(&w->outbound[CLUSTER_BLOCK_PEER], running && !answers, step_ms);
    accumulate(&w->outbound[CLUSTER_BLOCK_CONNECT], running && p->peer_port.failed, step_ms);
    accumulate(&w->outbound[CLUSTER_BLOCK_TRANSFER], running && p->transfer_port.failed, step_ms);
}

static void observe_log(struct peer_paths *w,
                        uint64_t last_index,
                        uint64_t committed,
                        unsigned step_ms)
{
    accumulate(&w->stuck, last_index < committed && last_index == w->last_index, step_ms);
    w->last_index = last_index;
}

void paths_tick(struct cluster *c, uint64_t now_ms)
{
    struct paths *w = &c->health->paths;
    struct replica_status s;
    const unsigned step_ms = (unsigned)MIN(now_ms - w->tick_ms, LIMIT_OBSERVED_MS);
    w->tick_ms = now_ms;
    cluster_raft_status(c, &s);
    const struct peer *leader = peer_find(c, s.leader_id);
    uint64_t committed = s.commit_index;
    if (peer_is_alive(leader)) {
        committed = MIN(leader->applied_index, leader->last_index);
    }
    observe_log(&w->own, s.last_index, committed, step_ms);
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct peer *p = c->peers[i];
        observe(p, now_ms, step_ms);
        observe_log(&p->paths, p->last_index, peer_is_alive(p) ? committed : 0, step_ms);
    }
}

/* -- exchanging the findings -- */

static uint32_t faults_of(const struct peer *p)
{
    uint32_t flags = 0;
    if (p == NULL) {
        return 0;
    }
    for (unsigned kind = 0; kind < CLUSTER_BLOCKS; kind++) {
        if (p->paths.outbound[kind] >= LIMIT_BLOCKED_MS) {
            flags |= 1u << kind;
        }
    }
    if (p->paths.inbound >= LIMIT_BLOCKED_MS) {
        flags |= PATH_INBOUND;
    }
    return flags;
}

bool paths_is_cut(const struct peer *p)
{
    return (faults_of(p) & CUT) != 0;
}

void paths_fill_status(struct cluster *c, void *status)
{
    static _Thread_local Ringkeep__PeerPath entries[LIMIT_MEMBERS], *list[LIMIT_MEMBERS];
    Ringkeep__PeerStatus *s = status;
    s->paths = list;
    s->n_paths = c->directory.count;
    for (unsigned i = 0; i < c->directory.count; i++) {
        Ringkeep__PeerPath *path = list[i] = &entries[i];
        ringkeep__peer_path__init(path);
        path->raft_id = c->directory.row[i].raft_id;
        path->duplicate = (char *)(uintptr_t)duplicates_refused(c, path->raft_id);
        const struct peer *p = peer_find(c, path->raft_id);
        if (p != NULL) {
            path->flags = faults_of(p);
            path->flags |= has_contact(p) ? PATH_CONTACT : 0;
            path->has_run = 1;
            path->run = p->run;
        }
    }
}

void paths_heard(struct peer *p, const void *status)
{
    const Ringkeep__PeerStatus *s = status;
    p->paths.count = (unsigned)MIN(s->n_paths, LIMIT_MEMBERS);
    for (unsigned i = 0; i < p->paths.count; i++) {
        const Ringkeep__PeerPath *path = s->paths[i];
        p->paths.reported[i] = (struct peer_path){ path->raft_id, path->run, path->flags };
        if (path->duplicate != NULL) {
            duplicates_heard(p->c, path->raft_id, path->duplicate);
        }
    }
    if (p->service == PATHS_SERVICE) {
        p->service = 0;
    }
}

/* -- the member table -- */

static uint32_t seen_by(struct cluster *c, uint64_t observer, uint64_t raft_id)
{
    if (observer == c->self.raft_id) {
        return faults_of(peer_find(c, raft_id));
    }
    return paths_reported(peer_find(c, observer), raft_id).flags;
}

/* Returns the ways in which `from` cannot reach `to`, by the evidence of either. */
static uint32_t blocks_between(struct cluster *c, uint64_t from, const struct directory_row *to)
{
    uint32_t flags = seen_by(c, from, to->raft_id);
    if ((seen_by(c, to->raft_id, from) & PATH_INBOUND) != 0) {
        flags |= 1u << CLUSTER_BLOCK_PEER;
    }
    if ((flags & (1u << CLUSTER_BLOCK_PEER)) != 0) {
        flags &= ~(1u << CLUSTER_BLOCK_CONNECT);
    }
    return flags;
}

void paths_fill_member(struct cluster *c, struct cluster_member *m)
{
    const struct directory_row *row = directory_by_raft_id(&c->directory, m->raft_id);
    const struct peer *p = peer_find(c, m->raft_id);
    const struct peer_paths *w = p != NULL ? &p->paths : &c->health->paths.own;
    for (unsigned i = 0; i < c->directory.count; i++) {
        const uint32_t flags = blocks_between(c, c->directory.row[i].raft_id, row);
        for (unsigned kind = 0; kind < CLUSTER_BLOCKS; kind++) {
            m->network.blocked[kind] |= ((flags >> kind) & 1u) << i;
        }
    }
    m->network.stuck = m->alive && m->vote == REPLICA_VOTER && w->stuck >= LIMIT_STUCK_MS;
}

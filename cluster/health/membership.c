/* SPDX-License-Identifier: Apache-2.0 */
/* On the leader, reconciles Raft's servers with the MEMBERS rows, one change at a time: adds
 * missing servers and removes those without a row. The number of voters follows
 * docs/internals/replication.md 24: the largest odd number of eligible members, at most 9, or both
 * of two unless the PO has turned that off. The rest are Raft standbys, which can be promoted once
 * they have caught up. A non-voting member replicates like a standby but is never promoted. Loop
 * thread. */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "cluster/health/internal.h"

#define STEP_MS 200u
#define RETRY_MS 1000u
#define MAX_LAG 1000u /* maximum lag, in entries, of a standby that is promoted */

/* The Raft configuration and the wanted number of voters. `voters` excludes members that still vote
 * but are being removed or made non-voting. Their successors are thus promoted first, without which
 * a sole voter could not transfer leadership. */
struct plan {
    bool leaving; /* this member is being removed */
    struct replica_server server[LIMIT_MEMBERS];
    unsigned count, voting; /* servers and voters in Raft's configuration */
    unsigned voters, wanted;
    uint64_t last_index;
};

static void on_changed(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    struct membership *m = &c->health->membership;
    (void)index;
    m->busy = false;
    if (e == ERR_OK) {
        m->next_ms = 0;
    } else {
        m->next_ms = cluster_now_ms(c) + RETRY_MS;
    }
    if (e != ERR_OK && !c->stopped) {
        log_info("membership: a change did not complete: %s", err_text(e));
    }
    status_check_map(c);
    cluster_release(c);
}

/* -- planning changes -- */

static const struct replica_server *server_of(const struct plan *p, uint64_t raft_id)
{
    for (unsigned i = 0; i < p->count; i++) {
        if (p->server[i].raft_id == raft_id) {
            return &p->server[i];
        }
    }
    return NULL;
}

static bool is_non_voting(const struct cluster *c, uint64_t raft_id)
{
    const struct directory_row *row = directory_by_raft_id(&c->directory, raft_id);
    return row != NULL && row->non_voting;
}

/* Returns how many members should vote (docs/internals/replication.md 24). */
static unsigned count_wanted(const struct cluster *c, bool leaving)
{
    unsigned members = 0;
    for (unsigned i = 0; i < c->directory.count; i++) {
        const struct directory_row *row = &c->directory.row[i];
        const bool is_leaving = leaving && row->raft_id == c->self.raft_id;
        if (!row->non_voting && !is_leaving) {
            members++;
        }
    }
    if (members == 2 && c->directory.pair) {
        return 2;
    }
    const unsigned odd = members - (members % 2 == 0 && members > 0 ? 1u : 0u);
    return odd > LIMIT_VOTERS ? LIMIT_VOTERS : odd;
}

static void read_plan(struct cluster *c, const struct replica_status *s, struct plan *p)
{
    memset(p, 0, sizeof *p);
    p->count = replica_servers(c->replica, p->server, LIMIT_MEMBERS);
    p->last_index = s->last_index;
    p->leaving = retire_in_progress(c);
    p->wanted = count_wanted(c, p->leaving);
    for (unsigned i = 0; i < p->count; i++) {
        const uint64_t raft_id = p->server[i].raft_id;
        const bool is_leaving =
            (p->leaving && raft_id == c->self.raft_id) || is_non_voting(c, raft_id);
        const bool votes = p->server[i].vote == REPLICA_VOTER;
        if (votes) {
            p->voting++;
        }
        if (votes && !is_leaving) {
            p->voters++;
        }
    }
}

static bool is_reachable(struct cluster *c, uint64_t raft_id)
{
    const struct peer *p = peer_find(c, raft_id);
    return peer_is_alive(p) && !paths_is_cut(p);
}

static bool has_caught_up(struct cluster *c, const struct plan *p, const struct replica_server *s)
{
    return s->vote == REPLICA_STANDBY && s->match_index + MAX_LAG >= p->last_index &&
           s->match_index > 0 && is_reachable(c, s->raft_id);
}

/* Whether a standby has completed its join. The second vote of a pair cannot be taken back without
 * that member, so a joiner that dies earlier must not have it. */
static bool has_joined(struct cluster *c, const struct plan *p, uint64_t raft_id)
{
    const struct peer *peer = peer_find(c, raft_id);
    return peer->authorized && !peer->damaged && peer->space != CLUSTER_SPACE_SHORT &&
           peer->applied_index > 0 && peer->applied_index + MAX_LAG >= p->last_index;
}

static const struct replica_server *standby_to_promote(struct cluster *c, const struct plan *p)
{
    const struct replica_server *first = NULL;
    unsigned ready = 0;
    for (unsigned i = 0; i < p->count; i++) {
        const uint64_t raft_id = p->server[i].raft_id;
        if (has_caught_up(c, p, &p->server[i]) && !is_non_voting(c, raft_id) &&
            (p->wanted != 2 || p->voters != 1 || has_joined(c, p, raft_id))) {
            if (first == NULL) {
                first = &p->server[i];
            }
            ready++;
        }
    }
    /* Promote only when enough standbys are ready. Going from one voter to three passes through two
     * voters, which tolerate no failure. If a standby is down, the next odd number has to do. */
    const unsigned next_odd = (p->voters + 1) | 1u;
    if (p->voters + ready >= (next_odd < p->wanted ? next_odd : p->wanted)) {
        return first;
    }
    return NULL;
}

/* Chooses another voter to demote to standby, preferring one that is unreachable. */
static const struct replica_server *voter_to_demote(struct cluster *c, const struct plan *p)
{
    const struct replica_server *best = NULL;
    for (unsigned i = 0; i < p->count; i++) {
        const struct replica_server *s = &p->server[i];
        if (s->vote != REPLICA_VOTER || s->raft_id == c->self.raft_id) {
            continue;
        }
        if (best == NULL || !is_reachable(c, s->raft_id)) {
            best = s;
        }
    }
    return best;
}

/* Finds a non-voting member that is still a Raft voter. If that is this member, it transfers
 * leadership first (leadership.c). */
static const struct replica_server *voter_to_exclude(const struct cluster *c, const struct plan *p)
{
    for (unsigned i = 0; i < p->count; i++) {
        const struct replica_server *s = &p->server[i];
        if (s->vote == REPLICA_VOTER && s->raft_id != c->self.raft_id &&
            is_non_voting(c, s->raft_id)) {
            return s;
        }
    }
    return NULL;
}

/* -- making one change -- */

/* Chooses a new server's Raft address, which libraft requires to be unique. Returns false while a
 * removed member's server still holds it. If a member that has moved holds it, prefixes the Raft
 * id, which is harmless because only the rows' addresses are dialed (stream.c). */
static bool choose_address(const struct cluster *c,
                           const struct plan *p,
                           const struct directory_row *row,
                           char out[LIMIT_ADDRESS])
{
    (void)snprintf(out, LIMIT_ADDRESS, "%s", row->peer_address);
    for (unsigned i = 0; i < p->count; i++) {
        if (strcmp(p->server[i].address, row->peer_address) != 0) {
            continue;
        }
        if (directory_by_raft_id(&c->directory, p->server[i].raft_id) == NULL) {
            return false;
        }
        (void)snprintf(out, LIMIT_ADDRESS, "%llx@%.242s", (unsigned long long)row->raft_id,
                       row->peer_address);
    }
    return true;
}

static enum err add_missing(struct cluster *c, const struct plan *p)
{
    for (unsigned i = 0; i < c->directory.count; i++) {
        const struct directory_row *row = &c->directory.row[i];
        const struct replica_server *s = server_of(p, row->raft_id);
        char address[LIMIT_ADDRESS];
        if (s == NULL && !choose_address(c, p, row, address)) {
            continue;
        }
        if (s == NULL) {
            log_info("membership: adding %s to the Raft configuration", row->name);
            return replica_add(c->replica, row->raft_id, address, on_changed, c);
        }
        if (s->vote == REPLICA_SPARE) {
            return replica_assign(c->replica, row->raft_id, REPLICA_STANDBY, on_changed, c);
        }
    }
    return ERR_NOTFOUND;
}

static enum err remove_extra(struct cluster *c, const struct plan *p)
{
    for (unsigned i = 0; i < p->count; i++) {
        const uint64_t raft_id = p->server[i].raft_id;
        if (raft_id != c->self.raft_id && directory_by_raft_id(&c->directory, raft_id) == NULL) {
            log_info(
                "membership: removing a server that is not a member from the Raft configuration");
            return replica_remove(c->replica, raft_id, on_changed, c);
        }
    }
    return ERR_NOTFOUND;
}

static enum err balance(struct cluster *c, const struct plan *p)
{
    const struct replica_server *s = NULL;
    if (p->voters < p->wanted && p->voting < LIMIT_VOTERS &&
        (s = standby_to_promote(c, p)) != NULL) {
        return replica_assign(c->replica, s->raft_id, REPLICA_VOTER, on_changed, c);
    }
    if (p->voters > 0 && (s = voter_to_exclude(c, p)) != NULL) {
        return replica_assign(c->replica, s->raft_id, REPLICA_STANDBY, on_changed, c);
    }
    if (p->voters > p->wanted && !p->leaving && (s = voter_to_demote(c, p)) != NULL) {
        return replica_assign(c->replica, s->raft_id, REPLICA_STANDBY, on_changed, c);
    }
    return ERR_NOTFOUND;
}

static enum err change_one(struct cluster *c, const struct plan *p)
{
    enum err e = add_missing(c, p);
    if (e == ERR_NOTFOUND) {
        e = remove_extra(c, p);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return balance(c, p);
}

/* Whether the store has all commits from before this term. Older rows could lack a member. */
static bool rows_are_current(struct membership *m, const struct replica_status *s)
{
    if (m->term != s->term) {
        m->term = s->term;
        m->ready_index = s->commit_index;
    }
    return s->visible_index >= m->ready_index;
}

void membership_tick(struct cluster *c, uint64_t now_ms)
{
    struct membership *m = &c->health->membership;
    struct replica_status s;
    struct plan p;
    cluster_raft_status(c, &s);
    if (m->busy || now_ms < m->next_ms || !s.leader_ready || !rows_are_current(m, &s)) {
        return;
    }
    m->next_ms = now_ms + STEP_MS;
    cluster_refresh(c);
    if (!c->directory.complete) {
        return; /* before ClusterInit, or we are being removed */
    }
    for (unsigned i = 0; i < c->directory.count; i++) {
        if (c->directory.row[i].introduced) {
            return; /* only committed rows change Raft's configuration */
        }
    }
    read_plan(c, &s, &p);
    m->busy = true;
    cluster_hold(c);
    const enum err e = change_one(c, &p);
    if (e != ERR_OK) {
        m->busy = false;
        cluster_release(c);
    }
}

bool membership_is_settled(const struct cluster *c)
{
    struct replica_server server[LIMIT_MEMBERS];
    unsigned n = 0;
    if (c->replica != NULL) {
        n = replica_servers(c->replica, server, LIMIT_MEMBERS);
    }
    bool settled = n == c->directory.count;
    for (unsigned i = 0; i < n; i++) {
        settled = settled && server[i].vote != REPLICA_SPARE &&
                  directory_by_raft_id(&c->directory, server[i].raft_id) != NULL;
    }
    return settled;
}

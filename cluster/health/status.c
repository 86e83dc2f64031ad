/* SPDX-License-Identifier: Apache-2.0 */
/* Sends this member's status to all peers once a second, and builds the member table for clients
 * and operators. The map epoch rises when the table changes in a way that affects clients. This
 * data is only a hint; correctness never depends on it. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "base/repair.h"
#include "base/stall.h"
#include "cluster/health/internal.h"
#include "keyring/store/query.h"
#include "proto/service.h"
#include "command.pb-c.h"
#include "peer.pb-c.h"

#define STATUS_MS 1000u

static uint64_t own_policies(const struct cluster *c)
{
    if (c->o.core->policies == NULL) {
        return 0;
    }
    return c->o.core->policies(c->o.core->impl);
}

static uint32_t own_audit_classes(const struct cluster *c)
{
    if (c->o.core->audit_classes == NULL) {
        return 0;
    }
    return c->o.core->audit_classes(c->o.core->impl);
}

static uint32_t own_audit_blocks(const struct cluster *c)
{
    if (c->o.core->audit_blocks == NULL) {
        return 0;
    }
    return c->o.core->audit_blocks(c->o.core->impl);
}

/* The clients' loop, which finds the other faults, may itself have stalled. */
static uint32_t own_service(const struct cluster *c)
{
    if (stall_now() != STALL_NONE) {
        return SERVICE_STALLED;
    }
    if (c->o.core->service == NULL) {
        return 0;
    }
    return c->o.core->service(c->o.core->impl);
}

static uint32_t own_restarting(const struct cluster *c)
{
    if (c->o.core->restarting == NULL) {
        return 0;
    }
    return c->o.core->restarting(c->o.core->impl);
}

/* -- sending our status -- */

static bool offers_core(const struct cluster *c)
{
    return c->erasures == 0 && leadership_core_is_healthy(c);
}

#define MARKS (LIMIT_MARKS + 1u)

/* Storage for the digest marks of an outgoing PeerStatus. */
struct mark_storage {
    Ringkeep__DigestMark mark[LIMIT_MARKS], *marks[LIMIT_MARKS];
};

static void fill_marks(struct compare *k, struct mark_storage *storage, Ringkeep__PeerStatus *m)
{
    for (unsigned i = 0; i < k->own_count; i++) {
        ringkeep__digest_mark__init(&storage->mark[i]);
        storage->mark[i].index = k->own[i].index;
        storage->mark[i].digest.data = k->own[i].digest;
        storage->mark[i].digest.len = DIGEST_SIZE;
        storage->marks[i] = &storage->mark[i];
    }
    m->n_marks = k->own_count;
    m->marks = storage->marks;
}

/* Sends our status to all peers, or as a reply on the accepted link `only`. */
static void send_status(struct cluster *c, struct link *only)
{
    Ringkeep__PeerStatus m = RINGKEEP__PEER_STATUS__INIT;
    struct replica_status s;
    struct mark_storage storage;
    uint8_t digest[DIGEST_SIZE];
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(c->o.store, &view) != ERR_OK) {
        return;
    }
    compare_own(c, view);
    store_view_digest(view, digest);
    cluster_raft_status(c, &s);
    fill_marks(&c->health->compare, &storage, &m);
    turns_fill_status(c, &m);
    m.member_id.data = c->self.member_id;
    m.member_id.len = ID_SIZE;
    m.authorized = offers_core(c);
    m.has_space = 1;
    m.space = c->health->leadership.space;
    m.applied_index = store_view_index(view);
    m.digest.data = digest;
    m.digest.len = DIGEST_SIZE;
    m.term = s.term;
    m.leader = s.role == REPLICA_LEADER;
    m.wall_s = clock_wall_s(c->o.clock);
    m.last_index = s.last_index;
    m.has_policies = 1;
    m.policies = own_policies(c);
    m.has_audit_classes = 1;
    m.audit_classes = own_audit_classes(c);
    m.audit_blocks = own_audit_blocks(c);
    m.has_audit_blocks = m.audit_blocks != 0;
    m.service = own_service(c);
    m.has_service = m.service != 0;
    m.restarting = own_restarting(c);
    m.has_restarting = m.restarting != 0;
    m.repaired_s = repair_last_s();
    m.has_repaired_s = m.repaired_s != 0;
    m.has_stale_s = 1;
    m.stale_s = contact_stale_s(&c->log->contact, c->o.clock);
    rollback_sync_fill_status(c, &m);
    links_fill_status(c, &m);
    paths_fill_status(c, &m);
    if (only != NULL) {
        cluster_reply(only, FRAME_PEER_STATUS, 0, &m);
    } else {
        peer_send_all(c, FRAME_PEER_STATUS, &m);
    }
}

/* -- receiving a peer's status -- */

static void read_mark(struct peer *p, uint64_t index, ProtobufCBinaryData digest)
{
    if (digest.len == DIGEST_SIZE && index != 0 && p->mark_count < MARKS) {
        p->marks[p->mark_count].index = index;
        memcpy(p->marks[p->mark_count++].digest, digest.data, DIGEST_SIZE);
    }
}

static void read_marks(struct peer *p, const Ringkeep__PeerStatus *m)
{
    p->mark_count = 0;
    read_mark(p, m->applied_index, m->digest);
    for (size_t i = 0; i < m->n_marks; i++) {
        read_mark(p, m->marks[i]->index, m->marks[i]->digest);
    }
}

void status_heard(struct cluster *c, struct peer *p, const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (message_unpack_lenient(&ringkeep__peer_status__descriptor, f->payload, &arena, &message) !=
        ERR_OK) {
        return;
    }
    const Ringkeep__PeerStatus *m = message;
    if (m->digest.len != DIGEST_SIZE || m->member_id.len != ID_SIZE ||
        memcmp(m->member_id.data, p->row.member_id, ID_SIZE) != 0) {
        return;
    }
    p->heard = true;
    p->heard_ms = cluster_now_ms(c);
    p->authorized = m->authorized != 0;
    p->applied_index = m->applied_index;
    p->last_index = m->last_index;
    p->repaired_s = m->repaired_s;
    memcpy(p->digest, m->digest.data, DIGEST_SIZE);
    p->policies = m->policies;
    p->audit_classes = m->audit_classes;
    p->audit_blocks = m->audit_blocks;
    p->service = m->service;
    p->restarting = m->restarting;
    p->stale_s = m->has_stale_s ? m->stale_s : UINT64_MAX;
    p->wall_s = m->wall_s;
    rollback_sync_status(c, p, m);
    if (m->space > CLUSTER_SPACE_SHORT) {
        p->space = CLUSTER_SPACE_SHORT;
    } else {
        p->space = (enum cluster_space)m->space;
    }
    read_marks(p, m);
    turns_heard(p, m);
    links_heard(p, m);
    paths_heard(p, m);
    moving_heard(c, p);
    compare_heard(c);
    status_check_map(c);
}

void status_frame(struct guest *g, const struct frame *f)
{
    struct cluster *c = g->c;
    struct peer *p = peer_find(c, g->row.raft_id);
    if (p == NULL) {
        return;
    }
    p->arrived_ms = cluster_now_ms(c);
    status_heard(c, p, f);
    if (paths_is_cut(p)) {
        send_status(c, g->link);
    }
}

/* -- the member table -- */

static enum replica_vote vote_of(const struct replica_server *servers,
                                 unsigned count,
                                 uint64_t raft_id)
{
    for (unsigned i = 0; i < count; i++) {
        if (servers[i].raft_id == raft_id) {
            return servers[i].vote;
        }
    }
    return REPLICA_SPARE;
}

void status_read_store(const struct cluster *c, struct cluster_member *m)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(c->o.store, &view) == ERR_OK) {
        m->applied_index = store_view_index(view);
        store_view_digest(view, m->digest);
    }
}

static void fill_self(const struct cluster *c,
                      const struct replica_status *s,
                      struct cluster_member *m)
{
    m->self = true;
    m->alive = true;
    m->authorized = leadership_core_is_healthy(c);
    m->space = c->health->leadership.space;
    m->last_index = s->last_index;
    m->policies = own_policies(c);
    m->audit_classes = own_audit_classes(c);
    m->audit_blocks = own_audit_blocks(c);
    m->service = own_service(c);
    m->restarting = own_restarting(c);
    m->store = turns_own_store(c);
    m->damaged = m->store >= CLUSTER_STORE_UNUSABLE;
    m->stale_s = contact_stale_s(&c->log->contact, c->o.clock);
    status_read_store(c, m);
}

static void fill_peer(struct cluster *c, struct cluster_member *m)
{
    const struct peer *p = peer_find(c, m->raft_id);
    m->heard_ms_ago = UINT64_MAX;
    m->stale_s = UINT64_MAX;
    m->restarting = p != NULL ? p->restarting : 0;
    m->too_old = greet_is_too_old(p);
    if (p == NULL || !p->heard) {
        if (p != NULL && p->heard_ms != 0) { /* it reported earlier, but has disconnected */
            m->heard_ms_ago = cluster_now_ms(c) - p->heard_ms;
            m->service = p->service == SERVICE_STOPPING ? SERVICE_STOPPING : SERVICE_OK;
        }
        return;
    }
    m->heard_ms_ago = cluster_now_ms(c) - p->heard_ms;
    m->alive = m->heard_ms_ago < CLUSTER_ALIVE_MS;
    m->authorized = m->alive && p->authorized;
    m->applied_index = p->applied_index;
    m->last_index = p->last_index;
    memcpy(m->digest, p->digest, DIGEST_SIZE);
    m->policies = p->policies;
    m->audit_classes = p->audit_classes;
    m->audit_blocks = p->audit_blocks;
    m->service = p->service;
    m->repaired_s = p->repaired_s;
    m->stale_s = p->stale_s;
    m->space = p->space;
    if (m->rollback == REPLICA_ROLLBACK_NONE) {
        m->rollback = p->rollback;
        m->rollback_until = p->rollback_until;
    }
    m->store = p->store;
    m->damaged = p->damaged;
    m->differs = p->differs;
}

static unsigned list_members(struct cluster *c, struct cluster_member *out, unsigned capacity)
{
    struct replica_server servers[LIMIT_MEMBERS];
    struct replica_status s;
    unsigned count = 0;
    if (c->replica != NULL) {
        count = replica_servers(c->replica, servers, LIMIT_MEMBERS);
    }
    unsigned n = 0;
    cluster_raft_status(c, &s);
    for (; n < c->directory.count && n < capacity; n++) {
        const struct directory_row *row = &c->directory.row[n];
        struct cluster_member *m = &out[n];
        memset(m, 0, sizeof *m); /* digest_map also hashes the padding */
        m->raft_id = row->raft_id;
        memcpy(m->member_id, row->member_id, ID_SIZE);
        (void)snprintf(m->name, sizeof m->name, "%s", row->name);
        (void)snprintf(m->client_address, sizeof m->client_address, "%s", row->client_address);
        (void)snprintf(m->peer_address, sizeof m->peer_address, "%s", row->peer_address);
        m->vote = vote_of(servers, count, row->raft_id);
        m->non_voting = row->non_voting;
        m->leader = s.leader_id == row->raft_id;
        m->rollback = rollback_sync_quarantine(c, row->raft_id, &m->rollback_until);
        m->max_version = peer_max_version(c, row->raft_id);
        m->abilities = row->abilities;
        m->from_welcome = !c->directory.complete;
        m->listed_index = c->listed_index;
        if (row->raft_id == c->self.raft_id) {
            fill_self(c, &s, m);
        } else {
            fill_peer(c, m);
        }
        links_fill_member(c, m);
    }
    return n;
}

unsigned status_members(struct cluster *c, struct cluster_member *out, unsigned capacity)
{
    const unsigned n = list_members(c, out, capacity);
    for (unsigned i = 0; i < n; i++) {
        paths_fill_member(c, &out[i]);
        duplicates_fill_member(c, &out[i]);
    }
    return n;
}

/* -- the member map for clients -- */

/* Returns the index of the last change to an affinity group or a client's preference, or 0. */
static uint64_t affinity_index(struct cluster *c)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (query_cluster_now(c->o.store, &row) != ERR_OK) {
        return 0;
    }
    return row->affinity_index;
}

static void digest_map(struct cluster *c, uint8_t out[DIGEST_SIZE])
{
    struct cluster_member member[LIMIT_MEMBERS];
    struct bytes chunks[LIMIT_MEMBERS + 1];
    const uint64_t affinity = affinity_index(c);
    const unsigned n = list_members(c, member, LIMIT_MEMBERS);
    for (unsigned i = 0; i < n; i++) {
        struct cluster_member *m = &member[i];
        m->applied_index = 0;
        m->listed_index = 0;
        m->last_index = 0;
        m->heard_ms_ago = 0;
        m->policies = 0;
        m->audit_classes = 0;
        m->audit_blocks = 0;
        m->service = m->service == SERVICE_BEHIND;
        m->restarting = 0;
        m->stale_s = 0;
        m->rollback_until = 0;
        m->max_version = 0;
        m->store = CLUSTER_STORE_SOUND;
        m->too_old = false;
        memset(m->groups, 0, sizeof m->groups);
        m->damaged = m->differs = false; /* `authorized` and `alive` already reflect damage */
        memset(m->digest, 0, sizeof m->digest);
        chunks[i] = bytes_of(m, sizeof *m);
    }
    chunks[n] = bytes_of(&affinity, sizeof affinity);
    digest_sha256(chunks, n + 1, out);
}

void status_check_map(struct cluster *c)
{
    struct status *s = &c->health->status;
    uint8_t digest[DIGEST_SIZE];
    if (c->stopped || !c->started) {
        return;
    }
    digest_map(c, digest);
    if (memcmp(digest, s->map_digest, sizeof digest) == 0) {
        return;
    }
    memcpy(s->map_digest, digest, sizeof digest);
    /* The epoch follows the wall clock, so that the same change gets about the same number on
     * different members and across restarts. */
    const uint64_t now = clock_wall_s(c->o.clock);
    s->map_epoch = now > s->map_epoch ? now : s->map_epoch + 1;
    if (c->o.on_change != NULL) {
        c->o.on_change(c->o.arg);
    }
}

void status_tick(struct cluster *c, uint64_t now_ms)
{
    struct status *s = &c->health->status;
    const bool ok = offers_core(c);
    if (now_ms >= s->next_ms || ok != s->was_ok || own_service(c) != s->service) {
        s->service = own_service(c);
        s->was_ok = ok;
        s->next_ms = now_ms + STATUS_MS;
        send_status(c, NULL);
    }
    status_check_map(c);
}

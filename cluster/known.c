/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the cluster's non-blocking getters. Callers on another loop read the snapshot that the
 * cluster publishes at the end of each iteration (consensus_thread.h). If nothing has changed, a
 * read costs one atomic load. */
#include <string.h>

#include "cluster/log_damage.h"
#include "cluster/majority.h"
#include "cluster/consensus_thread.h"

#define REST_MS 20u /* interval between routine updates of known_rest */

/* -- identifying the calling thread -- */

static _Thread_local const struct cluster *thread_cluster; /* set only on a cluster's own thread */

void outside_enter(const struct cluster *c)
{
    thread_cluster = c;
}

bool outside_is_caller(const struct cluster *c)
{
    return c->outside != NULL && c->outside->running && thread_cluster != c;
}

/* -- publishing and reading snapshots -- */

static void collect_now(const struct cluster *c, struct known_now *n)
{
    const struct directory_row *own = directory_by_raft_id(&c->directory, c->self.raft_id);
    *n = (struct known_now){ 0 };
    n->member = c->phase == CLUSTER_MEMBER;
    n->divergence = c->health->compare.divergence;
    n->left = leadership_has_left(c);
    if (c->has_local_state) {
        memcpy(n->cluster_id, c->self.cluster_id, ID_SIZE);
        memcpy(n->recovery_epoch, c->self.recovery_epoch, ID_SIZE);
        memcpy(n->member_id, c->self.member_id, ID_SIZE);
    }
    cluster_raft_status(c, &n->replica);
    n->contact = c->log->contact;
    n->lease = c->log->leasing.lease;
    n->renewals = c->log->leasing.renewals;
    n->non_voting = own == NULL || own->non_voting;
}

static void collect_rest(struct cluster *c, struct known_rest *r)
{
    r->has_state = c->directory.complete;
    r->settled = membership_is_settled(c);
    r->version = c->directory.version;
    r->map_epoch = c->health->status.map_epoch;
    r->count = status_members(c, r->members, LIMIT_MEMBERS);
    transfer_status(c, &r->transfer);
    scrubbing_status(c, &r->scrub, &r->last_scrub);
    memcpy(r->log_damage, c->health->log_scrub.cause, LOG_CAUSE);
}

void known_publish(struct cluster *c, bool full)
{
    struct known *k = &c->outside->known;
    const uint64_t now_ms = cluster_now_ms(c);
    const bool rest = full || now_ms >= k->rest_ms + REST_MS;
    collect_now(c, &k->next_now);
    if (rest) {
        k->rest_ms = now_ms;
        collect_rest(c, &k->next_rest);
    }
    (void)pthread_mutex_lock(&k->lock);
    k->now = k->next_now;
    atomic_fetch_add(&k->now_number, 1u);
    if (rest) {
        k->rest = k->next_rest;
        atomic_fetch_add(&k->rest_number, 1u);
    }
    (void)pthread_mutex_unlock(&k->lock);
}

static void refresh_copy(struct known *k,
                         const _Atomic uint64_t *number,
                         uint64_t *seen_number,
                         const void *from,
                         void *seen,
                         size_t size)
{
    if (atomic_load(number) != *seen_number) {
        (void)pthread_mutex_lock(&k->lock);
        memcpy(seen, from, size);
        *seen_number = atomic_load(number);
        (void)pthread_mutex_unlock(&k->lock);
    }
}

const struct known_now *known_now(const struct cluster *c)
{
    static _Thread_local struct known_now own;
    if (!outside_is_caller(c)) {
        collect_now(c, &own);
        return &own;
    }
    struct known *k = &c->outside->known;
    refresh_copy(k, &k->now_number, &k->seen_now_number, &k->now, &k->seen_now, sizeof k->now);
    return &k->seen_now;
}

const struct known_rest *known_rest(const struct cluster *c)
{
    static _Thread_local struct known_rest own;
    if (!outside_is_caller(c)) {
        collect_rest((struct cluster *)(uintptr_t)c, &own);
        return &own;
    }
    struct known *k = &c->outside->known;
    refresh_copy(k, &k->rest_number, &k->seen_rest_number, &k->rest, &k->seen_rest, sizeof k->rest);
    return &k->seen_rest;
}

/* -- cluster.h: this member ---------------------------------------------------------------- */

void cluster_note_erasure(struct cluster *c, bool pending)
{
    if (pending) {
        c->erasures++;
    } else {
        c->erasures--;
    }
}

bool cluster_is_member(const struct cluster *c)
{
    return known_now(c)->member;
}

bool cluster_left(const struct cluster *c)
{
    return known_now(c)->left;
}

void cluster_self_row(struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row)
{
    cluster_describe(c, member_id, member_row);
}

void cluster_id(const struct cluster *c, uint8_t out[ID_SIZE])
{
    memcpy(out, known_now(c)->cluster_id, ID_SIZE);
}

void cluster_recovery_epoch(const struct cluster *c, uint8_t out[ID_SIZE])
{
    memcpy(out, known_now(c)->recovery_epoch, ID_SIZE);
}

void cluster_member_id(const struct cluster *c, uint8_t out[ID_SIZE])
{
    memcpy(out, known_now(c)->member_id, ID_SIZE);
}

void cluster_pause_joins(struct cluster *c, uint64_t until_ms)
{
    c->join->paused_until_ms = until_ms;
}

bool cluster_admits_member(const struct cluster *c)
{
    return c->join->donating;
}

static struct identity_dirs dirs_of(const struct cluster *c)
{
    return (struct identity_dirs){ store_dir(c->o.store), c->raft_dir };
}

bool cluster_needs_renewal(const struct cluster *c)
{
    return renew_is_due(dirs_of(c), known_now(c)->recovery_epoch);
}

enum err cluster_renewed(struct cluster *c)
{
    return renew_done(dirs_of(c));
}

void cluster_replica_status(const struct cluster *c, struct replica_status *out)
{
    *out = known_now(c)->replica;
}

void cluster_lease_status(const struct cluster *c, struct cluster_lease_state *out)
{
    const struct known_now *n = known_now(c);
    const uint64_t now_ms = clock_boot_ms(c->o.clock);
    *out = (struct cluster_lease_state){
        .left_ms = use_lease_holds(&n->lease, now_ms) ? n->lease.until_ms - now_ms : 0,
        .index = n->lease.index,
        .renewals = n->renewals,
    };
}

/* -- cluster.h: the replicated state -- */

bool cluster_has_state(const struct cluster *c)
{
    return known_rest(c)->has_state;
}

enum cluster_currency cluster_currency(const struct cluster *c)
{
    return contact_currency(&known_now(c)->contact, clock_boot_ms(c->o.clock));
}

bool cluster_lacks_majority(const struct cluster *c)
{
    const struct known_now *n = known_now(c);
    return !n->member || contact_lacks_majority(&n->contact, clock_boot_ms(c->o.clock));
}

bool cluster_is_starting(const struct cluster *c)
{
    return known_now(c)->contact.start_left_ms > 0;
}

unsigned cluster_current_for_ms(const struct cluster *c)
{
    return contact_current_for_ms(&known_now(c)->contact, clock_boot_ms(c->o.clock));
}

uint64_t cluster_stale_s(const struct cluster *c)
{
    return contact_stale_s(&known_now(c)->contact, c->o.clock);
}

bool cluster_is_confirmed(const struct cluster *c)
{
    return known_now(c)->contact.heard;
}

bool cluster_is_damaged(const struct cluster *c)
{
    return store_is_damaged(c->o.store) || atomic_load(&c->health->scrubbing.withheld) ||
           atomic_load(&c->health->compare.outvoted) != 0;
}

const char *cluster_log_damage(const struct cluster *c)
{
    return known_rest(c)->log_damage;
}

bool cluster_is_diverged(const struct cluster *c)
{
    return known_now(c)->divergence;
}

void cluster_scrub_status(const struct cluster *c, struct scrub *now, struct scrub *last)
{
    const struct known_rest *r = known_rest(c);
    *now = r->scrub;
    *last = r->last_scrub;
}

void cluster_transfer_status(const struct cluster *c, struct cluster_transfer *out)
{
    *out = known_rest(c)->transfer;
}

/* -- cluster.h: all members ---------------------------------------------------------------- */

/* Copies the published member table, but reads this member's index and digest from the store. */
unsigned cluster_members(const struct cluster *c, struct cluster_member *out, unsigned capacity)
{
    const struct known_rest *r = known_rest(c);
    const unsigned n = r->count < capacity ? r->count : capacity;
    memcpy(out, r->members, n * sizeof *out);
    for (unsigned i = 0; i < n; i++) {
        if (out[i].self) {
            status_read_store(c, &out[i]);
        }
    }
    return n;
}

bool cluster_members_settled(const struct cluster *c)
{
    return known_rest(c)->settled;
}

uint32_t cluster_version(const struct cluster *c)
{
    return known_rest(c)->version;
}

uint64_t cluster_map_epoch(const struct cluster *c)
{
    return known_rest(c)->map_epoch;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a running member gives up its damaged store (docs/internals/replication.md 34). It
 * announces a request, which each sound peer answers with an offer after it has reread its own
 * store. Members with a request go one at a time, lowest Raft id first. Loop thread.
 *
 * 1. It announces its damage, and waits until at least half of the voters answer, not counting
 *    itself.
 * 2. It waits while another member is replacing its store, or has a request and a lower Raft id.
 *    A member that falls silent keeps its turn for 30 s. After ten minutes the order is ignored,
 *    so that one failing repair cannot block the rest.
 * 3. It announces a numbered request. Each peer without known damage scrubs its store at full
 *    speed, and then either offers a copy for that number or announces its own damage.
 * 4. It restarts and fetches the state once it has an offer from a peer that has reached its
 *    index, and whose transfer port answers. The old store stays on disk until the new one is
 *    verified.
 *
 * A member whose digest differs from the majority's refuses clients during these steps. */
#include <sys/param.h>

#include "base/log.h"
#include "cluster/health/internal.h"
#include "cluster/limits.h"
#include "peer.pb-c.h"

enum cluster_store turns_own_store(const struct cluster *c)
{
    const struct scrubbing *s = &c->health->scrubbing;
    struct replica_status raft;
    cluster_raft_status(c, &raft);
    if (store_is_damaged(c->o.store)) {
        return CLUSTER_STORE_REPLACING;
    }
    if (raft.stuck_index != 0 || atomic_load(&s->withheld)) {
        return CLUSTER_STORE_UNUSABLE;
    }
    return scrub_found_damage(&s->last) ? CLUSTER_STORE_FLAWED : CLUSTER_STORE_SOUND;
}

static void announce(struct cluster *c)
{
    c->health->status.next_ms = 0;
}

/* -- the damaged member -- */

static bool could_be_source(const struct peer *p, uint64_t applied)
{
    return others_is_sound(p) && p->up && p->applied_index >= applied &&
           p->space != CLUSTER_SPACE_SHORT && !p->transfer_port.failed;
}

static bool can_ask(const struct cluster *c, uint64_t applied)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        if (could_be_source(c->peers[i], applied)) {
            return true;
        }
    }
    return false;
}

static const struct peer *find_offer(const struct cluster *c)
{
    const struct turns *t = &c->health->turns;
    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct peer *p = c->peers[i];
        if (p->turn.offer == t->request && could_be_source(p, t->index)) {
            return p;
        }
    }
    return NULL;
}

/* A peer that falls silent during its request is probably restarting for the repair. */
static bool goes_first(const struct peer *p)
{
    const bool replacing = p->store == CLUSTER_STORE_REPLACING;
    if (!peer_is_alive(p)) {
        return (replacing || p->turn.request != 0) &&
               cluster_is_recent(p->c, p->heard_ms, LIMIT_TURN_RESTART_MS);
    }
    return replacing || (p->turn.request != 0 && p->row.raft_id < p->c->self.raft_id);
}

static bool has_turn(struct cluster *c)
{
    struct turns *t = &c->health->turns;
    for (unsigned i = 0; i < c->peer_count; i++) {
        if (!goes_first(c->peers[i])) {
            continue;
        }
        if (t->queued_ms == 0) {
            t->queued_ms = cluster_now_ms(c);
            log_info("this member keeps its damaged store until %s has replaced its own",
                     c->peers[i]->row.name);
        }
        return !cluster_is_recent(c, t->queued_ms, LIMIT_TURN_MS);
    }
    t->queued_ms = 0;
    return true;
}

/* The number only has to differ from this member's earlier requests, also after a restart. */
static void ask(struct cluster *c)
{
    struct turns *t = &c->health->turns;
    struct cluster_member own = { 0 };
    struct rollback_claim claim;
    status_read_store(c, &own);
    replica_claim(c->replica, &claim);
    t->index = own.applied_index;
    t->asked_ms = cluster_now_ms(c);
    t->request = (claim.run + t->asked_ms) | 1u;
    announce(c);
}

bool turns_may_replace(struct cluster *c, uint64_t applied)
{
    struct turns *t = &c->health->turns;
    if (!can_ask(c, applied) || !has_turn(c)) {
        return false;
    }
    t->wanted = true;
    if (t->request == 0) {
        ask(c);
    }
    if (cluster_is_recent(c, t->asked_ms, LIMIT_TURN_NOTICE_MS)) {
        return false;
    }
    const struct peer *source = find_offer(c);
    if (source != NULL) {
        log_info("%s has verified its store, and offers a copy", source->row.name);
    }
    return source != NULL;
}

void turns_tick(struct cluster *c)
{
    struct turns *t = &c->health->turns;
    const enum cluster_store store = turns_own_store(c);
    if (store != t->announced || (!t->wanted && t->request != 0)) {
        announce(c);
    }
    if (!t->wanted) {
        t->request = 0;
    }
    if (store == CLUSTER_STORE_SOUND && !atomic_load(&c->health->compare.outvoted)) {
        t->queued_ms = 0;
    }
    t->announced = store;
    t->wanted = false;
}

/* -- the source -- */

bool turns_begin_check(struct cluster *c)
{
    bool asked = false;
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct peer_turn *t = &c->peers[i]->turn;
        t->checking = t->request;
        asked |= peer_is_alive(c->peers[i]) && t->request != 0 && t->request != t->checked;
    }
    return asked;
}

void turns_end_check(struct cluster *c)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        c->peers[i]->turn.checked = c->peers[i]->turn.checking;
    }
    announce(c);
}

/* -- the status message -- */

void turns_fill_status(struct cluster *c, void *status)
{
    static _Thread_local uint64_t offers[LIMIT_MEMBERS];
    Ringkeep__PeerStatus *m = status;
    m->has_store = m->has_damaged = 1;
    m->store = turns_own_store(c);
    m->damaged = m->store != CLUSTER_STORE_SOUND; /* release 1.0.0 reads it */
    m->repair_request = c->health->turns.request;
    m->has_repair_request = m->repair_request != 0;
    m->repair_offers = offers;
    for (unsigned i = 0; i < c->peer_count && !m->damaged; i++) {
        const struct peer_turn *t = &c->peers[i]->turn;
        if (t->request != 0 && t->checked == t->request) {
            offers[m->n_repair_offers++] = t->request;
        }
    }
}

void turns_heard(struct peer *p, const void *status)
{
    const Ringkeep__PeerStatus *m = status;
    p->store = (enum cluster_store)MIN(m->store, (uint32_t)CLUSTER_STORE_REPLACING);
    p->damaged = p->store >= CLUSTER_STORE_UNUSABLE;
    p->turn.request = m->repair_request;
    p->turn.offer = 0;
    for (size_t i = 0; i < m->n_repair_offers; i++) {
        if (m->repair_offers[i] == p->c->health->turns.request) {
            p->turn.offer = m->repair_offers[i];
        }
    }
}

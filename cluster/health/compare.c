/* SPDX-License-Identifier: Apache-2.0 */
/* Detects divergence: equal indexes must have equal digests (docs/internals/replication.md 22).
 * Members exchange their digests at the latest multiples of LIMIT_MARK_EVERY and at their current
 * index. If a majority of the voters agrees, a member that differs is damaged. It marks its store
 * and exits, and after the restart it does not apply, serve or lead until it has fetched another
 * member's state. If no majority agrees, all members report it and the leader refuses writes. Loop
 * thread. */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/repair.h"
#include "base/syserr.h"
#include "cluster/health/internal.h"
#include "cluster/limits.h"
#include "cluster/link/damage.h"
#include "keyring/store/directory.h"
#include "keyring/store/replace.h"

#define REPAIR_CHECK_MS 500u

/* The distinct digests that voters report for one index, and how many report each. */
struct tally {
    unsigned voters, count;
    struct opinion {
        const uint8_t *digest;
        unsigned voters;
    } opinion[LIMIT_MEMBERS];
};

/* -- comparing digests at one index -- */

/* Returns the peer's digest at this index, or NULL if it is unknown or the peer is damaged. */
static const uint8_t *digest_of(const struct peer *p, uint64_t index)
{
    if (p == NULL || !p->heard || p->damaged) {
        return NULL;
    }
    for (unsigned i = 0; i < p->mark_count; i++) {
        if (p->marks[i].index == index) {
            return p->marks[i].digest;
        }
    }
    return NULL;
}

static void count_one(struct tally *t, const uint8_t *digest)
{
    for (unsigned i = 0; i < t->count; i++) {
        if (memcmp(t->opinion[i].digest, digest, DIGEST_SIZE) == 0) {
            t->opinion[i].voters++;
            return;
        }
    }
    t->opinion[t->count++] = (struct opinion){ digest, 1 };
}

static void count_all(struct cluster *c, const struct store_mark *own, struct tally *t)
{
    struct replica_server server[LIMIT_MEMBERS];
    const unsigned n = replica_servers(c->replica, server, LIMIT_MEMBERS);
    *t = (struct tally){ 0 };
    for (unsigned i = 0; i < n; i++) {
        const bool self = server[i].raft_id == c->self.raft_id;
        const uint8_t *reported;
        if (self) {
            reported = own->digest;
        } else {
            reported = digest_of(peer_find(c, server[i].raft_id), own->index);
        }
        if (server[i].vote != REPLICA_VOTER) {
            continue;
        }
        t->voters++;
        if (reported != NULL) {
            count_one(t, reported);
        }
    }
}

static const uint8_t *majority_of(const struct tally *t)
{
    for (unsigned i = 0; i < t->count; i++) {
        if (t->opinion[i].voters * 2 > t->voters) {
            return t->opinion[i].digest;
        }
    }
    return NULL;
}

struct verdict {
    uint64_t own_at, divergence_at;  /* index where we differ, or no majority agrees; else 0 */
    uint64_t peer_at[LIMIT_MEMBERS]; /* index at which each of c->peers differs, or 0 */
};

static void evaluate(struct cluster *c, const struct store_mark *own, struct verdict *v)
{
    struct tally t;
    count_all(c, own, &t);
    const uint8_t *majority = majority_of(&t);
    if (majority == NULL) {
        if (t.count > 1) {
            v->divergence_at = own->index;
        }
        return;
    }
    if (memcmp(own->digest, majority, DIGEST_SIZE) != 0) {
        v->own_at = own->index;
    }
    for (unsigned i = 0; i < c->peer_count; i++) {
        const uint8_t *reported = digest_of(c->peers[i], own->index);
        if (reported != NULL && memcmp(reported, majority, DIGEST_SIZE) != 0) {
            v->peer_at[i] = own->index;
        }
    }
}

/* -- acting on the comparison -- */

static void stay_down(struct cluster *c, const char *why)
{
    char text[CLUSTER_TEXT];
    if (c->o.stay_down != NULL) {
        (void)snprintf(text, sizeof text, "%s; " STORE_DAMAGE_REMEDY, why);
        c->o.stay_down(c->o.arg, text);
    }
}

/* A member that lags receives a peer's state anyway, which may arrive before it acts on the damage.
 * The new state is verified, so only the hardware is still suspect. */
static void record_replaced(struct cluster *c, unsigned generation, bool again, const char *why)
{
    struct compare *k = &c->health->compare;
    if (k->recorded == generation) {
        return;
    }
    k->recorded = generation;
    const enum err e = store_directory_note_damage(store_dir(c->o.store), clock_wall_s(c->o.clock));
    if (e != ERR_OK) {
        log_warn("cannot record the time of the damage: %s", syserr_text(e));
    }
    repair_note(REPAIR_STORE, "%s", why);
    log_info("another member's state has already replaced the damaged one");
    if (again && others_suffice(c, OTHERS_REPLACE_STORE, 0)) {
        stay_down(c, why);
    }
}

void compare_give_up_state(struct cluster *c, unsigned generation, const char *why)
{
    char text[CLUSTER_TEXT];
    const uint64_t now_s = clock_wall_s(c->o.clock);
    const bool again = store_damage_is_recent(store_damaged_s(c->o.store), now_s);
    if (!store_pin(c->o.store, generation)) {
        record_replaced(c, generation, again, why);
        return;
    }
    const enum err e = store_mark_damaged(c->o.store, now_s, why);
    if (e != ERR_OK) {
        log_error("cannot mark the state as damaged: %s", syserr_text(e));
    }
    repair_note(REPAIR_STORE, "%s", why);
    if (e != ERR_OK || again) {
        stay_down(c, why);
    }
    (void)snprintf(text, sizeof text, "%s; it will restart and fetch another member's state", why);
    c->o.fatal(c->o.arg, text);
}

static void update_peers(struct cluster *c, const struct verdict *v)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct peer *p = c->peers[i];
        const bool differs = v->peer_at[i] != 0;
        if (differs && !p->differs) {
            log_error(
                "member %s: its state at index %llu differs from the majority's: it is damaged",
                p->row.name, (unsigned long long)v->peer_at[i]);
        }
        p->differs = differs;
    }
}

static void update_divergence(struct cluster *c, uint64_t index)
{
    struct compare *k = &c->health->compare;
    const uint64_t now_ms = cluster_now_ms(c);
    if (index == 0) {
        if (k->divergence) {
            log_info("the members' states agree again: writes resume");
            replica_refuse(c->replica, ERR_OK);
        }
        k->divergence = false;
        k->divergence_since_ms = 0;
        return;
    }
    if (k->divergence_since_ms == 0) {
        k->divergence_since_ms = now_ms; /* more reports may still form a majority */
    }
    if (!k->divergence && now_ms - k->divergence_since_ms >= LIMIT_DIVERGENCE_MS) {
        k->divergence = true;
        log_error(
            "the members' states have diverged at index %llu, and no majority agrees on one: "
            "writes are suspended; start the members that are down, or run ringkeep check on each",
            (unsigned long long)index);
        replica_refuse(c->replica, ERR_DOUBT);
    }
}

static void compare_all(struct cluster *c)
{
    struct compare *k = &c->health->compare;
    struct verdict v = { 0 };
    for (unsigned i = 0; i < k->own_count; i++) {
        evaluate(c, &k->own[i], &v);
    }
    for (unsigned i = 0; i < COMPARE_RECENT; i++) {
        if (k->recent[i].index != 0) {
            evaluate(c, &k->recent[i], &v);
        }
    }
    update_peers(c, &v);
    update_divergence(c, v.divergence_at);
    atomic_store(&k->outvoted, v.own_at);
}

static void follow_majority(struct cluster *c)
{
    struct compare *k = &c->health->compare;
    const uint64_t index = atomic_load(&k->outvoted);
    if (index == 0 || store_is_damaged(c->o.store)) {
        return;
    }
    if (k->generation != store_generation(c->o.store) ||
        (others_suffice(c, OTHERS_REPLACE_STORE, 0) && turns_may_replace(c, 0))) {
        char why[CLUSTER_TEXT];
        (void)snprintf(why, sizeof why, "its state at index %llu differs from the majority's",
                       (unsigned long long)index);
        compare_give_up_state(c, k->generation, why);
    }
}

/* -- collecting digests -- */

void compare_own(struct cluster *c, const struct store_view *v)
{
    struct compare *k = &c->health->compare;
    if (store_is_damaged(c->o.store)) {
        k->own_count = 0; /* these digests must not count, even after the repair */
        memset(k->recent, 0, sizeof k->recent);
        return;
    }
    if (k->generation != store_view_generation(v)) {
        k->generation = store_view_generation(v);
        atomic_store(&k->outvoted, 0);
        memset(k->recent, 0, sizeof k->recent);
    }
    struct store_mark now = { .index = store_view_index(v) };
    const unsigned last = (k->recent_at + COMPARE_RECENT - 1) % COMPARE_RECENT;
    store_view_digest(v, now.digest);
    k->own_count = store_view_marks(v, k->own);
    if (k->recent[last].index != now.index) {
        k->recent[k->recent_at] = now;
        k->recent_at = (k->recent_at + 1) % COMPARE_RECENT;
    }
}

void compare_heard(struct cluster *c)
{
    if (c->replica != NULL && !c->stopped && !store_is_damaged(c->o.store)) {
        compare_all(c);
    }
}

/* -- repairing a damaged state -- */

static const struct peer *find_source(struct cluster *c)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct compare *k = &c->health->compare;
        const struct peer *p = c->peers[(k->next_peer + i) % c->peer_count];
        if (p->up && others_is_sound(p)) {
            k->next_peer += i + 1;
            return p;
        }
    }
    return NULL;
}

void compare_tick(struct cluster *c, uint64_t now_ms)
{
    follow_majority(c);
    if (!store_is_damaged(c->o.store) || now_ms < c->health->compare.next_ms) {
        return;
    }
    c->health->compare.next_ms = now_ms + REPAIR_CHECK_MS;
    const struct peer *p = find_source(c);
    enum err e = ERR_BUSY;
    if (p != NULL) {
        e = replica_repair(c->replica, p->row.raft_id, c->self.cluster_id);
    }
    if (e != ERR_OK && e != ERR_BUSY) {
        log_warn("the damaged state cannot be replaced: %s", syserr_text(e));
    }
}

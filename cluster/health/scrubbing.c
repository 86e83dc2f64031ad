/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies the store: completely at startup, and then one chunk every LIMIT_SCRUB_MS on the applier
 * thread (keyring/store/scrub.h). After a read has met damage, a pass runs without pauses. Damage
 * is logged and shown in the status, and stops this member when its turn has come (turns.c).
 * Loop thread, except for read_chunk. */
#include <stdio.h>

#include "base/log.h"
#include "cluster/health/internal.h"
#include "cluster/limits.h"
#include "cluster/link/damage.h"
#include "keyring/store/replace.h"

static void read_chunk(void *arg, struct store_txn *open)
{
    struct cluster *c = arg;
    struct scrubbing *s = &c->health->scrubbing;
    if (s->restart) {
        scrub_restart(c->o.store);
        s->restart = false;
    }
    scrub_chunk(c->o.store, open, LIMIT_SCRUB_CHUNK, &s->now, &s->ended);
    s->now_generation = store_generation(c->o.store);
}

static void log_damaged_rows(const struct scrub *g)
{
    char text[2 * STORE_KEY_MAX + 32];
    for (unsigned i = 0; i < g->damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&g->row[i], text, sizeof text);
        log_error("damaged row in the store: %s", text);
    }
    if (g->error != ERR_OK && g->at.table < STORE_TABLES) {
        scrub_row_text(&g->at, text, sizeof text);
        log_error("the store cannot be read after this row: %s", text);
    }
}

/* Whether no other member can have a copy of the state. Raft's configuration counts too, because
 * the damage may hide the members' rows. After a recovery the rows of the lost members remain, but
 * this member is the only voter, and has heard from none of them in its epoch. */
static bool is_alone(struct cluster *c)
{
    struct replica_server server[LIMIT_MEMBERS];
    struct replica_status raft;
    const unsigned n = replica_servers(c->replica, server, LIMIT_MEMBERS);
    if (c->peer_count == 0 && n <= 1) {
        return true;
    }
    for (unsigned i = 0; i < n; i++) {
        if (server[i].raft_id != c->self.raft_id && server[i].vote == REPLICA_VOTER) {
            return false;
        }
    }
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct rollback_claim heard;
        if (replica_known(c->replica, c->peers[i]->row.raft_id, &heard)) {
            return false;
        }
    }
    cluster_raft_status(c, &raft);
    return raft.role == REPLICA_LEADER;
}

static bool is_sound(const struct peer *p)
{
    return others_is_sound(p) && p->authorized;
}

/* A damaged member row can keep a healthy peer out of reach forever. A member that started damaged
 * therefore settles for the leader alone in the end, unless it would then have to stay down. Only
 * the leader is certain to reach this member's index without its vote. */
static bool has_waited_enough(struct cluster *c, uint64_t leader_id)
{
    return scrub_reads_are_unchecked(c->o.store) && is_sound(peer_find(c, leader_id)) &&
           cluster_now_ms(c) - c->health->scrubbing.started_ms >= LIMIT_SCRUB_QUORUM_MS &&
           !store_damage_is_recent(store_damaged_s(c->o.store), clock_wall_s(c->o.clock));
}

/* A pass counts only the rows that it can read and that are malformed, which may be none. */
static void describe(const struct scrub *g, char out[CLUSTER_TEXT])
{
    char rows[64] = "its state is damaged";
    if (g->damaged > 0) {
        (void)snprintf(rows, sizeof rows, "%llu rows of its state are damaged",
                       (unsigned long long)g->damaged);
    }
    (void)snprintf(out, CLUSTER_TEXT, "%s%s%s", rows,
                   g->differs ? ", the digest of the rows does not match the stored digest" : "",
                   g->error != ERR_OK ? ", pages cannot be read" : "");
}

/* Exits if the last pass found damage. Retried at each tick until this member has its turn. */
static void evaluate(struct cluster *c)
{
    struct scrubbing *s = &c->health->scrubbing;
    const struct scrub *g = &s->last;
    char why[CLUSTER_TEXT];
    struct replica_status raft;
    if (!scrub_found_damage(g) || store_is_damaged(c->o.store)) {
        return;
    }
    const bool first = s->reported != g->passes;
    s->reported = g->passes;
    if (first) {
        log_damaged_rows(g);
    }
    describe(g, why);
    if (s->last_generation != store_generation(c->o.store)) {
        compare_give_up_state(c, s->last_generation, why);
        s->last = (struct scrub){ .passes = g->passes };
        s->next_ms = 0;
        return;
    }
    cluster_raft_status(c, &raft);
    if (raft.stuck_index != 0) {
        return;
    }
    if ((others_suffice(c, OTHERS_REPLACE_STORE, 0) || has_waited_enough(c, raft.leader_id)) &&
        turns_may_replace(c, 0)) {
        compare_give_up_state(c, s->last_generation, why);
        return;
    }
    if (!first) {
        return;
    }
    if (!is_alone(c) && scrub_reads_are_unchecked(c->o.store)) {
        log_error("%s; it refuses clients until it has another member's state: start the others, "
                  "or restore a backup",
                  why);
        return;
    }
    if (!is_alone(c)) {
        log_error(
            "%s; it keeps serving until the others can spare it and offer a sound copy, but sends "
            "clients to a sound member where it may be wrong",
            why);
        return;
    }
    log_error("%s; it has no other member to fetch a state from, and keeps serving what it can "
              "read: restore the latest backup",
              why);
    scrub_accept_damage(c->o.store);
}

/* Handles a command that hit a damaged row. The state is discarded only if a sound peer has applied
 * that command. Otherwise the command may be at fault, and all would discard theirs. */
static void evaluate_stuck(struct cluster *c)
{
    char why[CLUSTER_TEXT];
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (s.stuck_index == 0 || store_is_damaged(c->o.store)) {
        return;
    }
    (void)snprintf(why, sizeof why, "the command at index %llu read a damaged row of its state",
                   (unsigned long long)s.stuck_index);
    if (others_suffice(c, OTHERS_REPLACE_STORE, 0) && turns_may_replace(c, s.stuck_index)) {
        compare_give_up_state(c, store_generation(c->o.store), why);
    }
}

/* A store that was already damaged at startup has no fingerprints, so any answer may be wrong.
 * Silence does not show that the others are down, so only a member that is alone serves. */
static void update_withheld(struct cluster *c)
{
    atomic_store(&c->health->scrubbing.withheld,
                 scrub_reads_are_unchecked(c->o.store) && !is_alone(c));
}

static void read_next(struct cluster *c, uint64_t now_ms);

static void on_read(void *arg)
{
    struct cluster *c = arg;
    struct scrubbing *s = &c->health->scrubbing;
    const uint64_t now_ms = cluster_now_ms(c);
    s->busy = false;
    if (s->ended) {
        s->last = s->now;
        s->last_generation = s->now_generation;
        s->next_ms = now_ms + (uint64_t)LIMIT_SCRUB_PAUSE_S * 1000;
        if (s->requested) {
            s->requested_ms = now_ms + LIMIT_TURN_CHECK_MS;
        } else if (s->urgent) {
            s->urgent_ms = now_ms + LIMIT_SCRUB_URGENT_MS;
        }
        if (s->requested && !c->stopped && s->last.error == ERR_OK &&
            !scrub_found_damage(&s->last)) {
            turns_end_check(c);
        }
        s->urgent = s->requested = false;
    }
    if (!c->stopped && s->ended) {
        evaluate(c);
    } else if (!c->stopped && s->urgent) {
        read_next(c, now_ms);
    }
    cluster_release(c);
}

static void read_next(struct cluster *c, uint64_t now_ms)
{
    struct scrubbing *s = &c->health->scrubbing;
    cluster_hold(c);
    s->busy = true;
    s->next_ms = now_ms + LIMIT_SCRUB_MS;
    if (replica_visit(c->replica, read_chunk, on_read, c) != ERR_OK) {
        s->busy = false;
        cluster_release(c);
    }
}

/* Starts a new pass, since the current one may have passed the row before it was damaged. */
static void follow_suspicion(struct cluster *c, uint64_t now_ms)
{
    struct scrubbing *s = &c->health->scrubbing;
    const unsigned suspicions = scrub_suspicions(c->o.store);
    if (suspicions == s->suspicions || s->urgent || now_ms < s->urgent_ms ||
        scrub_found_damage(&s->last)) {
        return;
    }
    log_warn("a read of the store met damage and was refused: scrubbing the store now");
    s->suspicions = suspicions;
    s->urgent = s->restart = true;
}

/* The last pass may be minutes old, which is too old for a peer to give up its store. */
static void follow_requests(struct cluster *c, uint64_t now_ms)
{
    struct scrubbing *s = &c->health->scrubbing;
    if (!s->urgent && now_ms >= s->requested_ms && turns_own_store(c) == CLUSTER_STORE_SOUND &&
        turns_begin_check(c)) {
        log_info("a damaged member needs a copy of the store: scrubbing the store now");
        s->urgent = s->restart = s->requested = true;
    }
}

enum err scrubbing_start(struct cluster *c)
{
    struct scrubbing *s = &c->health->scrubbing;
    struct scrub first;
    if (store_is_damaged(c->o.store)) {
        return ERR_OK;
    }
    TRY(scrub_first(c->o.store, &first));
    s->started_ms = cluster_now_ms(c);
    if (first.rows > 0 || scrub_found_damage(&first)) {
        s->last = first;
        s->last_generation = store_generation(c->o.store);
        s->next_ms = s->started_ms + (uint64_t)LIMIT_SCRUB_PAUSE_S * 1000;
    }
    atomic_store(&s->withheld, c->has_local_state && scrub_found_damage(&first));
    return ERR_OK;
}

void scrubbing_tick(struct cluster *c, uint64_t now_ms)
{
    struct scrubbing *s = &c->health->scrubbing;
    const bool soon = c->health->compare.divergence_since_ms != 0; /* diverged: do not pause */
    evaluate(c);
    evaluate_stuck(c);
    update_withheld(c);
    if (store_is_damaged(c->o.store)) {
        s->suspicions = scrub_suspicions(c->o.store); /* they do not concern the next state */
        return;
    }
    if (s->busy) {
        return;
    }
    follow_suspicion(c, now_ms);
    follow_requests(c, now_ms);
    if (now_ms >= s->next_ms || soon || s->urgent) {
        read_next(c, now_ms);
    }
}

void scrubbing_status(const struct cluster *c, struct scrub *now, struct scrub *last)
{
    static const struct scrub in_progress = { .in_progress = true };
    const struct scrubbing *s = &c->health->scrubbing;
    *now = s->busy ? in_progress : s->now;
    *last = s->last;
}

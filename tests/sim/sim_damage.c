/* SPDX-License-Identifier: Apache-2.0 */
/* Damages the log, the term and vote, raft/past or the store of a stopped member, and runs the
 * product's verdict at every start (docs/internals/replication.md 27). This file stands in only for
 * the code that reads and moves files: log_check.c and log_repair.c.
 *
 * Damage often follows a phase in which commits depend on the victim, and is followed by the
 * leader's death. It also strikes members that are being repaired. */
#include "raft-glue/limits.h"
#include "raft-glue/snapshot_floor.h"
#include "tests/sim/sim.h"

#include <stdio.h>
#include <string.h>

#include "cluster/link/internal.h"

enum place { SEGMENT, TAIL, VOTE, VOTE_AND_PAST, PAST, DIRECTORY, ROWS, STORE, EVERYTHING, PLACES };

enum { LAG_MS = 4000, FETCH_EVERY_MS = 500 };

static struct {
    bool going;                /* it is damaged before its next start */
    bool store_lost;           /* its store must be marked as damaged once it is open */
    uint64_t fetch_at;         /* virtual time of the next attempt to replace the store */
    unsigned turn;             /* selects the source of that attempt */
    struct rollback_point had; /* the furthest that its log reached before any damage */
} state[SIM_SLOTS];

static bool exceeded; /* some damage has left no sound majority */

bool sim_damage_on(void)
{
    return (sim.mix >> FAULT_DAMAGE & 1u) != 0;
}

void sim_damage_create(struct sim_member *m)
{
    memset(&state[m->slot], 0, sizeof state[m->slot]);
    memset(m->disk.votes, 0, sizeof m->disk.votes);
    m->disk.repairing = false;
}

/* -- damage -- */

static void drop_log(struct sim_disk *d)
{
    d->first = 1;
    d->last = d->snapshot.index = d->snapshot.term = 0;
    d->corrupt = false;
}

static void drop_past(struct sim_member *m)
{
    m->rollback.kept = (struct sim_rollback_file){ .number = m->rollback.wrote };
}

static void drop_directory(struct sim_member *m)
{
    drop_log(&m->disk);
    drop_past(m);
    memset(m->disk.votes, 0, sizeof m->disk.votes);
    m->disk.repairing = false;
}

/* Flips a bit of one file, deletes it, or puts back its previous version. */
static void damage_vote(struct sim_disk *d)
{
    const unsigned which = (unsigned)sim_random_between(0, 1);
    struct log_vote_file *f = &d->votes[which];
    const uint64_t bit = (uint64_t)1 << sim_random_between(0, sim_with_probability(500) ? 3 : 63);
    switch (sim_random_between(0, 5)) {
        case 0: f->value.term ^= bit; break;
        case 1: f->value.vote ^= bit; break;
        case 2: f->version ^= bit; break;
        case 3: *f = (struct log_vote_file){ .state = LOG_VOTE_MALFORMED }; break;
        case 4: *f = (struct log_vote_file){ .state = LOG_VOTE_ABSENT }; break;
        default: *f = (struct log_vote_file){ LOG_VOTE_READ, 1 + which, { 1, 0 } }; break;
    }
}

/* Cuts the log below the store's index. sim_rollback.c simulates losses above it. */
static void cut_tail(struct sim_member *m)
{
    struct sim_disk *d = &m->disk;
    const uint64_t floor = d->first > d->snapshot.index ? d->first : d->snapshot.index;
    if (m->harmed || m->committed <= floor || d->last < m->committed || m->copied >= m->committed) {
        d->corrupt = true;
    } else {
        d->last = sim_random_between(floor, m->committed - 1);
    }
}

static void damage(struct sim_member *m, enum place place)
{
    if (place == SEGMENT) {
        m->disk.corrupt = true;
    } else if (place == TAIL) {
        cut_tail(m);
    } else if (place == VOTE) {
        damage_vote(&m->disk);
    } else if (place == VOTE_AND_PAST) {
        memset(m->disk.votes, 0, sizeof m->disk.votes);
        drop_past(m);
    } else if (place == PAST) {
        drop_past(m);
    } else if (place == DIRECTORY || place == EVERYTHING) {
        drop_directory(m);
    }
    if (place == STORE || place == EVERYTHING) {
        sim_store_empty(m);
    }
    if (place >= ROWS) {
        state[m->slot].store_lost = true;
    }
}

static bool may_damage(const struct sim_member *m)
{
    return sim_nemesis_may_lose(m) || sim_strikes(FAULT_DAMAGE_MORE, 500);
}

void sim_damage_return(struct sim_member *m)
{
    const bool going = state[m->slot].going;
    state[m->slot].going = false;
    /* A member with an empty store and no directory cannot tell that it is not new. */
    if (!going || m->up || sim.healed || !m->exists || m->refused || m->rollback.unreported ||
        (m->committed == 0 && !m->harmed) || !may_damage(m)) {
        return;
    }
    const enum place place = (enum place)sim_random_between(0, PLACES - 1);
    struct sim_member *leader = sim_member_leader();
    exceeded = exceeded || !sim_nemesis_may_lose(m);
    sim_trace("m%u is damaged in place %d", m->slot, (int)place);
    sim_count(FAULT_DAMAGE);
    if (m->disk.last != 0 && rollback_before(state[m->slot].had, sim_disk_end(&m->disk))) {
        state[m->slot].had = sim_disk_end(&m->disk);
    }
    damage(m, place);
    m->harmed = true;
    if (leader != NULL && sim_with_probability(400)) {
        sim_member_crash(leader);
    }
}

/* -- scheduling damage -- */

static void on_fall(struct sim_member *none, void *arg)
{
    struct sim_member *m = arg;
    (void)none;
    if (m->exists && m->up && !sim.healed) {
        state[m->slot].going = sim_with_probability(m->harmed ? 500 : 1000);
        sim_member_crash(m);
    }
}

void sim_damage_hurt(struct sim_member *v)
{
    if (!sim_damage_on() || !sim_with_probability(250)) {
        return;
    }
    if (sim_nemesis_may_lose(v) && sim_with_probability(600)) {
        sim_rollback_hold_back(v, LAG_MS);
    }
    const uint64_t first_ms = sim_random_between(100, 1500);
    sim_after(first_ms * SIM_MS, 'i', NULL, on_fall, v);
    if (sim_with_probability(400)) { /* again, probably during the repair */
        sim_after((first_ms + sim_random_between(100, 2500)) * SIM_MS, 'i', NULL, on_fall, v);
    }
}

/* -- a start -- */

static void read_facts(const struct sim_member *m, struct log_facts *facts)
{
    const struct sim_disk *d = &m->disk;
    *facts = (struct log_facts){ .repairing = d->repairing };
    memcpy(facts->vote, d->votes, sizeof d->votes);
    if (d->corrupt) {
        (void)snprintf(facts->damage, sizeof facts->damage, "a batch does not match its checksum");
    } else if (d->last != 0) {
        facts->end = sim_disk_end(d);
    }
}

static void read_store(const struct sim_member *m, struct log_witnesses *w)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(m->store, &view) != ERR_OK) {
        sim_violation("m%u: the store cannot be read", m->slot);
    }
    w->store_index = store_view_index(view);
    w->store_logged = store_view_logged(view);
    w->store_damaged = store_is_damaged(m->store);
}

static void mark_store(const struct sim_member *m)
{
    if (store_mark_damaged(m->store, 1, "simulated") != ERR_OK) {
        sim_violation("m%u: the store cannot be marked", m->slot);
    }
}

/* Follows the steps of log_repair, with a possible crash between them. */
static void repair(struct sim_member *m, const struct log_verdict *v, bool store_behind)
{
    struct sim_disk *d = &m->disk;
    d->repairing = d->repairing || v->rejoins;
    sim_death_point();
    if (v->vote != LOG_VOTE_SOUND) {
        memset(d->votes, 0, sizeof d->votes);
        for (unsigned file = 0; file < 2 && v->value.term != 0; file++) {
            sim_death_point();
            sim_disk_vote(d, v->value.term, v->value.vote);
        }
    }
    d->term = v->value.term;
    d->vote = v->value.vote;
    sim_death_point();
    if (v->log_lost) {
        drop_log(d);
    }
    if (store_behind) {
        mark_store(m);
    }
    sim_death_point();
}

bool sim_damage_examine(struct sim_member *m)
{
    struct rollback past = { 0 };
    struct log_facts facts;
    struct log_witnesses w = { .members = sim.members };
    struct log_verdict v;
    if (state[m->slot].store_lost) {
        state[m->slot].store_lost = false;
        mark_store(m);
    }
    if (rollback_decode(bytes_of(m->rollback.kept.data, m->rollback.kept.size), &past) == ERR_OK) {
        w.self = rollback_find(&past, m->raft_id);
    }
    read_facts(m, &facts);
    read_store(m, &w);
    log_verdict(&facts, &w, &v);
    const bool store_behind = !v.log_lost && !w.store_damaged &&
                              store_is_behind_snapshot(w.store_index, sim_snapshot_needs(m));
    if (v.rejoins || v.vote != LOG_VOTE_SOUND || store_behind) {
        sim_trace("finds: %s; %s%s", v.log_cause, v.vote_cause, v.rejoins ? "; rejoins" : "");
        if (!m->harmed && !m->rollback.back) {
            sim_violation("m%u, unharmed, finds damage: %s; %s", m->slot, v.log_cause,
                          v.vote_cause);
        }
        m->harmed = true;
    }
    repair(m, &v, store_behind);
    return v.rejoins;
}

/* -- the repair -- */

static bool is_behind(const struct sim_member *m)
{
    struct rollback_point until;
    return replica_rollback(m->replica, m->raft_id, &until) == REPLICA_ROLLBACK_BEHIND;
}

bool sim_damage_is_repaired(const struct sim_member *m)
{
    return !m->harmed && !m->disk.repairing;
}

/* As in cluster/health/compare.c, tries each sound peer in turn. */
static void replace_store(struct sim_member *m)
{
    for (unsigned i = 0; i < SIM_SLOTS && sim.now >= state[m->slot].fetch_at; i++) {
        struct sim_member *x = &sim.member[state[m->slot].turn++ % SIM_SLOTS];
        const bool linked = x != m && x->up && x->committed != 0 && sim_cluster_admits(m, x);
        if (linked && !store_is_damaged(x->store)) {
            state[m->slot].fetch_at = sim.now + FETCH_EVERY_MS * SIM_MS;
            (void)!replica_repair(m->replica, x->raft_id, sim_cluster(m)->self.cluster_id);
        }
    }
}

void sim_damage_tick(struct sim_member *m)
{
    const bool held = store_is_damaged(m->store);
    const bool behind = is_behind(m);
    if (held) {
        replace_store(m);
    }
    m->disk.repairing = m->disk.repairing && behind;
    /* The simulator does not take the member's word that it has caught up. */
    const bool lacks = rollback_before(sim_disk_end(&m->disk), state[m->slot].had);
    m->harmed = (m->harmed && (held || lacks)) || (behind && (m->harmed || m->rollback.back));
}

bool sim_damage_excuses(void)
{
    bool has_log = false; /* without any, there is no configuration whose majority could count */
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        has_log = has_log || (sim.member[i].exists && sim.member[i].disk.last != 0);
    }
    if (!exceeded || (has_log && sim_nemesis_may_lose(NULL))) {
        return false;
    }
    sim_count(FAULT_DAMAGE_MORE);
    return true;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates disk rollback (docs/internals/replication.md 12), in seeds that have this fault.
 * Provides full disk images, the file that records what is known about other members, and the
 * exchange of cluster/link/rollback_sync.c: in the initial hello, then once per second.
 *
 * A disk is rolled back only where rule 12 makes a guarantee: a majority of every configuration in
 * use was not rolled back, some member has a durable record of what was lost, and the returning
 * member meets such a member first. */
#include "raft-glue/limits.h"
#include "tests/sim/sim.h"

#include <string.h>

enum { IMAGES = 3, AWAY_MS = 2000, LAG_MS = 6000 };

struct image { /* a copy of a member's entire disk */
    uint64_t term, vote, first, last, copied;
    struct log_vote_file votes[2];
    bool repairing;
    struct sim_snapshot snapshot;
    struct sim_entry *entries;
    struct sim_image store;
    struct sim_rollback_file rollback;
};

static struct {
    struct image at[IMAGES];
    unsigned taken;
} images[SIM_SLOTS];

/* greeted[a][b] is the run number of b when it last exchanged hellos with a. */
static unsigned greeted[SIM_SLOTS][SIM_SLOTS];
static bool asked[SIM_SLOTS][SIM_SLOTS]; /* a hello is under way */

bool sim_rollback_on(void)
{
    return (sim.mix >> FAULT_OLD_IMAGE & 1u) != 0;
}

/* The exchange takes time, so only seeds that need it have it. Half of the seeds with damage go
 * without, since a repair must be safe even if no other member remembers anything. */
static bool gossips(void)
{
    return sim_rollback_on() || (sim_damage_on() && sim.seed % 2 == 0);
}

/* -- the rollback detection file -- */

static void on_kept(struct sim_member *m, void *arg)
{
    const struct sim_rollback_file *f = arg;
    m->rollback.kept = f->number > m->rollback.kept.number ? *f : m->rollback.kept;
}

void sim_rollback_keep(void *arg, struct bytes rollback, bool now)
{
    struct sim_member *m = arg;
    struct sim_rollback_file f = { .number = ++m->rollback.wrote, .size = rollback.size };
    memcpy(f.data, rollback.data, rollback.size);
    if (now) {
        m->rollback.kept = f;
        return;
    }
    struct sim_rollback_file *late = sim_alloc(sizeof(*late));
    *late = f;
    sim_after(sim_random_between(100, 8000), 'p', m, on_kept, late);
}

/* -- which members can detect a rollback -- */

static struct rollback_claim claim_of(const struct sim_disk *d)
{
    return (struct rollback_claim){ .term = d->term, .vote = d->vote, .stored = sim_disk_end(d) };
}

static bool covers(const struct rollback_claim *highest, const struct rollback_claim *lost)
{
    const bool vote = highest->term > lost->term || lost->vote == 0 || highest->vote == lost->vote;
    return !rollback_before(highest->stored, lost->stored) && highest->term >= lost->term && vote;
}

static bool knows(struct rollback *p, const struct sim_member *m)
{
    const struct rollback_row *row = rollback_find(p, m->raft_id);
    return row != NULL && covers(&row->highest, &m->rollback.lost);
}

static bool has_kept(const struct sim_member *x, const struct sim_member *m)
{
    struct rollback p;
    return x->rollback.kept.size > 0 &&
           rollback_decode(bytes_of(x->rollback.kept.data, x->rollback.kept.size), &p) == ERR_OK &&
           knows(&p, m);
}

/* A rolled-back member is intact once it knows of its loss and has its log again, in a later
 * term. */
bool sim_rollback_is_intact(const struct sim_member *m)
{
    const struct rollback_claim now = claim_of(&m->disk);
    return !m->rollback.back || (!rollback_before(now.stored, m->rollback.lost.stored) &&
                                 now.term > m->rollback.lost.term && !m->rollback.unreported &&
                                 sim_damage_is_repaired(m));
}

/* Returns what a rollback would make m forget, including what it still lacks from an earlier
 * one. */
static struct rollback_claim loss_of(const struct sim_member *m)
{
    struct rollback_claim lost = claim_of(&m->disk);
    const struct rollback_claim *before = &m->rollback.lost;
    if (sim_rollback_is_intact(m)) {
        return lost;
    }
    lost.stored = rollback_before(lost.stored, before->stored) ? before->stored : lost.stored;
    if (before->term > lost.term || (before->term == lost.term && lost.vote == 0)) {
        lost.term = before->term;
        lost.vote = before->vote;
    }
    return lost;
}

static bool somebody_knows(const struct sim_member *m)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        const struct sim_member *x = &sim.member[i];
        if (x != m && x->exists && !x->refused && !x->harmed && !x->leaving && has_kept(x, m)) {
            return true;
        }
    }
    return false;
}

/* -- rolling a disk back -- */

static void take_image(struct sim_member *m)
{
    const struct sim_disk *d = &m->disk;
    struct image *i = &images[m->slot].at[images[m->slot].taken++ % IMAGES];
    const size_t count = (size_t)(d->last + 1 - d->first);
    i->term = d->term;
    i->vote = d->vote;
    memcpy(i->votes, d->votes, sizeof d->votes);
    i->repairing = d->repairing;
    i->first = d->first;
    i->last = d->last;
    i->copied = m->copied;
    i->snapshot = d->snapshot;
    i->rollback = m->rollback.kept;
    i->entries = sim_alloc((count + 1) * sizeof(*i->entries));
    memcpy(i->entries, &d->entries[d->first], count * sizeof(*i->entries));
    sim_store_read(m, &i->store);
}

static void on_image(struct sim_member *none, void *arg)
{
    struct sim_member *m = &sim.member[sim_random_between(0, SIM_SLOTS - 1)];
    (void)none;
    (void)arg;
    if (m->exists && m->up && !m->harmed) {
        take_image(m);
    }
    if (!sim.healed) {
        sim_after(sim_random_between(100, 800) * SIM_MS, 'i', NULL, on_image, NULL);
    }
}

static bool put_back_image(struct sim_member *m)
{
    struct sim_disk *d = &m->disk;
    const unsigned taken = images[m->slot].taken;
    if (taken == 0) {
        return false;
    }
    const unsigned which = (unsigned)sim_random_between(1, taken < IMAGES ? taken : IMAGES);
    const struct image *i = &images[m->slot].at[(taken - which) % IMAGES];
    d->term = i->term;
    d->vote = i->vote;
    memcpy(d->votes, i->votes, sizeof d->votes);
    d->repairing = i->repairing;
    d->first = i->first;
    d->last = i->last;
    d->snapshot = i->snapshot;
    memcpy(&d->entries[d->first], i->entries,
           (size_t)(d->last + 1 - d->first) * sizeof(*i->entries));
    m->rollback.kept = i->rollback;
    m->rollback.kept.number = m->rollback.wrote;
    m->copied = i->copied;
    sim_store_write(m, &i->store);
    m->image_count = m->image_have = 0;
    sim_count(FAULT_OLD_IMAGE);
    return true;
}

/* Truncates the log above the store's index, a loss that only rollback detection can notice. */
static bool lose_tail(struct sim_member *m)
{
    struct sim_disk *d = &m->disk;
    uint64_t min_index = d->first > m->committed ? d->first : m->committed;
    min_index = min_index > d->snapshot.index ? min_index : d->snapshot.index;
    if (min_index >= d->last) {
        return false;
    }
    d->last = sim_random_between(min_index, d->last - 1);
    sim_count(FAULT_LOST_END);
    return true;
}

static bool roll_back_disk(struct sim_member *m)
{
    const bool tail = (sim.mix >> FAULT_LOST_END & 1u) != 0 && sim_with_probability(400);
    const struct sim_rollback_state was = m->rollback;
    m->rollback.lost = loss_of(m);
    if (!sim_nemesis_may_lose(m) || m->harmed || !somebody_knows(m) ||
        !((tail && lose_tail(m)) || put_back_image(m))) {
        m->rollback.lost = was.lost;
        return false;
    }
    m->rollback.back = true;
    m->rollback.unreported = !has_kept(m, m);
    sim_trace("m%u goes back: log to %llu, term %llu; it had (%llu, %llu), term %llu", m->slot,
              (unsigned long long)m->disk.last, (unsigned long long)m->disk.term,
              (unsigned long long)m->rollback.lost.stored.term,
              (unsigned long long)m->rollback.lost.stored.index,
              (unsigned long long)m->rollback.lost.term);
    return true;
}

/* -- scheduling rollbacks -- */

static void catch_up(void)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        if (m->up && m->replica != NULL) {
            replica_take_entries(m->replica, true);
        }
    }
}

static void on_catch_up(struct sim_member *none, void *arg)
{
    (void)none;
    (void)arg;
    catch_up();
}

void sim_rollback_hold_back(const struct sim_member *v, uint64_t ms)
{
    unsigned left = sim.members / 2;
    const unsigned from = (unsigned)sim_random_between(0, SIM_SLOTS - 1);
    for (unsigned i = 0; i < SIM_SLOTS && left > 0; i++) {
        struct sim_member *m = &sim.member[(from + i) % SIM_SLOTS];
        if (m != v && m->up && m->replica != NULL && m != sim_member_leader()) {
            replica_take_entries(m->replica, false);
            left--;
        }
    }
    sim_after(ms * SIM_MS, 'i', NULL, on_catch_up, NULL);
}

static void on_fall(struct sim_member *none, void *arg)
{
    struct sim_member *m = arg;
    (void)none;
    if (m->exists && !sim.healed) {
        m->rollback.going = true;
        sim_member_crash(m);
    }
}

void sim_rollback_hurt(struct sim_member *v)
{
    if (!sim_rollback_on() || !sim_with_probability(200) || v->rollback.going ||
        !sim_nemesis_may_lose(v)) {
        return;
    }
    if (sim_with_probability(700)) {
        sim_rollback_hold_back(v, LAG_MS);
    }
    sim_after(sim_random_between(300, 2500) * SIM_MS, 'i', NULL, on_fall, v);
}

/* A member about to be rolled back stays down long enough for gossip about its state to spread. */
uint64_t sim_rollback_away_ms(const struct sim_member *m)
{
    return m->rollback.going && !sim.healed ? AWAY_MS : 0;
}

/* After the rollback, usually crashes the leader too, because it holds the forgotten entries. */
void sim_rollback_return(struct sim_member *m)
{
    const bool going = m->rollback.going;
    m->rollback.going = false;
    if (!going || m->up || sim.healed || !m->exists || m->refused) {
        return;
    }
    struct sim_member *l = sim_member_leader();
    if (roll_back_disk(m) && l != NULL && sim_with_probability(700)) {
        sim_member_crash(l);
    }
    catch_up();
}

/* -- hello and gossip ---------------------------------------------------------------------------
 */

struct news {
    uint64_t from_id;
    unsigned from, from_life, count;
    struct rollback_claim self;
    struct {
        uint64_t id;
        struct rollback_claim highest;
    } known[SIM_SLOTS];
};

static void take_news(struct sim_member *m, void *arg)
{
    const struct news *n = arg;
    (void)replica_heard(m->replica, n->from_id, &n->self);
    for (unsigned i = 0; i < n->count; i++) {
        const enum rollback_event p =
            replica_reported(m->replica, n->from_id, n->known[i].id, &n->known[i].highest);
        if (p == ROLLBACK_DETECTED) {
            sim_trace("hears of m%u that it went back in time", n->from);
        }
        if (p == ROLLBACK_DETECTED && n->known[i].id == m->raft_id && !m->rollback.back &&
            !m->harmed) {
            sim_violation("quarantine: m%u has lost nothing", m->slot);
        }
    }
}

/* Builds m's gossip about itself and its peers. If `to` is set, it is the only peer, as in a
 * hello. */
static void fill_news(struct sim_member *m, const struct sim_member *to, struct news *n)
{
    *n = (struct news){ .from_id = m->raft_id, .from = m->slot, .from_life = m->life };
    replica_claim(m->replica, &n->self);
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        const struct sim_member *x = &sim.member[i];
        if (x != m && x->exists && (to == NULL || x == to) &&
            replica_known(m->replica, x->raft_id, &n->known[n->count].highest)) {
            n->known[n->count++].id = x->raft_id;
        }
    }
}

static bool runs(const struct sim_member *m)
{
    return m->up && m->replica != NULL && m->replica->started;
}

/* A rolled-back member must first meet a peer that knows what it lost. */
static bool may_meet(const struct sim_member *m, struct sim_member *x)
{
    return !m->rollback.unreported || knows(&x->replica->workarounds.rollback, m);
}

static bool can_greet(struct sim_member *a, struct sim_member *b)
{
    return runs(a) && runs(b) && a->paused_until <= sim.now && b->paused_until <= sim.now &&
           !sim.cut[a->slot][b->slot] && !sim.cut[b->slot][a->slot] && may_meet(a, b) &&
           may_meet(b, a);
}

static void on_hello(struct sim_member *none, void *arg)
{
    const struct sim_member *const *pair = arg;
    struct sim_member *a = &sim.member[pair[0]->slot];
    struct sim_member *b = &sim.member[pair[1]->slot];
    struct news of_a, of_b;
    (void)none;
    asked[a->slot][b->slot] = asked[b->slot][a->slot] = false;
    if (!can_greet(a, b)) {
        return;
    }
    fill_news(a, b, &of_a);
    fill_news(b, a, &of_b);
    if (of_a.self.run == 0 || of_b.self.run == 0 || !sim_enter(a, take_news, &of_b) ||
        !sim_enter(b, take_news, &of_a)) {
        return;
    }
    a->rollback.unreported = b->rollback.unreported = false;
    greeted[a->slot][b->slot] = b->life;
    greeted[b->slot][a->slot] = a->life;
}

bool sim_rollback_met(const struct sim_member *from, const struct sim_member *to)
{
    if (!gossips() || (greeted[from->slot][to->slot] == to->life &&
                       greeted[to->slot][from->slot] == from->life)) {
        return true;
    }
    if (!asked[from->slot][to->slot]) {
        const struct sim_member **pair = sim_alloc(2 * sizeof(*pair));
        pair[0] = from;
        pair[1] = to;
        asked[from->slot][to->slot] = asked[to->slot][from->slot] = true;
        sim_after(sim_random_between(500, 20000), 'i', NULL, on_hello, pair);
    }
    return false;
}

static void on_news(struct sim_member *m, void *arg)
{
    struct news *n = arg;
    const struct sim_member *from = &sim.member[n->from];
    const bool there = from->up && from->life == n->from_life && from->raft_id == n->from_id;
    if (there && !sim.cut[n->from][m->slot]) {
        take_news(m, n);
    }
}

/* Stops a rolled-back member for replacement if no peer remains that knows what it lost. */
static void give_up(struct sim_member *m)
{
    if (m->rollback.unreported && !somebody_knows(m)) {
        sim_trace("nobody knows what it had");
        m->refused = true;
        sim_member_crash(m);
    }
}

static void on_gossip(struct sim_member *m, void *arg)
{
    (void)arg;
    give_up(m);
    sim_after(LIMIT_ROLLBACK_MS * SIM_MS, 'g', m, on_gossip, NULL);
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *x = &sim.member[i];
        if (x == m || !runs(x) || !sim_rollback_met(m, x) || sim_strikes(FAULT_LOSS, 60)) {
            continue;
        }
        struct news *n = sim_alloc(sizeof(*n));
        fill_news(m, NULL, n);
        const uint64_t late =
            sim_strikes(FAULT_DELAY, 40) ? sim_random_between(1, 400) * SIM_MS : 0;
        sim_after(sim_random_between(100, 1500) + late, 'g', x, on_news, n);
    }
}

/* setup and healing */

void sim_rollback_boot(struct sim_member *m)
{
    if (gossips()) {
        sim_after(sim_random_between(1, LIMIT_ROLLBACK_MS) * SIM_MS, 'g', m, on_gossip, NULL);
    }
}

void sim_rollback_create(struct sim_member *m)
{
    memset(&m->rollback, 0, sizeof(m->rollback));
    images[m->slot].taken = 0;
}

void sim_rollback_start(void)
{
    if (sim_rollback_on()) {
        sim_after(sim_random_between(500, 1500) * SIM_MS, 'i', NULL, on_image, NULL);
    }
}

void sim_rollback_heal(void)
{
    catch_up();
}

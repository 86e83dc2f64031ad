/* SPDX-License-Identifier: Apache-2.0 */
/* Schedules faults: the nemesis acts at intervals and favors the leader as its target, while a
 * simulated operator adds, promotes, removes and replaces members. Disks are damaged only while a
 * majority of every configuration in use stays intact. */
#include "tests/sim/sim.h"

#include <string.h>

#include "cluster/log/internal.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "tests/lib/command_samples.h"
#include "tests/lib/command_samples_rollover.h"

/* -- partitions ---------------------------------------------------------------------- */

static void heal_links(void)
{
    memset(sim.cut, 0, sizeof(sim.cut));
}

void sim_nemesis_divide(uint64_t side)
{
    heal_links();
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        for (unsigned j = 0; j < SIM_SLOTS; j++) {
            sim.cut[i][j] = (side >> i & 1u) != (side >> j & 1u);
        }
    }
}

static void cut_one_way(struct sim_member *victim)
{
    const bool out = sim_with_probability(500);
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        if (i != victim->slot && sim_with_probability(700)) {
            sim.cut[out ? victim->slot : i][out ? i : victim->slot] = true;
        }
    }
}

/* -- disks that may be lost ------------------------------------------------------------- */

/* Returns true if m is being removed, or if a running member no longer lists and so refuses it. */
static bool is_removed(const struct sim_member *m)
{
    bool removed = m->going;
    for (unsigned i = 0; i < SIM_SLOTS && !removed; i++) {
        const struct sim_member *x = &sim.member[i];
        removed = x->up && x->replica != NULL && !sim_cluster_knows(x, m);
    }
    return removed;
}

static bool is_intact(uint64_t id, const struct sim_member *without)
{
    const struct sim_member *m = sim_member_of(id);
    return m != NULL && !is_removed(m) && m != without && !m->refused && !m->harmed &&
           !m->leaving && sim_rollback_is_intact(m);
}

struct tally {
    unsigned voters, intact;
};

/* A damaged standby counts as a voter, because it may be promoted before the damage is noticed. */
static void count(struct tally *t, uint64_t id, int role, const struct sim_member *without)
{
    const bool intact = is_intact(id, without);
    if (role == RAFT_VOTER || !intact) {
        t->voters++;
        t->intact += intact ? 1u : 0u;
    }
}

/* A machine that has not joined yet has an empty configuration, which needs no majority. */
static bool has_majority(const struct tally *t)
{
    return t->voters == 0 || t->intact > t->voters / 2;
}

static bool keeps_majority(const struct raft_configuration *c, const struct sim_member *without)
{
    struct tally t = { 0 };
    for (unsigned i = 0; i < c->n; i++) {
        count(&t, c->servers[i].id, c->servers[i].role, without);
    }
    return has_majority(&t);
}

/* Like keeps_majority, for a log entry: u8 version, u64 count, then each u64 id, address, 0, u8
 * role. */
static bool keeps_majority_in(const struct sim_entry *e, const struct sim_member *without)
{
    struct tally t = { 0 };
    const uint8_t *at = e->data + 9;
    for (uint64_t left = get_u64(e->data + 1); left > 0; left--) {
        const uint64_t id = get_u64(at);
        at += 8 + strlen((const char *)at + 8) + 1;
        count(&t, id, *at++, without);
    }
    return has_majority(&t);
}

/* Like keeps_majority, for a snapshot's configuration. */
static bool keeps_majority_of(const struct sim_snapshot *s, const struct sim_member *without)
{
    struct tally t = { 0 };
    for (unsigned i = 0; s->index != 0 && i < s->servers; i++) {
        count(&t, s->server[i].id, s->server[i].role, without);
    }
    return has_majority(&t);
}

/* Checks the two newest configurations on a disk, because the newer may never be committed. */
static bool disk_keeps_majority(const struct sim_disk *d, const struct sim_member *without)
{
    unsigned seen = 0;
    for (uint64_t i = d->last; i >= d->first && seen < 2; i--) {
        if (d->entries[i].type == RAFT_CHANGE) {
            seen++;
            if (!keeps_majority_in(&d->entries[i], without)) {
                return false;
            }
        }
    }
    return seen == 2 || keeps_majority_of(&d->snapshot, without);
}

bool sim_nemesis_may_lose(const struct sim_member *m)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *x = &sim.member[i];
        const bool runs = x->up && x->replica != NULL;
        if (runs && !keeps_majority(&sim_raft(x)->configuration, m)) {
            return false;
        }
        if (x->exists && !disk_keeps_majority(&x->disk, m)) {
            return false;
        }
    }
    return true;
}

/* -- membership --------------------------------------------------------------------------- */

static void on_changed(void *arg, enum err e, uint64_t index)
{
    const struct sim_member *leader = arg;
    sim_trace("change: %s at %llu (m%u)", err_name(e), (unsigned long long)index, leader->slot);
    (void)leader;
    (void)e;
    (void)index;
}

static void switch_off(struct sim_member *none, void *arg)
{
    struct sim_member *m = arg;
    (void)none;
    if (m->exists && m->leaving) {
        sim_member_crash(m);
        m->exists = false;
    }
}

static bool is_member(struct sim_member *leader, const struct sim_member *m)
{
    for (unsigned i = 0; i < sim_raft(leader)->configuration.n; i++) {
        if (sim_raft(leader)->configuration.servers[i].id == m->raft_id) {
            return true;
        }
    }
    return false;
}

static struct sim_member *free_slot(void)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        if (!sim.member[i].exists) {
            return &sim.member[i];
        }
    }
    return NULL;
}

/* Starts a new machine with an empty disk, which waits to be added to the cluster. */
static void start_machine(void)
{
    struct sim_member *m = free_slot();
    if (m != NULL && sim.numbers < LIMIT_MEMBERSHIP_ROWS) {
        sim_member_create(m, m->slot);
        sim_member_boot(m);
    }
}

static void remove_server(struct sim_member *leader, const struct raft_server *s)
{
    struct sim_member *m = sim_member_of(s->id);
    if (replica_remove(leader->replica, s->id, on_changed, leader) == ERR_OK && m != NULL) {
        m->leaving = true;
        sim_after(sim_random_between(0, 6000) * SIM_MS, 'n', NULL, switch_off, m);
    }
}

static bool has_row(const struct sim_member *leader, uint64_t raft_id)
{
    return directory_by_raft_id(&sim_cluster(leader)->directory, raft_id) != NULL;
}

/* Adds or removes one Raft server to match the membership list, as cluster/health/membership.c
 * does. Returns false if it attempts no change. */
static bool follow_rows(struct sim_member *leader)
{
    const struct raft_configuration *c = &sim_raft(leader)->configuration;
    if (!sim_cluster(leader)->directory.complete) {
        return false; /* this leader was removed; the next one continues */
    }
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        const struct sim_member *m = &sim.member[i];
        if (m->exists && !m->leaving && m->recovery_epoch == leader->recovery_epoch &&
            has_row(leader, m->raft_id) && !is_member(leader, m) &&
            replica_add(leader->replica, m->raft_id, m->address, on_changed, leader) !=
                ERR_EXISTS) {
            return true; /* on ERR_EXISTS, a lost member with this address is removed first */
        }
    }
    for (unsigned i = 0; i < c->n; i++) {
        if (!has_row(leader, c->servers[i].id)) {
            remove_server(leader, &c->servers[i]);
            return true;
        }
    }
    return false;
}

static void on_rows(struct sim_member *leader, void *arg)
{
    (void)arg;
    (void)follow_rows(leader);
}

struct row_change {
    struct sim_member *leader, *member; /* member is the one being removed, or NULL */
};

static void on_membership(void *arg, enum err e, const struct outcome *o)
{
    const struct row_change *c = arg;
    sim_trace("roster: %s", err_name(e == ERR_OK ? o->error : e));
    if (c->member != NULL && e == ERR_OK && o->error != ERR_OK) {
        c->member->going = false;
    }
    sim_after(sim_random_between(0, 400) * SIM_MS, 'n', c->leader, on_rows, NULL);
}

/* Proposes a membership list with or without the member. Raft's configuration follows later. */
static void put_row(struct sim_member *leader, uint64_t raft_id, bool joins)
{
    const struct directory *d = &sim_cluster(leader)->directory;
    const unsigned number = (unsigned)(raft_id - 1000);
    STORE_VIEW_SCOPED *view = NULL;
    BUF_SCOPED command = { 0 };
    struct sample s;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    uint32_t active = joins ? 1u << (number - 1) : 0;
    for (unsigned i = 0; i < d->count; i++) {
        active |= d->row[i].raft_id != raft_id ? 1u << (d->row[i].raft_id - 1001) : 0;
    }
    if (!d->complete || store_view_open(leader->store, &view) != ERR_OK ||
        query_cluster(view, &cluster) != ERR_OK) {
        return; /* the leader's store is far behind, or the leader was removed */
    }
    sim_trace("row of member %u %s", number, joins ? "comes" : "goes");
    sample_begin(&s);
    sample_id(s.origin.recovery_epoch, 'I', leader->recovery_epoch);
    s.knows = joins ? sim_member_of(raft_id)->knows : 0;
    sample_membership_put(&command, &s, cluster->membership_version + 1, active, 0,
                          joins ? number : 0);
    sample_under(command.data, command.size, sample_current_smk(view));
    struct row_change *change = sim_alloc(sizeof(*change));
    *change = (struct row_change){ leader, joins ? NULL : sim_member_of(raft_id) };
    if (change->member != NULL) {
        change->member->going = true; /* the removal may now commit at any time */
    }
    (void)!replica_propose(leader->replica, buf_bytes(&command), on_membership, change);
}

void sim_nemesis_forget(struct sim_member *leader, uint64_t raft_id)
{
    if (has_row(leader, raft_id)) {
        put_row(leader, raft_id, false);
    }
}

static void add_member(struct sim_member *leader)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        if (m->exists && m->up && !m->leaving && !is_member(leader, m) &&
            m->recovery_epoch == leader->recovery_epoch) {
            put_row(leader, m->raft_id, true);
            return;
        }
    }
}

static void remove_member(struct sim_member *leader, const struct raft_server *s)
{
    const struct sim_member *m = sim_member_of(s->id);
    if (s->role != RAFT_VOTER || sim_nemesis_may_lose(m)) {
        put_row(leader, s->id, false);
        if (m != NULL && sim_strikes(FAULT_ISLAND, 500)) {
            sim_nemesis_divide(1u << m->slot); /* so that it does not learn of its removal */
        }
    }
}

static unsigned voters_of(struct sim_member *m)
{
    unsigned n = 0;
    for (unsigned i = 0; i < sim_raft(m)->configuration.n; i++) {
        n += sim_raft(m)->configuration.servers[i].role == RAFT_VOTER ? 1u : 0u;
    }
    return n;
}

static void change_members(struct sim_member *leader, void *arg)
{
    const struct raft_configuration *c = &sim_raft(leader)->configuration;
    const struct raft_server *s = &c->servers[sim_random_between(0, c->n - 1)];
    const struct sim_member *m = sim_member_of(s->id);
    (void)arg;
    if (sim_with_probability(500) && follow_rows(leader)) {
        return;
    }
    if (m == NULL || m->refused) { /* the member is lost and must be replaced */
        remove_member(leader, s);
    } else if (s->role == RAFT_STANDBY && has_row(leader, s->id) && sim_with_probability(600)) {
        (void)!replica_assign(leader->replica, s->id, REPLICA_VOTER, on_changed, leader);
    } else if (voters_of(leader) >= sim.members && sim_with_probability(150)) {
        remove_member(leader, s);
    } else if (c->n < sim.members + 1 || (c->n < SIM_SLOTS && sim_with_probability(100))) {
        add_member(leader);
    } else if (voters_of(leader) > sim.members - 1 && sim_with_probability(400)) {
        remove_member(leader, s);
    } else if (s->role == RAFT_VOTER && voters_of(leader) > sim.members &&
               sim_nemesis_may_lose(m)) {
        (void)!replica_assign(leader->replica, s->id, REPLICA_STANDBY, on_changed, leader);
    }
}

/* -- direct calls of raft_transfer, which exercise the workarounds for its bugs -- */

static void transfer(struct sim_member *leader, void *arg)
{
    static unsigned turn;
    struct raft *r = sim_raft(leader);
    const bool rivals = (sim.mix >> FAULT_RIVALS & 1u) != 0; /* picks the servers in turn */
    const unsigned at = rivals ? ++turn : (unsigned)sim_random_between(0, r->configuration.n - 1);
    const struct raft_server *s = &r->configuration.servers[at % r->configuration.n];
    (void)arg;
    if (r->state == RAFT_LEADER && r->transfer == NULL && s->role == RAFT_VOTER) {
        (void)raft_transfer(r, &leader->transfer, s->id, NULL);
    }
    if (!sim.healed && r->state == RAFT_LEADER) {
        sim_after(sim_random_between(200, rivals ? 300 : 1500) * SIM_MS, 'n', leader, transfer,
                  NULL);
    }
}

/* -- handing over ---------------------------------------------------------------------------- */

static void on_handed_over(void *arg, enum err e, uint64_t index)
{
    struct sim_member *m = arg;
    (void)index;
    sim_trace("hand over: %s", err_name(e));
    if (e == ERR_OK && sim_raft(m)->state == RAFT_LEADER) {
        sim_violation("m%u has handed over and leads", m->slot);
    }
    if (e == ERR_OK && !sim.healed && sim_with_probability(300)) {
        sim_member_crash(m); /* a hand-over usually precedes a stop */
    }
}

static void hand_over(struct sim_member *leader, void *arg)
{
    const struct raft_configuration *c = &sim_raft(leader)->configuration;
    uint64_t ids[SIM_SLOTS + 4];
    unsigned count = 0;
    (void)arg;
    for (unsigned i = 0; i < c->n && count < SIM_SLOTS; i++) {
        if (c->servers[i].id != leader->raft_id) {
            ids[count++] = c->servers[i].id;
        }
    }
    (void)!replica_hand_over(leader->replica, ids, count, LIMIT_HAND_OVER_MS, on_handed_over,
                             leader);
}

/* As in cluster/health/leadership.c, a leader whose key a returning member refuses hands over to
 * one that this member knows. */
static void hand_over_if_unknown(struct sim_member *leader, void *arg)
{
    struct sim_member *returning = arg;
    uint64_t ids[SIM_SLOTS];
    unsigned count = 0;
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *x = &sim.member[i];
        if (x != leader && x != returning && x->up && sim_cluster_admits(x, returning)) {
            ids[count++] = x->raft_id;
        }
    }
    (void)!replica_hand_over(leader->replica, ids, count, LIMIT_HAND_OVER_MS, on_handed_over,
                             leader);
}

/* -- steps --------------------------------------------------------------------------------- */

static void on_kill(struct sim_member *m, void *arg)
{
    (void)arg;
    sim_member_crash(m);
}

/* Crashes or partitions each new leader before its entries reach a majority. This exposes bugs in
 * committing and replacing entries of older terms (figure 8 of the Raft paper). */
static void on_storm(struct sim_member *m, void *arg)
{
    const unsigned friend = (unsigned)sim_random_between(0, SIM_SLOTS - 1);
    (void)arg;
    if (sim.healed || sim.scripted || sim_raft(m)->state != RAFT_LEADER) {
        return;
    }
    sim_after(sim_random_between(200, 1200) * SIM_MS, 'k', m, on_storm, NULL);
    switch (sim_random_between(0, 3)) {
        case 0: sim_member_crash(m); break;
        case 1: sim_nemesis_divide(1u << m->slot | 1u << friend); break;
        default: sim_nemesis_divide(1u << m->slot); break;
    }
}

void sim_nemesis_elected(struct sim_member *m)
{
    if (sim_strikes(FAULT_TRANSFER, 400)) {
        sim_after(sim_random_between(0, 20000), 'n', m, transfer, NULL);
    }
    if (sim_strikes(FAULT_STORM, 950)) {
        sim_after(sim_random_between(100, sim_with_probability(700) ? 30000 : 150000), 'k', m,
                  on_storm, NULL);
    }
    if (sim_strikes(FAULT_KILL_LEADER, 300)) {
        sim_after(sim_random_between(500, 80000), 'k', m, on_kill, NULL);
    }
}

static struct sim_member *victim(void)
{
    struct sim_member *l = sim_member_leader();
    if (l != NULL && sim_with_probability(450)) {
        return l;
    }
    for (unsigned i = 0; i < 20; i++) {
        struct sim_member *m = &sim.member[sim_random_between(0, SIM_SLOTS - 1)];
        if (m->up) {
            return m;
        }
    }
    return NULL;
}

static void hurt_process(struct sim_member *v)
{
    if (sim_strikes(FAULT_CRASH, 250)) {
        sim_member_crash(v);
        return;
    }
    if (sim_strikes(FAULT_POWER, 60)) {
        for (unsigned i = 0; i < SIM_SLOTS; i++) {
            if (sim.member[i].up) {
                sim_member_crash(&sim.member[i]);
            }
        }
        return;
    }
    if (sim_strikes(FAULT_PAUSE, 200)) {
        v->paused_until = sim.now + sim_random_between(50, 3000) * SIM_MS;
    }
    if (sim_strikes(FAULT_FREEZE, 100)) {
        sim_clock_freeze(v, sim.now + sim_random_between(50, 4000) * SIM_MS);
    }
}

static void hurt_links(struct sim_member *v)
{
    if (sim_strikes(FAULT_PARTITION, 200)) {
        sim_nemesis_divide(sim_random_between(0, 127));
    } else if (sim_strikes(FAULT_ISLAND, 150)) {
        sim_nemesis_divide(1u << v->slot);
    } else if (sim_strikes(FAULT_OLD_SIDE, 150) && sim_member_leader() != NULL) {
        sim_nemesis_divide(1u << sim_member_leader()->slot |
                           1u << sim_random_between(0, sim.members - 1));
    } else if (sim_strikes(FAULT_ONE_WAY, 150)) {
        cut_one_way(v);
    } else if (sim_with_probability(250)) {
        heal_links();
    }
}

static void hurt_clocks(struct sim_member *v)
{
    if (sim_strikes(FAULT_JUMP, 100)) {
        sim_clock_jump(v, sim_random_between(1, 20000) * SIM_MS);
    }
    if (sim_strikes(FAULT_WALL, 150)) {
        v->time.wall_offset_s = (int64_t)sim_random_between(0, 7200) - 3600;
    }
}

static void on_step(struct sim_member *none, void *arg)
{
    (void)none;
    (void)arg;
    if (sim.healed || sim.scripted) {
        return;
    }
    struct sim_member *v = victim();
    struct sim_member *l = sim_member_leader();
    if (l != NULL && sim_strikes(FAULT_MEMBERS, 400)) {
        if (sim_with_probability(300)) {
            start_machine();
        }
        sim_after(0, 'n', l, change_members, NULL);
    }
    if (l != NULL && sim_strikes(FAULT_TRANSFER, 200)) {
        sim_after(0, 'n', l, transfer, NULL);
    }
    if (l != NULL && sim_strikes(FAULT_HAND_OVER, 200)) {
        sim_after(0, 'n', l, hand_over, NULL);
    }
    if (v != NULL) {
        hurt_links(v);
        hurt_clocks(v);
        hurt_process(v);
        sim_rollback_hurt(v);
        sim_damage_hurt(v);
    }
    const uint64_t pause_ms =
        sim_with_probability(300) ? sim_random_between(10, 300) : sim_random_between(50, 1500);
    sim_after(pause_ms * SIM_MS / sim.haste, 'n', NULL, on_step, NULL);
}

void sim_nemesis_start(void)
{
    sim_after(sim_random_between(800, 2000) * SIM_MS, 'n', NULL, on_step, NULL);
    sim_rollback_start();
    sim_recover_start();
}

/* After healing, the operator keeps removing members that are gone or refuse to start, and
 * leaders make way for members that do not know them. */
static void on_repair(struct sim_member *none, void *arg)
{
    struct sim_member *l = sim_member_leader();
    (void)none;
    (void)arg;
    if (l != NULL) {
        sim_after(0, 'n', l, on_rows, NULL);
    }
    for (unsigned i = 0; l != NULL && i < sim_raft(l)->configuration.n; i++) {
        const struct raft_server *s = &sim_raft(l)->configuration.servers[i];
        const struct sim_member *m = sim_member_of(s->id);
        if (m == NULL || m->refused) {
            sim_after(0, 'n', l, change_members, NULL);
            break;
        }
    }
    for (unsigned i = 0; l != NULL && i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        if (m->up && has_row(l, m->raft_id) && !sim_cluster_knows(m, l)) {
            sim_after(0, 'n', l, hand_over_if_unknown, m);
        }
    }
    sim_after(500 * SIM_MS, 'n', NULL, on_repair, NULL);
}

void sim_nemesis_heal(void)
{
    sim.healed = true;
    heal_links();
    sim_rollback_heal();
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        m->paused_until = 0;
        m->disk.full_until = 0;
    }
    sim_after(500 * SIM_MS, 'n', NULL, on_repair, NULL);
}

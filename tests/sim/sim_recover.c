/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates the permanent loss of a majority (docs/internals/replication.md 9), once in each
 * three-member seed that has this fault. The leader is partitioned with a long unacknowledged log
 * tail, the other two continue in a newer term, and one of them dies. The operator recovers the
 * survivor with the more advanced log, which continues alone in a new recovery epoch. When the
 * other survivor returns unchanged, the two refuse each other (cluster/link/greet.c), and all
 * acknowledged writes must still exist. */
#include <assert.h>

#include "raft-glue/recover.h"
#include "tests/lib/command_samples.h"
#include "tests/sim/sim.h"

enum { FIRST_MS = 3000, LAST_MS = 9000, CUT_MS = 2500, TAIL = 60, AGAIN_MS = 300 };

static struct {
    struct sim_member *old;  /* the partitioned former leader */
    struct sim_member *last; /* the recovered member */
    uint64_t lost[3];        /* Raft ids of the members before the recovery */
    bool renamed;
} recovery;

static bool is_there(const struct sim_member *m)
{
    return m->up && m->replica != NULL && m->paused_until <= sim.now;
}

/* Returns true if the three original members are running and not paused. */
static bool are_all_there(void)
{
    return is_there(&sim.member[0]) && is_there(&sim.member[1]) && is_there(&sim.member[2]);
}

/* -- after the recovery -- */

static void on_renamed(void *arg, enum err e, const struct outcome *o)
{
    (void)arg;
    if (e == ERR_OK && (o->error == ERR_OK || o->error == ERR_EXISTS)) {
        recovery.renamed = true;
        sim.recovery_epoch = 2; /* clients switch to the new recovery epoch */
    }
}

/* As in cluster/join/recover.c, the recovered member's first command starts a new recovery
 * epoch. */
static void on_leads(struct sim_member *m, void *arg)
{
    struct sample s;
    BUF_SCOPED command = { 0 };
    (void)arg;
    if (recovery.renamed) {
        return;
    }
    sample_begin(&s);
    sample_cluster_recover(&command, &s, 1, 2);
    (void)!replica_propose(m->replica, buf_bytes(&command), on_renamed, m);
}

/* Deletes a lost member, so that a new machine can replace it. */
static void on_forget(struct sim_member *m, void *arg)
{
    const uint64_t *id = arg;
    sim_nemesis_forget(m, *id);
}

static void on_check(struct sim_member *none, void *arg)
{
    struct sim_member *m = recovery.last;
    (void)none;
    if (sim.healed) {
        return;
    }
    sim_after(AGAIN_MS * SIM_MS, 'e', NULL, on_check, arg);
    if (!recovery.renamed) {
        sim_after(0, 'e', m, on_leads, arg);
        return;
    }
    sim.scripted = false;
    sim.mix |= (uint64_t)1 << FAULT_MEMBERS;
    for (unsigned i = 0; i < sim.members; i++) {
        if (recovery.lost[i] != m->raft_id) {
            sim_after(i * 50 * SIM_MS, 'e', m, on_forget, &recovery.lost[i]);
        }
    }
}

static void on_return(struct sim_member *none, void *arg)
{
    struct sim_member *m = arg;
    (void)none;
    m->refused = false;
    sim_member_boot(m);
}

/* -- losing the majority -- */

static void stop(struct sim_member *m)
{
    m->refused = true; /* prevents the automatic restart */
    sim_member_crash(m);
}

/* Recovers the survivor with the more advanced log, and schedules the other's return. */
static void recover(struct sim_member *a, struct sim_member *b)
{
    const struct rollback_point of_a = sim_disk_end(&a->disk), of_b = sim_disk_end(&b->disk);
    struct sim_member *best = recover_has_more(of_a, of_b) ? a : b;
    struct sim_member *other = best == a ? b : a;
    sim_trace("left are m%u (%llu, term %llu) and m%u (%llu, term %llu): m%u is recovered", a->slot,
              (unsigned long long)of_a.index, (unsigned long long)of_a.term, b->slot,
              (unsigned long long)of_b.index, (unsigned long long)of_b.term, best->slot);
    sim_count(FAULT_RECOVER);
    recovery.last = best;
    for (unsigned i = 0; i < sim.members; i++) {
        recovery.lost[i] = sim.member[i].raft_id;
    }
    best->recovery_epoch = 2;
    best->refused = false;
    sim_disk_alone(best);
    best->rollback.kept.size = 0; /* raft/past belongs to the old recovery epoch */
    sim_member_boot(best);
    sim_after(AGAIN_MS * SIM_MS, 'e', NULL, on_check, NULL);
    sim_after(sim_random_between(500, 4000) * SIM_MS, 'e', NULL, on_return, other);
}

static void on_lost(struct sim_member *none, void *arg)
{
    struct sim_member *l = sim_member_leader();
    struct sim_member *left = NULL;
    (void)none;
    if (l == NULL || l == recovery.old || !l->replica->workarounds.leader_ready ||
        !are_all_there()) {
        sim_after(AGAIN_MS * SIM_MS, 'e', NULL, on_lost, arg);
        return;
    }
    for (unsigned i = 0; i < sim.members; i++) {
        struct sim_member *m = &sim.member[i];
        left = m != l && m != recovery.old ? m : left;
    }
    struct sim_member *dies = sim_with_probability(500) ? l : left;
    left = dies == l ? left : l;
    stop(dies);
    stop(left);
    stop(recovery.old);
    recover(recovery.old, left);
}

static void on_ignored(void *arg, enum err e, const struct outcome *o)
{
    (void)arg;
    (void)e;
    (void)o;
}

/* Gives the partitioned leader a log tail that it cannot commit. The commands carry a stale keyring
 * version, so they would change nothing if applied. */
static void on_tail(struct sim_member *m, void *arg)
{
    struct sample s;
    BUF_SCOPED command = { 0 };
    (void)arg;
    sample_begin(&s);
    sample_keyring_put(&command, &s, 1, NULL, 1, 1);
    for (unsigned i = 0; i < TAIL; i++) {
        (void)!replica_propose(m->replica, buf_bytes(&command), on_ignored, NULL);
    }
}

static void on_cut(struct sim_member *none, void *arg)
{
    struct sim_member *l = sim_member_leader();
    (void)none;
    if (l == NULL || !l->replica->workarounds.leader_ready || !are_all_there()) {
        sim_after(AGAIN_MS * SIM_MS, 'e', NULL, on_cut, arg);
        return;
    }
    recovery.old = l;
    sim.scripted = true;
    sim_nemesis_divide(1u << l->slot);
    sim_after(10, 'e', l, on_tail, NULL);
    sim_after(CUT_MS * SIM_MS, 'e', NULL, on_lost, NULL);
}

void sim_recover_start(void)
{
    if ((sim.mix >> FAULT_RECOVER & 1u) != 0) {
        sim_after(sim_random_between(FIRST_MS, LAST_MS) * SIM_MS, 'e', NULL, on_cut, NULL);
    }
}

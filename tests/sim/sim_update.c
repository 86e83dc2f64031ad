/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a rolling upgrade. Members restart with the next release one at a time, while a client
 * requests a command that only that release knows. Once all are upgraded, the cluster version is
 * raised (in the product, by cluster/health/raise.c) and the command is accepted. Delivering an
 * unknown command to a member is a violation (replica_options.stay_down). */
#include "tests/sim/sim.h"

#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "proto/version.h"
#include "tests/lib/command_samples.h"

static struct {
    uint64_t begins; /* start time of the upgrade, or 0 if this seed has none */
    bool begun, taken;
} update;

uint32_t sim_update_release(void)
{
    return update.begun || sim_rolls_over() ? SAMPLE_NEXT : CLUSTER_VERSION_FLOOR;
}

bool sim_update_is_done(void)
{
    return update.begins == 0 || update.taken;
}

void sim_update_missed(void *arg, const char *reason)
{
    const struct sim_member *m = arg;
    sim_violation("m%u has release %u: %s", m->slot, m->knows, reason);
}

static void on_outcome(void *arg, enum err e, const struct outcome *o)
{
    (void)arg;
    update.taken = update.taken || (e == ERR_OK && o->error == ERR_OK);
}

static void on_raised(void *arg, enum err e, const struct outcome *o)
{
    (void)arg;
    sim_trace("raise: %s", err_name(e == ERR_OK ? o->error : e));
}

static void ask(struct sim_member *leader, void *arg)
{
    struct sample s;
    BUF_SCOPED command = { 0 };
    (void)arg;
    sample_begin(&s);
    sample_id(s.origin.recovery_epoch, 'I', sim.recovery_epoch);
    sample_trial(&command, &s);
    (void)!replica_propose(leader->replica, buf_bytes(&command), on_outcome, NULL);
}

static void raise_version(struct sim_member *leader, void *arg)
{
    STORE_VIEW_SCOPED *v = NULL;
    BUF_SCOPED command = { 0 };
    struct sample s;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    (void)arg;
    if (store_view_open(leader->store, &v) != ERR_OK || query_cluster(v, &cluster) != ERR_OK) {
        return;
    }
    sample_begin(&s);
    sample_id(s.origin.recovery_epoch, 'I', sim.recovery_epoch);
    sample_cluster_raise(&command, &s, SAMPLE_NEXT, cluster->membership_version);
    if (cluster->cluster_version < SAMPLE_NEXT) {
        (void)!replica_propose(leader->replica, buf_bytes(&command), on_raised, NULL);
    }
}

static struct sim_member *next_old(void)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        if (sim.member[i].exists && sim.member[i].knows < SAMPLE_NEXT) {
            return &sim.member[i];
        }
    }
    return NULL;
}

static void on_step(struct sim_member *none, void *arg)
{
    struct sim_member *leader = sim_member_leader(), *old = next_old();
    (void)none;
    (void)arg;
    if (sim_update_is_done()) {
        return;
    }
    if (leader != NULL) {
        sim_after(0, 'u', leader, ask, NULL);
    }
    if (leader != NULL && old == NULL) {
        sim_after(0, 'u', leader, raise_version, NULL);
    }
    if (old != NULL && sim.now >= update.begins) {
        update.begun = true;
        old->knows = SAMPLE_NEXT; /* takes effect at the restart */
        sim_count(FAULT_UPDATE);
        sim_member_crash(old);
    }
    sim_after(sim_random_between(200, 1500) * SIM_MS, 'u', NULL, on_step, NULL);
}

void sim_update_start(void)
{
    if ((sim.mix >> FAULT_UPDATE & 1u) != 0 || sim_rolls_over()) {
        update.begins = sim_random_between(3, 9) * SIM_S;
        sim_after(2 * (uint64_t)SIM_S, 'u', NULL, on_step, NULL);
    }
}

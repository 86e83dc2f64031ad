/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one seed: builds a cluster, runs it under the seed's mix of faults, and heals it. Every
 * request must then complete, and all members must agree. */
#include "tests/sim/sim.h"

#include <string.h>

#include "proto/policy.h"

enum { FAULTY_S = 15, AFTER_S = 3, END_S = 30 };

/* Swarm testing: each seed enables a random subset of the faults, which finds more bugs than
 * enabling all at once. */
static uint64_t generate_mix(void)
{
    static const unsigned permille[] = {
#define X(name, randomness, text) randomness,
#include "tests/sim/faults.def"
#undef X
    };
    uint64_t mix = 0;
    for (unsigned i = 0; i < FAULT_OLD_IMAGE; i++) {
        mix |= sim_with_probability(permille[i]) ? (uint64_t)1 << i : 0;
    }
    const uint64_t random = sim.random;
    for (unsigned i = FAULT_OLD_IMAGE; i < FAULT_COUNT; i++) {
        mix |= sim_with_probability(permille[i]) ? (uint64_t)1 << i : 0;
    }
    sim.random = random;
    return mix;
}

/* Allows RECOVER only with three members, and then excludes disk damage and membership changes, so
 * that the recovered member has every acknowledged write. */
static uint64_t exclude_conflicts(uint64_t mix, unsigned members)
{
    static const enum sim_fault never[] = { FAULT_MEMBERS,   FAULT_OLD_IMAGE, FAULT_LOST_END,
                                            FAULT_LOST_TAIL, FAULT_BIT_FLIP,  FAULT_RENUMBER,
                                            FAULT_DAMAGE };
    const uint64_t recover = (uint64_t)1 << FAULT_RECOVER;
    if (members != 3 || (mix & recover) == 0) {
        return mix & ~recover;
    }
    for (size_t i = 0; i < sizeof(never) / sizeof(never[0]); i++) {
        mix &= ~((uint64_t)1 << never[i]);
    }
    return mix;
}

static void begin(void)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        m->slot = i;
        if ((sim.mix >> FAULT_RATE & 1u) != 0) {
            m->time.rate_ppm = (int64_t)sim_random_between(0, 20000) - 10000;
        }
        if (i < sim.members) {
            sim_member_create(m, i);
        }
    }
    for (unsigned i = 0; i < sim.members; i++) {
        sim.cur = &sim.member[i];
        sim_disk_begin(&sim.member[i]);
        sim.cur = NULL;
    }
    for (unsigned i = 0; i < sim.members; i++) {
        sim_member_boot(&sim.member[i]);
    }
}

static void end(void)
{
    char text[120] = "";
    sim_clients_close();
    sim_run(sim.now + END_S * (uint64_t)SIM_S, sim_oracle_converged);
    if (!sim_oracle_converged() && sim_damage_excuses()) {
        sim_trace("waits, since no majority is sound");
        return;
    }
    if (!sim_oracle_converged()) {
        for (unsigned i = 0; sim.verbose && i < SIM_SLOTS; i++) {
            sim_member_show(&sim.member[i]);
        }
        sim_clients_late(text, sizeof(text));
        sim_violation("stuck: no agreement %d s after everything was healed. %s", END_S, text);
    }
    sim_oracle_final();
}

void sim_seed(
    uint64_t seed, unsigned members, uint64_t with, uint64_t only, struct sim_result *result)
{
    sim.seed = seed;
    sim.random = seed * 0x9e3779b97f4a7c15u + members;
    sim.members = members;
    sim.result = result;
    sim.mix = (generate_mix() | with) & only;
    sim.mix = exclude_conflicts(sim.mix, members);
    sim.recovery_epoch = 1;
    result->mix = sim.mix;
    result->members = members;
    const bool small = sim_with_probability(500);
    sim.threshold = small ? 16 : 50;
    sim.trailing = small ? 4 : 20;
    sim.haste = sim_with_probability(600) ? 1 : 4;
    sim.strict = sim_with_probability(600) ? POLICY_STRICT_LEASE : POLICY_STRICT_CONFIRM;
    sim.quiet = true;
    sim_model_begin();
    begin();
    sim.quiet = false;
    sim_clients_start();
    sim_nemesis_start();
    sim_update_start();
    sim_rollover_start();
    sim_run(FAULTY_S * (uint64_t)SIM_S, NULL);
    sim_nemesis_heal();
    sim_trace("healed");
    sim_run(sim.now + AFTER_S * (uint64_t)SIM_S, NULL);
    end();
    sim_member_account();
    result->trace = sim.trace;
    result->virtual_us = sim.now;
    result->finished = true;
}

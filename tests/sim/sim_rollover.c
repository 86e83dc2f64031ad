/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates SMK rollovers. Any member proposes any step at any time, from its own view, which may
 * be stale. The model (sim_model.c) says which steps must be refused, and that no object is lost.
 */
#include "tests/sim/sim.h"

#include "cluster/log/internal.h"
#include "tests/lib/command_samples_rollover.h"

static void on_outcome(void *arg, enum err e, const struct outcome *o)
{
    (void)arg;
    sim_trace("rollover step: %s", err_name(e == ERR_OK ? o->error : e));
}

static void propose(struct sim_member *m, void *arg)
{
    STORE_VIEW_SCOPED *v = NULL;
    BUF_SCOPED command = { 0 };
    struct sample s;
    const enum sample_step any = (enum sample_step)sim_random_between(0, SAMPLE_STEPS - 1);
    const enum sample_step step =
        any == STEP_ABORT && sim_with_probability(900) ? STEP_CONFIRM : any;
    (void)arg;
    sample_begin(&s);
    if (store_view_open(m->store, &v) == ERR_OK &&
        (step != STEP_BEGIN || sample_current_smk(v) < LIMIT_ROLLOVER_SMKS) &&
        sample_rollover(&command, &s, v, step)) {
        (void)!forward_propose(sim_cluster(m), buf_bytes(&command), 1000, on_outcome, NULL);
    }
}

static void on_step(struct sim_member *none, void *arg)
{
    struct sim_member *m = &sim.member[sim_random_between(0, SIM_SLOTS - 1)];
    (void)none;
    if (m->up) {
        sim_after(0, 'R', m, propose, NULL);
    }
    if (!sim.healed) {
        sim_after(sim_random_between(1, 8) * SIM_MS, 'R', NULL, on_step, arg);
    }
}

void sim_rollover_start(void)
{
    if (sim_rolls_over()) {
        sim_after(2 * (uint64_t)SIM_S, 'R', NULL, on_step, NULL);
    }
}

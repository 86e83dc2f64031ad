/* SPDX-License-Identifier: Apache-2.0 */
/* Runs many seeds, each in its own process, on `jobs` processors. */
#ifndef RINGKEEP_TESTS_SIM_SIM_RUN_H
#define RINGKEEP_TESTS_SIM_SIM_RUN_H

#include "tests/sim/mutants.h"
#include "tests/sim/sim.h"

struct sim_plan {
    uint64_t first, count;
    unsigned jobs;
    unsigned members; /* cluster size; 0 means 5 for every third seed, else 3 */
    enum mutant mutant;
    uint64_t with, only; /* faults that every seed has; faults that it may have */
    bool verbose;
    bool stop;  /* stop at the first failure */
    bool quiet; /* print neither progress nor failures */
};

struct sim_totals {
    uint64_t seeds, failed, unfinished;
    uint64_t first_failed; /* the lowest failing seed, or 0 */
    char verdict[240];     /* why that seed failed */
    struct sim_result sum;
};

/* Runs the plan's seeds and sums their results. Prints progress and failures unless quiet. */
void sim_run_plan(const struct sim_plan *plan, struct sim_totals *out);
int sim_many(const struct sim_plan *plan); /* runs the plan, prints totals, returns the exit code */
int sim_replay(const struct sim_plan *plan); /* runs seed `first` twice and compares the traces */
void sim_list(void);
/* Parses "A,-B": returns A's mask, and adds B to the optional `without`. Exits on an unknown
 * fault. */
uint64_t sim_faults(const char *names, uint64_t *without);

enum mutant mutants_find(const char *name); /* exits if there is no such mutant */
const char *mutants_name(enum mutant m);
void mutants_mix(enum mutant m, struct sim_plan *plan); /* selects the faults that expose it */
int mutants_run(const struct sim_plan *plan, bool brief);

#endif

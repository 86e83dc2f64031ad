/* SPDX-License-Identifier: Apache-2.0 */
/* Runs many seeds, each in its own process, on `jobs` processors. */
#ifndef RINGKEEP_TESTS_SIM_SIM_RUN_H
#define RINGKEEP_TESTS_SIM_SIM_RUN_H

#include "tests/sim/mutants.h"
#include "tests/sim/sim.h"

struct sim_plan {
    uint64_t first, count;
    unsigned jobs;
    unsigned members; /* 0: two of three seeds have 3, the third 5 */
    enum mutant mutant;
    uint64_t with, only; /* faults that every seed has; faults that it may have */
    bool verbose;
    bool stop;  /* at the first failure */
    bool quiet; /* no progress, no list */
};

struct sim_totals {
    uint64_t seeds, failed, unfinished;
    uint64_t first_failed; /* 0 none; the lowest */
    char verdict[240];     /* of that one */
    struct sim_result sum;
};

/* Prints progress and failures unless quiet. */
void sim_run_plan(const struct sim_plan *plan, struct sim_totals *out);
int sim_many(const struct sim_plan *plan);   /* exit code */
int sim_replay(const struct sim_plan *plan); /* runs seed `first` twice and compares the traces */
void sim_list(void);
/* "A,-B" as masks of A and of B; exits on an unknown one. without may be NULL. */
uint64_t sim_faults(const char *names, uint64_t *without);

enum mutant mutants_find(const char *name); /* exits with a list of names if not found */
const char *mutants_name(enum mutant m);
void mutants_mix(enum mutant m, struct sim_plan *plan); /* selects the faults that expose it */
int mutants_run(const struct sim_plan *plan, bool brief);

#endif

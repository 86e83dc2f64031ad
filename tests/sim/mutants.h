/* SPDX-License-Identifier: Apache-2.0 */
/* Defines the injected bugs in terms of the one that is enabled. The simulator's build includes
 * this header before each file that names one (base/mutant.h). */
#ifndef RINGKEEP_TESTS_SIM_MUTANTS_H
#define RINGKEEP_TESTS_SIM_MUTANTS_H

#include <stdbool.h>
#include <stdint.h>

enum mutant {
    MUTANT_none,
#define X(name, seeds, with, text) MUTANT_##name,
#include "tests/sim/mutants.def"
#undef X
    MUTANT_COUNT
};

extern enum mutant mutant_on;
bool mutant_takes_out(unsigned workaround); /* whether the mutant disables this workaround */
uint64_t mutant_clock(void);                /* the current member's wall clock, in seconds */
uint64_t mutant_turn_ms(void);              /* its boot clock at the start of the loop iteration */
bool mutant_leads(void);                    /* leader_exempt is on, and this member leads */
bool mutant_seen(uint64_t index);           /* no_wait_again is on, and the store has index */

#define mutant(name) (mutant_on == MUTANT_##name)
#define mutant_workaround(number) mutant_takes_out(number)

#endif

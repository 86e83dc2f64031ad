/* SPDX-License-Identifier: Apache-2.0 */
/* Seeded bugs. The simulator compiles the files that name one once more (build.mk: SEEDED)
 * with tests/sim/mutants.h in front, where these are functions of the bug that is
 * switched on (make mutants). In the product both are the constant false and their
 * argument is not even a word. */
#ifndef RINGKEEP_BASE_MUTANT_H
#define RINGKEEP_BASE_MUTANT_H

#include <stdbool.h>

#ifndef RINGKEEP_MUTANTS
#define mutant(name) false
#define mutant_workaround(number) false
#define mutant_clock() 0u
#define mutant_turn_ms() 0u
#define mutant_leads() false
#define mutant_seen(index) false
#endif

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Seeded bugs for mutation testing (make mutants). The simulator recompiles the files that use
 * these macros (SEEDED in tests/build.mk) with tests/sim/mutants.h, where they depend on the
 * enabled bug. In the product they are constants, and their arguments are discarded. */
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

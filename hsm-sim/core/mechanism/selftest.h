/* SPDX-License-Identifier: Apache-2.0 */
/* The core's power-on self-test: one short known-answer test per family of primitives, and a check
 * of the random generator. The key manager and each worker run it once, before their sandbox is
 * sealed. A process that fails answers only STATUS. It takes a few milliseconds and leaves no
 * state. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_MECHANISM_SELFTEST_H
#define RINGKEEP_HSM_SIM_CORE_MECHANISM_SELFTEST_H

#include "hsm-sim/core/mechanism/mechanism.h"

/* On failure returns ERR_SELF_TEST and sets *what to the test's name, a static string. `spoiled` is
 * the index of a test to fail on purpose; the product passes SELFTEST_NONE. */
#define SELFTEST_NONE UINT32_MAX
enum err selftest_run(struct mech *m, unsigned spoiled, const char **what) MUST_USE;
/* Like selftest_run, for a process without a struct mech: uses its own contexts and logs a failure.
 * abilities: the enum pqc_ability values that passed. */
enum err selftest_alone(unsigned spoiled, unsigned *abilities) MUST_USE;

#endif

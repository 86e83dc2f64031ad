/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the kernel offers what a member needs. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_KERNEL_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_KERNEL_H

#include <stdbool.h>

/* Returns NULL if nothing is missing. Otherwise it sets errno, and returns the end of a sentence
 * that begins with "a member needs". */
const char *run_kernel_missing(bool runs_daemon);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the processor time and memory that the core may use, and whether it could be swapped. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_RESOURCES_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_RESOURCES_H

#include <stdbool.h>
#include <stdint.h>

#define RUN_UNLIMITED UINT64_MAX

/* The tightest limits of this process's cgroups and their visible ancestors, in version 1 or 2. */
struct run_resources {
    uint64_t processors;   /* rounded up */
    uint64_t memory, swap; /* bytes */
};
/* `root` precedes /proc and /sys, and is "" except in tests. What cannot be read is unlimited. */
struct run_resources run_resources_read(const char *root);
/* The number of workers for `--workers auto`. */
unsigned run_resources_workers(const struct run_resources *r);
/* Whether the memory limit leaves room for only one password hash at a time. */
bool run_resources_are_small(const struct run_resources *r);

/* Whether a core that this process starts can lock all its memory. */
bool run_resources_can_lock(void);
bool run_resources_can_swap(void);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* What the launcher tells core and module processes about their memory. It builds their environment
 * itself, so these variables are never inherited. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_MEMORY_H
#define RINGKEEP_HSM_SIM_BOUNDARY_MEMORY_H

#include <stddef.h>

/* Set if memory cannot be locked, and swapping is either impossible or allowed by the operator. */
#define MEMORY_UNLOCKED "RINGKEEP_UNLOCKED"
/* Set if the key manager must hash one password at a time. */
#define MEMORY_SMALL "RINGKEEP_SMALL"

/* The most that a process locks: two scrypt runs with N = 2^17, plus the key manager's own data. */
#define MEMORY_KEYMGR ((size_t)384 * 1024 * 1024)

#endif

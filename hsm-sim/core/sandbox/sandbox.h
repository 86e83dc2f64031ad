/* SPDX-License-Identifier: Apache-2.0 */
/* Confines a core process in three steps: sandbox_begin before anything else, sandbox_lock once its
 * size is known, and sandbox_seal when all threads are running and all descriptors are open. After
 * sandbox_seal the process cannot reach the network, open a file or run a program. */
#ifndef RINGKEEP_HSM_SIM_CORE_SANDBOX_SANDBOX_H
#define RINGKEEP_HSM_SIM_CORE_SANDBOX_SANDBOX_H

#include "base/bytes.h"

/* Closes all descriptors from first_free_fd on, and disables core dumps and tracing. Makes OpenSSL
 * wipe what it frees and ignore its configuration file. Call before any use of OpenSSL. */
enum err sandbox_begin(int first_free_fd) MUST_USE;
/* Locks all current and future memory, unless the launcher set MEMORY_UNLOCKED. need: the process's
 * maximum size. ERR_CONFIG: locking failed, and `why` tells the operator what to do. */
enum err sandbox_lock(size_t need, char *why, size_t why_size) MUST_USE;
bool sandbox_locked(void);
/* Installs the seccomp filter on all threads, after forcing the lazy initialization of OpenSSL and
 * libc. */
enum err sandbox_seal(void) MUST_USE;

#endif

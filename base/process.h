/* SPDX-License-Identifier: Apache-2.0 */
/* A cached getpid, for code that checks for a fork on every call. */
#ifndef RINGKEEP_BASE_PROCESS_H
#define RINGKEEP_BASE_PROCESS_H

#include <sys/types.h>

/* Thread-safe, and correct in a forked child. */
pid_t process_id(void);

#endif

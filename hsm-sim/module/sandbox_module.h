/* SPDX-License-Identifier: Apache-2.0 */
/* The sandbox of a module process. wabt is not hardened, so the process is the boundary. */
#ifndef RINGKEEP_HSM_SIM_MODULE_SANDBOX_MODULE_H
#define RINGKEEP_HSM_SIM_MODULE_SANDBOX_MODULE_H

#include <stdbool.h>

/* Closes all descriptors but fd. From then on the process can only use fd, read the clock, manage
 * a limited amount of locked memory that is not executable, and exit. The allocator's optional
 * system calls fail, and any other kills it. With RINGKEEP_ASAN, only the descriptors are closed.
 */
bool module_confine(int fd);

#endif

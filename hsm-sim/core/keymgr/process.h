/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the key manager as a process: opens its files and serves the workers' sockets. Only
 * hsm-sim/core/hsm_main.c uses it. */
#ifndef RINGKEEP_HSM_SIM_CORE_KEYMGR_PROCESS_H
#define RINGKEEP_HSM_SIM_CORE_KEYMGR_PROCESS_H

#include <stdbool.h>

/* Sockets to the workers are descriptors 3 .. 3 + workers - 1; the working
 * directory is the member's. `isolated`: under an uid of its own. Returns enum hsm_exit.
 *
 * If `control` is "first", "again" or "recover", the next descriptor is the launcher's channel
 * (base/control.h). With ",tpm" appended, the one after it is a pipe that holds the MTK.
 * "unaudited" opens no audit log, and serves only one request to decommission the core. */
int hsm_keymgr_run(unsigned workers, bool isolated, const char *control);
/* Checks the files of a stopped member's core without changing them, with the MTK in core/mtk or
 * $RINGKEEP_MTK. Prints its enum core_fault and the mask of enum core_repair that a start would
 * make. Returns HSM_NO_RESTART, and prints nothing, if the files cannot be read. */
int hsm_keymgr_check(const char *directory);

#endif

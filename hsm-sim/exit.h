/* SPDX-License-Identifier: Apache-2.0 */
/* Exit codes of a member's processes. The launcher restarts a process unless it exits with
 * HSM_CONFIG or HSM_NO_RESTART. */
#ifndef RINGKEEP_HSM_SIM_EXIT_H
#define RINGKEEP_HSM_SIM_EXIT_H

enum hsm_exit {
    HSM_STOP = 0,
    HSM_CONFIG = 2,
    HSM_STALLED = 74,
    HSM_RESTART = 75,
    HSM_NO_RESTART = 78
};

#endif

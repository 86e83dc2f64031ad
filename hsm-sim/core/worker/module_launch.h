/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the launcher to start and kill module processes. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_LAUNCH_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_LAUNCH_H

/* Replaces the slot's process, and returns a socket to the new one, or -1. */
int module_launch(int launcher, unsigned slot);
void module_kill(int launcher, unsigned slot);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Workers cannot start programs, so the launcher starts and kills module processes for them, on
 * demand. Each worker has a socket to the launcher and LIMIT_MODULE_PROCESSES slots. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_MODULES_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_MODULES_H

#include "hsm-sim/limits.h"
#include "hsm-sim/launcher/run_child.h"

/* The launcher's state for one worker. */
struct module_launcher {
    int own, given; /* the launcher's and the worker's socket ends; 0 if closed */
    pid_t pid[LIMIT_MODULE_PROCESSES];
    /* Gets the wait status of each process that ended before the launcher killed it. */
    void (*on_end)(const char *name, pid_t pid, int status);
};

/* Kills the worker's processes, waits for them, and closes the socket. */
void module_launcher_close(struct module_launcher *l);
/* Calls module_launcher_close, then creates the socket for a new worker. */
bool module_launcher_open(struct module_launcher *l);
/* Reaps processes and serves one request. `child` gives the executable, log, user and environment.
 */
void module_launcher_serve(struct module_launcher *l, struct run_child child);

#endif

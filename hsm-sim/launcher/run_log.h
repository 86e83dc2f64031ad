/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the output of the launcher's children to their log files. Each child writes to a pipe that
 * the launcher appends to the file, so the launcher can reopen a rotated file on SIGHUP although no
 * child can open files. If the log is standard error, the children write to it directly. Only
 * run_main.c uses this. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_LOG_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_LOG_H

#include "hsm-sim/launcher/run_setup.h"

struct run_log {
    const char *name; /* borrowed */
    int file;         /* -1 when logging to standard error */
    int from, to;     /* the pipe's read end, and the child's write end */
};
void run_log_open(const struct run_setup *s, const char *name, struct run_log *out);
/* Copies pending output from the pipe to the file without blocking. Write errors lose it. */
void run_log_drain(const struct run_log *l);
/* Returns false if the new file is unusable. The old one then stays in use. */
bool run_log_reopen(const struct run_setup *s, struct run_log *l);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Logs each death of a member's process, including the launcher's own crash, as
 *     TIME death of NAME pid PID by SIGSEGV in DIRECTORY
 * An exit code that hsm-sim/exit.h does not define appears as "by exit-1". The line is also
 * appended to the existing file that RINGKEEP_DEATH_LOG names. deploy/trial/deaths.awk reads these
 * lines.
 */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_DEATHS_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_DEATHS_H

#include <sys/types.h>

/* Installs the crash handlers. Borrows both arguments. Call again after reopening the log. */
void run_deaths_open(int log_fd, const char *directory);
/* `status` is from waitpid. An orderly exit is not logged. */
void run_deaths_note(const char *name, pid_t pid, int status);

#endif

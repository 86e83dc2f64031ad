/* SPDX-License-Identifier: Apache-2.0 */
/* Finds processes that keep restarting, and writes the launcher's report for the daemon
 * (base/launcher_report.h). Times are Unix seconds. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_HEALTH_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_HEALTH_H

#include "base/core_damage.h"
#include "base/launcher_report.h"
#include "host/tpm.h"

/* If after_crash is set, the previous launcher did not stop cleanly. That counts as a restart, and
 * the previous launcher's counts are kept. */
void run_health_open(bool after_crash, uint64_t now_s);
/* Counts an exit that the launcher did not request. `child` is below LIMIT_WORKERS + 2, and
 * `status` is from waitpid. */
void run_health_count(enum launcher_process process, unsigned child, int status, uint64_t now_s);
void run_health_set_binding(enum tpm_binding binding);
void run_health_set_fault(uint32_t fault); /* enum core_fault */
void run_health_set_mtk(enum launcher_mtk location);
/* Includes the report of the core's own launcher. */
void run_health_set_core(struct launcher_report report);
struct launcher_report run_health_report(void);
/* Writes the report if it has changed or is damaged. After a failure, the next call tries again. */
void run_health_publish(uint64_t now_s);

#endif

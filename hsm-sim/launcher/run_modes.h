/* SPDX-License-Identifier: Apache-2.0 */
/* Undoes Kubernetes' fsGroup, which at each mount lets one group read and write every file of a
 * volume, and marks its directories set-group-ID. Only run_setup.c uses it. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_MODES_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_MODES_H

#include "base/err.h"

/* Removes that access from the files at and below `path` that belong to the owner of `path`.
 * Follows no symbolic link. Root acts as that owner. */
enum err run_modes_restore(const char *path) MUST_USE;
/* The same for each entry of the working directory. */
enum err run_modes_restore_all(void) MUST_USE;

#endif

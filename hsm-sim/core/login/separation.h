/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the passwords of a keyring's LCO and CU apart from those of its other roles. For a job's
 * `work`. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_SEPARATION_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_SEPARATION_H

#include "hsm-sim/core/login/job.h"

/* ERR_PIN_INCORRECT unless the row has the job's new password. */
enum err separation_compare(const struct keymgr_job *job, const struct record_row *row) MUST_USE;
/* ERR_REFUSED if the new password of `role` also works for another role of job->record. */
enum err separation_check(const struct keymgr_job *job, unsigned role) MUST_USE;

#endif

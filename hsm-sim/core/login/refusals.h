/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the wrong passwords of the HSM SO, so that a job that repeats one cannot keep the role
 * delayed. A repeated guess tells an attacker nothing, and so never fills the counter.
 *
 * A password is known by a tag of its scrypt under the row's salt. Guessing from a tag therefore
 * costs as much as guessing from the verifier, and a tag means nothing once the password changes.
 * With HSM policy `luna_lockout`, nothing is remembered. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_REFUSALS_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_REFUSALS_H

#include "hsm-sim/core/login/job.h"

/* Like keymgr_count_begin. An attempt that would start a delay is counted only once the password
 * has proved to be a new one, which is still before it is compared. So a crash gains no guess. */
enum err refusals_count_begin(struct keymgr_job *job,
                              struct keymgr_counter counter,
                              uint64_t *wait_s) MUST_USE;
/* Call after keymgr_count_end has reported a mismatch. Adds flags to *left. */
enum err refusals_note(struct keymgr_job *job, uint64_t *left) MUST_USE;
/* Call when the role gets another password. Changes memory only. */
void refusals_forget(struct keymgr *k, unsigned role);

#endif

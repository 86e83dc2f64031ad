/* SPDX-License-Identifier: Apache-2.0 */
/* The roles of the core itself: HSM SO, Auditor, PO and CO. What a login and a change of a
 * password share. Envelopes are under AK. The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_LOGIN_OFFICER_H
#define RINGKEEP_HSM_SIM_LOGIN_OFFICER_H

#include "hsm-sim/login/job.h"

struct keymgr_counter keymgr_officer_counter(struct keymgr *k, unsigned role);
/* The row of the request's role and its counter, for a comparison with the envelope of this
 * verb. The job's owner_id, role, row, kk_id and pin[0] are set; the count is on disk. */
enum err keymgr_officer_prepare(struct keymgr_call *call,
                                struct keymgr_out *out,
                                unsigned command,
                                struct keymgr_job *job) MUST_USE;
/* After the comparison. ERR_OK: it was right. */
enum err keymgr_officer_settle(struct keymgr_job *job, struct keymgr_out *out) MUST_USE;
/* What a full counter destroys: the HSM SO's the core, the PO's, where the HSM policy
 * follows the model, its cluster partition. Also at the start: the last failure may have been
 * cut off between count and comparison, which is the end all the same. */
enum err keymgr_officer_settle_full(struct keymgr *k) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers shared by logins and password changes of the core's own roles: HSM SO, Auditor, PO and
 * CO. Their envelopes are sealed to AK. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_OFFICER_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_OFFICER_H

#include "hsm-sim/core/login/job.h"

struct keymgr_counter keymgr_officer_counter(struct keymgr *k, unsigned role);
/* Prepares to compare this operation's envelope with the password row of the request's role. Sets
 * the job's owner_id, role, row, kk_id and pin[0], and stores the incremented counter on disk. */
enum err keymgr_officer_prepare(struct keymgr_call *call,
                                struct keymgr_out *out,
                                unsigned command,
                                struct keymgr_job *job) MUST_USE;
/* Call after the comparison. ERR_OK: the password matched. */
enum err keymgr_officer_settle(struct keymgr_job *job, struct keymgr_out *out) MUST_USE;
/* ERR_LAGGING: the role's row was replaced during the comparison. */
enum err keymgr_officer_check_current(const struct keymgr_job *job) MUST_USE;
/* A job's `work`: compares the password. */
enum err keymgr_officer_work_login(struct keymgr_job *job) MUST_USE;
/* Replies with a handle for the job's role, whose password the caller has verified. */
enum err keymgr_officer_open_login(const struct keymgr_job *job, struct keymgr_out *out) MUST_USE;
/* A job's `work`: compares the old password, and gives job->row the new one. */
enum err keymgr_officer_work_password(struct keymgr_job *job) MUST_USE;
/* Prepares a job that gives the PO or CO the password in pin[0], and ends the officers' logins. The
 * caller has checked the authority for that, and sets `finish`. */
enum err keymgr_officer_prepare_reset(struct keymgr_job *job, unsigned role) MUST_USE;
/* For `finish`: replies with the job's cluster record, which has the changed row. */
enum err keymgr_officer_reply(struct keymgr_job *job, struct keymgr_out *out) MUST_USE;
/* Whether the recovery shares may reset the PO: ERR_POLICY unless the PO has allowed it, and
 * ERR_ROLE while the PO has key holders. */
enum err keymgr_officer_check_po_reset(const struct keymgr *k) MUST_USE;
/* Under HSM policy `luna_lockout`, zeroizes what a full counter requires: the core for the HSM SO,
 * and the cluster partition for the PO. Also called at startup, because a last attempt that was
 * interrupted between counting and comparison still counts as a failure. */
enum err keymgr_officer_settle_full(struct keymgr *k) MUST_USE;

#endif

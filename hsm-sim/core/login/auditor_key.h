/* SPDX-License-Identifier: Apache-2.0 */
/* The auditor key: scrypt of the auditor's password, salted by the cluster id. It is equal on all
 * cores of a cluster whose auditors have the same password, and authenticates cluster-wide class
 * settings (hsm-sim/core/keymgr/audit_classes.c). A core derives it whenever it sees that password
 * being set, and at a login if it has none. These are three steps of a job (job.h). */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_AUDITOR_KEY_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_AUDITOR_KEY_H

#include "hsm-sim/core/login/job.h"

/* Once job->row is set. Does nothing for other roles. */
void auditor_key_prepare(const struct keymgr *k, struct keymgr_job *job, bool new_password);
/* On the scrypt thread, with a password that is known to be right. */
enum err auditor_key_derive(struct keymgr_job *job, struct bytes password) MUST_USE;
/* After the job has succeeded. */
enum err auditor_key_keep(struct keymgr_job *job, bool new_password) MUST_USE;

#endif

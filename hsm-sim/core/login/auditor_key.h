/* SPDX-License-Identifier: Apache-2.0 */
/* The auditor key: scrypt of the auditor's password, salted by the cluster id. It is equal on all
 * cores of a cluster whose auditors have the same password, and authenticates cluster-wide class
 * settings (hsm-sim/core/keymgr/audit_classes.c). A core derives it whenever it sees that password
 * being set, and at a login if it has none. These are three steps of a job (job.h). */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_AUDITOR_KEY_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_AUDITOR_KEY_H

#include "hsm-sim/core/login/job.h"

/* Decides whether the job derives the key, which only the Auditor's does. Set job->row and open
 * the envelope first, because job->owner_id becomes the id to which the Auditor's row is bound. */
void auditor_key_prepare(const struct keymgr *k, struct keymgr_job *job, bool new_password);
/* Derives the key on the scrypt thread. The password must be new or already verified. */
enum err auditor_key_derive(struct keymgr_job *job, struct bytes password) MUST_USE;
/* Stores the key after the job has succeeded. */
enum err auditor_key_keep(struct keymgr_job *job, bool new_password) MUST_USE;

#endif

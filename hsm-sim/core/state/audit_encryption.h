/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether this core encrypts its audit records, and to which key.
 *
 * The cluster record carries the newest setting, so joins, rollovers and backups keep it. Each core
 * stores what it has accepted, because whoever comes first can create a missing Auditor, and must
 * neither expose nor hide another Auditor's log that way. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_AUDIT_ENCRYPTION_H
#define RINGKEEP_HSM_SIM_CORE_STATE_AUDIT_ENCRYPTION_H

#include "sks/annex.h"

struct keymgr;

/* Restores the stored choice when the log is opened, before any record is written. */
void audit_encryption_resume(struct keymgr *k);
/* Lets a core that is entering a cluster accept its setting. The caller stores the state. */
void audit_encryption_inherit(struct keymgr *k, const struct annex *of_cluster);
/* Applies or refuses the cluster's setting if it is new, and records which. */
enum err audit_encryption_follow(struct keymgr *k) MUST_USE;
/* Whether this core's Auditor issued the cluster's setting. */
bool audit_encryption_is_own(const struct keymgr *k);
/* Call when the auditor key has changed: the setting may now be that of this core's Auditor. */
enum err audit_encryption_reconsider(struct keymgr *k) MUST_USE;
/* Puts a new setting into the annex; zeros turn encryption off. ERR_IDENTITY: this core encrypts
 * for another Auditor, whose member is still in the cluster. */
enum err audit_encryption_issue(struct keymgr *k,
                                const uint8_t public_key[32],
                                struct annex *of_cluster) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Carries one Auditor's password row and classes between the cores of a cluster.
 *
 * The cluster record holds them, so joins, rollovers and backups keep them. They are signed with a
 * key that only the Auditor's password unwraps. A core that has accepted them takes changes only
 * under that key, so not even the SMK replaces its Auditor. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_CLUSTER_AUDITOR_H
#define RINGKEEP_HSM_SIM_CORE_STATE_CLUSTER_AUDITOR_H

#include "sks/record.h"

struct keymgr;

/* Whether this core's Auditor is the one in the cluster record. */
bool cluster_auditor_is_own(const struct keymgr *k);
/* The id to which the hash of this core's Auditor password is bound. */
const uint8_t *cluster_auditor_row_owner(const struct keymgr *k);
/* Whether this core's Auditor has signed the cluster's encryption setting. */
bool cluster_auditor_chose_encryption(const struct keymgr *k);

/* Lets a core that is entering a cluster accept its Auditor. A core that restores a backup keeps an
 * Auditor that it already has. The caller stores the state. */
void cluster_auditor_inherit(struct keymgr *k, const struct annex *of_cluster, bool from_backup);
/* Accepts or refuses the cluster's setting if it is new, and records which. */
enum err cluster_auditor_follow(struct keymgr *k) MUST_USE;
/* Call after the Auditor has given a password, which may prove to be that of the cluster's. */
enum err cluster_auditor_reconsider(struct keymgr *k) MUST_USE;

struct cluster_auditor_change {
    const uint8_t *password_key; /* scrypt of the current password */
    uint64_t generation;         /* unless 0, this core's classes become the cluster's */
    bool signs_encryption;       /* the annex's encryption setting is this Auditor's */
    /* A new password's row, scrypt and auditor key; or NULL. */
    const struct record_row *row;
    const uint8_t *new_password_key, *auditor_key;
};
/* Puts this core's Auditor into the annex. ERR_IDENTITY: the cluster has an older one. */
enum err cluster_auditor_issue(struct keymgr *k,
                               const struct cluster_auditor_change *change,
                               struct annex *of_cluster) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Builds what a core needs to restart a cluster as its only member. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_MEMBER_REBUILD_H
#define RINGKEEP_HSM_SIM_CORE_MEMBER_REBUILD_H

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/runs.h"

/* Removes all previous members, and sets a version above any that a client may have seen since.
 * Seals the list into out->membership. */
enum err keymgr_rebuild_membership(struct keymgr *k,
                                   struct membership *r,
                                   const uint8_t spki[32],
                                   const struct smk_opener *opener,
                                   struct keymgr_restore *out) MUST_USE;
/* Builds out->set from out->box.set, with fresh ticket and login keys. */
enum err keymgr_rebuild_set(struct keymgr *k, struct keymgr_restore *out) MUST_USE;
/* Signs the member list with a key that existing clients trust, for clients that know none of the
 * new members. */
enum err keymgr_rebuild_successors(const struct membership *r,
                                   const uint8_t successor_private[32],
                                   struct keymgr_out *out) MUST_USE;
/* Checks that the cluster record in r->box opens for this cluster. Returns ERR_WRONG_KEY if it does
 * not name the box's CUK. */
enum err keymgr_rebuild_record(const struct keymgr_restore *r,
                               const uint8_t cluster_id[ID_SIZE]) MUST_USE;
/* Registers the restore, which can then be completed within LIMIT_RESTORE_S. */
enum err keymgr_rebuild_begin(struct keymgr *k,
                              const uint8_t cluster_id[ID_SIZE],
                              struct keymgr_restore *r) MUST_USE;

#endif

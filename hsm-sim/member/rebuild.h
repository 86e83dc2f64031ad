/* SPDX-License-Identifier: Apache-2.0 */
/* What a core that begins a cluster anew, as its only member, makes for it. The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_MEMBER_REBUILD_H
#define RINGKEEP_HSM_SIM_MEMBER_REBUILD_H

#include "hsm-sim/state/answer.h"
#include "hsm-sim/state/runs.h"

/* All members of before are removed. The version is above all that a client may have seen since.
 * Sealed into out->roster. */
enum err keymgr_rebuild_membership(struct keymgr *k,
                                   struct membership *r,
                                   const uint8_t spki[32],
                                   const struct smk_opener *opener,
                                   struct keymgr_restore *out) MUST_USE;
/* out->set from out->box.set, with ticket and login keys that never were before. */
enum err keymgr_rebuild_set(struct keymgr *k, struct keymgr_restore *out) MUST_USE;
/* For clients that know none of the new members: the list, signed by the key that they know. */
enum err keymgr_rebuild_successors(const struct membership *r,
                                   const uint8_t successor_private[32],
                                   struct keymgr_out *out) MUST_USE;
/* Opens the sealed cluster record in r->box: of CUK, and of this cluster. ERR_WRONG_KEY. */
enum err keymgr_rebuild_record(const struct keymgr_restore *r,
                               const uint8_t cluster_id[ID_SIZE]) MUST_USE;
/* It can be taken for LIMIT_RESTORE_S. */
enum err keymgr_rebuild_begin(struct keymgr *k,
                              const uint8_t cluster_id[ID_SIZE],
                              struct keymgr_restore *r) MUST_USE;

#endif

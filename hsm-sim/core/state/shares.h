/* SPDX-License-Identifier: Apache-2.0 */
/* Gives keyrings their shares of other SMKs than the primary one: the second SMK of a rollover,
 * those in their records, and those of an opened backup. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_SHARES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_SHARES_H

#include "hsm-sim/core/state/handles.h"
#include "sks/smk/rollover.h"

struct keymgr;

/* Whether this is the id of the second SMK, and the core is in this phase. */
bool keymgr_is_second(const struct keymgr *k, enum rollover_phase phase, const uint8_t id[ID_SIZE]);
/* What the record must hold once the primary SMK seals it. ERR_LAGGING: it is under an SMK that
 * this core does not use yet, or no longer has. */
enum err keymgr_shares_of_record(struct keymgr *k,
                                 const struct record *r,
                                 struct smk_shares *out) MUST_USE;
/* Puts those into the record. Call it before sealing one that was opened. Also ERR_SMK_SHARES. */
enum err keymgr_shares_carry(struct keymgr *k, struct record *r) MUST_USE;
/* Everything besides the primary SMK under which this session opens objects. */
enum err keymgr_shares_of_session(struct keymgr *k,
                                  const struct keymgr_handle *h,
                                  struct smk_shares *out) MUST_USE;
/* Opens a record of the backup that RESTORE_OPEN opened last, and lists its objects' shares. */
enum err keymgr_shares_of_backup(struct keymgr *k,
                                 struct bytes sealed,
                                 struct record *r,
                                 struct smk_shares *out) MUST_USE;
/* Call before an authorized core takes this set, so that no open session lacks a share. */
enum err keymgr_shares_follow(struct keymgr *k, const struct smk_set *next) MUST_USE;

#endif

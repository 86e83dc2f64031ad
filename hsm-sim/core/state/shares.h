/* SPDX-License-Identifier: Apache-2.0 */
/* Collects a keyring's shares (its derived keys) of SMKs other than the primary one: from a
 * rollover's second SMK, from its record, or from an opened backup. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_SHARES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_SHARES_H

#include "hsm-sim/core/state/handles.h"
#include "sks/smk/rollover.h"

struct keymgr;

/* Whether this is the id of the second SMK, and the core is in this phase. */
bool keymgr_is_second(const struct keymgr *k, enum rollover_phase phase, const uint8_t id[ID_SIZE]);
/* Lists the shares that the record must hold once the primary SMK seals it. ERR_LAGGING if the
 * record is under an SMK that this core does not use yet, or no longer has. */
enum err keymgr_shares_of_record(struct keymgr *k,
                                 const struct record *r,
                                 struct smk_shares *out) MUST_USE;
/* Stores the required shares in a record before it is resealed. ERR_LAGGING, ERR_SMK_SHARES. */
enum err keymgr_shares_carry(struct keymgr *k, struct record *r) MUST_USE;
/* Lists the shares of non-primary SMKs with which this session may open objects. */
enum err keymgr_shares_of_session(struct keymgr *k,
                                  const struct keymgr_handle *h,
                                  struct smk_shares *out) MUST_USE;
/* Opens a record of the backup that RESTORE_OPEN opened last, and lists its objects' shares. */
enum err keymgr_shares_of_backup(struct keymgr *k,
                                 struct bytes sealed,
                                 struct record *r,
                                 struct smk_shares *out) MUST_USE;
/* Call before an authorized core adopts this SMK set, so that no open session loses a share. */
enum err keymgr_shares_follow(struct keymgr *k, const struct smk_set *next) MUST_USE;

#endif

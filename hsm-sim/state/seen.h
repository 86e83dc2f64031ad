/* SPDX-License-Identifier: Apache-2.0 */
/* What the replicated state shows to the core: keyring records, the cluster
 * record, the roster. Each is authentic or refused, none goes back in version, one
 * version has one content, and a newer one is on disk before anything follows from it.
 * Cores make more than one successor of a version, of which one is committed: the others
 * are as authentic, and name who was removed since. And how a new keyring record leaves.
 * The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_STATE_SEEN_H
#define RINGKEEP_HSM_SIM_STATE_SEEN_H

#include "hsm-sim/state/answer.h"
#include "sks/record.h"
#include "sks/membership/membership.h"

/* Opens a keyring record; its version and epoch are not below the floor. */
enum err keymgr_record_open(struct keymgr *k, struct bytes sealed, struct record *out) MUST_USE;
/* The same, and raises the floor on disk, ends handles of an older epoch. */
enum err keymgr_record_see(struct keymgr *k, struct bytes sealed, struct record *out) MUST_USE;
/* Of a record that was seen before a comparison: it is still the newest. ERR_SEALED,
 * ERR_LAGGING. */
enum err keymgr_record_stands(struct keymgr *k, const struct record *r) MUST_USE;
/* Makes the record's next version and answers with it and, behind it, the id of the keyring's
 * key: what the cluster's state knows blobs by. */
enum err keymgr_record_give(struct keymgr *k, struct record *r, struct keymgr_out *out) MUST_USE;
/* The replicated cluster record, if it is newer than the one at home: takes it.
 * Authorized only; size 0 is fine. */
enum err keymgr_home_see(struct keymgr *k, struct bytes sealed, bool *newer) MUST_USE;
/* Verifies a roster, refuses one below the highest seen, keeps a newer one. ERR_SEALED: it
 * removes this core, whose keys are erased. */
enum err keymgr_membership_see(struct keymgr *k,
                               struct bytes sealed,
                               struct membership *out) MUST_USE;

#endif

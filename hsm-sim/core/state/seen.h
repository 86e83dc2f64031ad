/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies the replicated data that the daemon presents to the core: keyring records, the cluster
 * record and the membership list. Each must be authentic, versions never decrease, and one version
 * has one content. A newer version is on disk before it takes effect. The content check is needed
 * because cores may produce several successors of a version, of which only one is committed; the
 * others are equally authentic but may name someone who has since been removed. This module also
 * issues new keyring records. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_SEEN_H
#define RINGKEEP_HSM_SIM_CORE_STATE_SEEN_H

#include "hsm-sim/core/state/answer.h"
#include "sks/record.h"
#include "sks/membership/membership.h"

/* Opens a keyring record, and refuses one older than the newest seen (the keyring's floor). */
enum err keymgr_record_open(struct keymgr *k, struct bytes sealed, struct record *out) MUST_USE;
/* Like keymgr_record_open, but also raises the floor on disk and drops outdated handles. */
enum err keymgr_record_see(struct keymgr *k, struct bytes sealed, struct record *out) MUST_USE;
/* Checks that a record seen before a password comparison is still the newest. ERR_SEALED,
 * ERR_LAGGING. */
enum err keymgr_record_check_current(struct keymgr *k, const struct record *r) MUST_USE;
/* Replies with the record's next version, followed by the id of the keyring's key, by which the
 * replicated state identifies blobs. */
enum err keymgr_record_reply(struct keymgr *k, struct record *r, struct keymgr_out *out) MUST_USE;
/* Adopts the replicated cluster record if it is newer than the core's own copy. The core must be
 * authorized. `sealed` may be empty. */
enum err keymgr_cluster_record_see(struct keymgr *k, struct bytes sealed, bool *newer) MUST_USE;
/* Adopts a newer cluster record, and copies the newest for editing. The caller wipes *out. */
enum err keymgr_cluster_record_edit(struct keymgr *k,
                                    struct bytes sealed,
                                    struct record *out) MUST_USE;
/* Replies with the cluster record's next version. The core adopts it only when it is shown
 * again. */
enum err keymgr_cluster_record_reply(struct keymgr *k,
                                     struct record *r,
                                     struct keymgr_out *out) MUST_USE;
/* Ends the officer logins and resets the failure counts that a newer cluster record outdates. */
void keymgr_cluster_record_follow(struct keymgr *k, const struct record *r);
/* Verifies a membership list, refuses one older than the highest seen, and stores a newer one.
 * ERR_SEALED: the list removes this core, whose keys have been erased. */
enum err keymgr_membership_see(struct keymgr *k,
                               struct bytes sealed,
                               struct membership *out) MUST_USE;

#endif

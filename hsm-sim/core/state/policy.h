/* SPDX-License-Identifier: Apache-2.0 */
/* Reads HSM policies from the core's state and keyring policies from a record, and validates
 * changes to them. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_POLICY_H
#define RINGKEEP_HSM_SIM_CORE_STATE_POLICY_H

#include "proto/policy.h"
#include "sks/record.h"

struct keymgr;
/* Returns the record's policies, with defaults for those that it does not set. */
void keymgr_policies_of(const struct record *r, struct policy_set *out);
/* The policy bits for a handle. The HSM policies restrict them when a worker requests the keys
 * (KEYS). */
uint64_t keymgr_policies_bits(const struct record *r);
/* Packs the policies that the daemon enforces into one reply number (see CORE_DELAYS). */
uint64_t keymgr_policies_for_daemon(const struct policy_set *set);
/* Returns a nonzero hash of the HSM policies, by which members are compared. */
uint64_t keymgr_policies_hash(const struct keymgr *k);
/* Checks that the SMK may be cloned in or out: HSM policies 7 (cloning) and 16 (network
 * replication). ERR_POLICY. */
enum err keymgr_policies_clone(struct keymgr *k) MUST_USE;

/* Policy changes for one core or record. The caller fills in the fields up to `now`. */
struct keymgr_changes {
    enum policy_scope scope;
    const struct policy_set *hsm; /* limits keyring policies; NULL when changing HSM policies */
    struct policy_set now, after;
    struct policy_changes changes;
    struct policy_verdicts verdicts;
    enum err error; /* why the first refused change is not allowed */
};
/* Decodes and evaluates the changes, and leaves the verdict in c->error. ERR_MALFORMED. */
enum err keymgr_changes_evaluate(struct keymgr_changes *c, struct bytes changes) MUST_USE;
enum err keymgr_changes_write(const struct keymgr_changes *c, struct record *r) MUST_USE;
/* Computes the HSM policies for a core that is being initialized. ERR_MALFORMED, ERR_POLICY. */
enum err keymgr_changes_initial(const struct keymgr *k,
                                struct bytes changes,
                                struct policy_set *out) MUST_USE;
/* Computes the HSM policies for a core that restores a backup with these changes. What its own HSM
 * SO has changed from the default stays. ERR_MALFORMED, ERR_POLICY. */
enum err keymgr_changes_restored(const struct keymgr *k,
                                 struct bytes changes,
                                 struct policy_set *out) MUST_USE;
/* Writes the default policies and the changes into a new record. ERR_MALFORMED, ERR_POLICY. */
enum err keymgr_changes_record(const struct keymgr *k,
                               struct bytes changes,
                               struct record *r) MUST_USE;

#endif

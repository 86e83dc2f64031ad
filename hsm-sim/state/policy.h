/* SPDX-License-Identifier: Apache-2.0 */
/* Policies as the core reads them, its own from its state, a keyring's from the record; and
 * changes of them, judged. The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_STATE_POLICY_H
#define RINGKEEP_HSM_SIM_STATE_POLICY_H

#include "proto/policy.h"
#include "sks/record.h"

struct keymgr;
/* What a record says, over the initial values. */
void keymgr_policies_of(const struct record *r, struct policy_set *out);
/* The word of a handle; the core's own bound it when workers ask (KEYS). */
uint64_t keymgr_policies_bits(const struct record *r);
/* For the daemon, which reserves logins: see CORE_DELAYS. */
uint64_t keymgr_policies_counting(const struct policy_set *set);
/* Does the keyring take passwords of release 1, which do not say what for, for this verb? */
bool keymgr_policies_unnamed(const struct record *r, unsigned command);
/* A number of the core's policies, to compare members by. */
uint64_t keymgr_policies_number(const struct keymgr *k);
/* The SMK may leave or come: policies 7 and 16 of the core. ERR_POLICY. */
enum err keymgr_policies_clone(struct keymgr *k) MUST_USE;

/* Changes of one core or record. Until `now` the caller fills it in. */
struct keymgr_changes {
    enum policy_scope scope;
    const struct policy_set *hsm; /* NULL: the core's own */
    struct policy_set now, after;
    struct policy_changes changes;
    struct policy_verdicts verdicts;
    enum err error; /* of the first that is not possible */
};
/* ERR_MALFORMED. */
enum err keymgr_changes_evaluate(struct keymgr_changes *c, struct bytes changes) MUST_USE;
enum err keymgr_changes_write(const struct keymgr_changes *c, struct record *r) MUST_USE;
/* What the core's policies become at its initialisation. ERR_MALFORMED, ERR_POLICY. */
enum err keymgr_changes_initial(const struct keymgr *k,
                                struct bytes changes,
                                struct policy_set *out) MUST_USE;
/* Writes changes into a record that is being made. ERR_MALFORMED, ERR_POLICY. */
enum err keymgr_changes_record(const struct keymgr *k,
                               struct bytes changes,
                               struct record *r) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Enforces a keyring's policies (proto/table/policy.def) on an action with a key. A table of
 * policy, actions and predicate is consulted before each key use and creation. A new operation or
 * mechanism must fill in struct worker_asked and call this check. Pure; any thread; owns
 * nothing. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_POLICY_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_POLICY_H

#include "proto/policy.h"
#include "sks/smk/seal.h"

enum worker_act {
    WORKER_SIGN,
    WORKER_VERIFY,
    WORKER_ENCRYPT,
    WORKER_DECRYPT,
    WORKER_WRAP,
    WORKER_UNWRAP, /* each of these three makes a key from another */
    WORKER_DERIVE,
    WORKER_COPY,
    WORKER_DIGEST,
    WORKER_MAKE, /* generated, imported, created */
    WORKER_CHANGE,
    WORKER_DESTROY,
    WORKER_READ, /* a key value is revealed */
    WORKER_EVENTS
};
#define WORKER_NO_MECHANISM UINT64_MAX

struct worker_asked {
    enum worker_act act;
    uint64_t mechanism;           /* CKM_, or WORKER_NO_MECHANISM */
    bool not_approved;            /* FIPS does not approve this mechanism, act and size */
    bool own_iv;                  /* an encryption by AES-GCM whose IV the caller brings */
    const struct key_info *key;   /* the key in use; NULL: none */
    const struct key_info *other; /* wrapped, made, changed, destroyed or read; NULL: none.
                                     Of one to be made: class, usage and flags suffice */
};

/* policies: from the handle's keys (keymgr_keys.policies). ERR_POLICY, ERR_KEY_DATE. */
enum err worker_policy_check(uint64_t policies,
                             const struct worker_asked *asked,
                             uint64_t now_s,
                             uint64_t *denial /* set on refusal: policy_denial() */) MUST_USE;

/* For tests and docs/reference/policies.md: some rule of the table reads this policy. */
bool worker_policy_reads(enum policy policy);

#endif

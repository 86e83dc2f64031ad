/* SPDX-License-Identifier: Apache-2.0 */
/* Enforces a keyring's policies (proto/table/policy.def) on an action with a key. A table of
 * policy, actions and predicate is consulted before each key use and creation. A new operation or
 * mechanism must fill in struct worker_policy_query and call this check. Pure; any thread. */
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
    WORKER_UNWRAP, /* UNWRAP, DERIVE and COPY create a key from another */
    WORKER_DERIVE,
    WORKER_COPY,
    WORKER_DIGEST,
    WORKER_MAKE, /* an object is generated, imported or created */
    WORKER_CHANGE,
    WORKER_DESTROY,
    WORKER_READ, /* a key value is revealed */
    WORKER_EVENTS
};
#define WORKER_NO_MECHANISM UINT64_MAX

struct worker_policy_query {
    enum worker_act act;
    uint64_t mechanism; /* CKM_, or WORKER_NO_MECHANISM */
    bool not_approved;  /* FIPS does not approve this mechanism, act and size */
    bool own_iv;        /* AES-GCM encryption with an IV chosen by the caller */
    bool zero_iv;       /* that IV is all zeros, and the key outlasts the session */
    bool by_crypto_user;
    bool exchanges;               /* the wrapping key is one that only key_exchange allows */
    const struct key_info *key;   /* the key in use, or NULL */
    const struct key_info *other; /* the object acted on or created, or NULL */
};

/* Checks the action against the session's policy bits. ERR_POLICY, ERR_KEY_DATE, ERR_TEMPLATE. */
enum err worker_policy_check(uint64_t policies,
                             const struct worker_policy_query *query,
                             uint64_t now_s,
                             uint64_t *denial /* set on refusal: policy_denial() */) MUST_USE;

#endif

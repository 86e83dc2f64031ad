/* SPDX-License-Identifier: Apache-2.0 */
/* The table of policies that the worker enforces (hsm-sim/core/worker/policy.h). A rule refuses
 * when its policy has the value `refuses` and the predicate holds. Pure. */
#include "hsm-sim/core/worker/policy.h"

#include "proto/key/pkcs11_numbers.h"

#define ACT(a) (1u << WORKER_##a)
#define USES                                                                                       \
    (ACT(SIGN) | ACT(VERIFY) | ACT(ENCRYPT) | ACT(DECRYPT) | ACT(WRAP) | ACT(UNWRAP) |             \
     ACT(DERIVE) | ACT(DIGEST))
#define MAKES (ACT(MAKE) | ACT(UNWRAP) | ACT(DERIVE) | ACT(COPY))
#define EVERY ((1u << WORKER_EVENTS) - 1)

/* -- predicates ----------------------------------------------------------------------- */

static bool of_class(const struct key_info *k, unsigned class)
{
    return k != NULL && k->class == class;
}

static bool is_key(const struct key_info *k)
{
    return k != NULL && k->class >= SEAL_CLASS_PUBLIC;
}

static bool private_other(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return of_class(a->other, SEAL_CLASS_PRIVATE);
}

static bool secret_other(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return of_class(a->other, SEAL_CLASS_SECRET);
}

static bool any_key(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return is_key(a->other);
}

/* Whether the new key has more than one purpose: signing, encryption, wrapping or derivation. */
static bool several_purposes(const struct worker_policy_query *a, uint64_t now_s)
{
    static const uint32_t purposes[] = {
        SEAL_SIGN | SEAL_SIGN_RECOVER | SEAL_VERIFY | SEAL_VERIFY_RECOVER,
        SEAL_ENCRYPT | SEAL_DECRYPT,
        SEAL_WRAP | SEAL_UNWRAP,
        SEAL_DERIVE | SEAL_ENCAPSULATE | SEAL_DECAPSULATE,
    };
    unsigned count = 0;
    (void)now_s;
    for (size_t i = 0; i < sizeof purposes / sizeof purposes[0]; i++) {
        if (is_key(a->other) && (a->other->usage & purposes[i]) != 0) {
            count++;
        }
    }
    return count > 1;
}

/* Whether the key in use lacks authorization data. Such a key may be created, but not yet used. */
static bool without_authorization(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->key != NULL && a->key->class >= SEAL_CLASS_PRIVATE &&
           (a->key->flags & SEAL_PKA_ASSIGNED) == 0;
}

static bool made_elsewhere(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->key != NULL && (a->key->flags & SEAL_LOCAL) == 0;
}

/* Whether proto/table/mechanism.def puts this mechanism under this policy. */
static inline bool is_gated(enum policy policy, uint64_t mechanism)
{
    bool found = false;
#define GATE(name, gate, ...) found |= policy == POLICY_##gate && mechanism == (name);
#include "proto/table/mechanism.def"
    return found;
}

static bool raw_rsa(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return is_gated(POLICY_RAW_RSA, a->mechanism);
}

static bool rsa_pkcs(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return is_gated(POLICY_RSA_PKCS, a->mechanism);
}

static bool over_sha1(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return is_gated(POLICY_SHA1_SIGN, a->mechanism);
}

static bool hashed_elsewhere(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return is_gated(POLICY_SIGN_UNCONFIRMED, a->mechanism);
}

static bool outside_dates(const struct worker_policy_query *a, uint64_t now_s)
{
    return a->key != NULL &&
           (now_s < a->key->not_before || (a->key->not_after != 0 && now_s > a->key->not_after));
}

static bool not_approved(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->not_approved;
}

static bool own_iv(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->own_iv;
}

static bool zero_iv(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->zero_iv;
}

static bool by_crypto_user(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->by_crypto_user;
}

static bool exchanges(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)now_s;
    return a->exchanges;
}

static bool always(const struct worker_policy_query *a, uint64_t now_s)
{
    (void)a;
    (void)now_s;
    return true;
}

/* -- the table ------------------------------------------------------------------------ */

static const struct rule {
    enum policy policy;
    enum value { OFF, ON } refuses;
    unsigned acts;
    enum err error;
    bool (*holds)(const struct worker_policy_query *query, uint64_t now_s);
} rules[] = {
    { POLICY_KEY_EXCHANGE, OFF, ACT(MAKE), ERR_TEMPLATE, exchanges },
    { POLICY_PRIVATE_WRAP, OFF, ACT(WRAP), ERR_POLICY, private_other },
    { POLICY_PRIVATE_UNWRAP, OFF, ACT(UNWRAP), ERR_POLICY, private_other },
    { POLICY_SECRET_WRAP, OFF, ACT(WRAP), ERR_POLICY, secret_other },
    { POLICY_SECRET_UNWRAP, OFF, ACT(UNWRAP), ERR_POLICY, secret_other },
    { POLICY_DIGEST_KEY, OFF, ACT(DIGEST), ERR_POLICY, always },
    { POLICY_MULTIPURPOSE, OFF, MAKES, ERR_POLICY, several_purposes },
    { POLICY_CHANGE_ATTRIBUTES, OFF, ACT(CHANGE), ERR_POLICY, any_key },
    { POLICY_NON_LOCAL_SIGN, OFF, ACT(SIGN), ERR_POLICY, made_elsewhere },
    { POLICY_RAW_RSA, OFF, USES, ERR_POLICY, raw_rsa },
    { POLICY_KEY_MANAGEMENT, OFF, MAKES | ACT(CHANGE) | ACT(DESTROY), ERR_POLICY, any_key },
    { POLICY_SIGN_UNCONFIRMED, OFF, ACT(SIGN), ERR_POLICY, hashed_elsewhere },
    { POLICY_RSA_PKCS, OFF, USES, ERR_POLICY, rsa_pkcs },
    { POLICY_KEY_DATES, ON, USES, ERR_KEY_DATE, outside_dates },
    { POLICY_REQUIRE_KEY_AUTH, ON, USES, ERR_POLICY, without_authorization },
    { POLICY_NON_FIPS, OFF, EVERY, ERR_POLICY, not_approved },
    { POLICY_READABLE_DERIVED, OFF, ACT(READ), ERR_POLICY, always },
    { POLICY_SHA1_SIGN, OFF, ACT(SIGN), ERR_POLICY, over_sha1 },
    { POLICY_CORE_GCM_IV, ON, ACT(ENCRYPT) | ACT(WRAP), ERR_POLICY, own_iv },
    { POLICY_ZERO_GCM_IV, OFF, ACT(ENCRYPT), ERR_POLICY, zero_iv },
    { POLICY_CU_UNWRAP, OFF, ACT(UNWRAP), ERR_POLICY, by_crypto_user },
};
#define RULES (sizeof rules / sizeof rules[0])

enum err worker_policy_check(uint64_t policies,
                             const struct worker_policy_query *query,
                             uint64_t now_s,
                             uint64_t *denial)
{
    for (size_t i = 0; i < RULES; i++) {
        const struct rule *r = &rules[i];
        if ((r->acts & 1u << query->act) != 0 &&
            policy_on(policies, r->policy) == (r->refuses == ON) && r->holds(query, now_s)) {
            *denial = policy_denial(POLICY_OF_KEYRING, r->policy);
            return r->error;
        }
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads HSM and keyring policies, and validates changes to them. */
#include "hsm-sim/core/state/policy.h"

#include "base/crypt/digest.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/stc_identities.h"

void keymgr_policies_of(const struct record *r, struct policy_set *out)
{
    policy_set_initial(POLICY_OF_KEYRING, out);
    for (unsigned i = 0; i < r->policy_count; i++) {
        if (r->policy[i].number < POLICY_NUMBERS) {
            out->value[r->policy[i].number] = r->policy[i].value;
        }
    }
}

uint64_t keymgr_policies_bits(const struct record *r)
{
    struct policy_set set;
    keymgr_policies_of(r, &set);
    return policy_bits(&set);
}

uint64_t keymgr_policies_for_daemon(const struct policy_set *set)
{
    struct role_lockout lockout;
    role_lockout_of(set, &lockout);
    return (uint64_t)set->value[POLICY_KEY_GRACE_DAYS] << 40 |
           (uint64_t)(set->value[POLICY_GRACE_DAYS] + 1) << 32 |
           (uint64_t)set->value[POLICY_MAX_STALE] << 24 |
           (uint64_t)set->value[POLICY_STRICT] << 16 |
           (uint64_t)set->value[POLICY_MAX_FAILED] << 8 | (lockout.delays ? CORE_DELAYS : 0) |
           (set->value[POLICY_COUNT_USES] != 0 ? CORE_COUNTS_USES : 0);
}

uint64_t keymgr_policies_hash(const struct keymgr *k)
{
    uint8_t values[POLICY_VALUES], hash[DIGEST_SIZE];
    struct policy_set set = k->state.policy;
    /* Members compare this hash, so it must equal that of release 1.0.0, which inverts these
     * policies and swaps two values of the keyring limit. */
    set.value[POLICY_HSM_MASKING] ^= 1;
    set.value[POLICY_HSM_OFFBOARD] ^= 1;
    set.value[POLICY_HSM_UNMASKING] ^= 1;
    set.value[POLICY_HSM_QUORUM_AUTH] ^= 1;
    set.value[POLICY_HSM_REMOTE_PED] ^= 1;
    set.value[POLICY_HSM_M_OF_N] ^= 1;
    set.value[POLICY_HSM_BROWSER_PASSWORDS] ^= 1;
    uint32_t *keyrings = &set.value[POLICY_HSM_KEYRINGS];
    if (*keyrings == LIMIT_KEYRINGS || *keyrings == LIMIT_FEW_KEYRINGS) {
        *keyrings = LIMIT_KEYRINGS + LIMIT_FEW_KEYRINGS - *keyrings;
    }
    policy_change_encode_set(&set, values);
    const struct bytes chunk = bytes_of(values, sizeof values);
    digest_sha256(&chunk, 1, hash);
    return get_u64(hash) | 1;
}

enum err keymgr_policies_clone(struct keymgr *k)
{
    const uint32_t *value = k->state.policy.value;
    if (value[POLICY_HSM_CLONING] != 0 && value[POLICY_HSM_NETWORK_REPLICATION] != 0) {
        return ERR_OK;
    }
    keymgr_note(k, "clone",
                "cloning the SMK is denied by HSM policy 7 (cloning) or 16 (network_replication)",
                ERR_POLICY);
    return ERR_POLICY;
}

/* -- changes ---------------------------------------------------------------- */

enum err keymgr_changes_evaluate(struct keymgr_changes *c, struct bytes changes)
{
    TRY(policy_change_decode(changes, &c->changes));
    c->error =
        policy_change_evaluate(c->scope, &c->changes, &c->now, c->hsm, &c->verdicts, &c->after);
    return ERR_OK;
}

enum err keymgr_changes_write(const struct keymgr_changes *c, struct record *r)
{
    for (unsigned i = 0; i < c->changes.count; i++) {
        TRY(record_policy_put(r, c->changes.row[i].number, c->changes.row[i].value));
    }
    for (unsigned i = 0; i < r->row_count; i++) {
        r->row[i].max_fail = (uint8_t)c->after.value[POLICY_MAX_FAILED];
    }
    if (c->after.value[POLICY_FORCE_STC] == 0) {
        return ERR_OK;
    }
    return stc_identities_begin(r);
}

enum err keymgr_changes_initial(const struct keymgr *k,
                                struct bytes changes,
                                struct policy_set *out)
{
    struct keymgr_changes c = { .scope = POLICY_OF_HSM, .now = k->state.policy };
    TRY(keymgr_changes_evaluate(&c, changes));
    *out = c.after;
    REQUIRE(c.error == ERR_OK, ERR_POLICY);
    return ERR_OK;
}

enum err keymgr_changes_restored(const struct keymgr *k,
                                 struct bytes changes,
                                 struct policy_set *out)
{
    struct policy_set initial;
    policy_set_initial(POLICY_OF_HSM, &initial);
    TRY(keymgr_changes_initial(k, changes, out));
    for (unsigned n = 0; n < POLICY_NUMBERS; n++) {
        if (k->state.policy.value[n] != initial.value[n]) {
            out->value[n] = k->state.policy.value[n];
        }
    }
    return ERR_OK;
}

static enum err write_defaults(struct record *r)
{
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const uint32_t first = policy_first(&rows[i]);
        /* The daemon supplies the grace period, which depends on the cluster. */
        const bool differs = rows[i].scope == POLICY_OF_KEYRING && first != rows[i].initial &&
                             rows[i].number != POLICY_KEY_GRACE_DAYS;
        if (differs) {
            TRY(record_policy_put(r, rows[i].number, first));
        }
    }
    return ERR_OK;
}

/* Stores this core's HSM policy limits in a new record, so that they apply on every member. */
static enum err write_hsm_limits(const struct keymgr_changes *c, struct record *r)
{
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const uint32_t value = c->after.value[rows[i].number];
        const uint32_t effective = policy_effective(&rows[i], value, c->hsm);
        const bool looser =
            rows[i].scope == POLICY_OF_KEYRING && rows[i].supported && effective != value;
        if (looser) {
            TRY(record_policy_put(r, rows[i].number, effective));
        }
    }
    return ERR_OK;
}

enum err keymgr_changes_record(const struct keymgr *k, struct bytes changes, struct record *r)
{
    struct keymgr_changes c = { .scope = POLICY_OF_KEYRING, .hsm = &k->state.policy };
    TRY(write_defaults(r));
    keymgr_policies_of(r, &c.now);
    TRY(keymgr_changes_evaluate(&c, changes));
    if (c.error != ERR_OK) {
        return ERR_POLICY;
    }
    TRY(keymgr_changes_write(&c, r));
    return write_hsm_limits(&c, r);
}

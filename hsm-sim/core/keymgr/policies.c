/* SPDX-License-Identifier: Apache-2.0 */
/* Shows and sets policies. The HSM SO sets the core's; the KRSO sets a keyring's, which produces a
 * new record. A destructive change is refused while there are keys that it would weaken. Key
 * manager thread. */
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/tamper/tamper.h"
#include "sks/masking.h"

/* -- POLICIES --------------------------------------------------------------- */

static void put_set(struct keymgr_out *out, const struct policy_set *set)
{
    policy_change_encode_set(set, keymgr_out_space(out, POLICY_VALUES));
}

/* The store enforces the grace period, and gives a default one to a record that has none. */
static void policies_in_force(const struct core_request *q,
                              const struct record *r,
                              struct policy_set *out)
{
    keymgr_policies_of(r, out);
    if (out->value[POLICY_KEY_GRACE_DAYS] == 0) {
        out->value[POLICY_KEY_GRACE_DAYS] = (uint8_t)q->mechanism;
    }
}

enum err keymgr_policies_show(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    RECORD_SCOPED record = { 0 };
    struct policy_set own, effective;
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    put_set(out, &k->state.policy);
    if (call->request->section[CORE_IN(POLICIES, record)].size == 0) {
        return ERR_OK;
    }
    if (!k->authorized) {
        return ERR_SEALED;
    }
    TRY(keymgr_record_open(k, call->request->section[CORE_IN(POLICIES, record)], &record));
    policies_in_force(call->request, &record, &own);
    effective = own;
    for (size_t i = 0; i < count; i++) {
        if (rows[i].scope == POLICY_OF_KEYRING) {
            const unsigned n = rows[i].number;
            effective.value[n] = policy_effective(&rows[i], own.value[n], &k->state.policy);
        }
    }
    put_set(out, &own);
    put_set(out, &effective);
    out->number = record.version;
    return ERR_OK;
}

/* -- evaluating a change -- */

/* Refuses the destructive changes, unless `obstacle` is ERR_OK, and writes the verdicts. */
static void judge(struct keymgr_changes *c, enum err obstacle, struct keymgr_out *out)
{
    const size_t size = (size_t)POLICY_VERDICT * c->verdicts.count;
    if (obstacle != ERR_OK && policy_change_destroys(&c->verdicts)) {
        policy_change_refuse(&c->verdicts, obstacle);
        c->error = obstacle;
    }
    (void)policy_change_encode_verdicts(&c->verdicts, keymgr_out_space(out, size));
}

/* Allows and logs the change if it is valid. */
static enum err permit(struct keymgr *k, const struct keymgr_changes *c)
{
    REQUIRE(c->error == ERR_OK, ERR_POLICY);
    keymgr_note(k, "admin",
                c->scope == POLICY_OF_HSM ? "HSM policies changed" : "keyring policies changed",
                ERR_OK);
    return ERR_OK;
}

static enum err check_flags(const struct core_request *q)
{
    REQUIRE((q->number & ~(uint64_t)CORE_DRY_RUN) == 0, ERR_MALFORMED);
    return ERR_OK;
}

/* -- POLICY_CORE ------------------------------------------------------------ */

enum err keymgr_policies_set_core(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_changes c = { .scope = POLICY_OF_HSM, .now = k->state.policy };
    TRY(check_flags(q));
    TRY(keymgr_changes_evaluate(&c, q->section[CORE_IN(POLICY_CORE, changes)]));
    if (c.error == ERR_OK &&
        c.after.value[POLICY_HSM_DECOMMISSION] > c.now.value[POLICY_HSM_DECOMMISSION] &&
        tamper_is_only_copy(k)) {
        return ERR_ONLY_COPY;
    }
    judge(&c, k->state.state >= CORE_MEMBER ? ERR_WRONG_STATE : ERR_OK, out);
    if ((q->number & CORE_DRY_RUN) != 0) {
        return ERR_OK;
    }
    TRY(permit(k, &c));
    k->state.policy = c.after;
    return keymgr_store(k);
}

/* -- POLICY_KEYRING --------------------------------------------------------- */

/* Discards KK, so that no copy of an earlier key can be opened under the looser policies. The
 * next password change of a role that may wrap KK generates a new one. If that role is a KRSO with
 * reset rights, it then recreates the KRCO. */
static void discard_kk(struct record *r)
{
    const bool krso_generates = r->identity_mode != KEYMGR_IDENTITY_DUAL;
    ped_deactivate_all(r);
    annex_carry(&r->annex, ANNEX_ON_REINITIALIZE);
    record_row_remove(r, RECORD_LCO);
    record_row_remove(r, RECORD_CU);
    if (r->identity_mode == KEYMGR_IDENTITY_DUAL_RESET) {
        record_row_remove(r, RECORD_KRCO);
    }
    for (unsigned i = 0; i < r->row_count; i++) {
        struct record_row *row = &r->row[i];
        row->flags = (uint8_t)(row->flags | RECORD_NO_WRAP);
        if (row->role == RECORD_KRCO || krso_generates) {
            row->flags = (uint8_t)(row->flags | RECORD_MUST_CHANGE);
        }
        bytes_wipe(row->wrap, sizeof row->wrap);
    }
    memset(r->kk_id, 0, sizeof r->kk_id);
    memset(r->trusted, 0, sizeof r->trusted);
    r->trusted_count = 0;
    r->state = RECORD_CREATED;
    r->epoch++;
}

/* Says what still depends on KK. A daemon that wrongly calls a keyring empty exposes no key, since
 * KK is discarded, and the store refuses the new record while there is an object. */
static enum err kk_in_use(const struct core_request *q, const struct record *r)
{
    REQUIRE(!masking_exists(annex_get(&r->annex, ANNEX_MASKING_KEY), r->kk_id), ERR_MASKING_STATE);
    REQUIRE((q->mechanism & CORE_EMPTY) != 0, ERR_EXISTS);
    return ERR_OK;
}

static enum err change_record(struct keymgr *k,
                              const struct core_request *q,
                              struct record *r,
                              struct keymgr_out *out)
{
    struct keymgr_changes c = { .scope = POLICY_OF_KEYRING, .hsm = &k->state.policy };
    const bool has_kk = !bytes_all_zero(bytes_of(r->kk_id, ID_SIZE));
    policies_in_force(q, r, &c.now);
    TRY(keymgr_changes_evaluate(&c, q->section[CORE_IN(POLICY_KEYRING, changes)]));
    judge(&c, has_kk ? kk_in_use(q, r) : ERR_OK, out);
    (void)keymgr_out_space(out, 0); /* confirmation */
    if ((q->number & CORE_DRY_RUN) != 0) {
        return ERR_OK;
    }
    TRY(permit(k, &c));
    TRY(keymgr_changes_write(&c, r));
    if (has_kk && policy_change_destroys(&c.verdicts)) {
        keymgr_note(k, "admin", "a policy change discarded an empty keyring's key", ERR_OK);
        discard_kk(r);
        out->number = CORE_DESTROYS;
    }
    TRY(keymgr_record_reply(k, r, out));
    out->number |= keymgr_policies_for_daemon(&c.after);
    return ERR_OK;
}

enum err keymgr_policies_set_keyring(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    RECORD_SCOPED record = { 0 };
    TRY(check_flags(q));
    TRY(keymgr_session_record(call->k, q->handle, q->section[CORE_IN(POLICY_KEYRING, record)],
                              &record, &handle));
    if ((q->number & CORE_DRY_RUN) == 0) {
        TRY(keymgr_session_is_current(handle, &record));
    }
    return change_record(call->k, q, &record, out);
}

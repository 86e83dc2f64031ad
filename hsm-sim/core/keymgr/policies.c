/* SPDX-License-Identifier: Apache-2.0 */
/* Shows and sets policies. The HSM SO sets the core's; the KRSO sets a keyring's, which produces a
 * new record. A destructive change requires the confirmation code from its dry run, which is bound
 * to that change. Key manager thread. */
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/tamper/tamper.h"

/* -- POLICIES --------------------------------------------------------------- */

static void put_set(struct keymgr_out *out, const struct policy_set *set)
{
    policy_change_encode_set(set, keymgr_out_space(out, POLICY_VALUES));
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
    keymgr_policies_of(&record, &own);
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

/* A request to change policies. */
struct setting {
    struct keymgr_changes c;
    const uint8_t *owner_id;
    uint64_t version; /* of the keyring record; 0 for HSM policies */
    bool destroys;    /* the change is destructive, and there are keys to destroy */
};

/* Computes the confirmation code. It covers the owner, the record version, the current values and
 * the changes, so it confirms no other change. */
static void make_confirm_code(const struct setting *s, char out[POLICY_CONFIRM_CODE])
{
    uint8_t head[ID_SIZE + 9];
    uint8_t values[POLICY_VALUES], changes[LIMIT_POLICY_CHANGES], hash[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    memcpy(head, s->owner_id, ID_SIZE);
    put_u64(head + ID_SIZE, s->version);
    head[ID_SIZE + 8] = (uint8_t)s->c.scope;
    policy_change_encode_set(&s->c.now, values);
    const struct bytes chunks[3] = {
        bytes_of(head, sizeof head),
        bytes_of(values, sizeof values),
        bytes_of(changes, policy_change_encode(&s->c.changes, changes)),
    };
    digest_sha256(chunks, 3, hash);
    memcpy(out, hex_from(bytes_of(hash, sizeof hash), hex), POLICY_CONFIRM_CODE);
}

static enum err evaluate(struct setting *s, struct bytes changes, bool has_keys)
{
    TRY(keymgr_changes_evaluate(&s->c, changes));
    s->destroys = has_keys && policy_change_destroys(&s->c.verdicts);
    return ERR_OK;
}

static void put_verdicts(const struct setting *s, struct keymgr_out *out)
{
    const size_t size = (size_t)POLICY_VERDICT * s->c.verdicts.count;
    (void)policy_change_encode_verdicts(&s->c.verdicts, keymgr_out_space(out, size));
    uint8_t *code = keymgr_out_space(out, s->destroys ? POLICY_CONFIRM_CODE : 0);
    if (s->destroys) {
        make_confirm_code(s, (char *)code);
        out->number = CORE_DESTROYS;
    }
}

static bool is_confirmed(const struct setting *s, struct bytes given)
{
    char code[POLICY_CONFIRM_CODE];
    make_confirm_code(s, code);
    return bytes_equal(given, bytes_of(code, sizeof code));
}

/* Allows and logs the change if it is valid and, when destructive, confirmed. */
static enum err permit(struct keymgr *k, const struct setting *s, struct bytes code)
{
    if (s->c.error != ERR_OK) {
        return ERR_POLICY;
    }
    if (s->destroys && !is_confirmed(s, code)) {
        return ERR_CONFIRM;
    }
    keymgr_note(k, "admin",
                s->c.scope == POLICY_OF_HSM ? "HSM policies changed" : "keyring policies changed",
                ERR_OK);
    return ERR_OK;
}

static enum err check_flags(const struct core_request *q)
{
    REQUIRE((q->number & ~(uint64_t)CORE_DRY_RUN) == 0, ERR_MALFORMED);
    return ERR_OK;
}

/* -- POLICY_CORE ------------------------------------------------------------ */

/* The member's keys are erased with the SMK set. The new policy values stay, as on a Thales Luna
 * 7. */
static enum err erase_core(struct keymgr *k, const struct policy_set *policy)
{
    keymgr_note(k, "zeroize", "destructive change of an HSM policy", ERR_POLICY);
    k->state.policy = *policy;
    return keymgr_erase(k, CORE_ERASURE_POLICY);
}

enum err keymgr_policies_set_core(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct setting s = {
        .c = { .scope = POLICY_OF_HSM, .now = k->state.policy },
        .owner_id = k->state.core_id,
    };
    TRY(check_flags(q));
    TRY(evaluate(&s, q->section[CORE_IN(POLICY_CORE, changes)], k->state.state >= CORE_MEMBER));
    if (s.c.error == ERR_OK &&
        s.c.after.value[POLICY_HSM_DECOMMISSION] > s.c.now.value[POLICY_HSM_DECOMMISSION] &&
        tamper_is_only_copy(k)) {
        return ERR_ONLY_COPY;
    }
    put_verdicts(&s, out);
    if ((q->number & CORE_DRY_RUN) != 0) {
        return ERR_OK;
    }
    TRY(permit(k, &s, q->section[CORE_IN(POLICY_CORE, confirmation)]));
    if (s.destroys) {
        return erase_core(k, &s.c.after);
    }
    k->state.policy = s.c.after;
    return keymgr_store(k);
}

/* -- POLICY_KEYRING --------------------------------------------------------- */

/* Erases a keyring by discarding KK, without which no copy of an earlier blob can be opened. The
 * next password change of a role that may wrap KK generates a new one. If that role is a KRSO with
 * reset rights, it then recreates the KRCO. */
static void erase_keyring(struct record *r)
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

static enum err change_record(struct keymgr *k,
                              const struct core_request *q,
                              struct record *r,
                              struct keymgr_out *out)
{
    struct setting s = {
        .c = { .scope = POLICY_OF_KEYRING, .hsm = &k->state.policy },
        .owner_id = r->owner_id,
        .version = r->version,
    };
    keymgr_policies_of(r, &s.c.now);
    TRY(evaluate(&s, q->section[CORE_IN(POLICY_KEYRING, changes)],
                 !bytes_all_zero(bytes_of(r->kk_id, ID_SIZE))));
    put_verdicts(&s, out);
    if ((q->number & CORE_DRY_RUN) != 0) {
        return ERR_OK;
    }
    TRY(permit(k, &s, q->section[CORE_IN(POLICY_KEYRING, confirmation)]));
    TRY(keymgr_changes_write(&s.c, r));
    if (s.destroys) {
        keymgr_note(k, "admin", "a keyring's keys were erased by a policy change", ERR_POLICY);
        erase_keyring(r);
    }
    TRY(keymgr_record_reply(k, r, out));
    out->number |= keymgr_policies_for_daemon(&s.c.after);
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

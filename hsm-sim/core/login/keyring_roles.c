/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, resets and removes a keyring's roles. The KRSO manages the KRCO, and the KRCO manages
 * the LCO and CU. Each change produces the record's next version, which takes effect once it is
 * committed and presented to the core again. Key manager thread, except for the work_*
 * functions. */
#include <string.h>

#include "base/codec.h"
#include "hsm-sim/core/login/keyring.h"
#include "hsm-sim/core/login/exemption.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/separation.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "sks/scrypt_cost.h"

/* -- KEYRING_ROLES ------------------------------------------------------------ */

/* A separate KRSO with a wrap of KK can reset the KRCO's password. */
static bool krco_resettable(const struct record *r)
{
    const struct record_row *so = record_row_of(r, RECORD_KRSO);
    return r->identity_mode != KEYMGR_IDENTITY_SINGLE && so != NULL &&
           (so->flags & RECORD_NO_WRAP) == 0;
}

static struct core_role describe(struct keymgr *k,
                                 const struct record *r,
                                 const struct record_row *row)
{
    const struct keymgr_counter c = keymgr_keyring_counter(k, r, row);
    const bool reset = row->role >= RECORD_LCO || (row->role == RECORD_KRCO && krco_resettable(r));
    return keymgr_count_describe(k, &c, row, reset ? CORE_ROLE_RESETTABLE : 0u);
}

enum err keymgr_keyring_roles(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED r = { 0 };
    struct policy_set policies;
    struct role_lockout lockout;
    TRY(keymgr_record_open(call->k, call->request->section[CORE_IN(KEYRING_ROLES, record)], &r));
    REQUIRE(keymgr_floor_use(&call->k->state, r.owner_id) != NULL, ERR_NOMEM);
    uint8_t *at = keymgr_out_space(out, (size_t)r.row_count * CORE_ROLE_SIZE);
    for (unsigned i = 0; i < r.row_count; i++) {
        const struct core_role role = describe(call->k, &r, &r.row[i]);
        core_role_encode(&role, at + (size_t)i * CORE_ROLE_SIZE);
    }
    const size_t size = (size_t)r.row_count * 2 * sizeof(uint32_t);
    struct byte_writer marks = writer_of(keymgr_out_space(out, size), size);
    for (unsigned i = 0; i < r.row_count; i++) {
        write_u32(&marks, exemption_mark(&r.row[i]));
        write_u32(&marks, exemption_old_mark(&r, r.row[i].role));
    }
    keymgr_policies_of(&r, &policies);
    role_lockout_of(&policies, &lockout);
    out->number = r.identity_mode | (lockout.delays ? KEYMGR_ROLES_DELAY : 0u) |
                  (uint64_t)policies.value[POLICY_PIN_MIN] << 16 |
                  (uint64_t)policies.value[POLICY_PIN_MAX] << 24;
    return ERR_OK;
}

/* -- KEYRING_ROLE_SET -------------------------------------------------------------- */

/* Checks whether the caller may set this role's password. Once the keyring has a KK, the KRSO must
 * hold it to set the KRCO's. Resetting an existing KRCO then also needs HSM policy 15. */
static enum err check_permission(struct keymgr *k,
                                 const struct keymgr_handle *h,
                                 const struct record *r,
                                 unsigned role)
{
    if (h->role == RECORD_KRCO) {
        REQUIRE(role == RECORD_LCO || role == RECORD_CU, ERR_ROLE);
        return ERR_OK;
    }
    if (role != RECORD_KRCO) {
        return ERR_ROLE;
    }
    if (r->identity_mode == KEYMGR_IDENTITY_SINGLE) {
        return keymgr_refuse(k, "role", "one password for KRSO and KRCO: change it", ERR_REFUSED);
    }
    const bool kk_exists = !bytes_all_zero(bytes_of(r->kk_id, ID_SIZE));
    const bool holds_kk = (h->ticket.flags & TICKET_NO_KK) == 0;
    const bool role_exists = record_row_of(r, role) != NULL;
    if (kk_exists &&
        (!holds_kk || (role_exists && k->state.policy.value[POLICY_HSM_SO_RESET] == 0))) {
        return keymgr_refuse(k, "role", "the KRSO may not reset the KRCO: HSM policy 15 (so_reset)",
                             ERR_REFUSED);
    }
    return ERR_OK;
}

/* KK comes from the handle. If the keyring has none yet, the role's first password change generates
 * it, or this function does if no change is forced. */
static enum err work_set(struct keymgr_job *job)
{
    struct record *r = &job->record;
    const bool none = bytes_all_zero(bytes_of(r->kk_id, ID_SIZE));
    const bool forced = (job->row.flags & RECORD_MUST_CHANGE) != 0;
    TRY(separation_check(job, job->role));
    if (none && !forced) {
        TRY(keymgr_job_generate_kk(job));
    }
    const bool wrap = !none || !forced;
    job->row.flags = (uint8_t)(job->row.flags | (wrap ? 0 : RECORD_NO_WRAP));
    return record_row_set(&job->row, job->owner_id, r->kk_id, keymgr_new_pin(&job->pin[0]),
                          wrap ? job->kk : NULL);
}

static enum err finish_set(struct keymgr_job *job, struct keymgr_out *out)
{
    struct record *r = &job->record;
    TRY(job->error);
    TRY(keymgr_record_check_current(job->k, r));
    TRY(record_row_put(r, &job->row));
    if ((job->number & KEYMGR_END_SESSIONS) != 0) {
        r->epoch++;
    }
    if (job->role == RECORD_KRCO) {
        if ((job->row.flags & RECORD_MUST_CHANGE) != 0) {
            r->state = RECORD_CREATED;
        } else {
            r->state = RECORD_ACTIVE;
        }
    }
    TRY(keymgr_record_reply(job->k, r, out));
    out->number = r->state == RECORD_ACTIVE ? 1 : 0;
    keymgr_note(job->k, "admin", "keyring role created or reset", ERR_OK);
    return ERR_OK;
}

static enum err open_password(struct keymgr_call *call,
                              const struct keymgr_handle *h,
                              struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    struct policy_set policies;
    const struct keymgr_envelope e = {
        .challenge = call->request->section[CORE_IN(KEYRING_ROLE_SET, challenge)],
        .envelope = call->request->section[CORE_IN(KEYRING_ROLE_SET, envelope)],
        .command = ENVELOPE_SET,
        .role = (uint8_t)job->role,
        .by_lk = true,
        .kr_id = job->owner_id,
        .client_spki = h->ticket.client_spki,
    };
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(keymgr_set_check(k, h, &job->pin[0]));
    keymgr_policies_of(&job->record, &policies);
    return keymgr_new_pin_check(&job->pin[0], &policies);
}

static enum err prepare_set(struct keymgr_call *call,
                            struct keymgr_out *out,
                            struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *h = NULL;
    (void)out;
    if ((q->number & ~(uint64_t)(0xffu | KEYMGR_END_SESSIONS | KEYMGR_FAST_ROWS)) != 0) {
        return ERR_MALFORMED;
    }
    job->number = q->number;
    job->role = (unsigned)(q->number & 0xffu);
    TRY(keymgr_session_record(k, q->handle, q->section[CORE_IN(KEYRING_ROLE_SET, record)],
                              &job->record, &h));
    memcpy(job->owner_id, job->record.owner_id, ID_SIZE);
    TRY(keymgr_session_is_current(h, &job->record));
    TRY(check_permission(k, h, &job->record, job->role));
    TRY(ped_may_set_role(k, h, &job->record, job->role));
    TRY(open_password(call, h, job));
    memcpy(job->kk, h->ticket.kk, CRYPT_KEY);
    const bool forced = k->state.policy.value[POLICY_HSM_FORCE_CHANGE] != 0;
    job->row = (struct record_row){
        .role = (uint8_t)job->role,
        .flags = forced ? RECORD_MUST_CHANGE : 0,
        .log_n = scrypt_cost(RECORD_LOGN_KEYRING),
        .max_fail = LIMIT_MAX_FAIL,
        .fast = job->allows_fast,
        .changed_at = job->now_s,
    };
    job->work = work_set;
    job->finish = finish_set;
    return ERR_OK;
}

enum err keymgr_keyring_role_set(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_set);
}

/* -- KEYRING_ROLE_REMOVE ------------------------------------------------------------------ */

/* Removes a role and ends all of the keyring's logins. Its tickets must not work again if the role
 * is recreated, and tickets carry one epoch for all roles. */
enum err keymgr_keyring_role_remove(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const uint64_t role = call->request->number;
    struct keymgr_handle *h = NULL;
    RECORD_SCOPED r = { 0 };
    TRY(keymgr_session_record(k, call->request->handle,
                              call->request->section[CORE_IN(KEYRING_ROLE_REMOVE, record)], &r,
                              &h));
    TRY(keymgr_session_is_current(h, &r));
    if (role != RECORD_LCO && role != RECORD_CU) {
        return ERR_ROLE;
    }
    if (record_row_of(&r, (unsigned)role) == NULL) {
        return ERR_NOTFOUND;
    }
    record_row_remove(&r, (unsigned)role);
    r.epoch++;
    TRY(keymgr_record_reply(k, &r, out));
    keymgr_note(k, "admin", "keyring role removed", ERR_OK);
    return ERR_OK;
}

/* -- KEYRING_INIT_TOKEN ------------------------------------------------------------------- */

/* Verifies the KRSO's password and discards KK, so that old secrets reveal nothing about the new
 * keyring. If the KRSO may hold KK, its password wraps a new one. */
static enum err work_init_token(struct keymgr_job *job)
{
    struct record *r = &job->record;
    const bool wrap = r->identity_mode == KEYMGR_IDENTITY_DUAL_RESET;
    const struct envelope_pin *pin = &job->pin[0];
    TRY(keymgr_job_compare(job));
    memset(r->kk_id, 0, ID_SIZE);
    annex_carry(&r->annex, ANNEX_ON_REINITIALIZE);
    if (wrap) {
        TRY(keymgr_job_generate_kk(job));
    }
    job->row.flags = wrap ? 0 : RECORD_NO_WRAP;
    job->row.log_n = scrypt_cost(RECORD_LOGN_KEYRING);
    return record_row_set(&job->row, job->owner_id, r->kk_id, bytes_of(pin->pin, pin->pin_size),
                          wrap ? job->kk : NULL);
}

static enum err finish_init_token(struct keymgr_job *job, struct keymgr_out *out)
{
    struct record *r = &job->record;
    TRY(keymgr_keyring_settle(job, out));
    for (unsigned role = RECORD_KRCO; role <= RECORD_CU; role++) {
        record_row_remove(r, role);
    }
    TRY(record_row_put(r, &job->row));
    memset(r->trusted, 0, sizeof r->trusted);
    r->trusted_count = 0;
    r->state = RECORD_CREATED;
    r->epoch++;
    TRY(keymgr_record_reply(job->k, r, out));
    keymgr_note(job->k, "admin", "keyring reinitialized", ERR_OK);
    return ERR_OK;
}

static enum err check_init_token(struct keymgr *k, const struct record *r)
{
    struct policy_set policies;
    keymgr_policies_of(r, &policies);
    if (policies.value[POLICY_TOKEN_FUNCTIONS] == 0 || r->identity_mode == KEYMGR_IDENTITY_SINGLE) {
        keymgr_note(k, "role",
                    "C_InitToken requires keyring policy 51 (token_functions) and dual identity",
                    ERR_POLICY);
        REQUIRE(policies.value[POLICY_TOKEN_FUNCTIONS] == 0, ERR_POLICY);
        return keymgr_deny(k, POLICY_OF_KEYRING, POLICY_TOKEN_FUNCTIONS);
    }
    return ERR_OK;
}

static enum err prepare_init_token(struct keymgr_call *call,
                                   struct keymgr_out *out,
                                   struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *h = NULL;
    TRY(keymgr_session_record(k, q->handle, q->section[CORE_IN(KEYRING_INIT_TOKEN, record)],
                              &job->record, &h));
    TRY(check_init_token(k, &job->record));
    REQUIRE(!ped_is_enrolled(k, &job->record, RECORD_KRSO), ERR_PED_REQUIRED);
    ped_deactivate_all(&job->record);
    const struct record_row *row = record_row_of(&job->record, RECORD_KRSO);
    if (row == NULL) {
        return ERR_NOTFOUND;
    }
    job->role = RECORD_KRSO;
    job->row = *row;
    memcpy(job->owner_id, job->record.owner_id, ID_SIZE);
    memcpy(job->kk_id, job->record.kk_id, ID_SIZE);
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(KEYRING_INIT_TOKEN, challenge)],
        .envelope = q->section[CORE_IN(KEYRING_INIT_TOKEN, envelope)],
        .command = ENVELOPE_INIT_TOKEN,
        .role = RECORD_KRSO,
        .by_lk = true,
        .kr_id = job->owner_id,
        .client_spki = h->ticket.client_spki,
    };
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    job->work = work_init_token;
    job->finish = finish_init_token;
    return keymgr_count_begin(job, keymgr_keyring_counter(k, &job->record, &job->row),
                              &out->number);
}

enum err keymgr_keyring_init_token(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_init_token);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Logs in the core's own roles (HSM SO, Auditor, PO, CO), and applies the consequences of a full
 * failure counter. */
#include "hsm-sim/core/login/officer.h"

#include <string.h>

#include "hsm-sim/core/login/auditor_key.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/refusals.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/time.h"

/* -- counters of the core's roles ---------------------------------------------- */

struct keymgr_counter keymgr_officer_counter(struct keymgr *k, unsigned role)
{
    struct keymgr_state *s = &k->state;
    const bool luna_lockout = s->policy.value[POLICY_HSM_LUNA_LOCKOUT] != 0;
    const struct record_row *row;
    if (role == RECORD_HSM_SO) {
        row = &s->so;
    } else if (role == RECORD_AUDITOR) {
        row = &s->auditor;
    } else {
        row = record_row_of(&s->cluster_record, role);
    }
    return (struct keymgr_counter){
        .failures = &s->failures[role],
        .in_flight = &s->in_flight[role],
        .wait_until = &s->wait_until[role],
        .max_failures = row != NULL ? row->max_fail : LIMIT_MAX_FAIL,
        .full = role == RECORD_AUDITOR ? KEYMGR_FULL_PAUSES
                : luna_lockout         ? KEYMGR_FULL_LOCKS
                                       : KEYMGR_FULL_DELAYS,
    };
}

static bool is_locked(struct keymgr *k, unsigned role)
{
    const struct keymgr_counter c = keymgr_officer_counter(k, role);
    return c.full == KEYMGR_FULL_LOCKS && *c.in_flight == 0 && *c.failures >= c.max_failures;
}

enum err keymgr_officer_settle_full(struct keymgr *k)
{
    struct keymgr_state *s = &k->state;
    if (s->state >= CORE_INITIALISED && is_locked(k, RECORD_HSM_SO)) {
        keymgr_note(k, "zeroize", "too many failed HSM SO logins", ERR_PIN_LOCKED);
        return keymgr_erase(k, CORE_ERASURE_SO_LOGINS);
    }
    if (s->state >= CORE_MEMBER && is_locked(k, RECORD_PO)) {
        keymgr_note(k, "zeroize", "too many failed PO logins", ERR_PIN_LOCKED);
        s->erasure = CORE_ERASURE_PO_LOGINS;
        s->erased_s = keymgr_now_s(k);
        return keymgr_leave(k);
    }
    return ERR_OK;
}

/* -- what LOGIN_CORE and ROLE_PASSWORD share ------------------------------------ */

enum err keymgr_officer_settle(struct keymgr_job *job, struct keymgr_out *out)
{
    const enum err e = keymgr_count_end(job, "wrong password for a role of the core", &out->number);
    if (e == ERR_PIN_INCORRECT) {
        TRY(refusals_note(job, &out->number));
        TRY(keymgr_officer_settle_full(job->k));
        if (job->life != job->k->wipe_count) {
            out->number |= CORE_WRONG_ERASED;
        }
    }
    TRY(e);
    TRY(job->error);
    if (job->role != RECORD_AUDITOR &&
        !ped_is_enrolled(job->k, &job->k->state.cluster_record, job->role)) {
        return ERR_OK;
    }
    return keymgr_officer_check_current(job);
}

enum err keymgr_officer_check_current(const struct keymgr_job *job)
{
    const struct keymgr_state *s = &job->k->state;
    const struct record_row *own;
    if (job->role == RECORD_HSM_SO) {
        own = &s->so;
    } else {
        own = &s->auditor;
    }
    const struct record_row *row = own;
    if (job->role >= RECORD_PO) {
        row = record_row_of(&s->cluster_record, job->role);
    }
    REQUIRE(row != NULL && keymgr_same_key(row->salt, job->compared_salt), ERR_LAGGING);
    return ERR_OK;
}

/* Selects the role's password row, and the core or cluster id to which its hash is bound. */
static enum err choose_row(struct keymgr *k, unsigned role, struct keymgr_job *job)
{
    const struct record_row *row;
    if (role == RECORD_HSM_SO) {
        row = &k->state.so;
    } else {
        row = &k->state.auditor;
    }
    const uint8_t *owner = k->state.core_id;
    if (role == RECORD_PO || role == RECORD_CO) {
        if (k->state.state < CORE_MEMBER) {
            return ERR_WRONG_STATE;
        }
        row = record_row_of(&k->state.cluster_record, role);
        owner = k->state.cluster_id;
        memcpy(job->kk_id, k->state.cluster_record.kk_id, ID_SIZE);
    } else if (role != RECORD_HSM_SO && role != RECORD_AUDITOR) {
        return ERR_MALFORMED;
    }
    if (row == NULL || row->role != role) {
        return ERR_NOTFOUND;
    }
    job->role = role;
    job->row = *row;
    memcpy(job->compared_salt, row->salt, sizeof row->salt);
    memcpy(job->owner_id, owner, ID_SIZE);
    REQUIRE((row->flags & RECORD_LOCKED) == 0, ERR_PIN_LOCKED);
    return ERR_OK;
}

enum err keymgr_officer_prepare(struct keymgr_call *call,
                                struct keymgr_out *out,
                                unsigned command,
                                struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const unsigned role = (unsigned)(q->number & 0xffu);
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(LOGIN_CORE, challenge)],
        .envelope = q->section[CORE_IN(LOGIN_CORE, envelope)],
        .command = (uint8_t)command,
        .role = (uint8_t)role,
        .kr_id = job->owner_id,
    };
    bool newer = false;
    if (k->authorized && (role == RECORD_PO || role == RECORD_CO)) {
        TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(LOGIN_CORE, cluster_record)], &newer));
    }
    TRY(choose_row(k, role, job));
    /* A sealed core cannot produce a cluster record, so a CO who must change the password may first
     * use it to unseal the core. */
    const bool sealed = role == RECORD_CO && !k->authorized;
    if (!sealed && record_row_command_check(&job->row, command) != ERR_OK) {
        return ERR_PIN_MUST_CHANGE;
    }
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(ped_officer_login(job));
    if (command == ENVELOPE_CHANGE) {
        TRY(keymgr_new_pin_check(&job->pin[0], NULL));
    }
    job->number = q->number;
    auditor_key_prepare(k, job, command == ENVELOPE_CHANGE);
    return refusals_count_begin(job, keymgr_officer_counter(k, role), &out->number);
}

/* -- LOGIN_CORE ------------------------------------------------------------------ */

static enum err use_set(struct keymgr *k, const struct keymgr_job *job, struct smk_set *set)
{
    const enum err e = smk_set_open(bytes_of(k->state.set, sizeof k->state.set), job->kk,
                                    k->state.cluster_id, set);
    if (e != ERR_OK) {
        return keymgr_refuse(k, "authorize", "the SMK set cannot be decrypted", e);
    }
    if ((job->number & KEYMGR_RENEW) != 0) {
        /* LK is kept, because clients would reject a new one signed by only one member. */
        TRY(keymgr_renew_set(k, job->kk, set));
    }
    return keymgr_authorize(k, job->kk, set);
}

/* Unseals the SMK set with CUK, which the CO's password unwrapped. Then adopts the presented
 * cluster record if it is newer than this core's. */
static enum err authorize(struct keymgr *k, const struct keymgr_job *job)
{
    bool newer = false;
    if (!k->authorized || (job->number & KEYMGR_RENEW) != 0) {
        struct smk_set set = { 0 };
        const enum err e = use_set(k, job, &set);
        smk_set_wipe(&set);
        TRY(e);
        keymgr_note(k, "authorize", "authorized by the CO", ERR_OK);
    }
    const struct bytes record = bytes_of(job->sealed, job->sealed_size);
    /* A core that missed an SMK rollover can catch up only once it is authorized. */
    if (id_equal(blob_smk_id(record), k->smk_id)) {
        TRY(keymgr_cluster_record_see(k, record, &newer));
    }
    if (newer) {
        keymgr_note(k, "authorize", "the password used was older than the cluster's", ERR_OK);
    }
    return ERR_OK;
}

enum err keymgr_officer_work_login(struct keymgr_job *job)
{
    TRY(keymgr_job_compare(job));
    const struct bytes password = bytes_of(job->pin[0].pin, job->pin[0].pin_size);
    return auditor_key_derive(job, password);
}

enum err keymgr_officer_open_login(const struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    struct keymgr_handle handle = { .admin = true,
                                    .role = (uint8_t)job->role,
                                    .ped_request = job->ped_request };
    struct keymgr_handle *added = NULL;
    if (job->role != RECORD_HSM_SO) {
        memcpy(handle.password_key, job->password_key, sizeof handle.password_key);
    }
    memcpy(handle.ticket.ts, job->pin[0].ts, sizeof handle.ticket.ts);
    enum err e = keymgr_handles_add(k->handles, &handle, clock_boot_ms(k->clock), &added);
    bytes_wipe(&handle, sizeof handle);
    TRY(e);
    keymgr_note(k, "login", role_name(job->role), ERR_OK);
    out->number = added->id;
    return ERR_OK;
}

static enum err finish_login(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    TRY(keymgr_officer_settle(job, out));
    TRY(auditor_key_keep(job, false));
    if (job->role == RECORD_CO) {
        TRY(authorize(k, job));
        /* A sealed core learns only now that the cluster has enrolled other holders. */
        if (ped_is_enrolled(k, &k->state.cluster_record, RECORD_CO) &&
            keymgr_officer_check_current(job) != ERR_OK) {
            return ERR_PED_REQUIRED;
        }
    }
    return keymgr_officer_open_login(job, out);
}

static enum err prepare_login(struct keymgr_call *call,
                              struct keymgr_out *out,
                              struct keymgr_job *job)
{
    const struct bytes record = call->request->section[CORE_IN(LOGIN_CORE, cluster_record)];
    const uint64_t number = call->request->number;
    if (number == (RECORD_HSM_SO | KEYMGR_RELAYED)) {
        /* Other members get one attempt, so that they can neither guess nor delay the role. */
        REQUIRE(call->k->state.failures[RECORD_HSM_SO] == 0, ERR_PIN_LOCKED);
    } else if (number > RECORD_CU && number != (RECORD_CO | KEYMGR_RENEW)) {
        return ERR_MALFORMED;
    }
    job->sealed_size = record.size;
    bytes_copy(job->sealed, record);
    job->work = keymgr_officer_work_login;
    job->finish = finish_login;
    return keymgr_officer_prepare(call, out, ENVELOPE_LOGIN, job);
}

enum err keymgr_officer_login(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_login);
}

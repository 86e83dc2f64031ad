/* SPDX-License-Identifier: Apache-2.0 */
/* Creates the core's own roles, and changes and resets their passwords. A changed cluster record
 * takes effect once it is committed and presented to the core again (CLUSTER_RECORD_SEEN). Key
 * manager thread, except for the work_* functions. */
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/auditor_key.h"
#include "hsm-sim/core/login/officer.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/refusals.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "sks/scrypt_cost.h"

/* -- ROLE_STATUS -------------------------------------------------------------- */

static const struct record_row *own_row(const struct keymgr_state *s, unsigned role)
{
    switch (role) {
        case RECORD_HSM_SO:
            if (s->state < CORE_INITIALISED) {
                return NULL;
            }
            return &s->so;
        case RECORD_AUDITOR:
            if (s->auditor.role == 0) {
                return NULL;
            }
            return &s->auditor;
        default:
            if (s->state < CORE_MEMBER) {
                return NULL;
            }
            return record_row_of(&s->cluster_record, role);
    }
}

static bool destroys(const struct keymgr_counter *c, unsigned role)
{
    return (role == RECORD_HSM_SO || role == RECORD_PO) && c->full == KEYMGR_FULL_LOCKS;
}

/* A PO whose row wraps CUK can reset the CO's password. */
static bool co_resettable(const struct keymgr_state *s)
{
    const struct record_row *po = own_row(s, RECORD_PO);
    return po != NULL && (po->flags & RECORD_NO_WRAP) == 0;
}

enum err keymgr_officer_check_po_reset(const struct keymgr *k)
{
    const struct record *r = &k->state.cluster_record;
    REQUIRE(!ped_is_enrolled(k, r, RECORD_PO), ERR_ROLE);
    REQUIRE(annex_get(&r->annex, ANNEX_PO_RESET).size > 0, ERR_POLICY);
    return ERR_OK;
}

static struct core_role describe(struct keymgr *k, unsigned role)
{
    const struct record_row *row = own_row(&k->state, role);
    const struct keymgr_counter c = keymgr_officer_counter(k, role);
    unsigned flags = 0u;
    if ((role == RECORD_CO && co_resettable(&k->state)) ||
        (role == RECORD_PO && keymgr_officer_check_po_reset(k) == ERR_OK)) {
        flags = CORE_ROLE_RESETTABLE;
    }
    if (destroys(&c, role)) {
        flags |= CORE_ROLE_DESTROYS;
    }
    return row != NULL ? keymgr_count_describe(k, &c, row, flags)
                       : (struct core_role){ .role = (uint8_t)role };
}

enum err keymgr_officer_status(struct keymgr_call *call, struct keymgr_out *out)
{
    uint8_t *at = keymgr_out_space(out, (size_t)4 * CORE_ROLE_SIZE);
    out->number = cluster_auditor_is_own(call->k) ? KEYMGR_ALL_MEMBERS : 0;
    for (unsigned role = RECORD_HSM_SO; role <= RECORD_CO; role++) {
        const struct core_role r = describe(call->k, role);
        core_role_encode(&r, at + (size_t)(role - 1) * CORE_ROLE_SIZE);
    }
    return ERR_OK;
}

/* -- INIT, AUDITOR_INIT ---------------------------------------------------------- */

/* Stores the new password in the job's row, and clears RECORD_MUST_CHANGE. */
static enum err work_set(struct keymgr_job *job)
{
    struct record_row *row = &job->row;
    const bool wrap = (row->flags & RECORD_NO_WRAP) == 0;
    row->flags = (uint8_t)(row->flags & ~RECORD_MUST_CHANGE);
    row->log_n = scrypt_cost(RECORD_LOGN_CLUSTER);
    row->changed_at = job->now_s;
    TRY(auditor_key_derive(job, keymgr_new_pin(&job->pin[0])));
    return record_row_set(row, job->owner_id, job->kk_id, keymgr_new_pin(&job->pin[0]),
                          wrap ? job->kk : NULL);
}

/* Prepares to set the first password of the HSM SO or Auditor, which are local to this core. */
static enum err prepare_first(struct keymgr_call *call,
                              struct keymgr_job *job,
                              enum record_role role,
                              uint8_t max_fail)
{
    struct keymgr *k = call->k;
    const struct keymgr_envelope e = {
        .challenge = call->request->section[CORE_IN(INIT, challenge)],
        .envelope = call->request->section[CORE_IN(INIT, envelope)],
        .command = ENVELOPE_SET,
        .role = (uint8_t)role,
        .kr_id = k->state.core_id,
    };
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(keymgr_new_pin_check(&job->pin[0], NULL));
    memcpy(job->owner_id, k->state.core_id, ID_SIZE);
    job->row = (struct record_row){
        .role = (uint8_t)role,
        .flags = RECORD_NO_WRAP,
        .max_fail = max_fail,
    };
    auditor_key_prepare(k, job, true);
    job->work = work_set;
    return ERR_OK;
}

static enum err finish_init(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    (void)out;
    TRY(job->error);
    if (k->state.state != CORE_UNINITIALISED) {
        return ERR_EXISTS;
    }
    k->state.so = job->row;
    k->state.policy = job->policy;
    k->state.label_size = (uint8_t)job->sealed_size;
    memcpy(k->state.label, job->sealed, job->sealed_size);
    k->state.state = CORE_INITIALISED;
    keymgr_note(k, "admin", "core initialized", ERR_OK);
    return keymgr_store(k);
}

static enum err prepare_init(struct keymgr_call *call,
                             struct keymgr_out *out,
                             struct keymgr_job *job)
{
    const struct bytes label = call->request->section[CORE_IN(INIT, label)];
    (void)out;
    if (call->k->state.state != CORE_UNINITIALISED) {
        return ERR_EXISTS;
    }
    TRY(prepare_first(call, job, RECORD_HSM_SO, LIMIT_MAX_FAIL_SO));
    job->sealed_size = label.size;
    bytes_copy(job->sealed, label);
    job->finish = finish_init;
    return keymgr_changes_initial(call->k, call->request->section[CORE_IN(INIT, policies)],
                                  &job->policy);
}

enum err keymgr_officer_init(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_init);
}

static bool is_for_cluster(const struct keymgr_job *job)
{
    return (job->number & KEYMGR_ALL_MEMBERS) != 0;
}

/* The daemon presents the newest cluster record, which may bring or change the Auditor. */
static enum err catch_up_auditor(struct keymgr *k, struct bytes cluster_record)
{
    bool newer = false;
    REQUIRE(k->authorized, ERR_SEALED);
    TRY(keymgr_cluster_record_see(k, cluster_record, &newer));
    return cluster_auditor_follow(k);
}

static enum err work_auditor(struct keymgr_job *job)
{
    TRY(work_set(job));
    if (!is_for_cluster(job)) {
        return ERR_OK;
    }
    return record_derive(&job->row, job->owner_id, keymgr_new_pin(&job->pin[0]), job->password_key);
}

static enum err finish_auditor(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    TRY(job->error);
    if (k->state.state < CORE_INITIALISED || k->state.auditor.role != 0) {
        return ERR_EXISTS;
    }
    TRY(auditor_key_keep(job, true));
    k->state.auditor = job->row;
    keymgr_note(k, "admin", "Auditor created", ERR_OK);
    TRY(keymgr_store(k));
    return is_for_cluster(job) ? keymgr_officer_open_login(job, out) : ERR_OK;
}

static enum err finish_existing_auditor(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(keymgr_officer_settle(job, out));
    TRY(auditor_key_keep(job, false));
    TRY(cluster_auditor_reconsider(job->k));
    return is_for_cluster(job) ? keymgr_officer_open_login(job, out) : ERR_OK;
}

/* Treats the given password as a login attempt of the Auditor that the core already has. */
static enum err prepare_existing_auditor(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    struct envelope_pin *pin = &job->pin[0];
    REQUIRE(!ped_is_enrolled(k, &k->state.cluster_record, RECORD_AUDITOR), ERR_PED_REQUIRED);
    memcpy(pin->pin, pin->new_pin, pin->new_pin_size);
    pin->pin_size = pin->new_pin_size;
    job->row = k->state.auditor;
    memcpy(job->compared_salt, job->row.salt, sizeof job->row.salt);
    auditor_key_prepare(k, job, false);
    job->act.record.what = "auditor password checked";
    job->work = keymgr_officer_work_login;
    job->finish = finish_existing_auditor;
    return keymgr_count_begin(job, keymgr_officer_counter(k, RECORD_AUDITOR), &out->number);
}

static enum err prepare_auditor(struct keymgr_call *call,
                                struct keymgr_out *out,
                                struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    job->number = call->request->number;
    job->role = RECORD_AUDITOR;
    if (is_for_cluster(job)) {
        TRY(catch_up_auditor(k, call->request->section[CORE_IN(AUDITOR_INIT, cluster_record)]));
    } else if (k->state.auditor.role != 0 && !cluster_auditor_is_own(k)) {
        return ERR_EXISTS;
    }
    TRY(prepare_first(call, job, RECORD_AUDITOR, LIMIT_MAX_FAIL));
    if (k->state.auditor.role != 0) {
        return prepare_existing_auditor(job, out);
    }
    job->work = work_auditor;
    job->finish = finish_auditor;
    return ERR_OK;
}

enum err keymgr_officer_auditor(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_auditor);
}

/* -- ROLE_PASSWORD -------------------------------------------------------------- */

enum err keymgr_officer_work_password(struct keymgr_job *job)
{
    TRY(keymgr_job_compare(job));
    return work_set(job);
}

enum err keymgr_officer_reply(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    size_t size = 0;
    if (!k->authorized) {
        return ERR_SEALED;
    }
    if (k->state.cluster_record.version != job->record.version) {
        return ERR_LAGGING; /* the cluster record changed while scrypt ran */
    }
    job->record.version++;
    if ((job->number & KEYMGR_END_SESSIONS) != 0) {
        job->record.epoch++;
    }
    TRY(record_row_put(&job->record, &job->row));
    TRY(record_seal(&job->record, &k->opener[SMK_CLUSTER_RECORD], job->sealed, &size));
    keymgr_out_put(out, job->sealed, size);
    return ERR_OK;
}

static enum err work_cluster_auditor(struct keymgr_job *job)
{
    TRY(keymgr_officer_work_password(job));
    return record_derive(&job->row, job->owner_id, keymgr_new_pin(&job->pin[0]),
                         job->new_password_key);
}

/* The password changes here only once the record is committed, as it does at the other cores. */
static enum err output_auditor(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    const struct cluster_auditor_change change = { .password_key = job->password_key,
                                                   .row = &job->row,
                                                   .new_password_key = job->new_password_key,
                                                   .auditor_key = job->auditor_key };
    REQUIRE(is_for_cluster(job) && cluster_auditor_is_own(k), ERR_LAGGING);
    REQUIRE(k->authorized, ERR_SEALED);
    job->record = k->state.cluster_record;
    TRY(cluster_auditor_issue(k, &change, &job->record.annex));
    return keymgr_cluster_record_reply(k, &job->record, out);
}

static enum err finish_password(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    TRY(keymgr_officer_settle(job, out));
    if (job->role == RECORD_PO || job->role == RECORD_CO) {
        TRY(keymgr_officer_reply(job, out));
    } else if (job->role == RECORD_AUDITOR && (is_for_cluster(job) || cluster_auditor_is_own(k))) {
        TRY(output_auditor(job, out));
    } else {
        TRY(auditor_key_keep(job, true));
        *(job->role == RECORD_HSM_SO ? &k->state.so : &k->state.auditor) = job->row;
        refusals_forget(k, job->role);
        TRY(keymgr_store(k));
        TRY(cluster_auditor_reconsider(k));
        if ((job->number & KEYMGR_END_SESSIONS) != 0) {
            keymgr_handles_end_admin(k->handles, UINT32_C(1) << job->role);
        }
    }
    keymgr_note(k, "login", "password of a role of the core changed", ERR_OK);
    return ERR_OK;
}

/* Bases a PO or CO change on the core's own cluster record, which is the newest it has seen. */
static void copy_cluster_record(const struct keymgr *k, struct keymgr_job *job)
{
    job->record = k->state.cluster_record;
    memcpy(job->owner_id, k->state.cluster_id, ID_SIZE);
    memcpy(job->kk_id, k->state.cluster_record.kk_id, ID_SIZE);
}

static enum err prepare_password(struct keymgr_call *call,
                                 struct keymgr_out *out,
                                 struct keymgr_job *job)
{
    const uint64_t number = call->request->number;
    const unsigned role = (unsigned)(number & 0xffu);
    const bool of_cluster = role == RECORD_PO || role == RECORD_CO;
    const unsigned flags = KEYMGR_END_SESSIONS | (role == RECORD_AUDITOR ? KEYMGR_ALL_MEMBERS : 0);
    if ((number & ~(uint64_t)(0xffu | flags)) != 0) {
        return ERR_MALFORMED;
    }
    job->work = keymgr_officer_work_password;
    job->finish = finish_password;
    if (of_cluster && !call->k->authorized) {
        return ERR_SEALED;
    }
    if ((number & KEYMGR_ALL_MEMBERS) != 0) {
        TRY(catch_up_auditor(call->k,
                             call->request->section[CORE_IN(ROLE_PASSWORD, cluster_record)]));
        job->work = work_cluster_auditor;
    }
    TRY(keymgr_officer_prepare(call, out, ENVELOPE_CHANGE, job));
    if (of_cluster) {
        copy_cluster_record(call->k, job);
    }
    return ERR_OK;
}

enum err keymgr_officer_password(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_password);
}

/* -- ROLE_RESET --------------------------------------------------------------------- */

enum err keymgr_officer_prepare_reset(struct keymgr_job *job, unsigned role)
{
    copy_cluster_record(job->k, job);
    const struct record_row *row = record_row_of(&job->record, role);
    if (row == NULL) {
        return ERR_NOTFOUND;
    }
    job->row = *row;
    job->row.flags &= RECORD_NO_WRAP; /* a PO who had no wrap of CUK gains none */
    job->number = KEYMGR_END_SESSIONS;
    memcpy(job->kk, job->k->cuk, CRYPT_KEY);
    job->work = work_set;
    return ERR_OK;
}

static enum err finish_reset(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(job->error);
    /* work_set clears RECORD_MUST_CHANGE, but the CO must replace a password that the PO chose. */
    if (job->k->state.policy.value[POLICY_HSM_FORCE_CHANGE] != 0) {
        job->row.flags = (uint8_t)(job->row.flags | RECORD_MUST_CHANGE);
    }
    TRY(keymgr_officer_reply(job, out));
    keymgr_note(job->k, "admin", "CO password reset by the PO", ERR_OK);
    return ERR_OK;
}

static enum err prepare_reset(struct keymgr_call *call,
                              struct keymgr_out *out,
                              struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    bool newer = false;
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(ROLE_RESET, challenge)],
        .envelope = q->section[CORE_IN(ROLE_RESET, envelope)],
        .command = ENVELOPE_SET,
        .role = RECORD_CO,
        .kr_id = k->state.cluster_id,
    };
    (void)out;
    TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(ROLE_RESET, cluster_record)],
                                  &newer)); /* may invalidate the handle */
    TRY(keymgr_admin(k, q->handle, RECORD_PO, &handle));
    TRY(keymgr_admin_undelegated(k, q->handle));
    if (ped_is_enrolled(k, &k->state.cluster_record, RECORD_CO) && handle->ped_request == 0) {
        return ERR_PED_REQUIRED; /* one password must not replace a quorum */
    }
    if (!co_resettable(&k->state) || k->state.policy.value[POLICY_HSM_SO_RESET] == 0) {
        return keymgr_refuse(k, "role", "the PO may not reset the CO: HSM policy 15 (so_reset)",
                             ERR_REFUSED);
    }
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(keymgr_set_check(k, handle, &job->pin[0]));
    job->finish = finish_reset;
    return keymgr_officer_prepare_reset(job, RECORD_CO);
}

enum err keymgr_officer_reset(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_reset);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Enrolls holders, returns a role to a password, and activates it. Each is a password change in
 * which the old password, the new one or both come from a quorum. The operation is repeated until
 * every quorum is complete, and changes nothing before that.
 *
 * job->sealed holds the plan or the new quorum. Key manager thread, except for work_*. */
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/auditor_key.h"
#include "hsm-sim/core/login/keyring.h"
#include "hsm-sim/core/login/officer.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/refusals.h"
#include "hsm-sim/core/ped/internal.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/time.h"

/* With single identity, the KRSO and the KRCO have one password, hence one quorum. */
static unsigned paired_role(const struct keymgr_job *job)
{
    const bool paired = (job->role == ROLE_KRSO || job->role == ROLE_KRCO) &&
                        job->record.identity_mode == KEYMGR_IDENTITY_SINGLE;
    if (paired) {
        return ROLE_KRSO + ROLE_KRCO - job->role;
    }
    return job->role;
}

static enum err quorum_of(const struct keymgr_job *job, struct ped_quorum *out)
{
    return ped_quorum_decode(bytes_of(job->sealed, job->sealed_size), out);
}

static void keep_quorum(struct keymgr_job *job, const struct ped_quorum *q)
{
    job->sealed_size = ped_quorum_bytes(q).size;
    memcpy(job->sealed, q, job->sealed_size);
}

/* -- the text shown to the key holders -- */

static const struct {
    const char *command, *allows, *audited;
} actions[] = {
    [PED_ENROLL] = { "ped enroll", "hand the role over to the new holders below",
                     "key holders enrolled" },
    [PED_REMOVE] = { "ped remove", "REPLACE the quorum by a password that the requester chooses",
                     "key holders replaced by a password" },
    [PED_ACTIVATE] = { "role activate",
                       "use the role with the requester's challenge secret until it is deactivated",
                       "role activated" },
    [PED_LOGIN] = { "ped login",
                    "use every right of the role for 15 minutes, including setting other roles' "
                    "passwords",
                    "quorum login to a keyring" },
};
_Static_assert(LIMIT_PED_LOGIN_S == 15 * 60, "as the holders read");

static enum err describe(const struct keymgr_job *job, struct ped_question *q)
{
    struct ped_quorum plan;
    char key[2 * ID_SIZE + 1];
    ped_question_begin(q, job->role, actions[job->ped_action].command);
    approval_text_line(&q->text, "Allows: %s",
                       q->trial ? "complete the enrollment below (trial login)"
                                : actions[job->ped_action].allows);
    if (job->role >= ROLE_KRSO) {
        approval_text_hex(&q->text, "Keyring", bytes_of(job->owner_id, ID_SIZE));
        approval_text_quoted(&q->text, "Reported label",
                             bytes_of(job->act.record.note, job->act.record.note_size));
    }
    if (job->ped_action <= PED_REMOVE && paired_role(job) != job->role) {
        approval_text_line(&q->text, "Also for role: %s", role_name(paired_role(job)));
    }
    if (job->ped_action != PED_ENROLL) {
        return ERR_OK;
    }
    TRY(quorum_of(job, &plan));
    approval_text_line(&q->text, "New quorum: %u of %u", plan.need, plan.count);
    for (unsigned i = 0; i < plan.count; i++) {
        approval_text_line(&q->text, "New holder: %s %s", plan.holder[i].name,
                           hex_from(bytes_of(plan.holder[i].key, ID_SIZE), key));
    }
    return ERR_OK;
}

static enum err describe_trial(const struct keymgr_job *job, struct ped_question *q)
{
    q->trial = true;
    REQUIRE(ped_credential_parse(keymgr_new_pin(&job->pin[0]), &q->credential), ERR_REFUSED);
    TRY(quorum_of(job, &q->quorum));
    return describe(job, q);
}

/* -- finishing -- */

static enum err settle(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    if (job->counter.failures != NULL) {
        if (job->role >= ROLE_KRSO) {
            TRY(keymgr_keyring_settle(job, out));
        } else {
            TRY(keymgr_officer_settle(job, out));
        }
    }
    TRY(job->error);
    if (job->role >= ROLE_KRSO) {
        return keymgr_record_check_current(k, &job->record);
    }
    if (job->role >= ROLE_PO) {
        REQUIRE(k->authorized, ERR_SEALED);
        REQUIRE(k->state.cluster_record.version == job->record.version, ERR_LAGGING);
        return ERR_OK;
    }
    if (job->role == PED_DOMAIN) {
        return ERR_OK;
    }
    return keymgr_officer_check_current(job);
}

static enum err ask_trial(struct keymgr_job *job)
{
    PED_QUESTION_SCOPED q = { 0 };
    TRY(describe_trial(job, &q));
    return ped_ask(job->k, &q, job->act.record.account);
}

static enum err finish_first_step(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(settle(job, out));
    return ask_trial(job);
}

static enum err store_core_role(struct keymgr_job *job, const struct ped_quorum *q)
{
    struct keymgr *k = job->k;
    struct record_row *row;
    if (job->role == ROLE_HSM_SO) {
        row = &k->state.so;
    } else {
        row = &k->state.auditor;
    }
    const struct record_row before = *row;
    TRY(auditor_key_keep(job, true));
    *row = job->row;
    const enum err e = ped_holders_put(k, &job->record, job->role, q);
    if (e != ERR_OK) {
        *row = before;
        return e;
    }
    refusals_forget(k, job->role);
    keymgr_handles_end_admin(k->handles, UINT32_C(1) << job->role);
    TRY(keymgr_store(k));
    return cluster_auditor_reconsider(k);
}

static enum err store(struct keymgr_job *job, const struct ped_quorum *q, struct keymgr_out *out)
{
    struct record *r = &job->record;
    if (job->role < ROLE_PO) {
        if (job->role == PED_DOMAIN) {
            return ERR_OK;
        }
        return store_core_role(job, q);
    }
    r->epoch++;
    if (job->role < ROLE_KRSO) {
        TRY(record_row_put(r, &job->row));
    }
    TRY(ped_holders_put(job->k, r, job->role, q));
    TRY(ped_holders_put(job->k, r, paired_role(job), q));
    if (job->role < ROLE_KRSO) {
        return keymgr_cluster_record_reply(job->k, r, out);
    }
    return keymgr_record_reply(job->k, r, out);
}

/* Stores the new quorum and returns it with an HMAC, which the requester checks before saving. */
static enum err finish_enroll(struct keymgr_job *job, struct keymgr_out *out)
{
    struct ped_quorum q;
    TRY(settle(job, out));
    TRY(quorum_of(job, &q));
    TRY(store(job, &q, out));
    while (out->count < CORE_OUT(PED_CHANGE, quorum)) {
        (void)keymgr_out_space(out, 0);
    }
    keymgr_out_put(out, job->sealed, job->sealed_size);
    return crypt_hmac_sha256(bytes_of(job->pin[0].ts, ENVELOPE_TS), ped_quorum_bytes(&q),
                             keymgr_out_space(out, DIGEST_SIZE));
}

/* Replaces the quorum by a password. MUST_CHANGE is kept, because after a destructive policy change
 * only an ordinary password change makes the keyring usable. */
static enum err finish_remove(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(settle(job, out));
    for (unsigned i = 0; job->role >= ROLE_KRSO && i < job->record.row_count; i++) {
        struct record_row *row = &job->record.row[i];
        if (row->role == job->role || row->role == paired_role(job)) {
            row->flags = (uint8_t)(row->flags | (job->row.flags & RECORD_MUST_CHANGE));
        }
    }
    return store(job, NULL, out);
}

static enum err work_activate(struct keymgr_job *job)
{
    TRY(keymgr_job_compare(job));
    job->row.changed_at = job->now_s;
    return record_row_set(&job->row, job->owner_id, job->kk_id, keymgr_new_pin(&job->pin[0]),
                          (job->row.flags & RECORD_NO_WRAP) != 0 ? NULL : job->kk);
}

/* Activates the role. The failure count is reset explicitly, because with single identity it
 * belongs to the KRCO's row, which a KRSO login does not replace. */
static enum err finish_activate(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(settle(job, out));
    const struct keymgr_counter c = keymgr_keyring_counter(job->k, &job->record, &job->row);
    *c.failures = *c.in_flight;
    *c.wait_until = 0;
    const uint64_t until_s = job->ped_action == PED_LOGIN ? job->now_s + LIMIT_PED_LOGIN_S : 0;
    TRY(ped_activate(job->k, &job->record, &job->row, until_s));
    return keymgr_record_reply(job->k, &job->record, out);
}

/* -- preparing -- */

static enum err check_activation(struct keymgr_job *job)
{
    struct keymgr *k = job->k;
    if (job->role < (job->ped_action == PED_LOGIN ? ROLE_KRSO : ROLE_KRCO)) {
        return ERR_ROLE;
    }
    TRY(keymgr_clock_check(k));
    if (job->ped_action == PED_LOGIN) { /* must not replace an activation that applications use */
        REQUIRE(ped_activation_state(k, &job->record, job->role) != PED_ACTIVATED, ERR_EXISTS);
        return ERR_OK;
    }
    if (job->policy.value[POLICY_ACTIVATION] != 0) {
        return ERR_OK;
    }
    return keymgr_deny(k, POLICY_OF_KEYRING, POLICY_ACTIVATION);
}

static enum err choose_row(struct keymgr_job *job, struct bytes sealed)
{
    struct keymgr *k = job->k;
    struct record *r = &job->record;
    if (job->role >= ROLE_PO && !k->authorized) {
        return ERR_SEALED;
    }
    TRY(ped_record_of(k, job->role, sealed, r));
    const uint8_t *owner;
    if (job->role >= ROLE_PO) {
        owner = k->state.cluster_id;
    } else {
        owner = k->state.core_id;
    }
    memcpy(job->owner_id, job->role >= ROLE_KRSO ? r->owner_id : owner, ID_SIZE);
    memcpy(job->kk_id, r->kk_id, ID_SIZE);
    if (job->role >= ROLE_KRSO) {
        keymgr_policies_of(r, &job->policy);
    }
    if (job->ped_action >= PED_ACTIVATE) {
        TRY(check_activation(job));
    } else {
        TRY(ped_deactivate(k, r, paired_role(job)));
    }
    TRY(ped_deactivate(k, r, job->role));
    const struct record_row *row = ped_row_of(k, r, job->role);
    if (row == NULL) {
        REQUIRE(job->role == PED_DOMAIN, ERR_NOTFOUND);
        return ERR_OK;
    }
    job->row = *row;
    memcpy(job->compared_salt, row->salt, sizeof row->salt);
    if ((row->flags & RECORD_LOCKED) != 0 || r->state == RECORD_SUSPENDED) {
        return ERR_PIN_LOCKED;
    }
    if ((row->flags & RECORD_MUST_CHANGE) != 0 && job->ped_action != PED_REMOVE) {
        return ERR_PIN_MUST_CHANGE;
    }
    return ERR_OK;
}

/* Fills in a missing key from the current holder of the same name, and refuses duplicates. */
static enum err complete_holder(struct ped_quorum *plan,
                                unsigned at,
                                const struct ped_quorum *current)
{
    struct ped_holder *h = &plan->holder[at];
    const struct bytes key = bytes_of(h->key, sizeof h->key);
    for (unsigned i = 0; i < current->count && bytes_all_zero(key); i++) {
        if (strcmp(current->holder[i].name, h->name) == 0) {
            memcpy(h->key, current->holder[i].key, sizeof h->key);
        }
    }
    if (bytes_all_zero(key)) {
        return ERR_PED_HOLDER;
    }
    for (unsigned i = 0; i < at; i++) {
        if (strcmp(plan->holder[i].name, h->name) == 0 ||
            keymgr_same_key(plan->holder[i].key, h->key)) {
            return ERR_EXISTS;
        }
    }
    return ERR_OK;
}

/* Validates the list of new holders. The requester's envelope contains the list's hash, so the
 * daemon cannot choose them. */
static enum err take_plan(struct keymgr_job *job,
                          struct bytes encoded,
                          const struct ped_quorum *current)
{
    struct keymgr *k = job->k;
    PED_CREDENTIAL_SCOPED trial = { 0 };
    struct ped_quorum plan;
    TRY(ped_quorum_decode(encoded, &plan));
    if (!ped_credential_parse(keymgr_new_pin(&job->pin[0]), &trial) ||
        !ped_credential_names(&trial, &plan) || plan.role != job->role) {
        return keymgr_refuse(k, "role", "these are not the holders that the requester chose",
                             ERR_REFUSED);
    }
    if (k->state.policy.value[POLICY_HSM_QUORUM_AUTH] == 0) {
        return keymgr_deny(k, POLICY_OF_HSM, POLICY_HSM_QUORUM_AUTH);
    }
    if (plan.count > 1 && k->state.policy.value[POLICY_HSM_M_OF_N] == 0) {
        return keymgr_deny(k, POLICY_OF_HSM, POLICY_HSM_M_OF_N);
    }
    for (unsigned i = 0; i < plan.count; i++) {
        TRY(complete_holder(&plan, i, current));
    }
    memcpy(plan.owner_id, job->owner_id, ID_SIZE);
    keep_quorum(job, &plan);
    return ERR_OK;
}

/* Takes the new secret from the new holders' trial login. *passed is false until that is done. */
static enum err take_trial(struct keymgr_job *job, bool *passed)
{
    PED_QUESTION_SCOPED q = { 0 };
    TRY(describe_trial(job, &q));
    struct ped_pending *p = ped_granted(job->k, &q);
    *passed = p != NULL;
    if (p == NULL) {
        return ERR_OK;
    }
    TRY(ped_spend(job->k, p));
    keep_quorum(job, &p->request.quorum);
    memcpy(job->act.record.object, p->summary.id, ID_SIZE);
    return ped_password(p, job->pin[0].new_pin, &job->pin[0].new_pin_size);
}

static enum err prepare_enroll(struct keymgr_job *job, bool by_password, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    bool passed = false;
    TRY(take_trial(job, &passed));
    job->finish = passed ? finish_enroll : finish_first_step;
    if (!by_password) {
        job->proven = job->role == PED_DOMAIN; /* a domain has no password row to compute */
        if (passed) {
            return ERR_OK;
        }
        return ask_trial(job);
    }
    if (!passed) {
        job->work = keymgr_job_compare;
    }
    return keymgr_count_begin(job,
                              job->role >= ROLE_KRSO
                                  ? keymgr_keyring_counter(k, &job->record, &job->row)
                                  : keymgr_officer_counter(k, job->role),
                              &out->number);
}

static enum err authenticate(struct keymgr_job *job, struct bytes plan, struct keymgr_out *out)
{
    struct envelope_pin *pin = &job->pin[0];
    PED_QUESTION_SCOPED q = { 0 };
    const bool enrolls = job->ped_action == PED_ENROLL;
    const bool credential = ped_credential_parse(bytes_of(pin->pin, pin->pin_size), &q.credential);
    const enum err found = ped_holders_get(job->k, &job->record, job->role, &q.quorum);
    const bool first =
        enrolls && found == ERR_PED_NOT_ENROLLED && (!credential || job->role == PED_DOMAIN);
    if (!first) {
        TRY(found);
    }
    if (enrolls) {
        TRY(take_plan(job, plan, &q.quorum));
    } else {
        REQUIRE(!ped_is_credential(keymgr_new_pin(pin)), ERR_REFUSED);
        const struct policy_set *policies = job->role >= ROLE_KRSO ? &job->policy : NULL;
        TRY(keymgr_new_pin_check(pin, policies));
    }
    if (!first) {
        REQUIRE(credential, ERR_PED_REQUIRED);
        TRY(describe(job, &q));
        TRY(ped_obtain(job->k, &q, pin->pin, &pin->pin_size));
    }
    if (!enrolls) {
        return ERR_OK;
    }
    return prepare_enroll(job, first && job->role != PED_DOMAIN, out);
}

static enum err prepare(struct keymgr_call *call, struct keymgr_out *out, struct keymgr_job *job)
{
    const struct core_request *q = call->request;
    if (q->mechanism < PED_ENROLL || q->mechanism > PED_LOGIN ||
        (q->number & ~(uint64_t)(0xffu | KEYMGR_EMPTY)) != 0) {
        return ERR_MALFORMED;
    }
    job->number = q->number;
    job->role = (uint8_t)q->number;
    job->ped_action = (unsigned)q->mechanism;
    job->act.record.what = call->act->record.what = actions[job->ped_action].audited;
    TRY(choose_row(job, q->section[CORE_IN(PED_CHANGE, record)]));
    const struct keymgr_envelope e = { .challenge = q->section[CORE_IN(PED_CHANGE, challenge)],
                                       .envelope = q->section[CORE_IN(PED_CHANGE, envelope)],
                                       .command = ENVELOPE_CHANGE,
                                       .role = (uint8_t)job->role,
                                       .by_lk = job->role >= ROLE_KRSO,
                                       .kr_id = job->owner_id };
    TRY(keymgr_envelope_open(call->k, &e, &job->pin[0]));
    auditor_key_prepare(call->k, job, true);
    if (job->ped_action >= PED_ACTIVATE) {
        job->work = work_activate;
        job->finish = finish_activate;
    } else {
        if (job->role >= ROLE_KRSO) {
            job->work = keymgr_keyring_work_password;
        } else {
            job->work = keymgr_officer_work_password;
        }
        job->finish = finish_remove;
    }
    return authenticate(job, q->section[CORE_IN(PED_CHANGE, plan)], out);
}

enum err keymgr_ped_change(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and copies keyrings, and handles their logins and password changes. */
#include "hsm-sim/core/login/keyring.h"

#include <assert.h>
#include <string.h>

#include "hsm-sim/core/login/identity.h"
#include "hsm-sim/core/login/exemption.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/relogin.h"
#include "hsm-sim/core/login/separation.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "hsm-sim/core/state/time.h"
#include "hsm-sim/core/login/stc_channels.h"
#include "sks/masking.h"
#include "sks/scrypt_cost.h"
#include "sks/rotation.h"

/* -- KEYRING_CREATE --------------------------------------------------------- */

/* Without a forced change the first passwords are permanent, so KK is generated now. */
static enum err work_create(struct keymgr_job *job)
{
    struct record *r = &job->record;
    const bool forced = job->number != 0;
    const bool dual = r->identity_mode != KEYMGR_IDENTITY_SINGLE;
    const bool wrap = !forced && r->identity_mode != KEYMGR_IDENTITY_DUAL;
    if (wrap) {
        TRY(keymgr_job_generate_kk(job));
    }
    for (unsigned role = RECORD_KRSO; role <= (dual ? RECORD_KRSO : RECORD_KRCO); role++) {
        struct record_row row = {
            .role = (uint8_t)role,
            .flags = (uint8_t)((forced ? RECORD_MUST_CHANGE : 0) | (wrap ? 0 : RECORD_NO_WRAP)),
            .log_n = scrypt_cost(RECORD_LOGN_KEYRING),
            .max_fail = (uint8_t)job->policy.value[POLICY_MAX_FAILED],
            .fast = job->allows_fast,
            .changed_at = job->now_s,
        };
        const uint8_t *wrapped_key = wrap ? job->kk : NULL;
        TRY(record_row_set(&row, job->owner_id, r->kk_id, keymgr_new_pin(&job->pin[0]),
                           wrapped_key));
        TRY(record_row_put(r, &row));
    }
    r->state = forced || dual ? RECORD_CREATED : RECORD_ACTIVE;
    return ERR_OK;
}

static enum err finish_create(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    TRY(job->error);
    if (!k->authorized) {
        return ERR_SEALED;
    }
    TRY(keymgr_record_reply(k, &job->record, out));
    out->number = (job->record.state == RECORD_ACTIVE ? CORE_ACTIVE : 0) |
                  keymgr_policies_for_daemon(&job->policy);
    keymgr_note(k, "admin", "keyring record created", ERR_OK);
    return ERR_OK;
}

static enum err open_first(struct keymgr_call *call, unsigned mode, struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(KEYRING_CREATE, challenge)],
        .envelope = q->section[CORE_IN(KEYRING_CREATE, envelope)],
        .command = ENVELOPE_SET,
        .role = mode == KEYMGR_IDENTITY_SINGLE ? RECORD_KRCO : RECORD_KRSO,
        .by_lk = true,
        .kr_id = job->owner_id,
    };
    TRY(keymgr_admin(k, q->handle, RECORD_CO, &handle));
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    return keymgr_set_check(k, handle, &job->pin[0]);
}

static enum err prepare_create(struct keymgr_call *call,
                               struct keymgr_out *out,
                               struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const uint64_t number = q->number & ~(uint64_t)KEYMGR_FAST_ROWS;
    unsigned mode = (unsigned)number;
    (void)out;
    TRY(keymgr_section(q, CORE_IN(KEYRING_CREATE, keyring_id), ID_SIZE));
    TRY(keymgr_section(q, CORE_IN(KEYRING_CREATE, keyring_count), 8));
    if (get_u64(q->section[CORE_IN(KEYRING_CREATE, keyring_count)].data) >=
        k->state.policy.value[POLICY_HSM_KEYRINGS]) {
        keymgr_note(k, "admin", "HSM policy 33 (keyrings): the keyring limit is reached",
                    ERR_POLICY);
        return keymgr_deny(k, POLICY_OF_HSM, POLICY_HSM_KEYRINGS);
    }
    if (number > KEYMGR_IDENTITY_DUAL ||
        bytes_all_zero(q->section[CORE_IN(KEYRING_CREATE, keyring_id)])) {
        return ERR_MALFORMED;
    }
    memcpy(job->owner_id, q->section[CORE_IN(KEYRING_CREATE, keyring_id)].data, ID_SIZE);
    TRY(open_first(call, mode, job));
    if (mode == KEYMGR_IDENTITY_DUAL && k->state.policy.value[POLICY_HSM_SO_RESET] != 0) {
        mode = KEYMGR_IDENTITY_DUAL_RESET;
    }
    job->record = (struct record){
        .kind = BLOB_RECORD,
        .epoch = 1,
        .identity_mode = (uint8_t)mode,
    };
    memcpy(job->record.owner_id, job->owner_id, ID_SIZE);
    job->number = k->state.policy.value[POLICY_HSM_FORCE_CHANGE];
    TRY(keymgr_changes_record(k, q->section[CORE_IN(KEYRING_CREATE, policies)], &job->record));
    keymgr_policies_of(&job->record, &job->policy);
    job->work = work_create;
    job->finish = finish_create;
    return ERR_OK;
}

enum err keymgr_keyring_create(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_create);
}

/* -- what LOGIN and PASSWORD share ------------------------------------------ */

/* Selects the role's row if it may log in. A refusal here does not count as a failed attempt. */
static enum err choose_row(struct keymgr_job *job, unsigned command)
{
    const struct record_row *row = record_row_of(&job->record, job->role);
    if (row == NULL) {
        return ERR_NOTFOUND;
    }
    if (record_row_command_check(row, command) != ERR_OK) {
        return ERR_PIN_MUST_CHANGE;
    }
    if ((row->flags & RECORD_LOCKED) != 0) {
        return ERR_PIN_LOCKED;
    }
    if (job->record.state == RECORD_SUSPENDED) {
        return ERR_REFUSED;
    }
    job->row = *row;
    memcpy(job->owner_id, job->record.owner_id, ID_SIZE);
    memcpy(job->kk_id, job->record.kk_id, ID_SIZE);
    return ERR_OK;
}

static enum err check_age(struct keymgr_job *job, uint64_t start_ms)
{
    const uint64_t now = clock_boot_ms(job->clock);
    if (start_ms == 0 || start_ms > now || now - start_ms > KEYMGR_LOGIN_AGE_MS) {
        return ERR_TIMEOUT;
    }
    job->reserved_ms = start_ms;
    return ERR_OK;
}

/* Checks a new password against the keyring's policies before an attempt is counted. */
static enum err check_new_pin(const struct keymgr_job *job, unsigned command)
{
    struct policy_set policies;
    keymgr_policies_of(&job->record, &policies);
    if (!envelope_sets_password(command)) {
        return ERR_OK;
    }
    const enum err e = keymgr_new_pin_check(&job->pin[0], &policies);
    if (e == ERR_REFUSED && job->rotation.target == job->role) {
        return ERR_OK; /* a rotation that resumes may give the new password as both */
    }
    return e;
}

/* With a single identity, KRSO and KRCO share one password, so they share the KRCO's counter. */
struct keymgr_counter keymgr_keyring_counter(struct keymgr *k,
                                             const struct record *r,
                                             const struct record_row *row)
{
    struct keymgr_floor *f = keymgr_floor_find(&k->state, r->owner_id);
    assert(f != NULL);
    const bool pair = r->identity_mode == KEYMGR_IDENTITY_SINGLE && row->role == RECORD_KRSO;
    const unsigned role = pair ? (unsigned)RECORD_KRCO : row->role;
    const unsigned at = role - RECORD_KRSO;
    struct policy_set policies;
    struct role_lockout lockout;
    keymgr_policies_of(r, &policies);
    role_lockout_of(&policies, &lockout);
    return (struct keymgr_counter){
        .floor = f,
        .at = at,
        .failures = &f->failures[at],
        .in_flight = &f->in_flight[at],
        .wait_until = &f->wait_until[at],
        .max_failures = lockout.max_failures < row->max_fail ? lockout.max_failures : row->max_fail,
        .full = lockout.delays ? KEYMGR_FULL_DELAYS : KEYMGR_FULL_LOCKS,
    };
}

enum err keymgr_keyring_prepare(struct keymgr_call *call,
                                struct keymgr_out *out,
                                unsigned command,
                                struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const bool rotates = q->command == CORE_PASSWORD_ROTATE;
    unsigned flags = job->allows_fast ? KEYMGR_FAST_ROWS : 0;
    if (command == ENVELOPE_CHANGE) {
        flags |= KEYMGR_END_SESSIONS | KEYMGR_EMPTY;
    }
    TRY(keymgr_section(q, CORE_IN(LOGIN, client), sizeof job->client_spki));
    TRY(keymgr_section(q, CORE_IN(LOGIN, request_id), ID_SIZE));
    TRY(keymgr_section(q, CORE_IN(LOGIN, reserved_at), 8));
    job->number = q->number;
    job->role = (unsigned)(q->number & 0xffu);
    if (job->role < RECORD_KRSO || job->role > RECORD_CU ||
        (q->number & ~(KEYMGR_EXEMPTION | 0xffu | flags)) != 0) {
        return ERR_MALFORMED;
    }
    memcpy(job->client_spki, q->section[CORE_IN(LOGIN, client)].data, sizeof job->client_spki);
    memcpy(job->request_id, q->section[CORE_IN(LOGIN, request_id)].data, ID_SIZE);
    TRY(keymgr_clock_check(k));
    TRY(keymgr_record_see(k, q->section[CORE_IN(LOGIN, record)], &job->record));
    TRY(choose_row(job, command));
    if ((command == ENVELOPE_CHANGE || rotates || q->command == CORE_KEYRING_COPY) &&
        ped_is_enrolled(k, &job->record, job->role)) {
        return ERR_PED_REQUIRED; /* each would turn a challenge secret into a password */
    }
    TRY(ped_keyring_admit(k, &job->record, job->role, &job->ped_until_s));
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(LOGIN, challenge)],
        .envelope = q->section[CORE_IN(LOGIN, envelope)],
        .command = (uint8_t)command,
        .role = (uint8_t)(rotates ? job->rotation.target : job->role),
        .by_lk = true,
        .kr_id = job->owner_id,
        .client_spki = job->client_spki,
        .object_id = job->object_id,
    };
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(check_new_pin(job, command));
    if (command == ENVELOPE_ENTER && !rotates) {
        TRY(keymgr_stc_admit(k, &job->record, job->role, job->client_spki,
                             job->pin[0].command == ENVELOPE_ENTER_STC));
    }
    TRY(check_age(job, get_u64(q->section[CORE_IN(LOGIN, reserved_at)].data)));
    return exemption_count_begin(job, keymgr_keyring_counter(k, &job->record, &job->row),
                                 &out->number);
}

enum err keymgr_keyring_compare(struct keymgr_job *job)
{
    enum err e = keymgr_job_compare(job);
    if (e == ERR_PIN_INCORRECT && rotation_old_row(&job->record, job->role, &job->row)) {
        job->reserved_ms = 0; /* a timeout now would count the old password as wrong */
        e = keymgr_job_compare(job);
        job->old = job->matched;
    }
    return e;
}

/* The rotation of the password that matched. */
static uint16_t rotation_of(const struct keymgr_job *job)
{
    return (uint16_t)(rotation_count(&job->record, job->role) - job->old);
}

/* Checks the record again, because it may have been replaced while scrypt ran. */
enum err keymgr_keyring_settle(struct keymgr_job *job, struct keymgr_out *out)
{
    exemption_settle(job);
    TRY(keymgr_count_end(job, "wrong password for a keyring role", &out->number));
    if (job->error != ERR_OK) {
        return keymgr_refuse(job->k, "login", "the role's record cannot be decrypted", job->error);
    }
    return keymgr_record_check_current(job->k, &job->record);
}

static enum err put_login_reply(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    uint8_t l[ENVELOPE_LOGIN_KEY];
    uint8_t i[ENVELOPE_IDENTITIES_MAX];
    size_t size = 0;
    TRY(keymgr_login_key(k, l));
    TRY(keymgr_identities(k, i, &size));
    TRY(envelope_login_reply_seal(job->pin[0].ts, job->request_id, l, bytes_of(i, size),
                                  keymgr_out_space(out, ENVELOPE_LOGIN_REPLY)));
    uint8_t *password = keymgr_out_space(out, CORE_PASSWORD_SIZE);
    put_u32(password, exemption_mark(&job->row));
    put_u16(password + sizeof(uint32_t), rotation_of(job));
    return ERR_OK;
}

/* -- LOGIN ------------------------------------------------------------------ */

static enum err make_ticket(struct keymgr_job *job, struct ticket *t)
{
    struct policy_set policies;
    const uint64_t now = keymgr_now_s(job->k);
    const bool wrapped = (job->row.flags & RECORD_NO_WRAP) == 0;
    memcpy(t->keyring_id, job->owner_id, ID_SIZE);
    t->role = (uint8_t)job->role;
    t->epoch = job->record.epoch;
    t->rotation = rotation_of(job);
    t->issued = now;
    keymgr_policies_of(&job->record, &policies);
    t->expires = now + (uint64_t)3600 * policies.value[POLICY_TICKET_HOURS];
    if (job->ped_until_s != 0) {
        t->expires = t->hard_expiry = job->ped_until_s;
        REQUIRE(now < t->expires, ERR_PED_INACTIVE);
    }
    memcpy(t->client_spki, job->client_spki, sizeof t->client_spki);
    memcpy(t->ts, job->pin[0].ts, sizeof t->ts);
    if (wrapped) {
        memcpy(t->kk_id, job->kk_id, ID_SIZE);
        memcpy(t->kk, job->kk, CRYPT_KEY);
    } else {
        t->flags = TICKET_NO_KK;
    }
    if (job->pin[0].command == ENVELOPE_ENTER_STC) {
        t->flags |= TICKET_STC;
    }
    return crypt_random(t->family, ID_SIZE);
}

static struct keymgr_proof_of proof_of(const struct keymgr_job *job)
{
    return (struct keymgr_proof_of){ .record = &job->record,
                                     .row = &job->row,
                                     .password = bytes_of(job->pin[0].pin, job->pin[0].pin_size) };
}

static bool is_proven(struct keymgr_job *job, const struct record_row *row)
{
    struct keymgr_proof_of of = proof_of(job);
    of.row = row;
    return keymgr_job_matches_fast(job, row) ||
           keymgr_proofs_find(job->k->proofs, &of, clock_boot_ms(job->clock), job->kk);
}

/* Skips scrypt and its queue if the password is right for a fast row, or was recently verified. */
static void check_for_proof(struct keymgr_job *job)
{
    struct record_row old;
    job->proven = is_proven(job, &job->row);
    if (!job->proven && rotation_old_row(&job->record, job->role, &old)) {
        if (is_proven(job, &old)) {
            job->proven = job->old = true;
            job->row = old;
        }
        bytes_wipe(&old, sizeof old);
    }
    job->compared = job->proven;
    job->matched = job->proven;
}

static enum err settle_login(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    TRY(keymgr_keyring_settle(job, out));
    out->number = exemption_reply(job);
    if (!job->proven) {
        const struct keymgr_proof_of of = proof_of(job);
        keymgr_proofs_keep(k->proofs, &of, job->kk, clock_boot_ms(k->clock));
    }
    return ERR_OK;
}

static enum err finish_login(struct keymgr_job *job, struct keymgr_out *out)
{
    struct ticket t = { 0 };
    TRY(settle_login(job, out));
    enum err e = make_ticket(job, &t);
    if (e == ERR_OK) {
        e = keymgr_relogin_offer(job, &t, out);
    }
    if (e == ERR_OK) {
        e = ticket_seal(&t, keymgr_ticket_key(job->k), keymgr_out_space(out, BLOB_TICKET_SIZE));
    }
    ticket_wipe(&t);
    TRY(e);
    keymgr_note(job->k, "login", job->old ? "keyring role, by its old password" : "keyring role",
                ERR_OK);
    return put_login_reply(job, out);
}

static enum err prepare_login(struct keymgr_call *call,
                              struct keymgr_out *out,
                              struct keymgr_job *job)
{
    job->work = keymgr_keyring_compare;
    job->finish = finish_login;
    TRY(keymgr_keyring_prepare(call, out, ENVELOPE_ENTER, job));
    check_for_proof(job);
    return ERR_OK;
}

enum err keymgr_keyring_login(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_login);
}

/* -- KEYRING_COPY ----------------------------------------------------------- */

static enum err lock_row(struct record_row *row)
{
    row->flags = RECORD_LOCKED | RECORD_NO_WRAP;
    memset(row->wrap, 0, sizeof row->wrap);
    return crypt_random(row->check, sizeof row->check);
}

/* Password verifiers are bound to the keyring's id, so the copy has only roles whose password was
 * entered. A separate KRSO is locked: the KRCO must not gain control of the policies. */
static enum err work_copy(struct keymgr_job *job)
{
    TRY(keymgr_job_compare(job));
    TRY(crypt_random(job->copy.id, ID_SIZE));
    TRY(crypt_random(job->copy.kk, CRYPT_KEY));
    TRY(smk_kk_id(job->copy.kk, job->copy.id, job->copy.kk_id));
    for (unsigned role = RECORD_KRSO; role <= RECORD_KRCO; role++) {
        struct record_row *row = &job->copy.row[role - RECORD_KRSO];
        enum err e = ERR_OK;
        *row = job->row;
        row->role = (uint8_t)role;
        if (role == RECORD_KRSO && job->record.identity_mode != KEYMGR_IDENTITY_SINGLE) {
            e = lock_row(row);
        } else {
            e = record_row_set(row, job->copy.id, job->copy.kk_id,
                               bytes_of(job->pin[0].pin, job->pin[0].pin_size), job->copy.kk);
        }
        TRY(e);
    }
    return ERR_OK;
}

/* Outputs the copy's record and a ticket for each keyring. The tickets share a family id, which no
 * other logins to two keyrings do; RESTORE_OBJECT relies on that. */
static enum err output_copy(struct keymgr_job *job, struct ticket *t, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    struct record *r = &job->record;
    TRY(make_ticket(job, t));
    TRY(ticket_seal(t, keymgr_ticket_key(k), keymgr_out_space(out, BLOB_TICKET_SIZE)));
    MASKING_SCOPED masking = { 0 };
    TRY(masking_unwrap(annex_get(&r->annex, ANNEX_MASKING_KEY), r->kk_id, job->kk, &masking));
    TRY(masking_wrap(&masking, job->copy.kk_id, job->copy.kk, &r->annex));
    annex_carry(&r->annex, ANNEX_ON_COPY);
    memcpy(r->owner_id, job->copy.id, ID_SIZE);
    memcpy(r->kk_id, job->copy.kk_id, ID_SIZE);
    bytes_wipe(r->share, sizeof r->share);
    r->share_count = r->row_count = 0;
    r->version = 0;
    r->epoch = t->epoch = 1;
    t->rotation = 0;
    if (r->identity_mode != KEYMGR_IDENTITY_SINGLE) {
        r->identity_mode = KEYMGR_IDENTITY_DUAL;
    }
    TRY(record_row_put(r, &job->copy.row[0]));
    TRY(record_row_put(r, &job->copy.row[1]));
    TRY(keymgr_record_reply(k, r, out));
    memcpy(t->keyring_id, job->copy.id, ID_SIZE);
    memcpy(t->kk_id, job->copy.kk_id, ID_SIZE);
    memcpy(t->kk, job->copy.kk, CRYPT_KEY);
    return ticket_seal(t, keymgr_ticket_key(k), keymgr_out_space(out, BLOB_TICKET_SIZE));
}

static enum err finish_copy(struct keymgr_job *job, struct keymgr_out *out)
{
    struct ticket t = { 0 };
    TRY(keymgr_keyring_settle(job, out));
    const enum err e = output_copy(job, &t, out);
    ticket_wipe(&t);
    keymgr_note(job->k, "backup", "record created for a copy of a keyring", e);
    return e;
}

static enum err prepare_copy(struct keymgr_call *call,
                             struct keymgr_out *out,
                             struct keymgr_job *job)
{
    const struct core_request *q = call->request;
    TRY(keymgr_section(q, CORE_IN(KEYRING_COPY, keyring_count), 8));
    /* Refuse client-bound envelopes, so that an application's login cannot authorize a copy. */
    if ((q->number & ~KEYMGR_EXEMPTION) != RECORD_KRCO ||
        !bytes_all_zero(q->section[CORE_IN(KEYRING_COPY, client)])) {
        return ERR_REFUSED;
    }
    if (get_u64(q->section[CORE_IN(KEYRING_COPY, keyring_count)].data) >=
        call->k->state.policy.value[POLICY_HSM_KEYRINGS]) {
        return keymgr_deny(call->k, POLICY_OF_HSM, POLICY_HSM_KEYRINGS);
    }
    job->work = work_copy;
    job->finish = finish_copy;
    return keymgr_keyring_prepare(call, out, ENVELOPE_ENTER, job);
}

enum err keymgr_keyring_copy(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_copy);
}

/* -- CONTEXT ---------------------------------------------------------------- */

/* Authorizes one use of one key, and leaves the login unchanged. */
static enum err finish_context(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    const struct keymgr_grant_of of = { .kind = KEYMGR_GRANT_LOGIN_ONCE,
                                        .core_id = k->state.core_id,
                                        .keyring_id = job->owner_id,
                                        .family = job->family,
                                        .object_id = job->object_id };
    TRY(settle_login(job, out));
    TRY(keymgr_grants_make(k->grants, &of, clock_boot_ms(k->clock),
                           keymgr_out_space(out, KEYMGR_GRANT_ID)));
    return put_login_reply(job, out);
}

/* Requires the session's own role and keyring, and checks that before the attempt is counted. */
static enum err prepare_context(struct keymgr_call *call,
                                struct keymgr_out *out,
                                struct keymgr_job *job)
{
    const struct core_request *q = call->request;
    struct keymgr_handle *h = NULL;
    struct blob_record_header record;
    TRY(keymgr_section(q, CORE_IN(CONTEXT, object_id), ID_SIZE));
    TRY(keymgr_session(call->k, q->handle, &h));
    TRY(blob_record_parse(q->section[CORE_IN(CONTEXT, record)], BLOB_RECORD, &record));
    if (h->role != (q->number & ~KEYMGR_EXEMPTION) ||
        !id_equal(h->ticket.keyring_id, record.owner_id)) {
        return ERR_MALFORMED;
    }
    memcpy(job->family, h->ticket.family, ID_SIZE);
    memcpy(job->object_id, q->section[CORE_IN(CONTEXT, object_id)].data, ID_SIZE);
    job->work = keymgr_keyring_compare;
    job->finish = finish_context;
    TRY(keymgr_keyring_prepare(call, out, ENVELOPE_USE, job));
    check_for_proof(job);
    return ERR_OK;
}

enum err keymgr_keyring_context(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_context);
}

/* -- PASSWORD --------------------------------------------------------------- */

bool keymgr_keyring_shares_password(const struct record *r, unsigned a, unsigned b)
{
    return a == b ||
           (r->identity_mode == KEYMGR_IDENTITY_SINGLE && a <= RECORD_KRCO && b <= RECORD_KRCO);
}

/* Returns true if the role gets the new password. */
static bool row_changes(const struct keymgr_job *job, unsigned role)
{
    return keymgr_keyring_shares_password(&job->record, job->role, role);
}

/* A separate KRSO may wrap KK only if HSM policy 15 was on when the keyring was created. Without KK
 * it cannot reset the KRCO, even if the policy is enabled later. */
static bool row_may_wrap(const struct keymgr_job *job, const struct record_row *row)
{
    return row->role != RECORD_KRSO || job->record.identity_mode != KEYMGR_IDENTITY_DUAL;
}

/* Returns true if a role whose password stays unchanged wraps KK, which then cannot be replaced. */
static bool others_wrap(const struct keymgr_job *job)
{
    for (unsigned i = 0; i < job->record.row_count; i++) {
        const struct record_row *row = &job->record.row[i];
        if (!row_changes(job, row->role) && (row->flags & RECORD_NO_WRAP) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if clients may hold keys that depend on KK, which no member can count. */
static bool may_have_external_keys(const struct record *r)
{
    struct policy_set set;
    keymgr_policies_of(r, &set);
    return set.value[POLICY_PRIVATE_MASKING] != 0 || set.value[POLICY_SECRET_MASKING] != 0 ||
           masking_exists(annex_get(&r->annex, ANNEX_MASKING_KEY), r->kk_id);
}

/* KK is generated by the first change in a row that may hold a wrap, and again by each change while
 * nothing is sealed under it. Whoever set or learned an old password of an empty keyring therefore
 * learns nothing about keys created later. */
static bool generates_kk(const struct keymgr_job *job)
{
    const bool none = bytes_all_zero(bytes_of(job->kk_id, ID_SIZE));
    const bool empty = (job->number & KEYMGR_EMPTY) != 0 && !may_have_external_keys(&job->record);
    return row_may_wrap(job, &job->row) && (none || (empty && !others_wrap(job)));
}

/* Generates KK if needed. *has_kk is false if the role had no KK and does not get one. */
static enum err settle_kk(struct keymgr_job *job, bool *has_kk)
{
    const bool generates = generates_kk(job);
    *has_kk = generates || (job->row.flags & RECORD_NO_WRAP) == 0;
    if (!generates) {
        return ERR_OK;
    }
    return keymgr_job_generate_kk(job);
}

/* Returns true if the job replaced an existing KK. The caller then raises the epoch: older tickets
 * hold the old KK, and a lagging member must report its lag instead of rejecting new tickets. */
static bool kk_was_replaced(const struct keymgr_job *job)
{
    return !bytes_all_zero(bytes_of(job->kk_id, ID_SIZE)) &&
           !id_equal(job->kk_id, job->record.kk_id);
}

static enum err set_password(struct keymgr_job *job)
{
    bool has_kk = false;
    TRY(settle_kk(job, &has_kk));
    for (unsigned i = 0; i < job->record.row_count; i++) {
        struct record_row *row = &job->record.row[i];
        if (!row_changes(job, row->role)) {
            continue;
        }
        const bool wrap = has_kk && row_may_wrap(job, row);
        row->flags = (uint8_t)(row->flags & ~(RECORD_MUST_CHANGE | RECORD_NO_WRAP));
        row->flags = (uint8_t)(row->flags | (wrap ? 0u : (unsigned)RECORD_NO_WRAP));
        row->log_n = scrypt_cost(RECORD_LOGN_KEYRING);
        row->fast = job->allows_fast;
        row->changed_at = job->now_s;
        const uint8_t *wrapped_key = wrap ? job->kk : NULL;
        TRY(record_row_set(row, job->owner_id, job->record.kk_id, keymgr_new_pin(&job->pin[0]),
                           wrapped_key));
    }
    return ERR_OK;
}

enum err keymgr_keyring_work_password(struct keymgr_job *job)
{
    TRY(keymgr_job_compare(job));
    return set_password(job);
}

/* Recognizes the old password only so that its refusal names the cause, and is no failure. */
static enum err work_change(struct keymgr_job *job)
{
    TRY(keymgr_keyring_compare(job));
    if (job->old) {
        job->refusal = ERR_PIN_OLD;
    } else {
        job->refusal = separation_check(job, job->role);
    }
    if (job->refusal != ERR_OK) {
        return ERR_OK;
    }
    return set_password(job);
}

static enum err finish_password(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    struct record *r = &job->record;
    const bool replaced = kk_was_replaced(job);
    TRY(keymgr_keyring_settle(job, out));
    TRY(job->refusal);
    const struct record_row *changed = record_row_of(r, job->role);
    assert(changed != NULL);
    job->row = *changed; /* the reply describes the new password */
    if (replaced || (job->number & KEYMGR_END_SESSIONS) != 0) {
        r->epoch++;
    }
    if (r->state == RECORD_CREATED && row_changes(job, RECORD_KRCO)) {
        r->state = RECORD_ACTIVE;
    }
    TRY(keymgr_record_reply(k, r, out));
    out->number = (r->state == RECORD_ACTIVE ? CORE_ACTIVE : 0) | (replaced ? CORE_KEY_RENEW : 0);
    keymgr_note(k, "login", "password changed", ERR_OK);
    return put_login_reply(job, out);
}

static enum err prepare_password(struct keymgr_call *call,
                                 struct keymgr_out *out,
                                 struct keymgr_job *job)
{
    job->work = work_change;
    job->finish = finish_password;
    return keymgr_keyring_prepare(call, out, ENVELOPE_CHANGE, job);
}

enum err keymgr_keyring_password(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_password);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Rotates a keyring role's password (sks/rotation.h): begins an overlap of the old and the new one,
 * ends it, or replaces the password without one. Each step needs the current password of that role
 * or of the KRCO, in an envelope that names the role and the step. Key manager thread, except for
 * `work` and what it calls. */
#include <stdio.h>
#include <string.h>

#include "hsm-sim/core/login/exemption.h"
#include "hsm-sim/core/login/keyring.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/separation.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "sks/rotation.h"
#include "sks/scrypt_cost.h"

static const struct {
    unsigned envelope;
    const char *audited;
} steps[] = {
    [CORE_ROTATION_BEGIN] = { ENVELOPE_ROTATE, "password of a keyring rotated" },
    [CORE_ROTATION_END] = { ENVELOPE_ENTER, "old password of a keyring ended" },
    [CORE_ROTATION_REPLACE] = { ENVELOPE_REPLACE, "password of a keyring replaced" },
};

static enum err change_row(struct keymgr_job *job, const struct record_row *row)
{
    struct record *r = &job->record;
    if (job->rotation.step == CORE_ROTATION_END) {
        return rotation_end_old(r, row->role);
    }
    job->row = (struct record_row){ .role = row->role,
                                    .log_n = scrypt_cost(RECORD_LOGN_KEYRING),
                                    .max_fail = row->max_fail,
                                    .fast = job->allows_fast,
                                    .changed_at = job->now_s };
    TRY(record_row_set(&job->row, job->owner_id, r->kk_id, keymgr_new_pin(&job->pin[0]), job->kk));
    return rotation_advance(r, &job->row, job->rotation.step == CORE_ROTATION_BEGIN);
}

static enum err change(struct keymgr_job *job)
{
    const struct record *r = &job->record;
    for (unsigned i = 0; i < r->row_count; i++) {
        if (keymgr_keyring_shares_password(r, job->rotation.target, r->row[i].role)) {
            TRY(change_row(job, &r->row[i]));
        }
    }
    job->rotation.changed = true;
    return ERR_OK;
}

static enum err take_step(struct keymgr_job *job)
{
    const unsigned step = job->rotation.step, target = job->rotation.target;
    const struct record_row *row = record_row_of(&job->record, target);
    const bool overlaps = exemption_old_mark(&job->record, target) != 0;
    REQUIRE(row != NULL, ERR_NOTFOUND);
    if (job->old) {
        REQUIRE(step == CORE_ROTATION_BEGIN && target == job->role, ERR_PIN_OLD);
        /* Either the step is repeated, or this is a guess at the new password. */
        job->matched = separation_compare(job, row) == ERR_OK;
        return ERR_OK;
    }
    if (step == CORE_ROTATION_END && !overlaps) {
        return ERR_OK;
    }
    if (step == CORE_ROTATION_BEGIN) {
        REQUIRE((row->flags & RECORD_MUST_CHANGE) == 0, ERR_PIN_MUST_CHANGE);
        const enum err repeated = separation_compare(job, row);
        if (repeated != ERR_PIN_INCORRECT) {
            return repeated;
        }
        REQUIRE(!overlaps, ERR_EXISTS);
    }
    if (step != CORE_ROTATION_END) {
        TRY(separation_check(job, target));
    }
    return change(job);
}

static enum err work(struct keymgr_job *job)
{
    TRY(keymgr_keyring_compare(job));
    job->refusal = take_step(job);
    return ERR_OK;
}

static enum err finish(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(keymgr_keyring_settle(job, out));
    REQUIRE(!ped_is_enrolled(job->k, &job->record, job->rotation.target), ERR_PED_REQUIRED);
    TRY(job->refusal);
    if (job->rotation.changed) {
        TRY(keymgr_record_reply(job->k, &job->record, out));
        keymgr_note(job->k, "admin", steps[job->rotation.step].audited, ERR_OK);
    }
    /* Like a password change, replacing one's own password clears the role's failures. */
    const bool clears =
        job->rotation.step == CORE_ROTATION_REPLACE && job->rotation.target == job->role;
    out->number = (clears ? 0 : exemption_reply(job)) |
                  (job->record.state == RECORD_ACTIVE ? CORE_ACTIVE : 0);
    if (job->rotation.step == CORE_ROTATION_REPLACE) {
        const struct record_row *row = record_row_of(&job->record, job->rotation.target);
        out->number |= (uint64_t)exemption_mark(row) << KEYMGR_MARK_SHIFT;
    }
    return ERR_OK;
}

static enum err prepare(struct keymgr_call *call, struct keymgr_out *out, struct keymgr_job *job)
{
    const struct core_request *q = call->request;
    struct audit_record *audited = &call->act->record;
    TRY(keymgr_section(q, CORE_IN(PASSWORD_ROTATE, target), 1));
    const unsigned target = q->section[CORE_IN(PASSWORD_ROTATE, target)].data[0];
    const unsigned role = (uint8_t)q->number;
    REQUIRE(q->mechanism >= CORE_ROTATION_BEGIN && q->mechanism <= CORE_ROTATION_REPLACE,
            ERR_MALFORMED);
    REQUIRE(target >= RECORD_KRCO && target <= RECORD_CU, ERR_MALFORMED);
    audited->what = steps[q->mechanism].audited;
    audited->note_size =
        (size_t)snprintf((char *)audited->note, sizeof audited->note, "%s", role_name(target));
    job->act = *call->act;
    REQUIRE(role == target || role == RECORD_KRCO, ERR_ROLE);
    /* An application's login is bound to its client, and must not end a password. */
    REQUIRE(bytes_all_zero(q->section[CORE_IN(PASSWORD_ROTATE, client)]), ERR_REFUSED);
    job->rotation.step = (unsigned)q->mechanism;
    job->rotation.target = target;
    job->work = work;
    job->finish = finish;
    return keymgr_keyring_prepare(call, out, steps[q->mechanism].envelope, job);
}

enum err keymgr_password_rotate(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* A refusal reveals that the new password is another role's, and no failure counter limits such
 * guesses. The core therefore compares only where guessing gains nothing: the password has the form
 * of a generated one, or the caller has proved the KRCO's, who can reset the LCO and the CU. */
#include "hsm-sim/core/login/separation.h"

#include "hsm-sim/core/login/password.h"
#include "proto/password_form.h"
#include "sks/rotation.h"

#define HEX_PASSWORD 30u /* release 1.0.0 generated passwords of this many hex digits */

enum err separation_compare(const struct keymgr_job *job, const struct record_row *row)
{
    uint8_t dk[RECORD_DK];
    TRY(record_derive(row, job->owner_id, keymgr_new_pin(&job->pin[0]), dk));
    const enum err e = record_row_compare(row, job->owner_id, dk);
    bytes_wipe(dk, sizeof dk);
    if (e != ERR_OK) {
        record_row_delay(row, keymgr_new_pin(&job->pin[0]));
    }
    return e;
}

static bool looks_generated(struct bytes password)
{
    size_t digits = 0;
    for (size_t i = 0; i < password.size; i++) {
        digits += (uint8_t)(password.data[i] - '0') < 10;
        digits += (uint8_t)(password.data[i] - 'a') < 6;
    }
    return (digits == password.size && digits == HEX_PASSWORD) || password_form_matches(password);
}

static bool is_compared(const struct keymgr_job *job, unsigned role, unsigned other)
{
    const struct record *r = &job->record;
    const bool single = r->identity_mode == KEYMGR_IDENTITY_SINGLE;
    if (other == role || (role < RECORD_LCO && other < RECORD_LCO) ||
        (single && other == RECORD_KRSO)) {
        return false;
    }
    const bool by_krco =
        job->matched && (job->role == RECORD_KRCO || (single && job->role == RECORD_KRSO));
    return (by_krco && other != RECORD_KRSO) || looks_generated(keymgr_new_pin(&job->pin[0]));
}

static enum err check_role(const struct keymgr_job *job, const struct record_row *row)
{
    struct record_row old;
    enum err e = separation_compare(job, row);
    if (e == ERR_PIN_INCORRECT && rotation_old_row(&job->record, row->role, &old)) {
        e = separation_compare(job, &old);
    }
    bytes_wipe(&old, sizeof old);
    REQUIRE(e != ERR_OK, ERR_REFUSED);
    REQUIRE(e == ERR_PIN_INCORRECT, e);
    return ERR_OK;
}

enum err separation_check(const struct keymgr_job *job, unsigned role)
{
    for (unsigned i = 0; i < job->record.row_count; i++) {
        if (is_compared(job, role, job->record.row[i].role)) {
            TRY(check_role(job, &job->record.row[i]));
        }
    }
    return ERR_OK;
}

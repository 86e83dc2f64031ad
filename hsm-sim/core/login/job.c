/* SPDX-License-Identifier: Apache-2.0 */
/* Runs password operations as jobs on the scrypt threads, and maintains the failed attempt
 * counters. */
#include "hsm-sim/core/login/job.h"

#include <assert.h>
#include <string.h>

#include "base/executor.h"
#include "base/wipe.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"
#include "proto/password.h"

static enum err make_job(struct keymgr_call *call, struct keymgr_job **out)
{
    struct secret memory = { 0 };
    struct keymgr *k = call->k;
    /* Also for a password that would need no scrypt: to refuse only the wrong ones, uncounted,
     * would be to answer guesses. */
    if (k->scrypt_waiting >= LIMIT_SCRYPT_QUEUE) {
        return ERR_BUSY;
    }
    TRY(secret_alloc(&memory, sizeof(struct keymgr_job)));
    struct keymgr_job *job = (void *)memory.data;
    job->memory = memory;
    job->k = k;
    job->cb = call->cb;
    job->arg = call->arg;
    job->life = k->wipe_count;
    job->clock = k->clock;
    job->now_s = keymgr_now_s(k);
    job->op = call->request->origin.operation;
    job->act = *call->act;
    job->allows_fast = core_sets_password(call->request->command) &&
                       (call->request->number & KEYMGR_FAST_ROWS) != 0;
    *out = job;
    return ERR_OK;
}

static void drop_job(struct keymgr_job *job)
{
    struct secret memory = job->memory;
    secret_drop(&memory);
}

/* No stored password ends in a zero byte. */
static bool may_be_stored(struct bytes form)
{
    return form.data[form.size - 1] != 0;
}

static enum err derive_guess(struct keymgr_job *job)
{
    PASSWORD_FORMS_SCOPED forms;
    password_forms(bytes_of(job->pin[0].pin, job->pin[0].pin_size), &forms);
    for (unsigned i = 0; i < forms.count; i++) {
        if (may_be_stored(forms.form[i])) {
            TRY(record_derive(&job->row, job->owner_id, forms.form[i], job->guess));
            job->has_guess = job->guess_ahead = true;
            return ERR_OK;
        }
    }
    return ERR_PIN_LENGTH;
}

static void run_job(void *arg)
{
    struct keymgr_job *job = arg;
    if (job->screen != NULL) {
        job->error = derive_guess(job);
    } else {
        job->error = job->work(job);
    }
}

static enum err queue_job(struct keymgr_job *job);

/* On success the job is queued again, and may have ended already. */
static enum err screen_job(struct keymgr_job *job, struct keymgr_out *out)
{
    TRY(job->error);
    TRY(job->screen(job, out));
    job->screen = NULL;
    return queue_job(job);
}

static void finish_job(void *arg)
{
    struct keymgr_job *job = arg;
    struct keymgr *k = job->k;
    struct keymgr_out out;
    keymgr_out_begin(&out);
    k->scrypt_waiting--;
    k->op = job->op;
    k->noted = false;
    enum err e = ERR_UNINITIALISED;
    if (job->life == k->wipe_count && job->screen == NULL) {
        e = job->finish(job, &out);
    } else if (job->life == k->wipe_count) {
        e = screen_job(job, &out);
        if (e == ERR_OK) {
            return;
        }
    }
    keymgr_out_send(&out, k, &job->act, e, job->cb, job->arg);
    bytes_wipe(out.buffer, out.used);
    drop_job(job);
}

/* Undoes the count for an attempt that neither failed nor clears the counter. */
static void undo_count(const struct keymgr_counter *c)
{
    *c->failures = *c->failures > 0 ? (uint8_t)(*c->failures - 1) : 0;
    if (*c->in_flight == 0) {
        *c->wait_until = c->waited;
    }
}

static enum err queue_job(struct keymgr_job *job)
{
    struct keymgr *k = job->k;
    k->scrypt_waiting++; /* first, because an inline executor finishes inside executor_post */
    const enum err e = executor_post(k->scrypt, run_job, finish_job, job);
    if (e != ERR_OK) {
        k->scrypt_waiting--;
        if (job->counter.failures != NULL && !job->spared) {
            (*job->counter.in_flight)--;
            undo_count(&job->counter);
        }
    }
    return e;
}

/* Consumes the job, also on failure. */
static enum err post_job(struct keymgr_call *call, struct keymgr_job *job)
{
    call->deferred = true;
    const enum err e = queue_job(job);
    if (e != ERR_OK) {
        call->deferred = false;
        drop_job(job);
    }
    return e;
}

enum err keymgr_job_run(struct keymgr_call *call, struct keymgr_out *out, keymgr_prepare_cb prepare)
{
    struct keymgr_job *job = NULL;
    TRY(make_job(call, &job));
    enum err e = prepare(call, out, job);
    if (e == ERR_OK && !job->proven) {
        return post_job(call, job);
    }
    if (e == ERR_OK) {
        e = job->finish(job, out);
    }
    drop_job(job);
    return e;
}

/* -- counters --------------------------------------------------------------- */

/* Returns the seconds until the next attempt is allowed. */
static uint64_t remaining_wait_s(struct keymgr *k, uint64_t wait_until)
{
    const uint64_t now = keymgr_now_s(k);
    if (wait_until <= now) {
        return 0;
    }
    return wait_until - now;
}

/* The attempts left until the counter is full; 0 if it is full. */
static unsigned attempts_left(const struct keymgr_counter *c)
{
    if (*c->failures >= c->max_failures) {
        return 0;
    }
    return c->max_failures - *c->failures;
}

/* Decides whether another attempt is allowed although the counter is full. */
static enum err check_full(struct keymgr *k, const struct keymgr_counter *c, uint64_t *wait_s)
{
    if (*c->in_flight > 0) {
        return ERR_BUSY;
    }
    if (c->full == KEYMGR_FULL_LOCKS) {
        return ERR_PIN_LOCKED;
    }
    *wait_s = remaining_wait_s(k, *c->wait_until);
    if (*wait_s > 0) {
        return ERR_PIN_WAIT;
    }
    return ERR_OK;
}

static void count_one(struct keymgr *k, const struct keymgr_counter *c)
{
    if (*c->failures < UINT8_MAX) {
        *c->failures = (uint8_t)(*c->failures + 1);
    } else {
        *c->failures = UINT8_MAX;
    }
    if (c->full != KEYMGR_FULL_LOCKS && *c->failures >= c->max_failures) {
        *c->wait_until = keymgr_now_s(k) + (c->full == KEYMGR_FULL_PAUSES
                                                ? LIMIT_AUDITOR_LOCK_S
                                                : role_delay_s(*c->failures - c->max_failures));
    }
}

static bool is_last_correct(const struct keymgr *k, const struct keymgr_counter *c)
{
    return c->floor != NULL && k->advance.failures == c->failures &&
           id_equal(k->advance.keyring_id, c->floor->keyring_id);
}

/* Puts the attempt that was just counted on disk, unless it is there in advance. */
static enum err store_attempt(struct keymgr *k, const struct keymgr_counter *c)
{
    if (k->advance.on_disk && is_last_correct(k, c) && *c->failures == 1) {
        k->advance.on_disk = false;
        return ERR_OK;
    }
    return keymgr_store_counts(k, c->floor);
}

/* Clears the failures after a correct password. An attempt that stays on disk becomes a failure
 * after a crash, so it must never be the one that fills the counter. */
static enum err clear_count(struct keymgr *k, const struct keymgr_counter *c)
{
    const uint64_t now_ms = clock_boot_ms(k->clock);
    const bool stays = is_last_correct(k, c) && now_ms < k->advance.until_ms && *c->failures == 1 &&
                       *c->in_flight == 0 && c->max_failures > 1;
    *c->failures = *c->in_flight;
    *c->wait_until = 0;
    if (!stays) {
        TRY(keymgr_store_counts(k, c->floor));
    }
    if (c->floor != NULL) {
        k->advance = (struct keymgr_advance){ .failures = c->failures,
                                              .until_ms = now_ms + LIMIT_LOGIN_AGAIN_MS,
                                              .on_disk = stays };
        memcpy(k->advance.keyring_id, c->floor->keyring_id, ID_SIZE);
    }
    return ERR_OK;
}

enum err keymgr_count_begin(struct keymgr_job *job, struct keymgr_counter counter, uint64_t *wait_s)
{
    struct keymgr *k = job->k;
    const struct keymgr_counter *c = &counter;
    if (*c->failures >= c->max_failures) {
        TRY(check_full(k, c, wait_s));
        if (c->full == KEYMGR_FULL_PAUSES) {
            *c->failures = 0;
        }
    }
    counter.waited = *c->wait_until;
    count_one(k, c);
    TRY(store_attempt(k, c));
    (*c->in_flight)++;
    job->counter = counter;
    return ERR_OK;
}

static enum err settle_count(struct keymgr_job *job)
{
    struct keymgr_counter c = job->counter;
    if (job->spared && job->matched) {
        return clear_count(job->k, &c);
    }
    if (job->spared) {
        return ERR_OK;
    }
    assert(c.failures != NULL && *c.in_flight > 0);
    (*c.in_flight)--;
    if (job->compared) {
        if (!job->matched) {
            return ERR_OK;
        }
        if (!job->keeps_failures || *c.failures <= *c.in_flight + 1) {
            return clear_count(job->k, &c);
        }
    }
    undo_count(&c);
    return keymgr_store_counts(job->k, c.floor);
}

enum err keymgr_count_end(struct keymgr_job *job, const char *what, uint64_t *left)
{
    TRY(settle_count(job));
    if (!job->compared) {
        return job->error;
    }
    if (!job->matched) {
        *left = attempts_left(&job->counter);
        keymgr_note(job->k, "login", what, ERR_PIN_INCORRECT);
        return ERR_PIN_INCORRECT;
    }
    return ERR_OK;
}

struct core_role keymgr_count_describe(struct keymgr *k,
                                       const struct keymgr_counter *counter,
                                       const struct record_row *row,
                                       unsigned flags)
{
    /* As in check_full: a password that is being compared may yet clear the counter. */
    const bool settled = *counter->in_flight == 0;
    const bool full = settled && attempts_left(counter) == 0 && counter->full == KEYMGR_FULL_LOCKS;
    flags |= CORE_ROLE_EXISTS;
    if ((row->flags & RECORD_MUST_CHANGE) != 0) {
        flags |= CORE_ROLE_MUST_CHANGE;
    }
    if (full || (row->flags & RECORD_LOCKED) != 0) {
        flags |= CORE_ROLE_LOCKED;
    }
    return (struct core_role){
        .role = row->role,
        .flags = (uint8_t)flags,
        .failures = *counter->failures,
        .max_failures = (uint8_t)counter->max_failures,
        .wait_s = settled ? remaining_wait_s(k, *counter->wait_until) : 0,
    };
}

/* -- comparison ------------------------------------------------------------- */

/* Tries each normalized form of the password, and leaves the matching one in pin[0]. */
static enum err compare_forms(struct keymgr_job *job, uint8_t dk[RECORD_DK])
{
    PASSWORD_FORMS_SCOPED forms;
    struct envelope_pin *pin = &job->pin[0];
    enum err e = ERR_PIN_LENGTH;
    password_forms(bytes_of(pin->pin, pin->pin_size), &forms);
    for (unsigned i = 0; i < forms.count && !job->matched; i++) {
        const struct bytes form = forms.form[i];
        if (!may_be_stored(form)) {
            continue;
        }
        if (job->guess_ahead) {
            job->guess_ahead = false;
            memcpy(dk, job->guess, RECORD_DK);
        } else {
            TRY(record_derive(&job->row, job->owner_id, form, dk));
        }
        if (!job->has_guess) {
            memcpy(job->guess, dk, RECORD_DK);
            job->has_guess = true;
        }
        job->compared = true;
        e = record_row_compare(&job->row, job->owner_id, dk);
        job->matched = e == ERR_OK;
        if (job->matched) {
            memmove(pin->pin, form.data, form.size);
            pin->pin_size = (uint8_t)form.size;
        } else {
            record_row_delay(&job->row, form);
        }
    }
    return e;
}

enum err keymgr_job_compare(struct keymgr_job *job)
{
    uint8_t dk[RECORD_DK];
    if (job->reserved_ms != 0 &&
        clock_boot_ms(job->clock) - job->reserved_ms > KEYMGR_LOGIN_AGE_MS) {
        return ERR_TIMEOUT;
    }
    enum err e = compare_forms(job, dk);
    if (e == ERR_OK && (job->row.flags & RECORD_NO_WRAP) == 0) {
        e = record_row_unwrap(&job->row, job->owner_id, job->kk_id, dk, job->kk);
    }
    if (e == ERR_OK) {
        memcpy(job->password_key, dk, sizeof dk);
    }
    bytes_wipe(dk, sizeof dk);
    return e;
}

bool keymgr_job_matches_fast(struct keymgr_job *job, const struct record_row *row)
{
    PAIR_SCOPED(dk);
    PASSWORD_FORMS_SCOPED forms;
    password_forms(bytes_of(job->pin[0].pin, job->pin[0].pin_size), &forms);
    /* A generated password is plain text, so only the first form can be one. */
    return row->fast && forms.count > 0 &&
           record_derive(row, job->owner_id, forms.form[0], dk) == ERR_OK &&
           record_row_compare(row, job->owner_id, dk) == ERR_OK &&
           ((row->flags & RECORD_NO_WRAP) != 0 ||
            record_row_unwrap(row, job->owner_id, job->kk_id, dk, job->kk) == ERR_OK);
}

enum err keymgr_job_generate_kk(struct keymgr_job *job)
{
    TRY(crypt_random(job->kk, CRYPT_KEY));
    annex_carry(&job->record.annex, ANNEX_ON_REKEY);
    return smk_kk_id(job->kk, job->owner_id, job->record.kk_id);
}

enum err keymgr_job_domain_key(struct keymgr_job *job, const struct envelope_pin *pin)
{
    struct bytes text = bytes_of(pin->new_pin, pin->new_pin_size);
    return smk_domain_key(text, job->domain_id, job->dk);
}

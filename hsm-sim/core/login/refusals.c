/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes wrong HSM SO passwords that were refused before, so that they start no delay.
 *
 * A repeated wrong password is recognized by a tag of its normalized text, in the notation of
 * docs/internals/formats.md:
 *
 *   HSM SO  HK(dk, "", "role-refused", core_id, 16)
 *           It is in the core's state, in the form of an expired invite.
 *   a key   62 bits of HK(data, salt||verifier, "pka-refused", "", 8), lowest bit set
 *           It is in the key's row, but not in backups.
 *
 * An attempt that would delay the HSM SO is derived first, and counted on disk only if its tag
 * is new. It is compared after that, so a crash gains no guess. Release 1.0.0 erases a core that
 * has stored three failures, so a delaying count is stored as 2 with a deadline, and is read
 * back as the count of the longest delay. A key's tags pass through the daemon, which cannot
 * compute one, because the salt and verifier are sealed in the key. */
#include "hsm-sim/core/login/refusals.h"

#include <string.h>

#include "hsm-sim/core/state/memory.h"

static bool applies(const struct keymgr_job *job)
{
    return job->role == RECORD_HSM_SO && job->k->state.policy.value[POLICY_HSM_LUNA_LOCKOUT] == 0;
}

static bool is_current(const struct keymgr_job *job)
{
    return keymgr_same_key(job->k->state.so.salt, job->compared_salt);
}

static enum err make_tag(const struct keymgr_job *job, uint8_t tag[ID_SIZE])
{
    return crypt_hk(bytes_of(job->guess, sizeof job->guess), bytes_of(NULL, 0), "role-refused",
                    bytes_of(job->owner_id, ID_SIZE), tag, ID_SIZE);
}

/* Returns the tag's position, or known->count. */
static unsigned find(const struct keymgr_refusals *known, const uint8_t tag[ID_SIZE])
{
    unsigned at = 0;
    while (at < known->count &&
           !secret_equal(bytes_of(known->tag[at], ID_SIZE), bytes_of(tag, ID_SIZE))) {
        at++;
    }
    return at;
}

/* Puts the tag first, so that a password that is still being sent is the last to be forgotten.
 * Returns whether it is new. */
static bool remember(struct keymgr_refusals *known, const uint8_t tag[ID_SIZE])
{
    unsigned at = find(known, tag);
    const bool is_new = at == known->count;
    if (at == CORE_REFUSALS) {
        at--;
    } else if (is_new) {
        known->count++;
    }
    memmove(known->tag[1], known->tag[0], (size_t)at * ID_SIZE);
    memcpy(known->tag[0], tag, ID_SIZE);
    return is_new;
}

static enum err screen(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    const struct keymgr_counter counter = job->counter;
    uint8_t tag[ID_SIZE];
    REQUIRE(is_current(job), ERR_LAGGING);
    TRY(make_tag(job, tag));
    if (!applies(job) || find(&k->state.so_refusals, tag) == k->state.so_refusals.count) {
        job->spared = false;
        return keymgr_count_begin(job, counter, &out->number);
    }
    return keymgr_repeats_admit(&k->so_repeats, clock_boot_ms(k->clock), &out->number);
}

enum err refusals_count_begin(struct keymgr_job *job,
                              struct keymgr_counter counter,
                              uint64_t *wait_s)
{
    if (!applies(job) || *counter.failures + 1u < counter.max_failures) {
        return keymgr_count_begin(job, counter, wait_s);
    }
    job->counter = counter;
    job->spared = true;
    job->screen = screen;
    return ERR_OK;
}

enum err refusals_note(struct keymgr_job *job, uint64_t *left)
{
    uint8_t tag[ID_SIZE];
    if (!applies(job) || !is_current(job)) {
        return ERR_OK;
    }
    TRY(make_tag(job, tag));
    if (remember(&job->k->state.so_refusals, tag)) {
        TRY(keymgr_store(job->k));
    }
    if (job->spared) {
        job->act.record.what = "login with a repeated wrong password";
        *left |= CORE_WRONG_SPARED;
    }
    return ERR_OK;
}

void refusals_forget(struct keymgr *k, unsigned role)
{
    if (role == RECORD_HSM_SO) {
        bytes_wipe(&k->state.so_refusals, sizeof k->state.so_refusals);
    }
}

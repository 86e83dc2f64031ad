/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that wrong passwords delay the HSM SO, that a repeated one does not, and that a guesser
 * gains nothing from this. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "proto/policy.h"
#include "proto/role.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_refusals, .timeout = 120);

#define STALE "password-of-last-year"
#define OTHER "password-of-staging"

static enum err log_in(struct fixture *c, const char *pin)
{
    uint64_t handle = 0;
    const enum err e = fixture_login_core(c, ROLE_HSM_SO, pin, &handle);
    fixture_status(c);
    return e;
}

static void refuse(struct fixture *c, const char *pin, unsigned times)
{
    for (unsigned i = 0; i < times; i++) {
        cr_assert_eq(log_in(c, pin), ERR_PIN_INCORRECT, "%s, time %u", pin, i + 1);
    }
}

static bool is_delayed(struct fixture *c)
{
    struct core_role so;
    fixture_own_role(c, ROLE_HSM_SO, &so);
    return so.wait_s > 0;
}

/* Scrypt jobs wait here until the test runs them. */
static struct {
    executor_work_cb work;
    executor_done_cb done;
    void *arg;
} queue[16];
static unsigned queued, finished;

static enum err enqueue(void *impl, executor_work_cb work, executor_done_cb done, void *arg)
{
    (void)impl;
    cr_assert_lt(queued, sizeof queue / sizeof queue[0]);
    queue[queued].work = work;
    queue[queued].done = done;
    queue[queued++].arg = arg;
    return ERR_OK;
}

static void run(unsigned i)
{
    queue[i].work(queue[i].arg);
    queue[i].done(queue[i].arg);
    queue[i].done = NULL;
}

static void run_rest(void)
{
    for (; finished < queued; finished++) {
        if (queue[finished].done != NULL) {
            run(finished);
        }
    }
}

static void note_reply(void *arg, const struct core_reply *reply)
{
    *(struct core_reply *)arg = *reply;
}

static void ask(struct fixture *c, const char *pin, struct core_reply *reply)
{
    struct fixture_envelope e;
    const struct fixture_pin p = {
        .command = ENVELOPE_LOGIN, .role = ROLE_HSM_SO, .kr_id = c->status.core_id, .pin = pin
    };
    fixture_seal(c, &p, &e);
    const struct core_request q = {
        .command = CORE_LOGIN_CORE,
        .number = ROLE_HSM_SO,
        .section = { bytes_of(e.challenge, 16), bytes_of(e.envelope, sizeof e.envelope) },
    };
    reply->error = ERR_COUNT;
    keymgr_answer(c->keymgr, &q, false, note_reply, reply);
}

/* Lets the key manager crash with this password derived, and not yet compared. Returns whether the
 * next one finds the role delayed. */
static bool crash_delays(const char *pin)
{
    struct fixture c;
    struct core_reply reply;
    fixture_must_found(&c);
    refuse(&c, STALE, 2);
    c.scrypt.post = enqueue;
    ask(&c, pin, &reply);
    run(finished++);
    cr_assert_eq(reply.error, ERR_COUNT);
    struct keymgr *crashed = c.keymgr;
    c.keymgr = NULL;
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    const bool delayed = is_delayed(&c);
    run_rest();
    keymgr_close(crashed);
    fixture_drop(&c);
    return delayed;
}

Test(keymgr_refusals, stale_passwords_in_rotation_start_no_delay_across_restarts)
{
    struct fixture c;
    fixture_must_found(&c);
    for (unsigned i = 0; i < 6; i++) {
        refuse(&c, STALE, 1);
        refuse(&c, OTHER, 1);
        cr_assert_eq(fixture_restart(&c), ERR_OK);
    }
    refuse(&c, STALE "\r\n", 1);
    cr_expect_eq(fixture_audited(&c, "login with a repeated wrong password"), 11);
    cr_expect_eq(log_in(&c, FIXTURE_SO), ERR_OK);
    cr_expect_eq(c.status.state, (unsigned)CORE_MEMBER);
    refuse(&c, STALE, 2);
    refuse(&c, OTHER, 1); /* a correct password has not made the core forget it */
    cr_expect_not(is_delayed(&c));
    fixture_drop(&c);
}

Test(keymgr_refusals, guesses_wait_ever_longer_and_a_restart_gains_none)
{
    struct fixture c;
    char guess[32];
    fixture_must_found(&c);
    refuse(&c, STALE, 2);
    for (unsigned i = 0; i < 12; i++) {
        (void)snprintf(guess, sizeof guess, "wrong-guess-%u", i);
        refuse(&c, guess, 1);
        c.wall_s += role_delay_s(i) - 1;
        cr_expect_eq(log_in(&c, FIXTURE_SO), ERR_PIN_WAIT);
        refuse(&c, STALE, 1); /* it does not prolong the delay */
        c.wall_s += 1;
    }
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    refuse(&c, OTHER, 1);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    c.wall_s += LIMIT_DELAY_LAST_S - 1;
    cr_expect_eq(log_in(&c, FIXTURE_SO), ERR_PIN_WAIT);
    c.wall_s += 1;
    cr_expect_eq(log_in(&c, FIXTURE_SO), ERR_OK);
    cr_expect_eq(c.status.state, (unsigned)CORE_MEMBER);
    fixture_drop(&c);
}

Test(keymgr_refusals, a_crash_during_a_repetition_starts_no_delay)
{
    cr_expect_not(crash_delays(STALE));
}

Test(keymgr_refusals, row_171_a_crash_gains_no_guess)
{
    cr_expect(crash_delays(OTHER));
    cr_expect(crash_delays(FIXTURE_SO), "the count must not depend on the password's being right");
}

/* Every sequence of five passwords out of three. */
Test(keymgr_refusals, row_170_repetitions_buy_no_third_wrong_guess)
{
    static const char *const guesses[] = { STALE, OTHER, "a-third-guess" };
    for (unsigned sequence = 0; sequence < 81; sequence++) {
        struct fixture c;
        unsigned seen = 0, rest = 3 * sequence;
        bool delayed = false;
        fixture_init(&c);
        fixture_must_initialise(&c);
        for (unsigned i = 0; i < 5 && !delayed; i++, rest /= 3) {
            const bool is_new = (seen & 1u << rest % 3) == 0;
            seen |= 1u << rest % 3;
            refuse(&c, guesses[rest % 3], 1);
            delayed = is_delayed(&c);
            cr_assert_eq(delayed, is_new && i >= 2, "sequence %u, step %u", sequence, i);
        }
        fixture_drop(&c);
    }
}

Test(keymgr_refusals, row_170_guesses_at_once_gain_nothing)
{
    struct fixture c;
    struct core_reply reply[6];
    char guess[32];
    unsigned compared = 0;
    fixture_must_found(&c);
    c.scrypt.post = enqueue;
    for (unsigned i = 0; i < 6; i++) {
        (void)snprintf(guess, sizeof guess, "wrong-guess-%u", i);
        ask(&c, i == 5 ? FIXTURE_SO : guess, &reply[i]);
    }
    run_rest();
    for (unsigned i = 0; i < 6; i++) {
        cr_expect_neq(reply[i].error, ERR_OK);
        compared += reply[i].error == ERR_PIN_INCORRECT;
    }
    cr_expect_eq(compared, LIMIT_MAX_FAIL_SO);
    cr_expect(is_delayed(&c));
    fixture_drop(&c);
}

Test(keymgr_refusals, row_172_a_new_password_forgets_the_refusals)
{
    struct fixture c;
    fixture_must_found(&c);
    refuse(&c, STALE, 1);
    refuse(&c, OTHER, 1);
    cr_assert_eq(fixture_own_password(&c, ROLE_HSM_SO, FIXTURE_SO, OTHER, 0), ERR_OK);
    refuse(&c, FIXTURE_SO, 5);
    cr_expect_eq(log_in(&c, OTHER), ERR_OK, "it was wrong, and is right");
    refuse(&c, FIXTURE_SO, 2);
    refuse(&c, STALE, 1);
    cr_expect(is_delayed(&c));
    fixture_drop(&c);
}

Test(keymgr_refusals, a_password_in_use_outlasts_any_number_of_typos)
{
    struct fixture c;
    char typo[32];
    fixture_must_found(&c);
    refuse(&c, STALE, 1);
    for (unsigned i = 0; i < CORE_REFUSALS + 4; i++) {
        (void)snprintf(typo, sizeof typo, "mistyped-%u", i);
        cr_assert_eq(log_in(&c, FIXTURE_SO), ERR_OK);
        refuse(&c, typo, 2);
        refuse(&c, STALE, 1);
        cr_assert_not(is_delayed(&c), "after %u typos", i + 1);
    }
    refuse(&c, "mistyped-0", 1);
    cr_expect(is_delayed(&c), "the memory is bounded");
    fixture_drop(&c);
}

Test(keymgr_refusals, row_173_repetitions_are_rate_limited_but_the_right_password_is_not)
{
    struct fixture c;
    fixture_must_found(&c);
    refuse(&c, STALE, 2 + LIMIT_REPEATS);
    cr_expect_eq(log_in(&c, STALE), ERR_PIN_WAIT);
    cr_expect_eq(log_in(&c, FIXTURE_SO), ERR_OK);
    refuse(&c, STALE, 2);
    cr_expect_eq(log_in(&c, STALE), ERR_PIN_WAIT);
    c.boot_ms += LIMIT_REPEATS_MS;
    refuse(&c, STALE, 1);
    cr_expect_not(is_delayed(&c));
    fixture_drop(&c);
}

Test(keymgr_refusals, luna_lockout_counts_every_wrong_password_and_zeroizes)
{
    struct fixture c;
    struct core_reply reply;
    fixture_must_found(&c);
    refuse(&c, STALE, 2);
    keymgr_test_policy(c.keymgr, POLICY_HSM_LUNA_LOCKOUT, 1);
    ask(&c, STALE, &reply);
    cr_expect_eq(reply.error, ERR_PIN_INCORRECT);
    cr_expect_eq(reply.number, CORE_WRONG_ERASED);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(c.status.erasure, CORE_ERASURE_SO_LOGINS);
    cr_expect_eq(c.status.erased_s, c.wall_s);
    fixture_must_initialise(&c);
    fixture_must_create(&c);
    fixture_status(&c);
    cr_expect_eq(c.status.erasure, CORE_ERASURE_NONE);
    fixture_drop(&c);
}

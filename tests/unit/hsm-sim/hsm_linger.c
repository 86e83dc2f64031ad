/* SPDX-License-Identifier: Apache-2.0 */
/* Tests when an idle worker stays awake, using simulated time. */
#include <criterion/criterion.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/linger.h"

#define US UINT64_C(1000)
#define MAX_LINGER_NS (LIMIT_RING_LINGER_US * US)

static struct lingering l;
static uint64_t now = 1000000 * US;

/* Simulates `calls` calls after an idle time of `pause`, and returns whether the worker then
 * spins. */
static bool stays_after(uint64_t pause, unsigned calls)
{
    now += pause;
    linger_count(&l, calls, now);
    now += 20 * US;
    return linger_begin(&l, now);
}

Test(hsm_linger, a_worker_spins_briefly_after_consecutive_single_calls)
{
    cr_expect_not(stays_after(0, 1), "the first says nothing of the next");
    cr_assert(stays_after(MAX_LINGER_NS / 2, 1));
    cr_expect(linger_on(&l, now + MAX_LINGER_NS - 1));
    cr_expect_not(linger_on(&l, now + MAX_LINGER_NS));
    cr_expect_not(linger_begin(&l, now + MAX_LINGER_NS), "woken without a call");
}

Test(hsm_linger, a_worker_does_not_spin_after_rare_calls_or_large_batches)
{
    (void)stays_after(0, 1);
    cr_expect_not(stays_after(MAX_LINGER_NS, 1));
    cr_expect_not(stays_after(US, LIMIT_RING_LINGER_CALLS + 1));
    cr_expect(stays_after(US, LIMIT_RING_LINGER_CALLS));
}

Test(hsm_linger, spinning_is_suspended_after_the_worker_loses_the_cpu)
{
    (void)stays_after(0, 1);
    cr_assert(stays_after(US, 1));
    cr_expect_not(linger_on(&l, now + 3000 * US));
    (void)stays_after(3000 * US, 1);
    cr_expect_not(stays_after(US, 1));
    (void)stays_after(3000 * US, 1);
    cr_assert(stays_after(US, 1), "one loss suspends spinning briefly");
    cr_expect_not(linger_on(&l, now + 3000 * US));
    (void)stays_after(100000 * US, 1);
    cr_expect_not(stays_after(US, 1));
    (void)stays_after(1000000 * US, 1);
    cr_expect(stays_after(US, 1));
}

static unsigned logins = 2;

/* Simulates the next login's call, and an idle period in which other processes run that many times.
 */
static bool polls_with(unsigned interruptions)
{
    static unsigned turn;
    linger_note_login(&l, 1 + turn++ % logins);
    const bool stays = stays_after(US, 1);
    for (unsigned i = 0; stays && i < interruptions; i++) {
        now += 20 * US;
        (void)linger_on(&l, now);
    }
    return stays;
}

/* Returns the length of the next suspension, in ms. */
static uint64_t contend(void)
{
    for (unsigned i = 0; i < 20 && !linger_is_contended(&l, now); i++) {
        (void)polls_with(2);
    }
    cr_assert(linger_is_contended(&l, now));
    const uint64_t began = now;
    while (!polls_with(0)) {
        cr_assert_lt(now - began, 2000 * US * LIMIT_RING_CONTENDED_MS);
    }
    return (now - began) / (1000 * US);
}

Test(hsm_linger, a_caller_on_the_same_processor_and_rare_interruptions_do_not_suspend_spinning)
{
    (void)stays_after(0, 1);
    for (unsigned i = 0; i < 10000; i++) {
        cr_assert(polls_with(i % 10 == 0 ? 3 : 1), "period %u", i);
    }
}

Test(hsm_linger, lasting_contention_suspends_spinning_for_longer_up_to_a_limit)
{
    const uint64_t first = contend();
    cr_expect_eq(contend(), 2 * first);
    for (unsigned i = 0; i < 8; i++) {
        (void)contend();
    }
    cr_expect_eq(contend(), LIMIT_RING_CONTENDED_MS);
    for (unsigned i = 0; i < 10000; i++) {
        cr_assert(polls_with(0), "spinning resumes when the contention has ended");
    }
    cr_expect_eq(contend(), first);
}

Test(hsm_linger, a_single_login_keeps_spinning_while_a_gateway_relays_its_calls)
{
    logins = 1;
    (void)stays_after(0, 1);
    for (unsigned i = 0; i < 10000; i++) {
        cr_assert(polls_with(2), "period %u", i);
    }
    for (unsigned i = 0; i < 20; i++) {
        (void)polls_with(3);
    }
    cr_expect(linger_is_contended(&l, now), "a third interruption is somebody else");
}

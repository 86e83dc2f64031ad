/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how much of a worker's time is reserved for an interactive client, using simulated time. */
#include <criterion/criterion.h>

#include "hsm-sim/driver/core_reserve.h"
#include "hsm-sim/limits.h"

#define US UINT64_C(1000)

enum { INTERACTIVE = 1, BULK }; /* clients */

static struct core_reserve r;
static uint64_t now = 10000000 * US;

/* Simulates a client that pauses between calls. Returns the percentage of its pauses during which a
 * worker stays reserved for it. */
static unsigned reserved(uint64_t pause_us, unsigned workers, unsigned backlogged)
{
    unsigned held = 0;
    for (unsigned i = 0; i < 10000; i++) {
        core_reserve_begin(&r, INTERACTIVE);
        now += 50 * US;
        core_reserve_end(&r, now);
        held += core_reserve_holds(&r, BULK, workers, backlogged, now) ? 1 : 0;
        now += pause_us * US;
    }
    return (held + 50) / 100;
}

Test(hsm_reserve, an_interactive_client_reserves_only_its_fair_share)
{
    cr_expect_eq(reserved(50, 1, 1), 50);
    cr_expect_eq(reserved(50, 1, 9), 10);
    cr_expect_eq(reserved(50, 2, 1), 100);
}

/* Another client's batch may occupy the processor that the interactive client needs. */
Test(hsm_reserve, a_delayed_client_keeps_its_share)
{
    cr_expect_eq(reserved(1000, 2, 1), 100);
}

Test(hsm_reserve, the_first_calls_of_a_burst_do_not_hold_back_its_rest)
{
    core_reserve_begin(&r, BULK);
    cr_expect_not(core_reserve_holds(&r, BULK, 2, 1, now));
}

Test(hsm_reserve, the_reservation_ends_when_the_client_stops)
{
    cr_assert_eq(reserved(0, 2, 1), 100);
    cr_expect(core_reserve_holds(&r, BULK, 2, 1, now + LIMIT_CORE_PAUSE_US * US - 1));
    cr_expect_not(core_reserve_holds(&r, BULK, 2, 1, now + LIMIT_CORE_PAUSE_US * US));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* When a client renews its tickets during a CA rotation. */
#include <criterion/criterion.h>

#include "client/link/state.h"

#define SPREAD_MS (UINT64_C(1000) * LIMIT_CA_SPREAD_S)

TestSuite(client_refresh, .timeout = 20);

Test(client_refresh, intervals_double_during_the_overlap_up_to_the_usual_one)
{
    const struct client_trust t = { .overlap_ms = 1 };
    cr_expect_eq(client_trust_refresh_at(&t, 1), 1 + SPREAD_MS);
    cr_expect_eq(client_trust_refresh_at(&t, 1 + 4 * SPREAD_MS), 1 + 8 * SPREAD_MS);
    cr_expect_eq(client_trust_refresh_at(&t, 2 * CLIENT_REFRESH_MS), 3 * CLIENT_REFRESH_MS);
}

Test(client_refresh, the_usual_interval_applies_without_an_overlap)
{
    const struct client_trust t = { .overlap_ms = 0 };
    cr_expect_eq(client_trust_refresh_at(&t, 1), 1 + CLIENT_REFRESH_MS);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the bounded list of gaps in the recorded key uses. */
#include <criterion/criterion.h>

#include "proto/use_gaps.h"

#define DAY UINT64_C(86400)

TestSuite(use_gaps, .timeout = 60);

Test(use_gaps, overlapping_gaps_count_once_and_only_within_the_period)
{
    struct use_gaps g = { 0 }, copy = { 0 };
    uint8_t encoded[USE_GAPS * USE_GAP_SIZE];
    use_gaps_add(&g, 500, 600);
    use_gaps_add(&g, 100, 200);
    use_gaps_add(&g, 150, 250);
    use_gaps_add(&g, 300, 300);
    cr_expect(g.count == 2 && use_gaps_length(&g, 0) == 250 && use_gaps_length(&g, 240) == 110);
    cr_expect(use_gaps_decode(use_gaps_encode(&g, encoded), &copy));
    cr_expect_arr_eq(copy.gap, g.gap, 2 * sizeof g.gap[0]);
    cr_expect_not(use_gaps_decode(bytes_of(encoded, USE_GAP_SIZE + 1), &copy));
    use_gaps_add(&g, 0, 550);
    cr_expect(g.count == 1 && use_gaps_length(&g, 0) == 600);
}

Test(use_gaps, a_crash_loop_drops_no_gap_and_does_not_join_a_distant_one)
{
    struct use_gaps g = { 0 };
    use_gaps_add(&g, 10 * DAY, 10 * DAY + 60);
    for (uint64_t i = 0; i < 200; i++) {
        use_gaps_add(&g, 80 * DAY + i * 60, 80 * DAY + i * 60 + 10);
    }
    cr_expect_eq(g.count, USE_GAPS);
    cr_expect_leq(use_gaps_length(&g, 0), 60 + 200 * 60);
    for (uint64_t i = 0; i < 200; i++) {
        const uint64_t from_s = 80 * DAY + i * 60;
        cr_expect_eq(use_gaps_length(&g, from_s) - use_gaps_length(&g, from_s + 10), 10);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the arithmetic, the indexes and the limits of the gateway's quotas. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "gateway/quota/table.h"

#define MS UINT64_C(1000000)

static struct quota_table *table;
static struct quota_verdict verdict;

static void begin(void)
{
    cr_assert_eq(quota_table_open(&table), ERR_OK);
}

static void end(void)
{
    quota_table_close(table);
}

TestSuite(gateway_quota_table, .init = begin, .fini = end, .timeout = 60);

static void set(struct quota_rule rule)
{
    cr_assert_eq(quota_table_set(table, &rule), ERR_OK);
}

static uint64_t wait_s(const char *path, uint64_t address, uint64_t now_ms)
{
    const struct quota_request r = { .path = path, .address = address, .now_ns = now_ms * MS };
    quota_table_admit(table, &r, &verdict);
    return verdict.wait_s;
}

Test(gateway_quota_table, a_burst_is_followed_by_the_rate)
{
    unsigned admitted = 0;
    set((struct quota_rule){ .name = "a", .rate = 7, .interval_s = 1 });
    for (uint64_t ms = 0; ms <= 10000; ms++) {
        admitted += wait_s("x", 1, ms) == 0;
    }
    cr_expect_eq(admitted, 7 + 70);
}

Test(gateway_quota_table, extreme_rates_work)
{
    set((struct quota_rule){
        .name = "a", .rate = LIMIT_QUOTA_RATE_MIN, .interval_s = LIMIT_QUOTA_INTERVAL_S });
    cr_expect_eq(wait_s("x", 1, 0), 0);
    cr_expect_eq(wait_s("x", 1, 1), LIMIT_QUOTA_INTERVAL_S * UINT64_C(1000));
    set((struct quota_rule){ .name = "a", .rate = LIMIT_QUOTA_RATE_MAX, .interval_s = 1 });
    cr_expect_eq(wait_s("x", 1, 2) + wait_s("x", 1, 2), 0);
}

Test(gateway_quota_table, refusals_do_not_extend_a_block)
{
    set((struct quota_rule){ .name = "a", .rate = 1, .interval_s = 1, .block_s = 5 });
    cr_expect_eq(wait_s("x", 1, 0), 0);
    cr_expect_eq(wait_s("x", 1, 1), 5);
    cr_expect_eq(wait_s("x", 1, 4500), 1);
    cr_expect_eq(wait_s("x", 1, 5001), 0);
}

Test(gateway_quota_table, of_two_quotas_for_one_path_the_stricter_applies)
{
    set((struct quota_rule){ .name = "a", .prefix = "x/", .rate = 2, .interval_s = 9 });
    set((struct quota_rule){ .name = "b", .prefix = "x/", .rate = 1, .interval_s = 9 });
    set((struct quota_rule){ .name = "c", .prefix = "x/", .rate = 3, .interval_s = 9 });
    cr_expect_eq(wait_s("x", 1, 0), 0);
    cr_expect_eq(wait_s("x", 1, 0), 9);
    quota_table_remove(table, "b");
    cr_expect_eq(wait_s("x", 1, 0) + wait_s("x", 1, 0), 0);
    cr_expect_neq(wait_s("x", 1, 0), 0);
    cr_expect_str_eq(verdict.name, "a");
}

Test(gateway_quota_table, a_path_of_any_length_finds_its_quota)
{
    char path[2 * LIMIT_QUOTA_PATH] = "";
    set((struct quota_rule){ .name = "a", .prefix = "x", .rate = 1, .interval_s = 1 });
    cr_expect_eq(wait_s("x", 1, 0), 0);
    for (size_t size = 0; size + 1 < sizeof(path); size++) {
        path[size] = 'x';
        cr_assert_eq(wait_s(path, 1, 0), 1);
    }
}

Test(gateway_quota_table, a_flood_of_addresses_resets_no_limit)
{
    unsigned admitted = 0;
    set((struct quota_rule){ .name = "a", .rate = 1, .interval_s = 60, .by_address = true });
    for (uint64_t address = 0; address < UINT64_C(4) * LIMIT_QUOTA_ADDRESSES; address++) {
        admitted += wait_s("x", address, 1) == 0;
        cr_assert(!verdict.crowded || address > LIMIT_QUOTA_ADDRESSES / 8);
    }
    cr_expect(verdict.crowded);
    cr_expect_leq(admitted, LIMIT_QUOTA_ADDRESSES + 1);
    cr_expect_eq(wait_s("x", 0, 1), 60);
    cr_expect_eq(wait_s("x", UINT64_MAX, 60001), 0);
    cr_expect_not(verdict.crowded);
}

Test(gateway_quota_table, a_full_table_still_takes_changes)
{
    struct quota_rule rule = { .rate = 1, .interval_s = 1 };
    char other[LIMIT_QUOTA_NAME + 1];
    for (unsigned i = 0; i <= LIMIT_QUOTAS; i++) {
        const enum err expected = i < LIMIT_QUOTAS ? ERR_OK : ERR_FULL;
        (void)snprintf(rule.name, sizeof(rule.name), "%u", i);
        (void)snprintf(rule.prefix, sizeof(rule.prefix), "k/%u/", i);
        cr_assert_eq(quota_table_check(table, &rule, other), expected);
        cr_assert_eq(quota_table_set(table, &rule), expected);
    }
    set((struct quota_rule){ .name = "17", .prefix = "moved/", .rate = 1, .interval_s = 1 });
    cr_expect_eq(wait_s("k/17", 1, 0) + wait_s("k/17", 1, 0) + wait_s("k/171/a", 1, 0), 0);
    cr_expect_eq(wait_s("k/171", 1, 0), 1);
    cr_expect_str_eq(verdict.name, "171");
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which keys count as unused for a period. */
#include <criterion/criterion.h>

#include "client/cli/key/uses.h"

#define DAY UINT64_C(86400)

TestSuite(cli_key_usage, .timeout = 60);

Test(cli_key_usage, only_a_fully_known_period_makes_a_key_unused)
{
    /* The period is from day 70 to day 100. */
    static const struct {
        unsigned since, created, arrived, used;
        const char *state;
        enum key_idle idle;
    } rows[] = {
        { 1, 10, 0, 0, "never", KEY_IDLE_YES },
        { 1, 80, 0, 0, "never", KEY_IDLE_NO },
        { 1, 10, 0, 69, "used", KEY_IDLE_YES },
        { 1, 10, 0, 70, "used", KEY_IDLE_NO },
        { 60, 0, 0, 0, "unknown", KEY_IDLE_YES },
        { 80, 0, 0, 0, "unknown", KEY_IDLE_INTERRUPTED },
        { 80, 10, 0, 0, "unknown", KEY_IDLE_INTERRUPTED },
        { 80, 10, 0, 20, "used", KEY_IDLE_INTERRUPTED },
        { 1, 0, 60, 0, "unknown", KEY_IDLE_YES },
        { 1, 0, 80, 0, "unknown", KEY_IDLE_LATE },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client_use use = { .created_s = rows[i].created * DAY,
                                  .arrived_s = rows[i].arrived * DAY,
                                  .last_s = rows[i].used * DAY };
        struct client_uses all = {
            .row = &use, .count = 1, .since_s = rows[i].since * DAY, .now_s = 100 * DAY
        };
        struct key_usage k = { .all = &all, .is_secret = true };
        key_usage_add(&k, use.object_id);
        cr_expect_str_eq(key_usage_state(&k), rows[i].state, "row %zu", i);
        cr_expect_eq(key_usage_idle(&k, 30 * DAY), rows[i].idle, "row %zu", i);
        all.begun_s = all.since_s;
        if (rows[i].idle == KEY_IDLE_INTERRUPTED) {
            cr_expect_eq(key_usage_idle(&k, 30 * DAY), KEY_IDLE_LATE, "row %zu", i);
        }
        all.silent = 1;
        cr_expect_str_neq(key_usage_state(&k), "never", "row %zu", i);
        cr_expect_neq(key_usage_idle(&k, 30 * DAY), KEY_IDLE_YES, "row %zu", i);
        all.since_s = CLIENT_USES_NOT_KEPT;
        if (rows[i].idle != KEY_IDLE_NO) {
            cr_expect_eq(key_usage_idle(&k, 30 * DAY), KEY_IDLE_NOT_KEPT, "row %zu", i);
        }
    }
}

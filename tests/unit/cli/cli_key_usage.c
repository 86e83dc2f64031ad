/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which keys count as unused for a period. */
#include <criterion/criterion.h>

#include "cli/key/held.h"
#include "cli/key/uses.h"
#include "proto/stored/kmip_state.h"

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
    }
}

static enum key_idle idle_for_100_days(struct client_uses *all, bool restricted)
{
    struct key_usage k = { .all = all, .is_secret = true, .restricted = restricted };
    key_usage_add(&k, all->row->object_id);
    return key_usage_idle(&k, 100 * DAY);
}

Test(cli_key_usage, gaps_may_add_up_to_a_hundredth_of_the_period)
{
    struct client_use use = { .created_s = DAY };
    struct client_uses all = { .row = &use, .count = 1, .since_s = 160 * DAY, .now_s = 200 * DAY };
    use_gaps_add(&all.gaps, 10 * DAY, 100 * DAY + DAY / 2);
    use_gaps_add(&all.gaps, 160 * DAY - DAY / 2, 160 * DAY);
    cr_expect_eq(idle_for_100_days(&all, false), KEY_IDLE_SHORT_GAP);
    all.silent = 1;
    cr_expect_eq(idle_for_100_days(&all, false), KEY_IDLE_SILENT);
    all.silent = 0;
    use_gaps_add(&all.gaps, 150 * DAY, 150 * DAY + 1);
    cr_expect_eq(idle_for_100_days(&all, false), KEY_IDLE_INTERRUPTED);
}

Test(cli_key_usage, a_disabled_key_is_marked_unless_refusals_were_kept_for_the_period)
{
    struct client_use use = { .created_s = DAY, .refused_s = 99 * DAY };
    struct client_uses all = { .row = &use, .count = 1, .since_s = DAY, .now_s = 200 * DAY };
    cr_expect_eq(idle_for_100_days(&all, true), KEY_IDLE_YES);
    const uint64_t late[] = { 101 * DAY, CLIENT_USES_NOT_KEPT };
    for (size_t i = 0; i < 2; i++) {
        all.refusals_s = late[i];
        cr_expect_eq(idle_for_100_days(&all, true), KEY_IDLE_NO_REFUSALS);
        cr_expect_eq(idle_for_100_days(&all, false), KEY_IDLE_YES);
    }
    use.refused_s = 100 * DAY;
    cr_expect_eq(idle_for_100_days(&all, true), KEY_IDLE_NO);
}

Test(cli_key_usage, a_key_is_held_if_a_kmip_client_can_have_it_and_has_not_revoked_it)
{
    static const struct {
        struct key_custody custody;
        unsigned used, fetched, since;
        bool held;
    } rows[] = {
        { { .imported = true, .stage = KMIP_ACTIVE }, 0, 0, 1, true },
        { { .imported = true, .stage = KMIP_PRE_ACTIVE }, 0, 0, 1, true },
        { { .imported = true, .stage = KMIP_DEACTIVATED }, 5, 5, 1, false },
        { { .imported = true, .readable = true }, 5, 0, 1, false },
        { { .readable = true }, 5, 5, 1, true },
        { { .stage = KMIP_ACTIVE }, 5, 0, 1, false },
        { { .readable = true, .stage = KMIP_ACTIVE }, 0, 0, 1, true },
        { { .readable = true, .stage = KMIP_ACTIVE, .fresh = true }, 0, 0, 1, false },
        { { .readable = true, .stage = KMIP_ACTIVE, .fresh = true }, 5, 0, 1, true },
        { { .readable = true, .stage = KMIP_ACTIVE, .fresh = true }, 0, 0, 7, true },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client_use use = { .created_s = 2,
                                  .last_s = rows[i].used,
                                  .fetched_s = rows[i].fetched };
        const struct client_uses all = {
            .row = &use, .count = 1, .since_s = rows[i].since, .now_s = DAY
        };
        cr_expect_eq(key_is_held(&rows[i].custody, &all, use.object_id), rows[i].held, "row %zu",
                     i);
    }
}

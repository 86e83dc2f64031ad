/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the replicated last uses of keys. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/last_use.h"
#include "keyring/store/query.h"
#include "proto/stored/destroys.h"
#include "tests/lib/keyring_fixture.h"

#define DO(op, ...)                                                                                \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), ERR_OK, #op ": %s", err_name(f.last.error));               \
    } while (0)

static struct keyring_fixture f;
static uint8_t keyring[ID_SIZE];

static uint64_t rows(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    return store_count(view, STORE_LAST_USES);
}

static uint64_t last_use(uint64_t handle)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    ROW_SCOPED Ringkeep__LastUseRow *row = NULL;
    cr_assert_eq(last_use_get(view, keyring, handle, &row), ERR_OK);
    return row == NULL ? 0 : row->last_s;
}

static struct last_use_period period(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    struct last_use_period p = { 0 };
    const enum err e = last_use_since(view, keyring, &p);
    cr_assert(e == ERR_OK || e == ERR_NOTFOUND);
    return p;
}

/* Object 1 is from before the upgrade, and object 2 from after it. */
static void begin(void)
{
    sample_id(keyring, 'K', 1);
    fixture_keyring(&f, 0);
    DO(cluster_raise, 8, 1);
    DO(objects_create, 1, 1, 1);
    cr_assert(rows() == 0 && period().since_s == 0, "release 0.6.0 must have the same state");
    DO(cluster_raise, 9, 1);
    DO(objects_create, 1, 2, 1);
}

static void end(void)
{
    fixture_close(&f);
}

TestSuite(keyring_last_use, .init = begin, .fini = end, .timeout = 60);

Test(keyring_last_use, the_later_use_wins_and_caches_remain_valid)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    const uint64_t changed = f.index;
    DO(uses_report, 1, 1, 10, false);
    DO(uses_report, 1, 1, 500, false);
    cr_expect_eq(last_use(1), f.sample.stamp_s - 10);
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    cr_assert_eq(query_keyring(view, keyring, &row), ERR_OK);
    cr_expect_eq(row->changed_index, changed);
}

Test(keyring_last_use, a_late_report_leaves_no_row_behind)
{
    DO(object_destroy, 1, 2);
    DO(uses_report, 1, 2, 0, false);
    DO(uses_report, 7, LAST_USE_OF_KEYRING, 0, false);
    cr_expect_eq(rows(), 0);
}

Test(keyring_last_use, a_deleted_key_keeps_its_row_until_it_is_purged)
{
    f.sample.edit = sample_with_key_grace;
    DO(keyring_activate, 1, 3, 1);
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    DO(uses_report, 1, 2, 0, false);
    cr_expect_eq(last_use(2), f.sample.stamp_s);
    DO(objects_purge, 1, 3, true);
    cr_expect_eq(rows(), 0);
}

Test(keyring_last_use, a_loss_moves_the_start_of_what_is_known)
{
    cr_expect_eq(period().since_s, f.sample.stamp_s);
    f.sample.stamp_s += 100;
    DO(uses_report, 1, LAST_USE_OF_KEYRING, 0, false);
    cr_expect_eq(period().since_s, f.sample.stamp_s + 1);
    f.sample.stamp_s += 100;
    DO(uses_report, 1, 1, 0, true);
    cr_expect_eq(period().since_s, f.sample.stamp_s + 1);
}

Test(keyring_last_use, a_crash_keeps_the_time_at_which_recording_began)
{
    const uint64_t upgrade_s = f.sample.stamp_s;
    f.sample.stamp_s += 100;
    DO(uses_report, 1, 1, 0, true);
    cr_expect_eq(period().begun_s, upgrade_s);
    DO(cluster_clock, upgrade_s + 50);
    cr_expect_eq(period().begun_s, upgrade_s + 51, "after a wrong clock, it begins again");
    DO(uses_report, 1, LAST_USE_OF_KEYRING, 0, false);
    cr_expect_eq(period().begun_s, f.sample.stamp_s + 1, "and after dropped uses");
}

Test(keyring_last_use, a_wrong_clock_leaves_no_use_in_the_future)
{
    DO(uses_report, 1, 1, -1000000, false);
    cr_expect_eq(last_use(1), f.sample.stamp_s + LAST_USE_STEP_S);
    DO(cluster_clock, f.sample.stamp_s - 50);
    cr_expect_eq(last_use(1), f.sample.stamp_s - 50);
}

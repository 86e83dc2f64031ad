/* SPDX-License-Identifier: Apache-2.0 */
/* Tests deleted objects (POLICY_KEY_GRACE_DAYS): their expiry, failure counts, and the census of a
 * rollover.
 */
#include <criterion/criterion.h>

#include "appliance/periodic/expiry.h"
#include "base/clock.h"
#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/rollover.h"
#include "proto/stored/destroys.h"
#include "tests/lib/command_samples_rollover.h"
#include "tests/lib/keyring_fixture.h"

#define GIVES(error, op, ...)                                                                      \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), error, #op);                                               \
    } while (0)
#define DO(...) GIVES(ERR_OK, __VA_ARGS__)

static struct keyring_fixture f;
static struct object_expiry expiry;
static uint8_t keyring_id[ID_SIZE];
static uint64_t boot_s, wall_s;

static uint64_t read_boot(void *impl)
{
    (void)impl;
    return boot_s * 1000000000u;
}

static uint64_t read_wall(void *impl)
{
    (void)impl;
    return wall_s;
}

static const struct clock clocks = { read_boot, read_boot, read_wall, NULL };

/* Advances both clocks, and returns how many objects are due. */
static size_t pass(uint64_t seconds)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    struct expired_objects due;
    boot_s += seconds;
    wall_s += seconds;
    object_expiry_step(&expiry, view, &clocks, &due);
    return due.count;
}

/* Object 1 is deleted with the number 3, and object 2 is live. */
static void begin(void)
{
    fixture_keyring(&f, 0);
    sample_id(keyring_id, 'K', 1);
    f.sample.edit = sample_with_key_grace;
    DO(keyring_activate, 1, 3, 1);
    DO(objects_create, 1, 1, 2);
    DO(object_destroy_as, 1, 1, DESTROYS_OBJECT);
    wall_s = f.sample.stamp_s;
    object_expiry_open(&expiry, f.dir, &clocks);
    cr_assert_eq(pass(0), 0);
}

static void finish(void)
{
    char text[200];
    cr_expect_eq(fixture_check(&f, text, sizeof text), ERR_OK, "%s", text);
    fixture_close(&f);
}

TestSuite(deleted, .init = begin, .fini = finish, .timeout = 60);

Test(deleted, a_wall_clock_jump_does_not_shorten_the_grace_period)
{
    wall_s += 30 * DAY_S;
    cr_expect_eq(pass(7 * DAY_S - 60), 0);
    cr_expect_eq(pass(60), 1);
}

static void with_one_day(void *op)
{
    sample_with_key_grace(op);
    ((Ringkeep__KeyringPut *)op)->key_grace_days = 1;
}

Test(deleted, a_pass_skips_young_objects_but_finds_one_with_a_shorter_period)
{
    DO(cluster_raise, COMMAND_VERSION, 1);
    for (unsigned object = 3; object < 3 + LIMIT_PURGE_BATCH; object++) {
        DO(objects_create, 1, object, 1);
        DO(object_destroy_as, 1, object, DESTROYS_OBJECT);
    }
    cr_expect_eq(pass(DAY_S), 0);
    cr_expect_eq(expiry.cursor.size, 0); /* the pass has ended in one step */
    f.sample.edit = with_one_day;
    DO(keyring_activate, 1, 4, 1);
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    cr_expect_eq(pass(DAY_S) + pass(0), 1);
}

Test(deleted, the_measured_time_survives_a_restart)
{
    cr_expect_eq(pass(6 * DAY_S), 0);
    object_expiry_open(&expiry, f.dir, &clocks);
    cr_expect_eq(pass(DAY_S), 1);
}

Test(deleted, members_check_the_end_of_the_period_and_follow_a_corrected_clock)
{
    f.sample.stamp_s += 1000 * DAY_S;
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    f.sample.stamp_s = wall_s;
    DO(cluster_clock, wall_s);
    f.sample.stamp_s = wall_s + 7 * DAY_S - 1;
    GIVES(ERR_NOTFOUND, objects_purge, 1, 4, false);
    f.sample.stamp_s++;
    DO(objects_purge, 1, 4, false);
    GIVES(ERR_NOTFOUND, object_undelete, 1, 2, 4);
}

Test(deleted, failures_and_an_attempt_in_progress_return_with_the_key)
{
    DO(key_reserve, 1, 2, 1, 1);
    DO(key_resolve, 1, 2, 1, false);
    DO(key_reserve, 1, 2, 2, 1);
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    DO(object_undelete, 1, 2, 4);
    DO(key_reserve, 1, 2, 3, 1);
    cr_expect_eq(f.last.number, 2);
}

static void if_handle_is_one(void *message)
{
    static Ringkeep__ObjectCondition condition = RINGKEEP__OBJECT_CONDITION__INIT;
    Ringkeep__ObjectsCreate *m = message;
    condition.object_id = m->objects[0]->object_id;
    condition.handle = 1;
    m->condition = &condition;
}

Test(deleted, a_key_returns_with_its_handle_which_satisfies_no_earlier_condition)
{
    DO(object_undelete, 1, 1, 3);
    cr_expect_eq(f.last.number, 1);
    f.sample.edit = if_handle_is_one;
    GIVES(ERR_CONFLICT, objects_create, 1, 1, 1);
}

Test(deleted, a_credential_is_not_kept_and_a_live_object_is_not_replaced)
{
    DO(object_destroy_as, 1, 2, DESTROYS_CREDENTIAL);
    GIVES(ERR_NOTFOUND, object_undelete, 1, 2, 4);
    DO(objects_create, 1, 1, 1);
    GIVES(ERR_EXISTS, object_undelete, 1, 1, 3);
}

static void step(enum sample_step which)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    cr_assert(sample_rollover(&f.command, &f.sample, view, which));
    cr_assert_eq(fixture_apply(&f), ERR_OK, "step %d", which);
}

static void expect_all_counted(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    cr_assert_eq(query_keyring(view, keyring_id, &k), ERR_OK);
    cr_expect_not(k->census->has_cursor);
    cr_expect_eq(rollover_left(k->census), deleted_and_live(k));
}

Test(deleted, a_census_counts_each_object_once_while_they_are_destroyed_and_purged)
{
    static const enum sample_step steps[] = { STEP_BEGIN,   STEP_CONFIRM, STEP_CONFIRM,
                                              STEP_CONFIRM, STEP_SWITCH,  STEP_CENSUS };
    const unsigned last = LIMIT_ROLLOVER_CENSUS + 2;
    for (unsigned object = 3; object < last; object += 2) {
        DO(objects_create, 1, object, 2);
    }
    for (unsigned object = 3; object < 7; object++) { /* numbers last + 2 to last + 5 */
        DO(object_destroy_as, 1, object, DESTROYS_OBJECT);
    }
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        step(steps[i]);
    }
    DO(objects_purge, 1, 3, true);        /* counted */
    DO(objects_purge, 1, last + 5, true); /* not counted yet */
    DO(object_destroy_as, 1, last, DESTROYS_OBJECT);
    step(STEP_CENSUS);
    expect_all_counted();
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    DO(objects_purge, 1, last + 4, true);
    expect_all_counted();
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the order of an SMK rollover's phases in the log, and its races with other writes. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "tests/lib/command_samples_rollover.h"
#include "tests/lib/keyring_fixture.h"

#define ASSERT_APPLY(e)                                                                            \
    cr_assert_eq(fixture_apply(&f), (e), "%s, not %s", err_name(f.last.error), #e)
#define DO(smk, e, op, ...)                                                                        \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        sample_under(f.command.data, f.command.size, (smk));                                       \
        ASSERT_APPLY(e);                                                                           \
    } while (0)
#define STEP(name, e)                                                                              \
    do {                                                                                           \
        build(STEP_##name, &f.command);                                                            \
        ASSERT_APPLY(e);                                                                           \
    } while (0)

static struct keyring_fixture f;

static void build(enum sample_step step, struct buf *out)
{
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_assert(sample_rollover(out, &f.sample, v, step));
}

static void begin(void)
{
    fixture_keyring(&f, 0);
    DO(1, ERR_OK, objects_create, 1, 1, 2);
    STEP(BEGIN, ERR_OK);
}

static void end(void)
{
    fixture_close(&f);
}

static void switch_smk(void)
{
    for (unsigned member = 0; member < 3; member++) {
        STEP(SWITCH, ERR_NOT_EVERYWHERE);
        STEP(CONFIRM, ERR_OK);
    }
    STEP(SWITCH, ERR_OK);
}

static uint64_t left(void)
{
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', 1);
    cr_assert_eq(rollover_keyring_get(v, bytes_of(id, ID_SIZE), &k), ERR_OK);
    return rollover_left(k.row->census);
}

TestSuite(rollover, .init = begin, .fini = end, .timeout = 60);

Test(rollover, a_member_that_joins_before_the_switch_must_confirm)
{
    STEP(BEGIN, ERR_ROLLOVER);
    STEP(ABORT, ERR_OK);
    STEP(CONFIRM, ERR_NO_ROLLOVER);
    STEP(BEGIN, ERR_OK);
    STEP(CONFIRM, ERR_OK);
    DO(1, ERR_OK, membership_put, 2, 15, 0, 4);
    DO(1, ERR_ROLLOVER, cluster_record_put, 2, 1);
    switch_smk();
    STEP(ABORT, ERR_SMK_SWITCHED);
}

Test(rollover, nothing_under_the_old_smk_commits_after_the_end_and_a_retry_succeeds)
{
    switch_smk();
    DO(1, ERR_OK, objects_create, 1, 3, 1); /* from a worker that still uses the old SMK */
    STEP(CENSUS, ERR_OK);
    STEP(RECORD, ERR_OK);
    STEP(END, ERR_OK);
    DO(1, ERR_LAGGING, keyring_activate, 1, 3, 1);
    DO(1, ERR_LAGGING, keyring_reset, 1, "one", 3, 2);
    DO(1, ERR_LAGGING, keyring_put, 2, "two", 1, 1);
    DO(1, ERR_LAGGING, keyring_restore, 9, "nine", 0);
    DO(1, ERR_LAGGING, membership_put, 2, 15, 0, 4);
    DO(1, ERR_LAGGING, cluster_record_put, 3, 1);
    DO(1, ERR_LAGGING, object_update, 1, 1, 2);
    sample_request(&f.sample, 1, 1, f.index);
    DO(1, ERR_LAGGING, objects_create, 1, 4, 1);
    DO(2, ERR_OK, objects_create, 1, 4, 1);
    cr_expect_eq(left(), 3);
}

Test(rollover, a_rollover_cannot_end_until_soft_deleted_keyrings_are_resealed)
{
    DO(1, ERR_OK, keyring_soft_delete, 1);
    switch_smk();
    STEP(RECORD, ERR_LAGGING);
    STEP(CENSUS, ERR_OK);
    STEP(END, ERR_SMK_NEEDED);
    STEP(DROP_ALL, ERR_SMK_NEEDED);
    STEP(OBJECTS, ERR_OK);
    STEP(DROP_ALL, ERR_OK);
    STEP(END, ERR_OK);
}

Test(rollover, a_stale_reseal_batch_does_not_overwrite_changed_objects)
{
    BUF_SCOPED late = { 0 };
    switch_smk();
    build(STEP_OBJECTS, &late);
    DO(1, ERR_OK, object_update, 1, 1, 2);
    DO(1, ERR_OK, object_destroy, 1, 2);
    DO(1, ERR_OK, objects_create, 1, 2, 1); /* the same id and generation */
    buf_clear(&f.command);
    cr_assert_eq(buf_append(&f.command, buf_bytes(&late), LIMIT_COMMAND), ERR_OK);
    ASSERT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
}

Test(rollover, the_object_census_tracks_changes_on_both_sides_of_its_cursor)
{
    const unsigned last = LIMIT_ROLLOVER_CENSUS + 4;
    for (unsigned object = 3; object < last; object += 2) {
        DO(1, ERR_OK, objects_create, 1, object, 2);
    }
    switch_smk();
    STEP(CENSUS, ERR_OK);
    STEP(RECORD, ERR_LAGGING);
    DO(2, ERR_OK, object_destroy, 1, LIMIT_ROLLOVER_CENSUS);
    DO(2, ERR_OK, object_destroy, 1, LIMIT_ROLLOVER_CENSUS + 1);
    DO(2, ERR_OK, object_update, 1, 1, 2);
    DO(2, ERR_OK, object_update, 1, last, 2);
    STEP(CENSUS, ERR_OK);
    cr_expect_eq(left(), last - 4);
}

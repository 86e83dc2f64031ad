/* SPDX-License-Identifier: Apache-2.0 */
/* Tests soft-deleted keyrings, which can be recovered during the grace period
 * (POLICY_GRACE_DAYS). */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/rows.h"
#include "proto/role.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)
#define EXPECT_CONSISTENT()                                                                        \
    do {                                                                                           \
        char text[200];                                                                            \
        cr_expect_eq(fixture_check(&f, text, sizeof(text)), ERR_OK, "%s", text);                   \
    } while (0)
#define DAY 86400u

TestSuite(soft_deleted, .timeout = 60);

static void begin(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    sample_objects_create(&f->command, &f->sample, 1, 1, 2);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(soft_deleted, a_soft_deleted_keyring_is_hidden_and_can_be_fully_recovered)
{
    F;
    uint8_t id[ID_SIZE], spki[32], object[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *lost = NULL, *found = NULL;
    begin(&f);
    sample_id(id, 'K', 1);
    sample_id(object, 'O', 1);
    sample_spki(spki, 1);
    DO(keyring_soft_delete, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 2);
    EXPECT_CONSISTENT();
    STORE_VIEW_SCOPED *gone = fixture_view(&f);
    cr_expect_eq(query_keyring(gone, id, &row), ERR_NOTFOUND);
    cr_expect_eq(query_object(gone, id, object, &lost), ERR_NOTFOUND);
    cr_expect_eq(query_keyring_by_label(gone, "one", id), ERR_NOTFOUND);
    DO(keyring_soft_delete, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(assign, 1, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(keyring_put, 1, "other", 1, 1); /* the id is taken */
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_put, 2, "one", 1, 1); /* the label is free */
    EXPECT_APPLY(ERR_OK);
    DO(keyring_return, 1, "one");
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_return, 1, "a\tb");
    EXPECT_APPLY(ERR_MALFORMED);
    DO(keyring_return, 1, "old one");
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
    STORE_VIEW_SCOPED *back = fixture_view(&f);
    sample_id(id, 'K', 1);
    cr_assert_eq(query_keyring(back, id, &row), ERR_OK);
    cr_expect_str_eq(row->label, "old one");
    cr_expect_eq(row->object_count, 2);
    cr_expect_eq(query_object(back, id, object, &found), ERR_OK);
    cr_expect_eq(query_assigned(back, spki, id), ERR_OK);
    DO(keyring_return, 1, "again");
    EXPECT_APPLY(ERR_NOTFOUND);
}

Test(soft_deleted, a_soft_deleted_keyring_expires_exactly_after_its_grace_period)
{
    F;
    begin(&f);
    DO(keyring_soft_delete, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_end, 1, false);
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.stamp_s += 7 * DAY - 1;
    DO(keyring_end, 1, false);
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.stamp_s += 1;
    DO(keyring_end, 1, false);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
    DO(keyring_return, 1, "one");
    EXPECT_APPLY(ERR_NOTFOUND);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_count(v, STORE_SOFT_DELETED), 0);
    cr_expect_eq(store_count(v, STORE_OBJECTS), 0);
    cr_expect_eq(store_count(v, STORE_ASSIGNMENTS), 0);
}

static void days_0(void *op)
{
    ((Ringkeep__KeyringPut *)op)->has_grace_days = 1;
}
static void days_91(void *op)
{
    days_0(op);
    ((Ringkeep__KeyringPut *)op)->grace_days = 91;
}
static void days_2(void *op)
{
    days_0(op);
    ((Ringkeep__KeyringPut *)op)->grace_days = 2;
}

Test(soft_deleted, each_keyring_sets_its_own_grace_period)
{
    F;
    begin(&f);
    f.sample.edit = days_91;
    DO(keyring_put, 2, "two", 1, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    f.sample.edit = days_0;
    DO(keyring_put, 2, "two", 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.edit = days_2;
    DO(keyring_put, 3, "three", 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.edit = NULL;
    DO(keyring_soft_delete, 2);
    EXPECT_APPLY(ERR_POLICY);
    DO(keyring_soft_delete, 3);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += 2 * DAY;
    DO(keyring_end, 3, false);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_soft_delete, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_end, 1, true); /* forced, before the grace period ends */
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

Test(soft_deleted, failed_login_counts_survive_soft_deletion_and_recovery)
{
    F;
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    begin(&f);
    sample_id(id, 'K', 1);
    DO(login_reserve, 1, ROLE_KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(login_resolve, 1, ROLE_KRCO, 1, false);
    EXPECT_APPLY(ERR_OK);
    DO(login_reserve, 1, ROLE_KRCO, 2, 1); /* still pending at the deletion */
    EXPECT_APPLY(ERR_OK);
    DO(keyring_soft_delete, 1);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
    DO(keyring_return, 1, "one");
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_assert_eq(query_login(v, id, ROLE_KRCO, &row), ERR_OK);
    cr_expect_eq(row->failed, 2);
    cr_expect_eq(row->n_pending, 0);
}

Test(soft_deleted, a_clock_reset_caps_the_remaining_grace_period_at_the_policy)
{
    F;
    begin(&f);
    f.sample.stamp_s += 1000 * DAY; /* the clocks are set in the future */
    DO(keyring_soft_delete, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s -= 1000 * DAY;
    DO(cluster_clock, f.sample.stamp_s);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += 7 * DAY;
    DO(keyring_end, 1, false);
    EXPECT_APPLY(ERR_OK);
}

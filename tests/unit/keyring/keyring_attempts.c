/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how attempts at a key's authorization data are counted when a member crashes, a reply is
 * late, or two members act concurrently. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "proto/core.h"
#include "proto/role.h"
#include "proto/version.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)

static void open_with_key(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    sample_objects_create(&f->command, &f->sample, 1, 1, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(attempts, a_successful_key_authorization_resets_the_failure_count, .timeout = 60)
{
    F;
    open_with_key(&f);
    for (unsigned i = 1; i <= 3; i++) {
        DO(key_reserve, 1, 1, i, 1);
        EXPECT_APPLY(ERR_OK);
        cr_expect_eq(f.last.number, i - 1, "the core is shown the failures before this try");
        DO(key_resolve, 1, 1, i, false);
        EXPECT_APPLY(ERR_OK);
        cr_expect_eq(f.last.number, i);
    }
    DO(key_reserve, 1, 1, 9, 2);
    EXPECT_APPLY(ERR_OK);
    DO(key_resolve, 1, 1, 9, true);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
}

static void fail_once(struct keyring_fixture *f, unsigned attempt)
{
    sample_key_reserve(&f->command, &f->sample, 1, 1, attempt, 1 + attempt % 2);
    cr_assert_eq(fixture_apply(f), ERR_OK, "attempt %u", attempt);
    sample_key_resolve(&f->command, &f->sample, 1, 1, attempt, false);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(attempts, a_key_that_was_locked_takes_delayed_attempts_once_the_version_rises, .timeout = 60)
{
    F;
    open_with_key(&f);
    for (unsigned i = 1; i <= LIMIT_MAX_FAIL + 1; i++) {
        fail_once(&f, i); /* below that version, the core refuses the last of these */
    }
    sample_cluster_raise(&f.command, &f.sample, COMMAND_WITH_KEY_DELAYS, 1);
    EXPECT_APPLY(ERR_OK);
    for (unsigned over = 2; over < 14; over++) {
        fail_once(&f, 20 + over);
        f.sample.stamp_s += role_delay_s(over) - 1;
        DO(key_reserve, 1, 1, 50, 2);
        EXPECT_APPLY(ERR_PIN_WAIT);
        cr_expect_eq(f.last.number, 1);
        f.sample.stamp_s += 1;
    }
    DO(key_reserve, 1, 1, 50, 2);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1; /* its member has crashed */
    DO(key_reserve, 1, 1, 51, 1);
    EXPECT_APPLY(ERR_PIN_WAIT);
    f.sample.stamp_s += LIMIT_DELAY_LAST_S;
    DO(key_reserve, 1, 1, 51, 1);
    EXPECT_APPLY(ERR_OK);
    DO(key_resolve, 1, 1, 51, true);
    EXPECT_APPLY(ERR_OK);
    fail_once(&f, 52);
    fail_once(&f, 53);
}

static uint64_t next_tag;
static void add_tag(void *op)
{
    Ringkeep__KeyResolve *resolve = op;
    resolve->has_refused = resolve->has_not_compared = resolve->not_compared = 1;
    resolve->refused = next_tag;
}

Test(attempts, a_key_keeps_the_tags_that_were_refused_last, .timeout = 60)
{
    F;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    uint8_t keyring[ID_SIZE], object[ID_SIZE];
    open_with_key(&f);
    sample_cluster_raise(&f.command, &f.sample, CLUSTER_VERSION_FLOOR, 1);
    EXPECT_APPLY(ERR_OK);
    for (unsigned i = 1; i <= 4 * CORE_REFUSALS; i++) {
        DO(key_reserve, 1, 1, i, 1);
        EXPECT_APPLY(ERR_OK);
        next_tag = i % 2 == 1 ? 1000 : i;
        f.sample.edit = add_tag;
        DO(key_resolve, 1, 1, i, false);
        EXPECT_APPLY(ERR_OK);
    }
    sample_id(keyring, 'K', 1);
    sample_id(object, 'O', 1);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_assert_eq(query_object(v, keyring, object, &row), ERR_OK);
    cr_assert_eq(row->n_refused, CORE_REFUSALS);
    cr_expect_eq(row->refused[0], 4 * CORE_REFUSALS);
    cr_expect_eq(row->refused[1], 1000);
    cr_expect_eq(row->refused[3], 4 * CORE_REFUSALS - 4, "no tag is listed twice");
    cr_expect_eq(row->failed, 0);
}

Test(attempts, a_key_has_one_pending_attempt_across_all_members, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(key_reserve, 1, 1, 1, 1);
    EXPECT_APPLY(ERR_EXISTS);
    DO(key_reserve, 1, 1, 2, 2);
    EXPECT_APPLY(ERR_BUSY);
    DO(key_resolve, 1, 1, 1, true);
    EXPECT_APPLY(ERR_OK);
    DO(key_reserve, 1, 1, 2, 2);
    EXPECT_APPLY(ERR_OK);
}

Test(attempts, an_expired_reservation_counts_as_a_failure_and_cannot_succeed, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1;
    DO(key_reserve, 1, 1, 2, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    DO(key_resolve, 1, 1, 1, true);
    EXPECT_APPLY(ERR_TIMEOUT);
    DO(key_resolve, 1, 1, 2, true);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
}

static void refused_before(void *op)
{
    Ringkeep__KeyResolve *resolve = op;
    resolve->has_not_compared = 1;
    resolve->not_compared = 1;
}

Test(attempts, an_attempt_refused_before_comparison_is_not_counted, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.edit = refused_before;
    DO(key_resolve, 1, 1, 1, false);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
    f.sample.edit = refused_before;
    DO(key_resolve, 1, 1, 1, true);
    EXPECT_APPLY(ERR_MALFORMED);
}

Test(attempts, the_failure_count_survives_a_key_update_but_not_its_destruction, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(key_resolve, 1, 1, 1, false);
    EXPECT_APPLY(ERR_OK);
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_OK);
    DO(key_reserve, 1, 1, 2, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1, "an old blob put back resets no counter");
    DO(object_destroy, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(key_resolve, 1, 1, 2, true);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(key_reserve, 1, 1, 3, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
}

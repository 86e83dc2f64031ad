/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how attempts at a key's authorization data are counted when a member crashes, a reply is
 * late, or two members act concurrently. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define SAY(e)                                                                                     \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)

static void open_with_key(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    sample_objects_create(&f->command, &f->sample, 1, 1, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(attempts, success_clears_the_count, .timeout = 60)
{
    F;
    open_with_key(&f);
    for (unsigned i = 1; i <= 3; i++) {
        DO(key_reserve, 1, 1, i, 1);
        SAY(ERR_OK);
        cr_expect_eq(f.last.number, i - 1, "the core is shown the failures before this try");
        DO(key_resolve, 1, 1, i, false);
        SAY(ERR_OK);
        cr_expect_eq(f.last.number, i);
    }
    DO(key_reserve, 1, 1, 9, 2);
    SAY(ERR_OK);
    DO(key_resolve, 1, 1, 9, true);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
}

Test(attempts, one_at_a_time_over_all_members, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    SAY(ERR_OK);
    DO(key_reserve, 1, 1, 1, 1);
    SAY(ERR_EXISTS);
    DO(key_reserve, 1, 1, 2, 2);
    SAY(ERR_BUSY);
    DO(key_resolve, 1, 1, 1, true);
    SAY(ERR_OK);
    DO(key_reserve, 1, 1, 2, 2);
    SAY(ERR_OK);
}

Test(attempts, a_reservation_of_a_dead_member_counts_once_and_clears_nothing, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    SAY(ERR_OK);
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1;
    DO(key_reserve, 1, 1, 2, 2);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    DO(key_resolve, 1, 1, 1, true);
    SAY(ERR_TIMEOUT);
    DO(key_resolve, 1, 1, 2, true);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
}

static void refused_before(void *op)
{
    Ringkeep__KeyResolve *resolve = op;
    resolve->has_not_compared = 1;
    resolve->not_compared = 1;
}

Test(attempts, a_broken_envelope_costs_nothing, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    SAY(ERR_OK);
    f.sample.edit = refused_before;
    DO(key_resolve, 1, 1, 1, false);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 0);
    f.sample.edit = refused_before;
    DO(key_resolve, 1, 1, 1, true);
    SAY(ERR_MALFORMED);
}

Test(attempts, the_count_outlives_a_change_of_the_key_and_ends_with_it, .timeout = 60)
{
    F;
    open_with_key(&f);
    DO(key_reserve, 1, 1, 1, 1);
    SAY(ERR_OK);
    DO(key_resolve, 1, 1, 1, false);
    SAY(ERR_OK);
    DO(object_update, 1, 1, 2);
    SAY(ERR_OK);
    DO(key_reserve, 1, 1, 2, 1);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 1, "an old blob put back resets no counter");
    DO(object_destroy, 1, 1);
    SAY(ERR_OK);
    DO(key_resolve, 1, 1, 2, true);
    SAY(ERR_NOTFOUND);
    DO(key_reserve, 1, 1, 3, 1);
    SAY(ERR_NOTFOUND);
}

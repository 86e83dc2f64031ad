/* SPDX-License-Identifier: Apache-2.0 */
/* Tests login reservations: an attempt is counted before the password is checked
 * (docs/internals/replication.md 3). */
#include <criterion/criterion.h>

#include <stdlib.h>
#include <string.h>

#include "command.pb-c.h"
#include "proto/role.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)
#define KRCO 6u
#define LIMIT_HERE 3u

static void limit_three(void *op)
{
    Ringkeep__KeyringPut *put = op;
    put->has_max_fail = 1;
    put->max_fail = LIMIT_HERE;
}

static void open_with_limit(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    f->sample.edit = limit_three;
    sample_keyring_activate(&f->command, &f->sample, 1, 3, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

static void counters(struct keyring_fixture *f, unsigned *failed, size_t *pending)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', 1);
    *failed = 0;
    *pending = 0;
    if (query_login(v, id, KRCO, &row) == ERR_OK) {
        *failed = row->failed;
        *pending = row->n_pending;
    }
}
#define COUNTS(want_failed, want_pending)                                                          \
    do {                                                                                           \
        unsigned failed = 0;                                                                       \
        size_t pending = 0;                                                                        \
        counters(&f, &failed, &pending);                                                           \
        cr_expect_eq(failed, (want_failed), "failed is %u", failed);                               \
        cr_expect_eq(pending, (want_pending), "pending is %zu", pending);                          \
    } while (0)

Test(logins, a_successful_login_clears_the_count_and_deletes_its_row, .timeout = 60)
{
    F;
    open_with_limit(&f);
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    COUNTS(0, 1);
    DO(login_resolve, 1, KRCO, 1, false);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    COUNTS(1, 0);
    DO(login_reserve, 1, KRCO, 2, 1);
    EXPECT_APPLY(ERR_OK);
    DO(login_resolve, 1, KRCO, 2, true);
    EXPECT_APPLY(ERR_OK);
    COUNTS(0, 0);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_count(v, STORE_LOGINS), 0);
}

static void refused_before(void *op)
{
    Ringkeep__LoginResolve *resolve = op;
    resolve->has_not_compared = 1;
    resolve->not_compared = 1;
}

Test(logins, a_login_refused_before_comparison_leaves_the_count_unchanged, .timeout = 60)
{
    F;
    open_with_limit(&f);
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(login_resolve, 1, KRCO, 1, false);
    EXPECT_APPLY(ERR_OK);
    for (unsigned i = 2; i <= 4 * LIMIT_HERE; i++) {
        DO(login_reserve, 1, KRCO, i, 1);
        EXPECT_APPLY(ERR_OK);
        f.sample.edit = refused_before;
        DO(login_resolve, 1, KRCO, i, false);
        EXPECT_APPLY(ERR_OK);
        COUNTS(1, 0);
    }
    DO(login_reserve, 1, KRCO, 99, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.edit = refused_before;
    DO(login_resolve, 1, KRCO, 99, true);
    EXPECT_APPLY(ERR_MALFORMED);
    COUNTS(1, 1);
}

Test(logins, a_role_locks_when_its_failures_reach_the_limit, .timeout = 60)
{
    F;
    open_with_limit(&f);
    for (unsigned i = 1; i <= LIMIT_HERE; i++) {
        DO(login_reserve, 1, KRCO, i, 1);
        EXPECT_APPLY(ERR_OK);
        DO(login_resolve, 1, KRCO, i, false);
        EXPECT_APPLY(ERR_OK);
    }
    DO(login_reserve, 1, KRCO, 9, 2);
    EXPECT_APPLY(ERR_PIN_LOCKED);
    DO(login_reserve, 1, KRCO + 1, 9, 2); /* another role is not locked */
    EXPECT_APPLY(ERR_OK);
    DO(keyring_activate, 1, 4, 2); /* a new record leaves the counter alone */
    EXPECT_APPLY(ERR_OK);
    DO(login_reserve, 1, KRCO, 10, 2);
    EXPECT_APPLY(ERR_PIN_LOCKED);
}

Test(logins, pending_attempts_make_other_logins_wait_but_do_not_lock, .timeout = 60)
{
    F;
    open_with_limit(&f);
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(login_resolve, 1, KRCO, 1, false);
    EXPECT_APPLY(ERR_OK);
    DO(login_reserve, 1, KRCO, 2, 1);
    EXPECT_APPLY(ERR_OK);
    DO(login_reserve, 1, KRCO, 2, 2);
    EXPECT_APPLY(ERR_EXISTS);
    DO(login_reserve, 1, KRCO, 3, 1); /* one pending attempt per member */
    EXPECT_APPLY(ERR_BUSY);
    DO(login_reserve, 1, KRCO, 3, 2);
    EXPECT_APPLY(ERR_OK);
    DO(login_reserve, 1, KRCO, 4, 3); /* one failed and two pending attempts reach the limit */
    EXPECT_APPLY(ERR_BUSY);
    COUNTS(1, 2);
    DO(login_resolve, 1, KRCO, 3, true);
    EXPECT_APPLY(ERR_OK);
    COUNTS(0, 1); /* member 1's attempt is still pending */
    DO(login_reserve, 1, KRCO, 4, 3);
    EXPECT_APPLY(ERR_OK);
}

Test(logins, an_expired_attempt_counts_as_a_failure_and_cannot_succeed, .timeout = 60)
{
    F;
    open_with_limit(&f);
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += LIMIT_RESERVATION_S;
    DO(login_expire, 1, KRCO);
    EXPECT_APPLY(ERR_OK);
    COUNTS(0, 1); /* the attempt is not yet older than 60 s */
    f.sample.stamp_s += 1;
    DO(login_resolve, 1, KRCO, 1, true); /* expired, although not yet recorded as such */
    EXPECT_APPLY(ERR_TIMEOUT);
    DO(login_expire, 1, KRCO);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    COUNTS(1, 0);
    DO(login_resolve, 1, KRCO, 1, true);
    EXPECT_APPLY(ERR_TIMEOUT);
    COUNTS(1, 0);
    DO(login_resolve, 1, KRCO, 1, false); /* a late failure is counted a second time */
    EXPECT_APPLY(ERR_OK);
    COUNTS(2, 0);
}

Test(logins, an_earlier_timestamp_does_not_revive_an_expired_attempt, .timeout = 60)
{
    F;
    open_with_limit(&f);
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1;
    DO(signed_heartbeat_put, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s -= LIMIT_RESERVATION_S; /* as from a new leader whose clock is behind */
    DO(login_resolve, 1, KRCO, 1, true);
    EXPECT_APPLY(ERR_TIMEOUT);
}

Test(logins, a_new_reservation_counts_expired_attempts_as_failures, .timeout = 60)
{
    F;
    open_with_limit(&f);
    for (unsigned m = 1; m <= LIMIT_HERE; m++) {
        DO(login_reserve, 1, KRCO, m, m);
        EXPECT_APPLY(ERR_OK);
    }
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1;
    DO(login_reserve, 1, KRCO, 9, 1);
    EXPECT_APPLY(ERR_PIN_LOCKED);
    DO(login_expire, 1, KRCO);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3);
    DO(login_expire, 1, KRCO);
    EXPECT_APPLY(ERR_OK);
    COUNTS(3, 0);
}

static void role_four(void *op)
{
    ((Ringkeep__LoginReserve *)op)->role = 4;
}
static void short_attempt(void *op)
{
    ((Ringkeep__LoginReserve *)op)->attempt_id.len = 8;
}

Test(logins, a_reservation_needs_a_valid_role_keyring_and_member, .timeout = 60)
{
    F;
    open_with_limit(&f);
    f.sample.edit = role_four;
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    f.sample.edit = short_attempt;
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    DO(login_reserve, 1, 9, 1, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    DO(login_reserve, 7, KRCO, 1, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(login_reserve, 1, KRCO, 1, 9);
    EXPECT_APPLY(ERR_REFUSED);
    DO(login_resolve, 7, KRCO, 1, true);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(login_expire, 7, KRCO);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(login_expire, 1, KRCO);
    EXPECT_APPLY(ERR_OK);
}

/* -- delays, shared counters and counter resets -- */

static void three_and_delay(void *op)
{
    limit_three(op);
    ((Ringkeep__KeyringPut *)op)->has_delay = 1;
    ((Ringkeep__KeyringPut *)op)->delay = 1;
}

static void open_with_delay(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    f->sample.edit = three_and_delay;
    sample_keyring_activate(&f->command, &f->sample, 1, 3, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(logins, with_delay_lockout_each_extra_failure_lengthens_the_wait, .timeout = 60)
{
    F;
    unsigned attempt = 1;
    open_with_delay(&f);
    for (; attempt <= LIMIT_HERE; attempt++) {
        DO(login_reserve, 1, KRCO, attempt, 1);
        EXPECT_APPLY(ERR_OK);
        DO(login_resolve, 1, KRCO, attempt, false);
        EXPECT_APPLY(ERR_OK);
    }
    for (unsigned over = 0; over < 12; over++, attempt++) {
        DO(login_reserve, 1, KRCO, attempt, 2);
        EXPECT_APPLY(ERR_PIN_WAIT);
        f.sample.stamp_s += role_delay_s(over) - 1;
        DO(login_reserve, 1, KRCO, attempt, 2);
        EXPECT_APPLY(ERR_PIN_WAIT);
        f.sample.stamp_s += 1;
        DO(login_reserve, 1, KRCO, attempt, 2);
        EXPECT_APPLY(ERR_OK);
        DO(login_reserve, 1, KRCO, 1000 + attempt, 3); /* only one attempt may be pending now */
        EXPECT_APPLY(ERR_BUSY);
        DO(login_resolve, 1, KRCO, attempt, false);
        EXPECT_APPLY(ERR_OK);
    }
    COUNTS(LIMIT_HERE + 12, 0);
    f.sample.stamp_s += LIMIT_DELAY_LAST_S;
    DO(login_reserve, 1, KRCO, attempt, 1);
    EXPECT_APPLY(ERR_OK);
    DO(login_resolve, 1, KRCO, attempt, true);
    EXPECT_APPLY(ERR_OK);
    COUNTS(0, 0);
    DO(login_reserve, 1, KRCO, attempt + 1, 1);
    EXPECT_APPLY(ERR_OK);
}

Test(logins, the_delay_for_an_unresolved_attempt_starts_at_its_reservation, .timeout = 60)
{
    F;
    open_with_delay(&f);
    for (unsigned i = 1; i <= LIMIT_HERE; i++) {
        DO(login_reserve, 1, KRCO, i, i);
        EXPECT_APPLY(ERR_OK);
    }
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1; /* longer than the resulting delay */
    DO(login_reserve, 1, KRCO, 9, 1);
    EXPECT_APPLY(ERR_OK);
    COUNTS(LIMIT_HERE, 1);
}

static void pair(void *op)
{
    ((Ringkeep__KeyringPut *)op)->has_one_counter = 1;
    ((Ringkeep__KeyringPut *)op)->one_counter = 1;
}

Test(logins, a_krso_and_krco_with_one_password_share_one_failure_count, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    f.sample.edit = pair;
    DO(keyring_put, 1, "one", 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.edit = limit_three;
    DO(keyring_activate, 1, 2, 1);
    EXPECT_APPLY(ERR_OK);
    for (unsigned i = 1; i <= LIMIT_HERE; i++) {
        DO(login_reserve, 1, i % 2 == 0 ? ROLE_KRCO : ROLE_KRSO, i, 1);
        EXPECT_APPLY(ERR_OK);
        DO(login_resolve, 1, i % 2 == 0 ? ROLE_KRCO : ROLE_KRSO, i, false);
        EXPECT_APPLY(ERR_OK);
    }
    COUNTS(LIMIT_HERE, 0);
    DO(login_reserve, 1, ROLE_KRSO, 9, 1);
    EXPECT_APPLY(ERR_PIN_LOCKED);
    DO(login_reserve, 1, ROLE_KRCO, 9, 1);
    EXPECT_APPLY(ERR_PIN_LOCKED);
    DO(login_reserve, 1, ROLE_CU, 9, 1);
    EXPECT_APPLY(ERR_OK);
}

static uint32_t cleared[1] = { ROLE_KRCO };
static void clear_krco(void *op)
{
    Ringkeep__KeyringPut *put = op;
    put->n_clear_roles = 1;
    put->clear_roles = malloc(sizeof *put->clear_roles);
    cr_assert_not_null(put->clear_roles);
    put->clear_roles[0] = cleared[0];
}

Test(logins, resetting_a_role_clears_its_count_and_cancels_pending_attempts, .timeout = 60)
{
    F;
    open_with_limit(&f);
    for (unsigned i = 1; i <= LIMIT_HERE; i++) {
        DO(login_reserve, 1, KRCO, i, i);
        EXPECT_APPLY(ERR_OK);
    }
    cleared[0] = 4;
    f.sample.edit = clear_krco;
    DO(keyring_activate, 1, 4, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    cleared[0] = KRCO;
    f.sample.edit = clear_krco;
    DO(keyring_activate, 1, 4, 1);
    EXPECT_APPLY(ERR_OK);
    COUNTS(0, 0);
    DO(login_resolve, 1, KRCO, 1, true);
    EXPECT_APPLY(ERR_TIMEOUT);
    DO(login_resolve, 1, KRCO, 2, false);
    EXPECT_APPLY(ERR_OK);
    COUNTS(1, 0);
}

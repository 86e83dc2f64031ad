/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the cluster's count for exempt clients (docs/internals/replication.md 28). */
#include <criterion/criterion.h>

#include <stdio.h>
#include <time.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/passwords.h"
#include "proto/role.h"
#include "proto/version.h"
#include "tests/lib/keyring_fixture.h"

#define IS(e, op, ...)                                                                             \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), e, #op ": %s", err_name(f.last.error));                    \
    } while (0)
#define DO(...) IS(ERR_OK, __VA_ARGS__)
enum { GOOD = 1, STALE = 2, MARK = 7 };

static struct keyring_fixture f;

static void with_delays(void *op)
{
    Ringkeep__KeyringPut *put = op;
    put->has_delay = put->delay = 1;
}

static void log_in(unsigned client, uint32_t mark, bool keeps)
{
    DO(client_reserve, 1, client, 1);
    DO(client_resolve, 1, client, mark, keeps);
}

static void add_client(unsigned client)
{
    char name[32];
    (void)snprintf(name, sizeof name, "replica-%u", client);
    DO(client_put, client, name);
    DO(assign, 1, client);
    log_in(client, MARK, false);
}

static void begin(bool delays)
{
    fixture_keyring(&f, 0);
    DO(membership_put, 2, 7, 0, 0);
    DO(cluster_raise, COMMAND_WITH_ROTATION, 2);
    f.sample.edit = delays ? with_delays : NULL;
    DO(keyring_activate, 1, 3, 1);
    log_in(GOOD, MARK, false);
    add_client(STALE);
}

static void fill_counter(void)
{
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        log_in(STALE, 0, false);
    }
}

static void finish(void)
{
    fixture_close(&f);
}

TestSuite(keyring_exemption, .fini = finish, .timeout = 120);

Test(keyring_exemption, it_passes_the_delay_clears_nothing_and_ends_with_a_wrong_password)
{
    begin(true);
    fill_counter();
    log_in(GOOD, MARK, true);
    cr_expect_eq(f.last.number, LIMIT_MAX_FAIL);
    IS(ERR_PIN_WAIT, client_reserve, 1, STALE, 1);
    log_in(GOOD, 0, false);
    cr_expect_eq(f.last.number, LIMIT_MAX_FAIL + 1);
    IS(ERR_PIN_WAIT, client_reserve, 1, GOOD, 1);
}

Test(keyring_exemption, it_does_not_wait_for_an_attempt_at_another_member)
{
    begin(true);
    fill_counter();
    f.sample.stamp_s += LIMIT_DELAY_FIRST_S;
    DO(client_reserve, 1, STALE, 2);
    log_in(GOOD, MARK, true);
}

Test(keyring_exemption, a_keyring_that_locks_still_locks)
{
    begin(false);
    fill_counter();
    IS(ERR_PIN_LOCKED, client_reserve, 1, GOOD, 1);
}

Test(keyring_exemption, an_attempt_lost_in_a_crash_is_cleared)
{
    begin(true);
    DO(client_reserve, 1, GOOD, 2);
    f.sample.stamp_s += LIMIT_RESERVATION_S + 1;
    DO(login_expire, 1, ROLE_KRCO);
    cr_expect_eq(f.last.number, 1);
    log_in(GOOD, MARK, true);
    cr_expect_eq(f.last.number, 0);
}

Test(keyring_exemption, it_ends_with_the_assignment)
{
    begin(true);
    fill_counter();
    DO(unassign, 1, GOOD);
    DO(assign, 1, GOOD);
    IS(ERR_PIN_WAIT, client_reserve, 1, GOOD, 1);
}

Test(keyring_exemption, a_members_list_of_old_logins_is_bounded)
{
    begin(true);
    DO(old_logins_put, 1, LIMIT_OLD_LOGINS);
    IS(ERR_MALFORMED, old_logins_put, 1, LIMIT_OLD_LOGINS + 1);
    IS(ERR_NOTFOUND, old_logins_put, 9, 1);
    DO(old_logins_put, 1, 0);
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    cr_expect_eq(store_count(view, STORE_OLD_LOGINS), 0);
}

static void with_fast_row(void *op)
{
    Ringkeep__KeyringPut *put = op;
    struct blob_record_header h;
    cr_assert_eq(blob_record_parse(bytes_of(put->record.data, put->record.len), BLOB_RECORD, &h),
                 ERR_OK);
    h.fast = 1;
    blob_record_header_write(&h, put->record.data);
}

Test(keyring_exemption, a_fast_row_waits_for_its_cluster_version)
{
    begin(true);
    DO(cluster_raise, COMMAND_WITH_FAST_ROWS - 1, 2);
    f.sample.edit = with_fast_row;
    IS(ERR_MALFORMED, keyring_activate, 1, 4, 1);
    DO(cluster_raise, COMMAND_WITH_FAST_ROWS, 2);
    f.sample.edit = with_fast_row;
    DO(keyring_activate, 1, 4, 1);
}

/* The least processor time of several batches of exempt logins. */
static clock_t cost_of_logins(void)
{
    clock_t least = 0;
    fill_counter();
    for (unsigned batch = 0; batch < 10; batch++) {
        const clock_t start = clock();
        for (unsigned i = 0; i < 50; i++) {
            log_in(GOOD, MARK, true);
        }
        const clock_t spent = clock() - start;
        least = batch == 0 || spent < least ? spent : least;
    }
    log_in(GOOD, MARK, false);
    return least;
}

Test(keyring_exemption, ten_thousand_clients_do_not_slow_a_login)
{
    begin(true);
    const clock_t few = cost_of_logins();
    for (unsigned client = STALE + 1; client <= 10000; client++) {
        add_client(client);
    }
    const clock_t many = cost_of_logins();
    cr_expect_lt(many, 3 * few, "%ld ticks, after %ld with two clients", (long)many, (long)few);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests recovery after the members' clocks were set in the future (docs/internals/replication.md
 * 15). The replicated timestamp stays there and applies to all members until an officer resets it.
 * Stored waiting periods then last exactly as long as if they had started at the reset. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/command.h"
#include "keyring/store/query.h"
#include "proto/role.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)
#define KRCO 6u
#define JUMP (30u * 24u * 3600u)

static uint64_t stamp(struct keyring_fixture *f)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    return store_view_stamp(v);
}

static void one_and_delay(void *op)
{
    Ringkeep__KeyringPut *put = op;
    put->has_max_fail = put->has_delay = 1;
    put->max_fail = 1;
    put->delay = 1;
}

static void open_with_delay(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    f->sample.edit = one_and_delay;
    sample_keyring_activate(&f->command, &f->sample, 1, 3, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(clock, the_replicated_timestamp_can_be_reset_after_a_forward_jump, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    DO(cluster_clock, now);
    EXPECT_APPLY(ERR_REFUSED); /* the replicated timestamp is not ahead */
    f.sample.stamp_s = now + JUMP;
    DO(keyring_put, 2, "two", 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s = now + 5;
    DO(invite_put, 1, now + 3600);
    EXPECT_APPLY(ERR_REFUSED); /* already expired by the replicated timestamp */
    cr_expect_eq(stamp(&f), now + JUMP);
    DO(cluster_clock, now + 5);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, JUMP - 5);
    cr_expect_eq(stamp(&f), now + 5);
    DO(invite_put, 1, now + 3600);
    EXPECT_APPLY(ERR_OK);
    fixture_commit(&f);
    fixture_reopen(&f);
    cr_expect_eq(stamp(&f), now + 5, "it is written down");
}

Test(clock, a_login_delay_restarts_from_the_clock_reset, .timeout = 60)
{
    F;
    open_with_delay(&f);
    const uint64_t now = f.sample.stamp_s;
    f.sample.stamp_s = now + JUMP;
    for (unsigned i = 1; i <= 4; i++) {
        DO(login_reserve, 1, KRCO, i, 1);
        EXPECT_APPLY(ERR_OK);
        DO(login_resolve, 1, KRCO, i, false);
        EXPECT_APPLY(ERR_OK);
        f.sample.stamp_s += role_delay_s(i - 1);
    }
    f.sample.stamp_s = now;
    DO(cluster_clock, now);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s = now + role_delay_s(3) - 1;
    DO(login_reserve, 1, KRCO, 9, 1);
    EXPECT_APPLY(ERR_PIN_WAIT);
    f.sample.stamp_s++;
    DO(login_reserve, 1, KRCO, 9, 1);
    EXPECT_APPLY(ERR_OK);
}

Test(clock, attempts_reserved_in_the_future_expire_after_a_clock_reset, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s = now + JUMP;
    DO(login_reserve, 1, KRCO, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(key_reserve, 1, 1, 2, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s = now;
    DO(cluster_clock, now);
    EXPECT_APPLY(ERR_OK);
    DO(key_reserve, 1, 1, 3, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1, "the lost one was a failure");
    DO(login_reserve, 1, KRCO, 4, 1);
    EXPECT_APPLY(ERR_BUSY);
    f.sample.stamp_s = now + LIMIT_RESERVATION_S + 1;
    DO(login_reserve, 1, KRCO, 4, 1);
    EXPECT_APPLY(ERR_OK);
}

Test(clock, leases_and_invites_from_the_future_expire_after_a_clock_reset, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    f.sample.stamp_s = now + JUMP;
    DO(invite_put, 1, now + JUMP + 3600);
    EXPECT_APPLY(ERR_OK);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1000);
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s = now;
    DO(cluster_clock, now);
    EXPECT_APPLY(ERR_OK);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_count(v, STORE_LEASES), 1);
    f.sample.stamp_s = now + LIMIT_LEASE_S;
    DO(transfer_lease, 3, LIMIT_LEASE_S, 1000);
    EXPECT_APPLY(ERR_OK);
    STORE_VIEW_SCOPED *after = fixture_view(&f);
    cr_expect_eq(store_count(after, STORE_LEASES), 1, "that of the future is over");
    f.sample.stamp_s = now + LIMIT_INVITE_S;
    DO(invite_spend, 1);
    EXPECT_APPLY(ERR_TOKEN);
}

static void apply_op(struct keyring_fixture *f, unsigned field, const void *op)
{
    uint32_t version = 0;
    buf_clear(&f->command);
    cr_assert_eq(command_build(&f->command, &f->sample.origin, field, op), ERR_OK);
    cr_assert_eq(command_stamp(&f->command, f->sample.stamp_s, &version), ERR_OK);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

/* Adds a token that is valid for a day, and returns the account's number of credentials. */
static size_t add_token(struct keyring_fixture *f, char *account, unsigned number)
{
    Ringkeep__AccountKeyPut put = RINGKEEP__ACCOUNT_KEY_PUT__INIT;
    Ringkeep__AccountKey key = RINGKEEP__ACCOUNT_KEY__INIT;
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    uint8_t id[32] = { (uint8_t)number };
    key.kind = 3;
    key.id = (ProtobufCBinaryData){ sizeof id, id };
    key.has_end_s = 1;
    key.end_s = f->sample.stamp_s + 86400;
    put.name = account;
    put.key = &key;
    apply_op(f, RINGKEEP__COMMAND__OP_ACCOUNT_KEY_PUT, &put);
    STORE_VIEW_SCOPED *v = fixture_view(f);
    cr_assert_eq(query_account(v, account, &row), ERR_OK);
    return row->n_keys;
}

Test(clock, an_expired_account_token_is_removed_only_if_the_account_is_full, .timeout = 60)
{
    F;
    static char name[] = "ci", role[] = "operator";
    Ringkeep__AccountPut account = RINGKEEP__ACCOUNT_PUT__INIT;
    fixture_cluster(&f, 0);
    DO(cluster_raise, 5, 1);
    EXPECT_APPLY(ERR_OK);
    account.name = name;
    account.role = role;
    account.create = 1;
    apply_op(&f, RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &account);
    cr_expect_eq(add_token(&f, name, 1), 1);
    f.sample.stamp_s += JUMP;
    for (unsigned n = 2; n <= LIMIT_ACCOUNT_KEYS; n++) {
        cr_expect_eq(add_token(&f, name, n), n);
    }
    cr_expect_eq(add_token(&f, name, 99), LIMIT_ACCOUNT_KEYS);
}

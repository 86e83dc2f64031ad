/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the cluster version (docs/internals/replication.md 8). Commands declare the release that
 * they require, and a member stops at one that it does not know. The version never decreases, and
 * an older release refuses a store that a newer one has advanced. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "keyring/store/format.h"
#include "keyring/store/version_hold.h"
#include "proto/frame.h"
#include "proto/version.h"
#include "proto/wire.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define DO(what, ...) sample_##what(&f.command, &f.sample, ##__VA_ARGS__)
#define EXPECT_APPLY(e) cr_expect_eq(fixture_apply(&f), (e), "%s", err_name(f.last.error))

static void know(struct keyring_fixture *f, uint32_t version)
{
    f->options.max_version = version;
    fixture_commit(f);
    fixture_reopen(f);
}

static uint32_t cluster_version(struct keyring_fixture *f)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    uint32_t version = 0;
    cr_assert_eq(query_version(v, &version), ERR_OK);
    return version;
}

static uint32_t format(struct keyring_fixture *f)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    return store_view_format(v);
}

static uint32_t stamped(struct buf *command)
{
    uint32_t version = 0;
    cr_assert_eq(command_stamp(command, 1, &version), ERR_OK);
    return version;
}

Test(version, a_command_gets_the_lowest_version_that_has_all_its_fields, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(keyring_put, 1, "one", 1, 1);
    cr_expect_eq(stamped(&f.command), 1);
    DO(trial);
    cr_expect_eq(stamped(&f.command), SAMPLE_NEXT);
    f.command.data[1] = 1; /* the version that the sender claims is ignored */
    cr_expect_eq(stamped(&f.command), SAMPLE_NEXT);
}

/* The appended field 250 is unknown to this build. */
Test(version, an_older_leader_refuses_a_newer_command_with_a_release_error, .timeout = 60)
{
    F;
    uint32_t version = 0;
    fixture_cluster(&f, 0);
    DO(keyring_delete, 1);
    cr_assert_eq(buf_append(&f.command, bytes_of("\xd0\x0f\x01", 3), LIMIT_COMMAND), ERR_OK);
    cr_expect_eq(command_stamp(&f.command, 1, &version), ERR_MALFORMED,
                 "garbage in a command of 1");
    cr_assert_eq(f.command.data[0], 0x08); /* field 1, version */
    f.command.data[1] = COMMAND_VERSION + 1;
    cr_expect_eq(command_stamp(&f.command, 1, &version), ERR_RELEASE);
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_VERSION, "in the log it ends the member");
}

Test(version, a_member_stops_at_a_log_command_of_a_newer_version, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(trial);
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_VERSION);
    cr_expect_eq(store_txn_index(f.txn), f.index, "nothing was refused as an outcome");
    know(&f, SAMPLE_NEXT);
    EXPECT_APPLY(ERR_OK);
}

Test(version, the_cluster_version_can_only_increase, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    cr_expect_eq(cluster_version(&f), 1);
    DO(cluster_raise, COMMAND_VERSION + 1, 1);
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_VERSION, "above what this member knows");
    know(&f, SAMPLE_NEXT);
    DO(cluster_raise, 1, 1);
    EXPECT_APPLY(ERR_REFUSED);
    DO(cluster_raise, 3, 1);
    EXPECT_APPLY(ERR_OK);
    DO(cluster_raise, 2, 1);
    EXPECT_APPLY(ERR_REFUSED);
    cr_expect_eq(cluster_version(&f), 3);
}

/* Releases 0.6.0 and 0.7.0 open format 1, and refuse every higher one. */
Test(version, the_format_rises_with_the_cluster_version_from_10_on, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(cluster_raise, 9, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(format(&f), 1);
    DO(cluster_raise, 10, 2);
    EXPECT_APPLY(ERR_REFUSED);
    cr_expect_eq(format(&f), 1);
    DO(cluster_raise, 10, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(format(&f), 10);
    know(&f, SAMPLE_NEXT);
    DO(cluster_raise, SAMPLE_NEXT, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(format(&f), SAMPLE_NEXT);
}

Test(version, a_hold_refuses_a_raise_that_was_already_proposed, .timeout = 60)
{
    F;
    Ringkeep__AccountRolePut hold = RINGKEEP__ACCOUNT_ROLE_PUT__INIT;
    char *command = wire_text("status");
    hold.name = wire_text(VERSION_HOLD_ROLE);
    hold.n_commands = 1;
    hold.commands = &command;
    fixture_cluster(&f, 0);
    DO(cluster_raise, VERSION_HOLD_SINCE - 2, 1);
    EXPECT_APPLY(ERR_OK);
    buf_clear(&f.command);
    cr_assert_eq(
        command_build(&f.command, &f.sample.origin, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_PUT, &hold),
        ERR_OK);
    cr_expect_lt(stamped(&f.command), VERSION_HOLD_SINCE);
    EXPECT_APPLY(ERR_OK);
    DO(cluster_raise, VERSION_HOLD_SINCE - 1, 1); /* a released command keeps its meaning */
    EXPECT_APPLY(ERR_OK);
    DO(cluster_raise, VERSION_HOLD_SINCE, 1);
    EXPECT_APPLY(ERR_REFUSED);
    cr_expect_eq(cluster_version(&f), VERSION_HOLD_SINCE - 1);
}

Test(version, a_version_raise_is_refused_if_a_member_joined_meanwhile, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    know(&f, SAMPLE_NEXT);
    DO(membership_put, 2, 15, 0, 4);
    EXPECT_APPLY(ERR_OK);
    DO(cluster_raise, 2, 1); /* proposed for the previous membership list */
    EXPECT_APPLY(ERR_REFUSED);
    cr_expect_eq(cluster_version(&f), 1);
}

static void know_two(void *op)
{
    Ringkeep__MembershipPut *put = op;
    put->has_knows = 1;
    put->knows = 2;
}

Test(version, an_older_joiner_is_refused_after_the_raise, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    know(&f, SAMPLE_NEXT);
    DO(cluster_raise, 2, 1);
    EXPECT_APPLY(ERR_OK);
    DO(membership_put, 2, 15, 0, 4);
    EXPECT_APPLY(ERR_RELEASE);
    f.sample.edit = know_two;
    DO(membership_put, 2, 15, 0, 4);
    EXPECT_APPLY(ERR_OK);
    DO(membership_put, 3, 7, 8, 0); /* a removal needs no version check */
    EXPECT_APPLY(ERR_OK);
}

Test(version, an_older_release_does_not_open_the_store, .timeout = 60)
{
    F;
    struct store *s = NULL;
    fixture_cluster(&f, 0);
    know(&f, SAMPLE_NEXT);
    DO(cluster_raise, 2, 1);
    EXPECT_APPLY(ERR_OK);
    fixture_commit(&f);
    store_close(f.store);
    f.store = NULL;
    f.options.max_version = 1;
    cr_expect_eq(store_open_test(f.dir, &f.options, &s), ERR_VERSION);
    f.options.max_version = 2;
    cr_assert_eq(store_open_test(f.dir, &f.options, &f.store), ERR_OK);
}

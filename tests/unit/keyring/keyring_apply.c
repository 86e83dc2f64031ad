/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the cluster-level log commands (creation, members, membership list, invites and records),
 * and the behavior common to all commands other than at-most-once execution. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "proto/frame.h"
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

static bool member_known(struct keyring_fixture *f, unsigned member)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    sample_id(id, 'M', member);
    return query_member(v, id, &row) == ERR_OK;
}

Test(apply, a_cluster_is_initialized_only_once, .timeout = 60)
{
    F;
    fixture_open(&f, 0);
    DO(init, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.index, 1);
    DO(init, 1);
    EXPECT_APPLY(ERR_EXISTS);
    cr_expect_eq(f.last.index, 2);
    cr_expect(member_known(&f, 1));
    EXPECT_CONSISTENT();
}

static void other_owner(void *op)
{
    Ringkeep__ClusterInit *init = op;
    init->cluster_id.data[3] ^= 1;
}
static void no_label(void *op)
{
    static char empty[] = "";
    ((Ringkeep__ClusterInit *)op)->label = empty;
}
static void short_id(void *op)
{
    ((Ringkeep__ClusterInit *)op)->domain_id.len = 15;
}
static void wrong_member_key(void *op)
{
    ((Ringkeep__ClusterInit *)op)->member->spki_hash.data[0] ^= 1;
}
static void cut_membership(void *op)
{
    ((Ringkeep__ClusterInit *)op)->membership.len--;
}
static void no_raft_id(void *op)
{
    ((Ringkeep__ClusterInit *)op)->member->raft_id = 0;
}

Test(apply, cluster_init_refuses_malformed_or_inconsistent_fields, .timeout = 60)
{
    static const struct {
        void (*edit)(void *op);
        enum err error;
    } rows[] = {
        { other_owner, ERR_REFUSED },      { no_label, ERR_MALFORMED },
        { short_id, ERR_MALFORMED },       { wrong_member_key, ERR_REFUSED },
        { cut_membership, ERR_MALFORMED }, { no_raft_id, ERR_MALFORMED },
    };
    F;
    fixture_open(&f, 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        f.sample.edit = rows[i].edit;
        DO(init, 1);
        cr_expect_eq(fixture_apply(&f), rows[i].error, "row %zu: %s", i, err_name(f.last.error));
    }
    DO(init, 1);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

Test(apply, commands_other_than_init_need_the_current_recovery_epoch, .timeout = 60)
{
    F;
    fixture_open(&f, 0);
    DO(keyring_put, 1, "one", 1, 1);
    EXPECT_APPLY(ERR_INCARNATION);
    DO(init, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.origin.recovery_epoch[5] ^= 1;
    DO(keyring_put, 1, "one", 1, 1);
    EXPECT_APPLY(ERR_INCARNATION);
    memset(f.sample.origin.recovery_epoch, 0, ID_SIZE);
    DO(keyring_put, 1, "one", 1, 1);
    EXPECT_APPLY(ERR_INCARNATION);
    sample_begin(&f.sample);
    DO(keyring_put, 1, "one", 1, 1);
    EXPECT_APPLY(ERR_OK);
}

Test(apply, unknown_version_command_or_field_is_a_local_failure, .timeout = 60)
{
    F;
    Ringkeep__Command c = RINGKEEP__COMMAND__INIT;
    fixture_cluster(&f, 0);
    c.version = COMMAND_VERSION;
    cr_assert_eq(message_pack(&f.command, &c, LIMIT_COMMAND), ERR_OK); /* has no operation */
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_VERSION);
    DO(keyring_delete, 1);
    cr_assert_eq(f.command.data[0], 0x08); /* field 1, version */
    f.command.data[1] = COMMAND_VERSION + 1;
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_VERSION);
    DO(keyring_delete, 1);
    cr_assert_eq(buf_append(&f.command, bytes_of("\xf8\x07\x01", 3), LIMIT_COMMAND), ERR_OK);
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_VERSION); /* the appended field 127 is unknown */
    cr_expect_str_eq(apply_command_name(buf_bytes(&f.command)), "unknown");
    cr_expect_eq(store_txn_index(f.txn), f.index);
    DO(keyring_delete, 1);
    cr_expect_str_eq(apply_command_name(buf_bytes(&f.command)), "keyring_delete");
}

Test(apply, an_older_command_does_not_lower_the_replicated_timestamp, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    f.sample.stamp_s += 100;
    DO(signed_heartbeat_put, 1);
    EXPECT_APPLY(ERR_OK);
    const uint64_t high = store_txn_stamp(f.txn);
    cr_expect_eq(high, f.sample.stamp_s);
    f.sample.stamp_s -= 50;
    DO(signed_heartbeat_put, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(store_txn_stamp(f.txn), high);
}

Test(apply, command_build_refuses_a_message_under_the_wrong_field_number, .timeout = 60)
{
    Ringkeep__KeyringDelete op = RINGKEEP__KEYRING_DELETE__INIT;
    BUF_SCOPED out = { 0 };
    cr_expect_eq(command_build(&out, NULL, RINGKEEP__COMMAND__OP_KEYRING_PUT, &op), ERR_USAGE);
    cr_expect_eq(command_build(&out, NULL, 1, &op), ERR_USAGE);
    cr_expect_eq(command_build(&out, NULL, 4000, &op), ERR_USAGE);
    cr_expect_eq(command_build(&out, NULL, RINGKEEP__COMMAND__OP_KEYRING_DELETE, &op), ERR_OK);
}

/* -- members and the membership list -- */

static void steal_name(void *op)
{
    static char name[] = "m1";
    ((Ringkeep__MemberPut *)op)->member->name = name;
}
static void steal_raft_id(void *op)
{
    ((Ringkeep__MemberPut *)op)->member->raft_id = 1001;
}
static void control_name(void *op)
{
    static char name[] = "m\n2";
    ((Ringkeep__MemberPut *)op)->member->name = name;
}
static void long_address(void *op)
{
    static char address[LIMIT_SHORT_ADDRESS + 1]; /* too long for the fixture's version */
    memset(address, 'a', LIMIT_SHORT_ADDRESS);
    ((Ringkeep__MemberPut *)op)->member->peer_address = address;
}
static void other_key(void *op)
{
    ((Ringkeep__MemberPut *)op)->member->spki_hash.data[9] ^= 1;
}

Test(apply, a_member_row_must_be_valid_unique_and_in_the_membership_list, .timeout = 60)
{
    static const struct {
        void (*edit)(void *op);
        enum err error;
    } rows[] = {
        { steal_name, ERR_EXISTS },      { steal_raft_id, ERR_EXISTS },
        { control_name, ERR_MALFORMED }, { long_address, ERR_MALFORMED },
        { other_key, ERR_REFUSED },
    };
    F;
    fixture_cluster(&f, 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        f.sample.edit = rows[i].edit;
        DO(member_put, 2);
        cr_expect_eq(fixture_apply(&f), rows[i].error, "row %zu: %s", i, err_name(f.last.error));
    }
    DO(member_put, 4); /* not in the membership list */
    EXPECT_APPLY(ERR_REFUSED);
    DO(member_put, 2);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

static bool is_non_voting(struct keyring_fixture *f, unsigned member)
{
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    STORE_VIEW_SCOPED *v = fixture_view(f);
    sample_id(id, 'M', member);
    cr_assert_eq(query_member(v, id, &row), ERR_OK);
    return row->non_voting != 0;
}

Test(apply, any_member_but_the_last_voter_can_become_non_voting, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(member_non_voting, 9, true);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(member_non_voting, 2, true);
    EXPECT_APPLY(ERR_OK);
    cr_expect(is_non_voting(&f, 2) && !is_non_voting(&f, 1));
    DO(member_put, 2); /* must not change the voting status */
    EXPECT_APPLY(ERR_OK);
    cr_expect(is_non_voting(&f, 2));
    DO(member_non_voting, 3, true);
    EXPECT_APPLY(ERR_OK);
    DO(member_non_voting, 1, true);
    EXPECT_APPLY(ERR_LAST_VOTER);
    DO(member_non_voting, 2, true);
    EXPECT_APPLY(ERR_OK);
    DO(member_non_voting, 2, false);
    EXPECT_APPLY(ERR_OK);
    cr_expect(!is_non_voting(&f, 2));
    DO(member_non_voting, 1, true);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

Test(apply, a_recovery_starts_a_new_epoch_and_refuses_commands_of_the_old_one, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(cluster_recover, 9, 50);
    EXPECT_APPLY(ERR_INCARNATION);
    DO(cluster_recover, 0, 50);
    EXPECT_APPLY(ERR_OK);
    DO(cluster_recover, 0, 50); /* repeated, as after a crash */
    EXPECT_APPLY(ERR_EXISTS);
    DO(member_put, 2); /* still carries the old recovery epoch */
    EXPECT_APPLY(ERR_INCARNATION);
    sample_id(f.sample.origin.recovery_epoch, 'I', 50);
    DO(member_put, 2);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

Test(apply, member_put_keeps_signed_heartbeat_and_login_key, .timeout = 60)
{
    F;
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    fixture_cluster(&f, 0);
    DO(signed_heartbeat_put, 2);
    EXPECT_APPLY(ERR_OK);
    DO(login_key_put, 2);
    EXPECT_APPLY(ERR_OK);
    DO(member_put, 2);
    EXPECT_APPLY(ERR_OK);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_id(id, 'M', 2);
    cr_assert_eq(query_member(v, id, &row), ERR_OK);
    cr_expect(row->has_signed_heartbeat && row->signed_heartbeat.len == 128 && row->has_login_key);
}

static void foreign_signed_heartbeat(void *op)
{
    ((Ringkeep__SignedHeartbeatPut *)op)->signed_heartbeat.data[0] ^= 1;
}
static void foreign_login_key(void *op)
{
    ((Ringkeep__LoginKeyPut *)op)->login_key.data[48] ^= 1;
}

Test(apply, heartbeats_and_login_keys_must_belong_to_a_member, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(signed_heartbeat_put, 4);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(login_key_put, 4);
    EXPECT_APPLY(ERR_NOTFOUND);
    f.sample.edit = foreign_signed_heartbeat;
    DO(signed_heartbeat_put, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    f.sample.edit = foreign_login_key;
    DO(login_key_put, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    DO(login_key_put, 1);
    EXPECT_APPLY(ERR_OK);
}

Test(apply, a_membership_list_needs_the_next_version_and_drops_removed_members, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(membership_put, 1, 7, 0, 0);
    EXPECT_APPLY(ERR_REFUSED);
    DO(membership_put, 3, 7, 0, 0);
    EXPECT_APPLY(ERR_REFUSED);
    DO(membership_put, 2, 15, 0, 4); /* member 4 joins */
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 2);
    cr_expect(member_known(&f, 4));
    DO(membership_put, 3, 15, 0, 5); /* the joiner, member 5, is not in the list */
    EXPECT_APPLY(ERR_REFUSED);
    DO(membership_put, 3, 13, 2, 0); /* removes member 2 */
    EXPECT_APPLY(ERR_OK);
    cr_expect(!member_known(&f, 2));
    cr_expect(member_known(&f, 1) && member_known(&f, 3) && member_known(&f, 4));
    DO(member_put, 2);
    EXPECT_APPLY(ERR_REFUSED);
    EXPECT_CONSISTENT();
}

static void another_cluster(void *op)
{
    ((Ringkeep__MembershipPut *)op)->membership.data[24 + 5] ^= 1;
}
static void another_tls_key(void *op)
{
    ((Ringkeep__MembershipPut *)op)->membership.data[56 + 80] ^= 1; /* the TLS key hash in row 0 */
}

Test(apply, a_foreign_membership_list_is_refused_and_a_new_tls_key_is_applied, .timeout = 60)
{
    F;
    uint8_t id[ID_SIZE], expected[32];
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    fixture_cluster(&f, 0);
    f.sample.edit = another_cluster;
    DO(membership_put, 2, 7, 0, 0);
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.edit = another_tls_key;
    DO(membership_put, 2, 7, 0, 0);
    EXPECT_APPLY(ERR_OK);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_id(id, 'M', 1);
    sample_member_spki(expected, 1);
    expected[0] ^= 1;
    cr_assert_eq(query_member(v, id, &row), ERR_OK);
    cr_expect_eq(memcmp(row->spki_hash.data, expected, 32), 0);
    EXPECT_CONSISTENT();
}

Test(apply, a_cluster_record_needs_the_next_version_and_no_older_epoch, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(cluster_record_put, 3, 0);
    EXPECT_APPLY(ERR_REFUSED);
    DO(cluster_record_put, 2, 5);
    EXPECT_APPLY(ERR_OK);
    DO(cluster_record_put, 3, 4); /* the epoch went back */
    EXPECT_APPLY(ERR_REFUSED);
    DO(cluster_record_put, 3, 5);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3);
    EXPECT_CONSISTENT();
}

/* -- invites ---------------------------------------------------------------------------- */

static void other_invite(void *op)
{
    ((Ringkeep__InvitePut *)op)->sealed.data[40 + 3] ^= 1;
}

Test(apply, invite_is_spent_once_and_not_after_its_expiry, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    DO(invite_put, 1, now + 100);
    EXPECT_APPLY(ERR_OK);
    DO(invite_put, 1, now + 100);
    EXPECT_APPLY(ERR_EXISTS);
    DO(invite_put, 2, now + 10);
    EXPECT_APPLY(ERR_OK);
    DO(invite_put, 3, now); /* expired already */
    EXPECT_APPLY(ERR_REFUSED);
    DO(invite_put, 3, now + LIMIT_INVITE_S + 301); /* exceeds the maximum lifetime */
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.edit = other_invite;
    DO(invite_put, 3, now + 100);
    EXPECT_APPLY(ERR_REFUSED);
    DO(invite_spend, 3);
    EXPECT_APPLY(ERR_TOKEN);
    DO(invite_spend, 1);
    EXPECT_APPLY(ERR_OK);
    DO(invite_spend, 1);
    EXPECT_APPLY(ERR_TOKEN);
    f.sample.stamp_s = now + 10;
    DO(invite_spend, 2);
    EXPECT_APPLY(ERR_TOKEN);
}

Test(apply, the_number_of_invites_is_limited_and_expired_ones_are_evicted, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    for (unsigned i = 0; i < LIMIT_INVITES; i++) {
        DO(invite_put, i, i == 7 ? now + 5 : now + 500);
        EXPECT_APPLY(ERR_OK);
    }
    DO(invite_put, 900, now + 500);
    EXPECT_APPLY(ERR_FULL);
    f.sample.stamp_s = now + 5;
    DO(invite_put, 900, now + 500);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_INVITES), LIMIT_INVITES);
    DO(invite_put, 901, now + 500);
    EXPECT_APPLY(ERR_FULL);
}

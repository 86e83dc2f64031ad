/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the libraft workarounds for configuration changes (B12), a sole voter (B22) and messages
 * that arrive during a write (B9, B24), using raft_workarounds_fixture.h. */
#include "tests/unit/raft-glue/raft_workarounds_fixture.h"

TestSuite(raft_workarounds_change, .timeout = 60);

/* Delivers entry 21 of term 2, a configuration that contains only this member. */
static void receive_change(void)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES };
    struct raft_append_entries *a = &m.append_entries;
    struct raft_configuration c;
    raft_configuration_init(&c);
    cr_assert_eq(raft_configuration_add(&c, ME, "one", RAFT_VOTER), 0);
    *a = (struct raft_append_entries){
        .term = 2, .prev_log_index = 20, .prev_log_term = 1, .leader_commit = 20, .n_entries = 1
    };
    a->entries = raft_calloc(1, sizeof(*a->entries));
    a->entries[0] = (struct raft_entry){ .term = 2, .type = RAFT_CHANGE };
    cr_assert_eq(raft_configuration_encode(&c, &a->entries[0].buf), 0);
    a->entries[0].batch = a->entries[0].buf.base;
    raft_configuration_close(&c);
    receive(&m, OTHER);
    complete_appends();
}

/* To undo a change, libraft decodes the previous configuration's entry, which is compacted here. */
Test(raft_workarounds_change, b12_a_change_is_undone_although_its_predecessor_was_compacted)
{
    start_cut(20, 15, 20);
    receive_entries(OTHER, 2, 20, 1, 0, 0, 20);
    receive_change();
    cr_assert_eq(s.raft.configuration.n, 1);
    cr_assert_eq(s.raft.configuration_uncommitted_index, 21);
    receive_entries(THIRD, 3, 20, 1, 2, 3, 20); /* a new leader overwrites the change */
    complete_appends();
    cr_expect_eq(s.raft.configuration.n, 3);
    cr_expect_eq(s.raft.configuration_uncommitted_index, 0);
    cr_expect_eq(raft_last_index(&s.raft), 22);
}

/* Otherwise libraft keeps treating the change as uncommitted, and as leader this member could never
 * make another change or snapshot (simulator seed 937). */
Test(raft_workarounds_change, b12_a_change_that_a_snapshot_covers_is_committed)
{
    start_cut(20, 15, 20);
    receive_entries(OTHER, 2, 20, 1, 0, 0, 20);
    receive_change();
    cr_assert_eq(s.raft.configuration_uncommitted_index, 21);
    s.admit = true;
    receive_snapshot(40, 2);
    complete_put(0);
    cr_assert_eq(raft_last_applied(&s.raft), 40);
    cr_expect_eq(s.raft.configuration_uncommitted_index, 0);
    cr_expect_eq(s.raft.configuration.n, 3);
}

/* B22: a sole voter */

Test(raft_workarounds_change, b22_a_restarted_sole_voter_starts_a_new_term)
{
    struct raft_configuration c;
    set_log(5, 8);
    raft_configuration_init(&c);
    cr_assert_eq(raft_configuration_add(&c, ME, "one", RAFT_VOTER), 0);
    cr_assert_eq(raft_configuration_add(&c, OTHER, "two", RAFT_STANDBY), 0);
    raft_free(s.entries[0].buf.base);
    cr_assert_eq(raft_configuration_encode(&c, &s.entries[0].buf), 0);
    raft_configuration_close(&c);
    prepare();
    cr_assert_eq(raft_start(&s.raft), 0);
    workarounds_started(&s.workarounds);
    cr_assert_eq(s.raft.state, RAFT_LEADER);
    cr_assert_eq(s.raft.current_term, 2, "it led term 1 before");
    cr_assert_eq(s.term, 2, "on disk, too");
    cr_assert_eq(s.votes, 1);
    tick(10);
    cr_assert_eq(s.raft.current_term, 2);
}

static void receive_commit_during_a_write(void)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 2, 2, 5);
    receive_entries(OTHER, 2, 7, 2, 0, 0, 7);
    cr_assert_eq(s.raft.commit_index, 5);
}

Test(raft_workarounds_change, b24_a_commit_that_arrives_during_the_write_counts_when_it_completes)
{
    receive_commit_during_a_write();
    complete_appends();
    cr_assert_eq(s.raft.commit_index, 7);
}

Test(raft_workarounds_change, the_heartbeat_of_a_lost_leader_is_not_repeated)
{
    receive_commit_during_a_write();
    workarounds_lost(&s.workarounds, OTHER);
    complete_appends();
    cr_assert_eq(s.raft.follower_state.current_leader.id, 0);
}

Test(raft_workarounds_change, b9_a_snapshot_reply_does_not_acknowledge_unwritten_entries)
{
    start(5);
    s.admit = true;
    receive_entries(OTHER, 2, 5, 1, 3, 1, 5);
    receive_snapshot(7, 2);
    cr_expect_null(s.put);
    cr_expect_eq(last_sent(RAFT_IO_APPEND_ENTRIES_RESULT)->append_entries_result.last_log_index, 5);
}

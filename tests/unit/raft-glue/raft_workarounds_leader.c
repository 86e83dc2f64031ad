/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the handling of a lost leader (raft-glue/workarounds/leader.c), using
 * raft_workarounds_fixture.h. */
#include "tests/unit/raft-glue/raft_workarounds_fixture.h"

TestSuite(raft_workarounds_leader, .timeout = 60);

/* Otherwise an election would wait for the slower of two timers, although both voters have seen the
 * leader's connections close. */
Test(raft_workarounds_leader, a_follower_grants_pre_votes_once_its_leader_disconnects)
{
    start(5);
    receive_entries(OTHER, 6, 5, 1, 0, 0, 5);
    workarounds_lost(&s.workarounds, THIRD); /* not the leader, so it has no effect */
    ask_for_vote(THIRD, 7, true, 6);
    cr_expect(!last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
    workarounds_lost(&s.workarounds, OTHER);
    ask_for_vote(THIRD, 7, true, 6);
    cr_expect(last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
}

Test(raft_workarounds_leader, the_first_voter_campaigns_one_heartbeat_after_leader_loss)
{
    start(5);
    receive_entries(OTHER, 6, 5, 1, 0, 0, 5);
    workarounds_lost(&s.workarounds, OTHER);
    tick(19);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    tick(1);
    cr_expect_eq(s.raft.state, RAFT_CANDIDATE);
}

Test(raft_workarounds_leader, a_message_from_the_lost_leader_cancels_the_early_election)
{
    start(5);
    receive_entries(OTHER, 6, 5, 1, 0, 0, 5);
    workarounds_lost(&s.workarounds, OTHER);
    receive_entries(OTHER, 6, 5, 1, 0, 0, 5);
    tick(99);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    ask_for_vote(THIRD, 7, true, 6);
    cr_expect(!last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
}

/* libraft would send the reply to server 0 with a NULL address, which raft_uv tries to copy. */
Test(raft_workarounds_leader, a_write_that_completes_without_a_leader_sends_no_reply)
{
    start(5);
    receive_entries(OTHER, 6, 5, 1, 2, 6, 5);
    const unsigned before = s.sent_count;
    workarounds_lost(&s.workarounds, OTHER);
    complete_appends();
    cr_expect_eq(s.sent_count, before);
    cr_expect_eq(s.raft.last_stored, 7);
}

/* The followers' earlier acknowledgements do not count (B1), and waiting for heartbeats is slow. */
Test(raft_workarounds_leader, a_new_leader_probes_again_once_its_barrier_is_stored)
{
    start(5);
    become_leader();
    receive_ack(OTHER, 5);
    const unsigned before = s.sent_count;
    complete_appends();
    cr_expect_eq(count_sent(RAFT_IO_APPEND_ENTRIES, before), 2u);
    const unsigned asked = s.sent_count;
    receive_ack(OTHER, 6);
    cr_expect(s.workarounds.leader_ready);
    complete_sends(asked);
}

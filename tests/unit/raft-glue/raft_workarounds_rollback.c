/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the libraft workarounds for members whose disk was rolled back, using
 * raft_workarounds_fixture.h (docs/internals/replication.md 12). */
#include "tests/unit/raft-glue/raft_workarounds_fixture.h"

TestSuite(raft_workarounds_rollback, .timeout = 60);

static unsigned kept;

static void keep_rollback(void *arg)
{
    (void)arg;
    kept++;
}

/* Starts the member with entries up to `last` of term 1. `kept` counts rollback table saves. */
static void start_kept(raft_index last)
{
    s.workarounds.keep_rollback = keep_rollback;
    s.workarounds.run = 77;
    start(last);
}

static struct rollback_claim had(raft_term term, raft_id vote, raft_term last_term, raft_index last)
{
    return (struct rollback_claim){ 5, term, vote, { last_term, last }, { 0, 0 } };
}

static void report(const struct rollback_claim *highest)
{
    (void)workarounds_reported(&s.workarounds, highest, OTHER);
}

/* Delivers a vote request from a candidate whose log ends at index 100 of `last_term`. */
static void request_vote_after(raft_id from, raft_term term, raft_term last_term)
{
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE };
    m.request_vote = (struct raft_request_vote){ .term = term,
                                                 .candidate_id = from,
                                                 .last_log_index = 100,
                                                 .last_log_term = last_term,
                                                 .disrupt_leader = true };
    receive(&m, from);
}

static void request_vote(raft_id from, raft_term term)
{
    request_vote_after(from, term, 1);
}

static void mark_rolled_back(raft_id id)
{
    struct rollback_row *row = rollback_row(&s.workarounds.rollback, id);
    const struct rollback_claim before = had(4, 0, 1, 9), after = { 6, 4, 0, { 1, 2 }, { 0, 0 } };
    (void)rollback_process_claim(&s.workarounds.rollback, row, &before, 1);
    cr_assert_eq(rollback_process_claim(&s.workarounds.rollback, row, &after, 1),
                 ROLLBACK_DETECTED);
}

Test(raft_workarounds_rollback, a_member_reports_only_entries_that_are_on_disk)
{
    struct rollback_claim c;
    start_kept(5);
    workarounds_claim(&s.workarounds, &c);
    cr_expect_eq(c.run, 77);
    cr_expect_eq(c.stored.term, 1);
    cr_expect_eq(c.stored.index, 5);
    receive_entries(OTHER, 2, 5, 1, 3, 2, 0);
    workarounds_claim(&s.workarounds, &c);
    cr_expect_eq(c.stored.index, 5, "the write is in flight");
    complete_appends();
    workarounds_claim(&s.workarounds, &c);
    cr_expect_eq(c.stored.term, 2);
    cr_expect_eq(c.stored.index, 8);
    s.admit = true;
    receive_snapshot(50, 2);
    workarounds_claim(&s.workarounds, &c);
    cr_expect_eq(c.stored.index, 8, "an install is under way");
    complete_put(0);
    workarounds_claim(&s.workarounds, &c);
    cr_expect_eq(c.stored.index, 50);
}

Test(raft_workarounds_rollback, c12_a_rolled_back_member_votes_only_after_catching_up)
{
    const struct rollback_claim highest = had(1, 0, 1, 8);
    start_kept(5);
    report(&highest);
    cr_expect_eq(kept, 1, "written before anything else");
    request_vote(OTHER, 7);
    cr_expect_eq(s.votes, 0);
    cr_expect_eq(s.raft.current_term, 7);
    cr_expect_eq(last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted, false);
    receive_entries(OTHER, 7, 5, 1, 3, 7, 0); /* catches up to index 8 */
    request_vote(THIRD, 8);
    cr_expect_eq(s.votes, 0, "they are not on disk yet");
    complete_appends();
    request_vote(THIRD, 9);
    cr_expect_eq(s.votes, 0, "the candidate's log is older now");
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE };
    m.request_vote = (struct raft_request_vote){ .term = 9,
                                                 .candidate_id = THIRD,
                                                 .last_log_index = 8,
                                                 .last_log_term = 7,
                                                 .disrupt_leader = true };
    receive(&m, THIRD);
    cr_expect_eq(s.votes, 1);
    cr_expect_eq(s.workarounds.fired[WORKAROUND_BACK_VOTE], 2);
}

Test(raft_workarounds_rollback, c12_a_forgotten_vote_is_not_given_again_in_its_term)
{
    const struct rollback_claim highest = had(6, THIRD, 1, 5);
    start_kept(5);
    report(&highest);
    cr_expect_eq(s.raft.current_term, 6, "raised to the term it was in");
    cr_expect_eq(s.term, 6, "on disk");
    request_vote(OTHER, 6);
    cr_expect_eq(s.votes, 0);
    request_vote(OTHER, 7);
    cr_expect_eq(s.votes, 1);
}

/* Its forgotten vote in term 6 was a promise not to help older leaders commit. */
Test(raft_workarounds_rollback, c12_a_rolled_back_member_refuses_entries_of_older_terms)
{
    const struct rollback_claim highest = had(6, THIRD, 1, 5);
    start_kept(5);
    receive_entries(OTHER, 5, 5, 1, 0, 0, 0);
    report(&highest);
    receive_entries(OTHER, 5, 5, 1, 2, 5, 0);
    cr_expect_eq(s.append_count, 0);
    cr_expect_eq(raft_last_index(&s.raft), 5);
    const struct raft_message *m = last_sent(RAFT_IO_APPEND_ENTRIES_RESULT);
    cr_expect_eq(m->append_entries_result.term, 6);
    cr_expect_neq(m->append_entries_result.rejected, 0);
}

Test(raft_workarounds_rollback, c12_a_candidate_or_leader_steps_down_to_its_forgotten_term)
{
    struct rollback_claim highest = had(9, THIRD, 1, 5);
    start_kept(5);
    tick(250);
    cr_assert_eq(s.raft.state, RAFT_CANDIDATE);
    report(&highest);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    cr_expect_eq(s.raft.current_term, 9);
    become_leader();
    highest.term = 20;
    report(&highest);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    cr_expect_eq(s.raft.current_term, 20);
    cr_expect_eq(s.votes, 1, "only the one for itself");
}

Test(raft_workarounds_rollback, c12_a_rolled_back_member_campaigns_only_after_catching_up)
{
    const struct rollback_claim highest = had(1, 0, 1, 8);
    start_kept(5);
    report(&highest);
    tick(5000);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    struct raft_message m = { .type = RAFT_IO_TIMEOUT_NOW };
    m.timeout_now = (struct raft_timeout_now){ 1, 5, 1 };
    receive(&m, OTHER);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    receive_entries(OTHER, 2, 5, 1, 3, 2, 0);
    complete_appends();
    tick(5000);
    cr_expect_eq(s.raft.state, RAFT_CANDIDATE);
}

Test(raft_workarounds_rollback, c12_a_candidate_that_learns_of_its_rollback_ignores_votes)
{
    const struct rollback_claim highest = had(1, 0, 1, 8);
    start_kept(5);
    tick(250);
    cr_assert_eq(s.raft.state, RAFT_CANDIDATE);
    report(&highest);
    receive_vote(OTHER, true);
    receive_vote(OTHER, false);
    cr_expect_neq(s.raft.state, RAFT_LEADER);
    cr_expect_eq(s.votes, 0);
}

Test(raft_workarounds_rollback, c12_a_rolled_back_peer_is_neither_asked_to_vote_nor_counted)
{
    start_kept(9);
    mark_rolled_back(OTHER);
    tick(250);
    cr_assert_eq(s.raft.state, RAFT_CANDIDATE);
    for (unsigned i = 0; i < s.sent_count; i++) {
        cr_expect_neq(s.sent[i].m.server_id, OTHER);
    }
    cr_expect_eq(count_sent(RAFT_IO_REQUEST_VOTE, 0), 1);
    receive_vote(OTHER, true);
    cr_expect_eq(s.votes, 0, "still before the election proper");
    receive_vote(THIRD, true); /* the other two members are a majority */
    receive_vote(OTHER, false);
    cr_expect_eq(s.raft.state, RAFT_CANDIDATE);
    receive_vote(THIRD, false);
    cr_expect_eq(s.raft.state, RAFT_LEADER);
}

Test(raft_workarounds_rollback, c12_a_rolled_back_candidate_gets_no_vote)
{
    start_kept(5);
    mark_rolled_back(OTHER);
    request_vote(OTHER, 7);
    cr_expect_eq(s.votes, 0);
    request_vote(THIRD, 7);
    cr_expect_eq(s.votes, 1);
}

/* Otherwise entries that a follower acknowledged and then lost would count toward a majority. */
Test(raft_workarounds_rollback, c12_a_leader_forgets_acks_for_entries_that_a_follower_lost)
{
    start_kept(5);
    become_leader();
    complete_appends();
    receive_ack(OTHER, 6);
    cr_assert_eq(s.raft.commit_index, 6);
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT };
    m.append_entries_result.term = s.raft.current_term;
    m.append_entries_result.rejected = 6;
    m.append_entries_result.last_log_index = 3;
    receive(&m, OTHER);
    for (unsigned i = 0; i < 3; i++) {
        if (s.raft.configuration.servers[i].id == OTHER) {
            cr_expect_leq(s.raft.leader_state.progress[i].match_index, 3);
            cr_expect_leq(s.raft.leader_state.progress[i].next_index, 4);
        }
    }
    cr_expect_eq(s.raft.commit_index, 6, "what is committed stays so");
    receive_ack(OTHER, 6);
    for (unsigned i = 0; i < 3; i++) {
        if (s.raft.configuration.servers[i].id == OTHER) {
            cr_expect_eq(s.raft.leader_state.progress[i].match_index, 6);
        }
    }
}

Test(raft_workarounds_rollback, acknowledgements_and_votes_are_remembered)
{
    start_kept(5);
    become_leader();
    complete_appends();
    receive_ack(OTHER, 6);
    const struct rollback_row *other = rollback_find(&s.workarounds.rollback, OTHER);
    cr_assert_not_null(other);
    cr_expect_eq(other->highest.term, s.raft.current_term);
    cr_expect_eq(other->highest.vote, ME);
    cr_expect_eq(other->highest.stored.term, s.raft.current_term);
    cr_expect_eq(other->highest.stored.index, 6);
    cr_expect_null(rollback_find(&s.workarounds.rollback, THIRD));
}

Test(raft_workarounds_rollback, c12_a_member_detects_its_own_rollback_from_its_saved_table)
{
    struct rollback_row *self = rollback_row(&s.workarounds.rollback, ME);
    self->highest = had(1, 0, 1, 9); /* it once had 9 entries, but starts with 5 */
    start_kept(5);
    cr_expect(self->quarantined);
    cr_expect_eq(kept, 1);
    request_vote(OTHER, 7);
    cr_expect_eq(s.votes, 0);
}

Test(raft_workarounds_rollback, c12_a_truncation_is_recorded_and_is_not_taken_for_a_rollback)
{
    struct rollback_claim c;
    start_kept(9);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0); /* conflicts with entry 6 */
    cr_expect_eq(kept, 1);
    workarounds_claim(&s.workarounds, &c);
    cr_expect_eq(c.truncation.term, 2);
    cr_expect_eq(c.truncation.index, 6);
    cr_expect_eq(c.stored.index, 5);
    const struct rollback_claim highest = had(2, 0, 1, 9);
    report(&highest);
    cr_expect(!rollback_find(&s.workarounds.rollback, ME)->quarantined, "nothing is lost");
}

/* A sole voter leads its first term without voting, so assuming a vote would make its restart look
 * like a rollback. */
Test(raft_workarounds_rollback, a_leader_is_not_assumed_to_have_voted_for_itself)
{
    start_kept(5);
    receive_entries(OTHER, 2, 5, 1, 0, 0, 5);
    const struct rollback_row *other = rollback_find(&s.workarounds.rollback, OTHER);
    cr_assert_not_null(other);
    cr_expect_eq(other->highest.term, 2);
    cr_expect_eq(other->highest.vote, 0);
}

/* -- a member that lost its log or vote -- */

Test(raft_workarounds_rollback, c27_a_member_that_lost_its_log_ignores_all_until_it_is_confirmed)
{
    start_kept(5);
    workarounds_rejoin(&s.workarounds);
    receive_entries(OTHER, 4, 5, 1, 2, 4, 0);
    request_vote(THIRD, 5);
    tick(5000);
    cr_expect_eq(s.sent_count, 0);
    cr_expect_eq(s.append_count, 0);
    cr_assert_eq(s.workarounds.leader_heard, OTHER);
    cr_assert(workarounds_confirm(&s.workarounds, 4, 5));
    cr_expect_eq(s.term, 5, "it may have voted in the term after the confirmed one");
    receive_entries(OTHER, 4, 5, 1, 2, 4, 0);
    cr_expect_eq(s.append_count, 0, "the confirmed leader is deposed");
}

Test(raft_workarounds_rollback, c27_it_votes_only_after_storing_an_entry_of_a_later_leader)
{
    start_kept(5);
    workarounds_rejoin(&s.workarounds);
    cr_assert(workarounds_confirm(&s.workarounds, 4, 5));
    receive_entries(OTHER, 6, 5, 1, 2, 4, 0); /* the new leader sends entries of term 4 */
    complete_appends();
    request_vote_after(THIRD, 7, 6);
    cr_expect_eq(s.votes, 0);
    receive_entries(OTHER, 8, 7, 4, 1, 6, 0);
    complete_appends();
    request_vote_after(THIRD, 9, 6);
    cr_expect_eq(s.votes, 1);
}

Test(raft_workarounds_rollback, a_leader_that_a_quarantined_member_deposes_campaigns_at_once)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT };
    start_kept(5);
    become_leader();
    complete_appends();
    mark_rolled_back(THIRD);
    m.append_entries_result.term = 9;
    m.append_entries_result.rejected = 6;
    receive(&m, THIRD);
    cr_assert_eq(s.raft.state, RAFT_FOLLOWER);
    tick(1);
    cr_expect_eq(s.raft.state, RAFT_CANDIDATE);
}

Test(raft_workarounds_rollback, b25_a_pre_vote_is_granted_only_in_the_term_before_it)
{
    start_kept(5);
    ask_for_vote(OTHER, 7, true, 5);
    cr_expect(last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
    cr_expect_eq(s.term, 6);
}

Test(raft_workarounds_rollback, b25_a_failed_election_is_followed_by_a_new_pre_vote)
{
    struct raft_message old = { .type = RAFT_IO_REQUEST_VOTE_RESULT };
    start_kept(5);
    tick(250);
    receive_vote(OTHER, true);
    const raft_term term = s.raft.current_term;
    tick_through(2000);
    cr_expect_eq(s.raft.current_term, term);
    old.request_vote_result.term = term;
    old.request_vote_result.vote_granted = true;
    old.request_vote_result.pre_vote = raft_tribool_true;
    receive(&old, THIRD);
    cr_expect_eq(s.raft.current_term, term, "a pre-vote for the failed election does not count");
    receive_vote(THIRD, true);
    cr_expect_eq(s.raft.current_term, term + 1);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests each libraft workaround in isolation, using the scripted environment of
 * raft_workarounds_fixture.h. Test names include the fault's id
 * (raft-glue/workarounds/workarounds.def). */
#include "raft-glue/limits.h"
#include "tests/unit/raft-glue/raft_workarounds_fixture.h"

TestSuite(raft_workarounds, .timeout = 60);

Test(raft_workarounds, b1_no_ack_counts_before_a_new_leader_has_stored_its_barrier)
{
    start(5);
    become_leader();
    cr_assert_eq(raft_last_index(&s.raft), 6, "the barrier is there at once");
    cr_assert_not(s.workarounds.leader_ready);
    receive_ack(OTHER, 5);
    receive_ack(THIRD, 5);
    cr_assert_eq(s.raft.commit_index, 1, "old entries must not be committed by counting");
    for (unsigned i = 0; i < 3; i++) {
        if (s.raft.configuration.servers[i].id != ME) {
            cr_assert(s.raft.leader_state.progress[i].recent_recv, "contact is not hidden");
        }
    }
    complete_appends();
    cr_assert_eq(s.raft.commit_index, 1);
    receive_ack(OTHER, 6);
    cr_assert_eq(s.raft.commit_index, 6);
    cr_assert(s.workarounds.leader_ready);
}

Test(raft_workarounds, b1_a_reelected_leader_waits_for_a_new_barrier)
{
    start(5);
    become_leader();
    complete_appends();
    receive_ack(OTHER, 6);
    cr_assert(s.workarounds.leader_ready);
    receive_entries(OTHER, s.raft.current_term + 1, 6, s.raft.current_term, 0, 0, 6);
    cr_assert_eq(s.raft.state, RAFT_FOLLOWER);
    cr_assert_not(s.workarounds.leader_ready);
    become_leader();
    cr_assert_eq(raft_last_index(&s.raft), 7);
    cr_assert_not(s.workarounds.leader_ready);
}

Test(raft_workarounds, b2_a_heartbeat_reply_does_not_acknowledge_a_stale_tail)
{
    start(8); /* 6..8 may be a tail that the new leader does not have */
    receive_entries(OTHER, 2, 5, 1, 0, 0, 0);
    const struct raft_message *m = last_sent(RAFT_IO_APPEND_ENTRIES_RESULT);
    cr_assert_eq(m->append_entries_result.rejected, 0);
    cr_assert_eq(m->append_entries_result.last_log_index, 5);
}

Test(raft_workarounds, b2_each_completed_write_acknowledges_only_its_own_entries)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 2, 2, 0);
    receive_entries(OTHER, 2, 7, 2, 3, 2, 0);
    cr_assert_eq(s.append_count, 2);
    complete_appends();
    unsigned seen = 0;
    for (unsigned i = 0; i < s.sent_count; i++) {
        if (s.sent[i].m.type == RAFT_IO_APPEND_ENTRIES_RESULT) {
            const raft_index expected = seen++ == 0 ? 7 : 10;
            cr_assert_eq(s.sent[i].m.append_entries_result.last_log_index, expected);
        }
    }
    cr_assert_eq(seen, 2);
}

Test(raft_workarounds, b2_a_rejection_still_reports_the_last_log_index)
{
    start(5);
    receive_entries(OTHER, 2, 9, 1, 0, 0, 0);
    const struct raft_message *m = last_sent(RAFT_IO_APPEND_ENTRIES_RESULT);
    cr_assert_eq(m->append_entries_result.rejected, 9);
    cr_assert_eq(m->append_entries_result.last_log_index, 5);
}

Test(raft_workarounds, b3_a_write_of_an_old_term_is_not_acknowledged_to_a_new_leader)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 2, 2, 0);
    receive_entries(THIRD, 3, 5, 1, 0, 0, 0); /* a new leader, before the write completes */
    const unsigned before = s.sent_count;
    complete_appends();
    cr_assert_eq(count_sent(RAFT_IO_APPEND_ENTRIES_RESULT, before), 0);
}

/* -- B4: votes
 * ---------------------------------------------------------------------------------------- */

static void request_vote(raft_id from, raft_id candidate, raft_term term)
{
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE };
    m.request_vote = (struct raft_request_vote){ .term = term,
                                                 .candidate_id = candidate,
                                                 .last_log_index = 100,
                                                 .last_log_term = 1,
                                                 .disrupt_leader = true };
    receive(&m, from);
}

Test(raft_workarounds, b4_a_member_votes_for_only_one_candidate_per_term)
{
    start(5);
    request_vote(OTHER, OTHER, 7);
    cr_assert_eq(s.raft.voted_for, OTHER);
    const unsigned before = s.sent_count;
    request_vote(THIRD, THIRD, 7);
    cr_assert_eq(s.raft.voted_for, OTHER);
    cr_assert_eq(s.sent_count, before);
    request_vote(OTHER, OTHER, 7); /* the same candidate gets an answer again */
    cr_assert_eq(s.sent_count, before + 1);
    request_vote(THIRD, THIRD, 8);
    cr_assert_eq(s.raft.voted_for, THIRD);
}

Test(raft_workarounds, a_candidate_is_ignored_if_its_id_does_not_match_its_connection)
{
    start(5);
    request_vote(OTHER, THIRD, 7);
    cr_assert_eq(s.votes, 0);
    cr_assert_eq(s.sent_count, 0);
}

Test(raft_workarounds, b4_a_second_vote_on_disk_is_fatal)
{
    start(5);
    request_vote(OTHER, OTHER, 7);
    EXPECT_FATAL((void)s.workarounds.io.set_vote(&s.workarounds.io, THIRD), "second vote");
}

/* B6, B5, B19: loading the log */

Test(raft_workarounds, b6_a_renumbered_command_is_found_at_load)
{
    set_log(6, 8);
    payload_set_index(s.entries[4].buf.base, 4);
    prepare();
    cr_assert_eq(raft_start(&s.raft), RAFT_CORRUPT);
    cr_assert_not_null(strstr(s.workarounds.text, "entry 5"), "%s", s.workarounds.text);
}

Test(raft_workarounds, b19_a_renumbered_barrier_is_found_at_load)
{
    set_log(6, 8);
    raft_free(s.entries[3].buf.base);
    s.entries[3].type = RAFT_BARRIER;
    s.entries[3].buf = (struct raft_buffer){ raft_calloc(1, 8), 8 };
    prepare();
    cr_assert_eq(raft_start(&s.raft), RAFT_CORRUPT);
    cr_assert_not_null(strstr(s.workarounds.text, "entry 4"), "%s", s.workarounds.text);
}

Test(raft_workarounds, b5_a_log_that_ends_below_the_store_is_refused)
{
    set_log(6, 8);
    prepare();
    s.workarounds.store_index = 7;
    cr_assert_eq(raft_start(&s.raft), RAFT_CORRUPT);
    cr_assert_not_null(strstr(s.workarounds.text, "lost entries"), "%s", s.workarounds.text);
    set_log(6, 8);
    s.workarounds.store_index = 6;
    cr_assert_eq(raft_start(&s.raft), 0);
}

Test(raft_workarounds, b19_barriers_and_configurations_leak_no_uninitialized_memory)
{
    static struct raft_change change;
    raft_junk_use();
    start(5);
    become_leader();
    cr_assert_eq(get_u64(s.barrier), 6);
    complete_appends();
    receive_ack(OTHER, 6);
    cr_assert_eq(raft_add(&s.raft, &change, 9, "nine9", NULL), 0);
    /* The encoding is a u8 version and a u64 count, then per server a u64 id, a NUL-terminated
     * address and a u8 role. */
    const size_t used = 1 + 8 + 4 * (8 + 1 + 1) + 3 + 3 + 5 + 5;
    cr_assert_gt(s.change.len, used);
    const uint8_t *data = s.change.base;
    cr_assert_eq(data[used - 1], RAFT_SPARE);
    cr_assert(bytes_all_zero(bytes_of(data + used, s.change.len - used)));
}

/* B7: fatal disk errors */

Test(raft_workarounds, b7_a_failed_write_is_fatal)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0);
    EXPECT_FATAL(s.appends[0].cb(s.appends[0].req, RAFT_IOERR), "write to the log failed");
}

/* A failed truncation leaves the stale tail on disk, and libraft is not told. */
Test(raft_workarounds, b7_a_truncation_that_failed_is_fatal_with_the_next_write)
{
    start(8);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0); /* truncates entries 6 to 8 */
    complete_appends();
    cr_expect_eq(s.cut, 6);
    cr_expect(!s.workarounds.truncating);
    receive_entries(THIRD, 3, 5, 1, 2, 3, 0);
    s.stale_tail = true;
    EXPECT_FATAL(complete_appends(), "could not be truncated");
}

/* The followers answer every heartbeat, so the leader steps down only if it stops sending. */
Test(raft_workarounds, a_leader_whose_disk_is_slow_stops_sending_and_steps_down)
{
    start(5);
    become_leader(); /* the write of its barrier stays pending */
    unsigned answered = 0;
    for (unsigned ms = 0; ms < LIMIT_DISK_LATE_MS + 500; ms += 20) {
        tick(20);
        complete_sends(0);
        for (; s.raft.state == RAFT_LEADER && answered < s.sent_count; answered++) {
            if (s.sent[answered].m.type == RAFT_IO_APPEND_ENTRIES) {
                receive_ack(s.sent[answered].m.server_id, 5);
            }
        }
        cr_assert(ms > LIMIT_DISK_LATE_MS - 100 || s.raft.state == RAFT_LEADER);
    }
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER, "and no candidate: its own tail is in flight");
    complete_appends();
    tick(500);
    cr_expect_eq(s.raft.state, RAFT_CANDIDATE);
}

Test(raft_workarounds, a_late_disk_does_not_block_the_loop_on_term_or_vote_writes)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0);
    tick_through(LIMIT_DISK_LATE_MS + 1);
    receive_entries(THIRD, 3, 5, 1, 1, 3, 0);
    receive_snapshot(50, 3);
    request_vote(THIRD, THIRD, 4);
    cr_expect_eq(s.term, 2, "a write of the term would not come back");
    cr_expect_eq(s.votes, 0);
    receive_entries(OTHER, 2, 6, 2, 1, 2, 0);
    cr_expect_eq(s.append_count, 2, "its own leader is heard");
    complete_appends();
    receive_entries(THIRD, 3, 5, 1, 1, 3, 0);
    cr_expect_eq(s.term, 3);
}

Test(raft_workarounds, a_stalled_disk_is_fatal_after_its_limit)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0);
    tick_through(LIMIT_DISK_STALL_MS);
    EXPECT_FATAL(tick(1), "disk is not responding");
}

/* After SIGSTOP or a container pause, the first tick arrives before the write completions. */
Test(raft_workarounds, a_process_pause_is_not_mistaken_for_a_disk_stall)
{
    start(5);
    s.admit = true;
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0);
    tick(100);
    tick(20 * LIMIT_DISK_STALL_MS);
    complete_appends();
    receive_snapshot(50, 2);
    cr_assert_not_null(s.put);
    tick(20 * LIMIT_DISK_STALL_MS);
    complete_put(0);
}

Test(raft_workarounds, a_snapshot_that_is_never_written_is_fatal_after_the_stall_limit)
{
    start(5);
    s.admit = true;
    receive_snapshot(50, 2);
    cr_assert_not_null(s.put);
    tick_through(LIMIT_DISK_STALL_MS);
    EXPECT_FATAL(tick(1), "disk is not responding");
}

Test(raft_workarounds, an_engine_that_becomes_unavailable_is_fatal)
{
    start(5);
    s.raft.state = RAFT_UNAVAILABLE;
    EXPECT_FATAL(tick(1), "became unavailable");
}

/* B8, B11: no election with unwritten entries */

Test(raft_workarounds, b11_no_election_while_a_write_is_in_flight)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0);
    tick(500);
    tick(500);
    cr_assert_eq(s.raft.state, RAFT_FOLLOWER);
    complete_appends();
    tick(500);
    cr_assert_eq(s.raft.state, RAFT_CANDIDATE);
}

Test(raft_workarounds, b8_no_timeout_now_while_a_write_is_in_flight)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0);
    struct raft_message m = { .type = RAFT_IO_TIMEOUT_NOW };
    m.timeout_now = (struct raft_timeout_now){ 2, 6, 2 };
    receive(&m, OTHER);
    cr_assert_eq(s.raft.state, RAFT_FOLLOWER);
    complete_appends();
    receive(&m, OTHER);
    cr_assert_eq(s.raft.state, RAFT_CANDIDATE);
}

/* -- B15: messages and queues
 * ---------------------------------------------------------------------------------- */

Test(raft_workarounds, b15_a_probed_follower_gets_one_message_of_limited_size)
{
    start(2000);
    become_leader();
    complete_appends();
    complete_sends(0);
    s.now_ms += 50;
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT };
    m.append_entries_result.term = s.raft.current_term;
    m.append_entries_result.rejected = 2000;
    m.append_entries_result.last_log_index = 1;
    const unsigned before = s.sent_count;
    receive(&m, OTHER);
    cr_assert_eq(s.sent_count, before + 1);
    const struct raft_append_entries *a = &s.sent[before].m.append_entries;
    cr_assert_eq(a->n_entries, LIMIT_RAFT_MESSAGE_ENTRIES);
    cr_assert_leq(a->leader_commit, a->prev_log_index + a->n_entries);
}

/* Acknowledges entries up to `last`, so that the leader pipelines the rest. Returns the position of
 * the first new message in s.sent. */
static unsigned pipeline(raft_index last)
{
    complete_sends(0);
    const unsigned before = s.sent_count;
    receive_ack(OTHER, last);
    return before;
}

static void make_pipeline(raft_index last)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT };
    complete_appends();
    complete_sends(0);
    s.now_ms += 50;
    m.append_entries_result.term = s.raft.current_term;
    m.append_entries_result.rejected = last;
    m.append_entries_result.last_log_index = 1;
    receive(&m, OTHER);
}

Test(raft_workarounds, b15_a_long_tail_is_split_and_each_part_caps_its_commit_index)
{
    start(2000);
    become_leader();
    make_pipeline(2000);
    s.raft.commit_index = 2000; /* far beyond the end of the first parts */
    const unsigned from = pipeline(257);
    raft_index next = 257;
    unsigned parts = 0;
    for (unsigned i = from; i < s.sent_count; i++) {
        const struct raft_append_entries *a = &s.sent[i].m.append_entries;
        cr_assert_eq(s.sent[i].m.type, RAFT_IO_APPEND_ENTRIES);
        cr_assert_eq(a->prev_log_index, next);
        cr_assert_leq(a->n_entries, LIMIT_RAFT_MESSAGE_ENTRIES);
        cr_assert_leq(a->leader_commit, a->prev_log_index + a->n_entries);
        next += a->n_entries;
        parts++;
    }
    cr_assert_eq(next, 2001, "all of it, the barrier too");
    cr_assert_eq(parts, 7);
    complete_sends(from);
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        cr_assert_eq(s.workarounds.peers[i].flights, 0);
        cr_assert_eq(s.workarounds.peers[i].bytes, 0);
    }
}

Test(raft_workarounds, b15_append_entries_messages_are_limited_in_bytes)
{
    start_with(60, 200000);
    become_leader();
    make_pipeline(60);
    const unsigned from = pipeline(6);
    for (unsigned i = from; i < s.sent_count; i++) {
        size_t bytes = 0;
        const struct raft_append_entries *a = &s.sent[i].m.append_entries;
        for (unsigned k = 0; k < a->n_entries && i + 1 < s.sent_count; k++) {
            bytes += a->entries[k].buf.len;
        }
        cr_assert_leq(bytes, LIMIT_PROPOSAL_BATCH_SIZE);
    }
    cr_assert_gt(s.sent_count - from, 8);
}

Test(raft_workarounds, b15_nothing_more_is_queued_for_a_follower_whose_sends_stall)
{
    start_with(200, 200000); /* 40 MB */
    become_leader();
    make_pipeline(200);
    (void)pipeline(6); /* from here on no send completes */
    const unsigned before = s.sent_count;
    for (unsigned i = 0; i < 20; i++) {
        tick(30);
        receive_ack(OTHER, 6);
    }
    cr_assert_gt(count_sent(RAFT_IO_APPEND_ENTRIES, before), 0, "the third still gets some");
    for (unsigned i = before; i < s.sent_count; i++) {
        cr_assert_neq(s.sent[i].m.server_id, OTHER);
    }
    cr_assert_eq(s.raft.state, RAFT_LEADER);
}

static size_t bytes_sent(raft_id to, unsigned from)
{
    size_t bytes = 0;
    for (unsigned i = from; i < s.sent_count; i++) {
        bytes += s.sent[i].m.server_id == to ? s.sent[i].bytes : 0;
    }
    return bytes;
}

/* The queue limit must be checked for each part, because one tail can be the entire log. */
Test(raft_workarounds, b15_a_long_tail_obeys_the_send_queue_limit_and_resumes_later)
{
    enum { MAX_QUEUED = LIMIT_PEER_SEND_QUEUE + LIMIT_PROPOSAL_BATCH_SIZE };
    start_with(200, 200000); /* 40 MB */
    become_leader();
    make_pipeline(200);
    unsigned from = pipeline(6);
    cr_expect_leq(bytes_sent(OTHER, from), MAX_QUEUED);
    raft_index last = 0;
    for (unsigned rounds = 0; last < 201 && rounds < 20; rounds++) {
        const struct raft_append_entries *a = &last_sent(RAFT_IO_APPEND_ENTRIES)->append_entries;
        last = a->prev_log_index + a->n_entries;
        complete_sends(0);
        from = s.sent_count;
        receive_ack(OTHER, last);
        cr_expect_leq(bytes_sent(OTHER, from), MAX_QUEUED);
    }
    cr_expect_eq(last, 201);
}

/* C21, C25, B18: receiving entries */

Test(raft_workarounds, c21_an_overloaded_follower_answers_but_appends_no_entries)
{
    start(5);
    s.overloaded = true;
    receive_entries(OTHER, 2, 5, 1, 3, 2, 8);
    cr_assert_eq(s.append_count, 0);
    cr_assert_eq(raft_last_index(&s.raft), 5);
    cr_assert_eq(s.raft.commit_index, 5);
    const struct raft_message *m = last_sent(RAFT_IO_APPEND_ENTRIES_RESULT);
    cr_assert_eq(m->append_entries_result.rejected, 0);
    cr_assert_eq(m->append_entries_result.last_log_index, 5);
    s.overloaded = false;
    receive_entries(OTHER, 2, 5, 1, 3, 2, 8);
    cr_assert_eq(s.append_count, 1);
    complete_appends();
    cr_assert_eq(s.raft.commit_index, 8);
}

Test(raft_workarounds, c25_a_heartbeat_commits_no_stale_tail)
{
    start(8);
    receive_entries(OTHER, 2, 5, 1, 0, 0, 8); /* the sender did not cap the commit index */
    cr_assert_eq(s.raft.commit_index, 5);
    cr_assert_eq(s.applied, 4);
}

Test(raft_workarounds, entries_with_another_index_are_not_appended)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES };
    start(5);
    struct raft_entry *e = raft_calloc(1, sizeof(*e));
    *e = make_command(2, 7, 8); /* claims index 7, but is sent as entry 6 */
    e->batch = e->buf.base;
    m.append_entries = (struct raft_append_entries){
        .term = 2, .prev_log_index = 5, .prev_log_term = 1, .entries = e, .n_entries = 1
    };
    receive(&m, OTHER);
    cr_assert_eq(s.append_count, 0);
    cr_assert_eq(raft_last_index(&s.raft), 5);
}

Test(raft_workarounds, b18_an_entry_still_held_by_a_write_is_not_appended_again)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 1, 2, 0); /* entry 6 of term 2 is being written */
    receive_entries(THIRD, 3, 5, 1, 1, 3, 0); /* entry 6 of term 3 replaces it */
    receive_entries(OTHER, 4, 5, 1, 1, 2, 0); /* entry 6 of term 2 arrives again */
    cr_assert_eq(s.append_count, 2);
    complete_appends();
    receive_entries(OTHER, 4, 5, 1, 1, 2, 0);
    cr_assert_eq(s.append_count, 3);
    complete_appends();
    cr_assert_eq(raft_last_index(&s.raft), 6);
    cr_assert_eq(workarounds_entry(&s.raft, 6)->term, 2);
}

/* -- snapshots ------------------------------------------------------------------------------ */

Test(raft_workarounds, b9_a_snapshot_is_installed_only_once_the_store_has_reached_it)
{
    start(5);
    receive_snapshot(50, 2);
    cr_expect_eq(s.offers, 1);
    cr_expect_null(s.put);
    cr_expect_eq(raft_last_index(&s.raft), 5); /* libraft still has its log */
    cr_expect_eq(s.sent_count, 0);
    s.admit = true;
    receive_snapshot(50, 2);
    cr_assert_not_null(s.put);
    complete_put(0);
    cr_expect_eq(s.restored, 1);
    cr_expect_eq(raft_last_applied(&s.raft), 50);
    cr_expect_eq(last_sent(RAFT_IO_APPEND_ENTRIES_RESULT)->append_entries_result.last_log_index,
                 50);
    receive_entries(OTHER, 2, 50, 1, 3, 2, 53); /* the log continues after the snapshot */
    complete_appends();
    cr_expect_eq(raft_last_applied(&s.raft), 53);
}

Test(raft_workarounds, b9_a_snapshot_from_a_deposed_leader_is_not_fetched)
{
    start(5);
    receive_entries(OTHER, 3, 5, 1, 0, 0, 5);
    receive_snapshot(50, 2);
    cr_expect_eq(s.offers, 0);
    cr_expect_null(s.put);
}

Test(raft_workarounds, b9_a_snapshot_that_cannot_be_written_is_fatal)
{
    start(5);
    s.admit = true;
    receive_snapshot(50, 2);
    EXPECT_FATAL(complete_put(RAFT_IOERR), "could not be written");
}

/* The follower is behind the start of the leader's log, so the leader has to read its snapshot. */
Test(raft_workarounds, b9_a_snapshot_that_cannot_be_read_is_fatal)
{
    start_cut(20, 15, 22);
    become_leader();
    complete_appends();
    s.now_ms += 50;
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT };
    m.append_entries_result.term = s.raft.current_term;
    m.append_entries_result.rejected = 22;
    m.append_entries_result.last_log_index = 3;
    receive(&m, OTHER);
    cr_assert_not_null(s.get);
    EXPECT_FATAL(s.get_cb(s.get, NULL, RAFT_IOERR), "could not be read");
}

Test(raft_workarounds, b9_a_snapshot_reply_does_not_acknowledge_later_entries)
{
    start(9);
    s.admit = true;
    receive_snapshot(6, 2); /* the log has entry 6, but 7 to 9 may be stale */
    cr_expect_null(s.put);
    cr_expect_eq(last_sent(RAFT_IO_APPEND_ENTRIES_RESULT)->append_entries_result.last_log_index, 6);
}

Test(raft_workarounds, b10_a_member_neither_campaigns_nor_votes_during_a_snapshot_install)
{
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE };
    start(5);
    s.admit = true;
    receive_snapshot(50, 2);
    cr_assert_not_null(s.put);
    tick(5000);
    cr_expect_eq(s.raft.state, RAFT_FOLLOWER);
    m.request_vote = (struct raft_request_vote){ .term = 9,
                                                 .candidate_id = THIRD,
                                                 .last_log_index = 99,
                                                 .last_log_term = 9,
                                                 .disrupt_leader = true };
    receive(&m, THIRD);
    cr_expect_eq(s.votes, 0);
    complete_put(0);
    tick(5000);
    cr_expect_eq(s.raft.state, RAFT_CANDIDATE);
}

/* After a crash during a snapshot install, libraft renumbers the old tail to follow the snapshot
 * (#373). */
Test(raft_workarounds, b6_a_renumbered_tail_after_a_snapshot_is_found_at_load)
{
    set_cut_log(20, 21, 23);
    for (unsigned i = 0; i < 3; i++) {
        payload_set_index(s.entries[i].buf.base, 11 + i);
    }
    prepare();
    cr_expect_eq(raft_start(&s.raft), RAFT_CORRUPT);
    cr_expect(strstr(s.workarounds.text, "a different index") != NULL);
}

Test(raft_workarounds, c5_a_store_behind_the_snapshot_does_not_start)
{
    set_cut_log(20, 21, 23);
    s.misfit = true;
    prepare();
    cr_expect_eq(raft_start(&s.raft), RAFT_CORRUPT);
    cr_expect(strstr(s.workarounds.text, "does not fit") != NULL);
}

Test(raft_workarounds, b14_log_truncation_and_snapshot_writes_never_overlap)
{
    start(9);
    raft_set_snapshot_threshold(&s.raft, 3);
    receive_entries(OTHER, 2, 5, 1, 0, 0, 5);
    s.due = WORKAROUNDS_READY;
    receive_entries(OTHER, 2, 5, 1, 0, 0, 5);
    cr_assert_not_null(s.put);
    receive_entries(OTHER, 2, 5, 1, 3, 2, 5); /* conflicts with entries 6 to 8 */
    cr_expect_eq(s.append_count, 0);
    cr_expect_eq(raft_last_index(&s.raft), 9);
    s.due = WORKAROUNDS_NOT_DUE;
    complete_put(0);
    receive_entries(OTHER, 2, 5, 1, 3, 2, 5);
    cr_expect_eq(s.append_count, 1);
    cr_expect_eq(raft_last_index(&s.raft), 8);
    cr_expect(s.workarounds.truncating);
    s.admit = true;
    receive_snapshot(50, 2);
    cr_expect_null(s.put);
    complete_appends();
    cr_expect(!s.workarounds.truncating);
    receive_snapshot(50, 2);
    cr_expect_not_null(s.put);
}

Test(raft_workarounds, b17_received_entries_below_the_start_of_the_log_are_dropped)
{
    start_cut(20, 15, 22);
    cr_assert_eq(raft_last_index(&s.raft), 22);
    receive_entries(OTHER, 2, 5, 1, 6, 1, 11); /* entries 6..11 precede the start of the log */
    complete_appends();
    cr_expect_eq(raft_last_index(&s.raft), 22);
    cr_expect_eq(s.append_count, 0);
    receive_entries(OTHER, 2, 10, 1, 14, 1, 24); /* 11..24: two of them are new */
    complete_appends();
    cr_expect_eq(raft_last_index(&s.raft), 24);
    cr_expect_eq(s.append_count, 1);
    cr_expect_eq(raft_last_applied(&s.raft), 24);
}

Test(raft_workarounds, c5_a_follower_with_an_overdue_snapshot_accepts_no_entries)
{
    start(5);
    raft_set_snapshot_threshold(&s.raft, 3);
    receive_entries(OTHER, 2, 5, 1, 0, 0, 5);
    const unsigned applied = s.applied;
    s.due = WORKAROUNDS_DRAINING;
    receive_entries(OTHER, 2, 5, 1, 4, 2, 9);
    complete_appends();
    cr_expect_eq(raft_last_index(&s.raft), 5);
    cr_expect_eq(s.taken, 0);
    cr_expect_neq(s.workarounds.contact_ms, 0);
    s.due = WORKAROUNDS_READY;
    receive_entries(OTHER, 2, 5, 1, 0, 0, 9); /* a heartbeat triggers the snapshot */
    cr_expect_eq(s.taken, 1);
    cr_expect_eq(s.applied, applied + 1); /* libraft applies the last entry again */
    cr_expect_eq(raft_last_applied(&s.raft), 5);
    cr_assert_not_null(s.put);
    s.due = WORKAROUNDS_NOT_DUE;
    complete_put(0);
    cr_expect_eq(s.raft.log.snapshot.last_index, 5);
    receive_entries(OTHER, 2, 5, 1, 4, 2, 9);
    complete_appends();
    cr_expect_eq(raft_last_applied(&s.raft), 9);
}

Test(raft_workarounds, c5_a_rejected_append_takes_no_snapshot_and_keeps_the_indexes)
{
    start(5);
    receive_entries(OTHER, 2, 5, 1, 0, 0, 5);
    s.due = WORKAROUNDS_READY;
    receive_entries(OTHER, 2, 9, 2, 0, 0, 9); /* rejected, because the log has no entry 9 */
    cr_expect_eq(s.taken, 0);
    cr_expect_eq(raft_last_applied(&s.raft), 5);
    cr_expect_eq(s.raft.commit_index, 5);
}

/* -- found by the simulator ------------------------------------------------------------------ */

/* Otherwise they deadlock: the leader cannot commit without the follower, which accepts no entries
 * until it has taken its snapshot. */
Test(raft_workarounds, c5_an_overdue_snapshot_is_taken_despite_a_lower_leader_commit_index)
{
    start(5);
    raft_set_snapshot_threshold(&s.raft, 3);
    receive_entries(OTHER, 2, 5, 1, 0, 0, 5);
    s.due = WORKAROUNDS_READY;
    receive_entries(THIRD, 3, 5, 1, 2, 3, 2); /* announces the new term */
    receive_entries(THIRD, 3, 5, 1, 2, 3, 2);
    cr_expect_eq(s.taken, 1);
    cr_expect_eq(raft_last_applied(&s.raft), 5);
    s.due = WORKAROUNDS_NOT_DUE;
    complete_put(0);
    receive_entries(THIRD, 3, 5, 1, 2, 3, 2);
    cr_expect_eq(s.append_count, 1);
}

/* A promotion can commit before the promoted server has the entry. If a voter then fails, an
 * election needs that server's vote. */
Test(raft_workarounds, b20_a_server_that_does_not_know_of_its_promotion_votes)
{
    start(5);
    s.raft.configuration.servers[0].role = RAFT_STANDBY; /* this member's role in its own log */
    ask_for_vote(OTHER, 7, false, 6);
    cr_expect(last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
    cr_expect_eq(s.votes, 1);
    cr_expect_eq(s.raft.configuration.servers[0].role, RAFT_STANDBY);
    ask_for_vote(THIRD, 7, false, 6);
    cr_expect_eq(s.votes, 1);
}

/* Attack 65: a follower that has a leader neither votes nor changes its term, whatever term and log
 * a candidate claims. */
Test(raft_workarounds, a_flood_of_vote_requests_does_not_disturb_a_follower_with_a_leader)
{
    start(5);
    receive_entries(OTHER, 6, 5, 1, 0, 0, 5);
    for (raft_term i = 0; i < 3000; i++) {
        ask_for_vote(THIRD, 7 + i, i % 2 == 0, 1000);
    }
    cr_expect_eq(s.raft.current_term, 6);
    cr_expect_eq(s.votes, 0);
    request_vote(THIRD, THIRD, 7); /* a leadership transfer still gets the vote */
    cr_expect_eq(s.votes, 1);
}

/* An edited disk or a malicious member could otherwise raise the cluster to the maximum term, after
 * which no election is possible. */
Test(raft_workarounds, b23_messages_with_an_implausibly_high_term_are_refused)
{
    static const raft_term last = UINT64_MAX;
    start(5);
    ask_for_vote(OTHER, last, false, 6);
    cr_expect(!last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
    receive_entries(OTHER, last, 5, 1, 0, 0, 5);
    ask_for_vote(OTHER, UINT64_C(1) << 63, true, 6);
    cr_expect_eq(s.raft.current_term, 1);
    cr_expect_eq(s.votes, 0);
    ask_for_vote(OTHER, 1000000, false, 6);
    cr_expect_eq(s.raft.current_term, 1000000);
    cr_expect_eq(s.votes, 1);
}

Test(raft_workarounds, b23_an_edited_term_is_found_at_load)
{
    set_log(6, 8);
    prepare();
    s.term = UINT64_MAX;
    cr_assert_eq(raft_start(&s.raft), RAFT_CORRUPT);
    cr_assert_not_null(strstr(s.workarounds.text, "is implausibly high"), "%s", s.workarounds.text);
}

/* A non-voter has no election timer, so it would otherwise keep its old leader and refuse
 * candidates forever. */
Test(raft_workarounds, b20_a_non_voter_forgets_a_silent_leader)
{
    start(5);
    s.raft.configuration.servers[0].role = RAFT_STANDBY;
    receive_entries(THIRD, 6, 5, 1, 0, 0, 5);
    ask_for_vote(OTHER, 7, true, 6);
    cr_expect(!last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
    tick(1000);
    ask_for_vote(OTHER, 7, true, 6);
    cr_expect(last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
}

/* Otherwise a member with the longer log and one with the newer term refuse each other forever. */
Test(raft_workarounds, b21_a_refused_pre_vote_reports_the_newer_term_to_the_candidate)
{
    start(5);
    receive_entries(OTHER, 9, 5, 1, 0, 0, 5);
    s.now_ms += 1000; /* the leader has gone silent */
    ask_for_vote(THIRD, 4, true, 8);
    const struct raft_request_vote_result *v =
        &last_sent(RAFT_IO_REQUEST_VOTE_RESULT)->request_vote_result;
    cr_expect(!v->vote_granted);
    cr_expect_eq(v->term, 9);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the decision logic of rollback detection in isolation (docs/internals/replication.md
 * 12). */
#include <criterion/criterion.h>
#include <string.h>

#include "raft-glue/workarounds/rollback.h"

TestSuite(raft_rollback, .timeout = 20);

static const struct rollback_claim had = { 1, 7, 2, { 5, 105 }, { 0, 0 } };

static struct rollback_claim later(uint64_t run)
{
    struct rollback_claim c = had;
    c.run = run;
    return c;
}

Test(raft_rollback, a_lost_entry_term_or_vote_is_detected_as_a_rollback)
{
    struct rollback_claim c = later(2);
    cr_expect(!rollback_lost_state(&had, &c), "all of it is there");
    c.stored.index = 104;
    cr_expect(rollback_lost_state(&had, &c), "an acknowledged entry is gone");
    c.stored = (struct rollback_point){ 4, 900 };
    cr_expect(rollback_lost_state(&had, &c), "a longer log of an older term is less");
    c.stored = (struct rollback_point){ 6, 3 };
    cr_expect(!rollback_lost_state(&had, &c), "a newer leader wrote it anew");
    c.term = 6;
    cr_expect(rollback_lost_state(&had, &c), "a term is forgotten");
    c = later(2);
    c.vote = 0;
    cr_expect(rollback_lost_state(&had, &c), "a vote is forgotten");
    c.vote = 3;
    cr_expect(rollback_lost_state(&had, &c), "another vote in the same term");
    c.term = 8;
    cr_expect(!rollback_lost_state(&had, &c), "a later term has its own vote");
}

/* The member crashed after truncating a stale tail, but before writing its replacement. */
Test(raft_rollback, a_truncation_by_a_newer_leader_is_not_a_rollback)
{
    struct rollback_claim c = later(2);
    c.stored = (struct rollback_point){ 5, 100 };
    cr_expect(rollback_lost_state(&had, &c));
    c.truncation = (struct rollback_point){ 6, 101 };
    cr_expect(!rollback_lost_state(&had, &c));
    c.stored.index = 99;
    cr_expect(rollback_lost_state(&had, &c), "what was not cut must be there");
    c.stored.index = 100;
    c.truncation.term = 5;
    cr_expect(rollback_lost_state(&had, &c), "a cut of that very term came before it");
}

Test(raft_rollback, quarantine_ends_once_the_member_has_its_entries_and_a_later_term)
{
    static struct rollback p;
    struct rollback_row *row = rollback_row(&p, 9);
    struct rollback_claim c = later(1);
    cr_assert_eq(rollback_process_claim(&p, row, &c, 7), ROLLBACK_NOTHING);
    cr_expect(rollback_may_vote(row, 8));
    c = (struct rollback_claim){
        2, 4, 0, { 4, 60 }, { 0, 0 }
    }; /* restarted from an old disk image */
    cr_assert_eq(rollback_process_claim(&p, row, &c, 8), ROLLBACK_DETECTED);
    cr_expect(p.dirty);
    cr_expect(!rollback_may_vote(row, 9), "the entries are missing");
    cr_expect_eq(row->return_term, 8);
    c.term = 8;
    c.stored = (struct rollback_point){ 5, 105 };
    cr_assert_eq(rollback_process_claim(&p, row, &c, 8), ROLLBACK_NOTHING);
    cr_expect(!rollback_may_vote(row, 8), "it may have voted in this one");
    cr_expect(rollback_may_vote(row, 9));
    c.term = 9;
    cr_assert_eq(rollback_process_claim(&p, row, &c, 9), ROLLBACK_OVER);
    cr_expect(rollback_may_vote(row, 1));
    cr_expect(rollback_may_vote(rollback_find(&p, 10), 1), "who is not known is trusted");
}

Test(raft_rollback, reordered_state_reports_of_one_process_are_not_a_rollback)
{
    static struct rollback p;
    struct rollback_row *row = rollback_row(&p, 9);
    struct rollback_claim first = later(1), second = first;
    second.stored.index++;
    cr_assert_eq(rollback_process_claim(&p, row, &second, 7), ROLLBACK_NOTHING);
    cr_assert_eq(rollback_process_claim(&p, row, &first, 7), ROLLBACK_NOTHING);
    cr_expect_eq(row->last.stored.index, second.stored.index);
    /* Another member relays the new process's progress before that process's own hello arrives. */
    struct rollback_claim news = second;
    news.run = 2;
    news.stored.index += 50;
    rollback_note(&p, row, &news);
    second.run = 2;
    cr_assert_eq(rollback_process_claim(&p, row, &second, 7), ROLLBACK_NOTHING);
}

Test(raft_rollback, a_member_rolled_back_twice_must_still_reach_its_highest_known_entry)
{
    static struct rollback p;
    struct rollback_row *row = rollback_row(&p, 9);
    struct rollback_claim c = later(1);
    (void)rollback_process_claim(&p, row, &c, 7);
    c = (struct rollback_claim){ 2, 4, 0, { 4, 60 }, { 0, 0 } };
    cr_assert_eq(rollback_process_claim(&p, row, &c, 7), ROLLBACK_DETECTED);
    c.run = 3;
    c.stored.index = 70;
    cr_assert_eq(rollback_process_claim(&p, row, &c, 11), ROLLBACK_DETECTED);
    cr_expect_eq(row->until.index, 105);
    cr_expect_eq(row->return_term, 11);
}

Test(raft_rollback, a_member_quarantines_itself_when_a_peer_reports_its_lost_state)
{
    static struct rollback p;
    struct rollback_row *self = rollback_row(&p, 1);
    struct rollback_claim now = { 2, 4, 0, { 4, 60 }, { 0, 0 } };
    rollback_update_self(&p, self, &now);
    cr_expect(rollback_may_vote(self, 5));
    cr_assert_eq(rollback_reported(&p, self, &had), ROLLBACK_DETECTED);
    cr_assert_eq(rollback_reported(&p, self, &had), ROLLBACK_NOTHING, "once");
    now.term = 9; /* learned from a leader after the rollback */
    rollback_update_self(&p, self, &now);
    cr_assert_eq(rollback_reported(&p, self, &had), ROLLBACK_NOTHING);
    cr_expect_eq(self->return_term, 7);
    cr_expect(!rollback_may_vote(self, 10));
    now.stored = (struct rollback_point){ 9, 61 };
    rollback_update_self(&p, self, &now);
    cr_expect(rollback_may_vote(self, 9));
    cr_expect(rollback_end_quarantine(&p, self));
    cr_expect(!rollback_end_quarantine(&p, self));
}

Test(raft_rollback, the_rollback_table_round_trips_and_a_malformed_one_is_refused)
{
    static struct rollback p, q;
    static uint8_t out[ROLLBACK_ENCODED];
    struct rollback_claim c = later(1);
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        struct rollback_row *row = rollback_row(&p, 100 + i);
        cr_assert_not_null(row);
        (void)rollback_process_claim(&p, row, &c, 7);
    }
    cr_expect_null(rollback_row(&p, 99), "no room");
    c = (struct rollback_claim){ 2, 4, 0, { 4, 60 }, { 3, 8 } };
    cr_assert_eq(rollback_process_claim(&p, rollback_find(&p, 131), &c, 7), ROLLBACK_DETECTED);
    const size_t size = rollback_encode(&p, out);
    cr_assert_eq(rollback_decode(bytes_of(out, size), &q), ERR_OK);
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        p.row[i].last = (struct rollback_claim){ 0 };
        cr_expect_arr_eq(&p.row[i].highest, &q.row[i].highest, sizeof p.row[i].highest);
    }
    cr_expect(rollback_find(&q, 131)->quarantined);
    cr_expect(!rollback_may_vote(rollback_find(&q, 131), 99), "before it has said what it has");
    cr_expect_eq(rollback_decode(bytes_of(out, size - 1), &q), ERR_CORRUPT);
    put_u64(out, LIMIT_MEMBERS + 1);
    cr_expect_eq(rollback_decode(bytes_of(out, size), &q), ERR_CORRUPT);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests read indexes, which a leader may return only after a majority has confirmed its term. */
#include <criterion/criterion.h>

#include "tests/lib/raft/raft_net.h"

TestSuite(raft_reads, .timeout = 60);

static void ask(struct raft_net *n, unsigned i, struct raft_net_answer *a)
{
    *a = (struct raft_net_answer){ 0 };
    cr_assert_eq(replica_read_index(n->nodes[i].replica, raft_net_index, a), ERR_OK);
}

Test(raft_reads, a_read_index_covers_acknowledged_writes_and_appends_nothing)
{
    struct raft_net n;
    struct raft_net_answer write, read;
    raft_net_open(&n, 3, false);
    raft_net_create(&n, 1, 10, &write);
    raft_net_settle(&n);
    const unsigned leader = raft_net_leader(&n);
    const uint64_t last = raft_net_status(&n, leader).last_index;
    ask(&n, leader, &read);
    cr_assert_eq(read.calls, 0, "never from inside the call");
    raft_net_wait(&n, &read);
    cr_assert_eq(read.error, ERR_OK);
    cr_expect_geq(read.index, write.index);
    cr_expect_eq(raft_net_status(&n, leader).last_index, last, "no entry");
    raft_net_close(&n);
}

Test(raft_reads, a_single_member_returns_a_read_index_without_asking_peers)
{
    struct raft_net n;
    struct raft_net_answer write, read;
    raft_net_open(&n, 1, false);
    raft_net_create(&n, 1, 10, &write);
    ask(&n, 0, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_OK);
    cr_expect_geq(read.index, write.index);
    cr_expect_eq(n.terms_asked, 0);
    raft_net_close(&n);
}

Test(raft_reads, concurrent_reads_share_a_confirmation_round_and_later_reads_wait)
{
    enum { COUNT = 50 };
    static struct raft_net_answer first[COUNT], late;
    struct raft_net n;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n);
    n.hold_terms = true;
    for (unsigned i = 0; i < COUNT; i++) {
        ask(&n, leader, &first[i]);
    }
    raft_net_run(&n, 20);
    cr_assert_eq(n.terms_asked, 2, "one round: %u questions", n.terms_asked);
    ask(&n, leader, &late);
    raft_net_run(&n, 20);
    cr_assert_eq(n.terms_asked, 2, "the round under way began before it asked");
    cr_assert_eq(first[0].calls + late.calls, 0);
    n.hold_terms = false;
    raft_net_wait(&n, &late);
    cr_expect_eq(n.terms_asked, 4);
    cr_expect_eq(late.error, ERR_OK);
    for (unsigned i = 0; i < COUNT; i++) {
        cr_expect_eq(first[i].calls, 1);
        cr_expect_eq(first[i].error, ERR_OK);
    }
    raft_net_close(&n);
}

/* The old leader and one follower are partitioned from the other three, but keep running. */
Test(raft_reads, a_leader_that_lost_its_majority_returns_no_read_index)
{
    struct raft_net n;
    struct raft_net_answer read, write;
    raft_net_open(&n, 5, false);
    const unsigned old = raft_net_leader(&n), with = (old + 1) % 5;
    for (unsigned i = 0; i < 5; i++) {
        if (i != old && i != with) {
            raft_net_cut(&n, old, i, true);
            raft_net_cut(&n, with, i, true);
        }
    }
    ask(&n, old, &read);
    raft_net_wait(&n, &read);
    cr_expect(read.error == ERR_NO_QUORUM || read.error == ERR_NOT_LEADER, "%s",
              err_name(read.error));
    raft_net_create(&n, 7, 10, &write);
    cr_assert_eq(write.error, ERR_OK, "the others go on");
    const unsigned leader = raft_net_leader(&n);
    cr_assert(leader != old && leader != with);
    ask(&n, leader, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_OK);
    cr_expect_geq(read.index, write.index);
    raft_net_close(&n);
}

static bool follows(struct raft_net *n, void *arg)
{
    return raft_net_status(n, *(unsigned *)arg).role != REPLICA_LEADER;
}

/* The confirmations are held back until another leader has committed a write. */
Test(raft_reads, delayed_confirmations_from_an_earlier_term_give_no_read_index)
{
    struct raft_net n;
    struct raft_net_answer read, write;
    raft_net_open(&n, 3, false);
    unsigned old = raft_net_leader(&n);
    n.hold_terms = true;
    ask(&n, old, &read);
    raft_net_run(&n, 10);
    raft_net_isolate(&n, old, true);
    cr_assert(raft_net_until(&n, 5000, follows, &old));
    raft_net_create(&n, 7, 10, &write);
    n.hold_terms = false;
    raft_net_run(&n, 50);
    cr_assert_eq(read.calls, 1);
    cr_expect_neq(read.error, ERR_OK);
    raft_net_isolate(&n, old, false);
    raft_net_settle(&n);
    raft_net_close(&n);
}

Test(raft_reads, an_unconfirmed_read_fails_with_no_quorum_and_the_next_one_succeeds)
{
    struct raft_net n;
    struct raft_net_answer read;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n);
    n.hold_terms = true;
    ask(&n, leader, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_NO_QUORUM);
    n.hold_terms = false;
    ask(&n, leader, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_OK);
    raft_net_close(&n);
}

Test(raft_reads, only_the_leader_returns_a_read_index_and_one_voter_of_three_may_be_down)
{
    struct raft_net n;
    struct raft_net_answer read = { 0 };
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n), away = (leader + 1) % 3;
    cr_expect_eq(replica_read_index(n.nodes[away].replica, raft_net_index, &read), ERR_NOT_LEADER);
    raft_net_kill(&n, away);
    ask(&n, leader, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_OK);
    raft_net_close(&n);
}

/* The read has to wait for the change. If it kept rescheduling itself, the leader would hang,
 * because libuv before 1.45 runs such a callback again before it polls for I/O. */
Test(raft_reads, a_membership_change_right_after_a_read_request_does_not_hang_the_loop)
{
    struct raft_net n;
    struct raft_net_answer change = { 0 }, read;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n), other = (leader + 1) % 3;
    ask(&n, leader, &read);
    cr_assert_eq(
        replica_remove(n.nodes[leader].replica, n.nodes[other].raft_id, raft_net_index, &change),
        ERR_OK);
    raft_net_wait(&n, &change);
    raft_net_wait(&n, &read);
    cr_expect_eq(change.error, ERR_OK);
    cr_expect_eq(read.error, ERR_OK);
    raft_net_close(&n);
}

Test(raft_reads, a_read_during_a_membership_change_uses_a_barrier)
{
    struct raft_net n;
    struct raft_net_answer change = { 0 }, read;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n), other = (leader + 1) % 3;
    const uint64_t id = n.nodes[other].raft_id;
    cr_assert_eq(replica_remove(n.nodes[leader].replica, id, raft_net_index, &change), ERR_OK);
    const unsigned asked = n.terms_asked;
    ask(&n, leader, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_OK);
    cr_expect_eq(n.terms_asked, asked);
    raft_net_wait(&n, &change);
    cr_expect_eq(change.error, ERR_OK);
    ask(&n, leader, &read);
    raft_net_wait(&n, &read);
    cr_expect_eq(read.error, ERR_OK);
    cr_expect_eq(n.terms_asked, asked + 1, "two voters are left");
    raft_net_close(&n);
}

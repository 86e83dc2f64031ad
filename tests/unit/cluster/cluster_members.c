/* SPDX-License-Identifier: Apache-2.0 */
/* Tests complete members: cluster creation, joins, forwarded writes, a stopped leader, restart,
 * unsealing from a peer, and which members vote (docs/internals/replication.md 7, 13, 24). */
#include <criterion/criterion.h>
#include <string.h>

#include "cluster/health/internal.h"
#include "command.pb-c.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_members, .timeout = 90);

struct on_member {
    struct cluster_fixture *k;
    unsigned i, number, wanted;
    enum replica_vote vote;
};

static bool has_client(void *arg)
{
    const struct on_member *o = arg;
    return cluster_fixture_has_client(o->k, o->i, o->number);
}

static bool has_votes(void *arg)
{
    const struct on_member *o = arg;
    return cluster_fixture_votes(o->k, o->i, o->vote) == o->wanted;
}

static bool has_leader(void *arg)
{
    return cluster_fixture_leader(arg) < CLUSTER_FIXTURE_MEMBERS;
}

static bool is_authorized(void *arg)
{
    const struct cluster_fixture_member *m = arg;
    return m->fake.authorized(m->fake.impl);
}

static bool sees_three_ok(void *arg)
{
    const struct on_member *o = arg;
    struct cluster_member member[LIMIT_MEMBERS];
    bool ok = cluster_members(o->k->member[o->i].cluster, member, LIMIT_MEMBERS) == 3;
    for (unsigned i = 0; i < 3 && ok; i++) {
        ok = member[i].alive && member[i].authorized;
    }
    return ok;
}

/* Waits until member `i` sees these numbers of voters and standbys, and checks them again two
 * seconds later. */
static void expect_votes(struct cluster_fixture *k, unsigned i, unsigned voters, unsigned standbys)
{
    struct on_member voting = { .k = k, .i = i, .vote = REPLICA_VOTER, .wanted = voters };
    struct on_member standing_by = { .k = k, .i = i, .vote = REPLICA_STANDBY, .wanted = standbys };
    cr_expect(cluster_fixture_until(k, has_votes, &voting, 15000));
    cr_expect(cluster_fixture_until(k, has_votes, &standing_by, 15000));
    cluster_fixture_run(k, 2000);
    cr_expect_eq(cluster_fixture_votes(k, i, REPLICA_VOTER), voters);
    cr_expect_eq(cluster_fixture_votes(k, i, REPLICA_STANDBY), standbys);
}

static void three(struct cluster_fixture *k)
{
    cluster_fixture_open(k);
    cluster_fixture_must_be_three(k);
}

Test(cluster_members, one_creates_two_join_and_writes_are_forwarded)
{
    static struct cluster_fixture k;
    three(&k);
    cr_expect(k.member[0].spent_at_m3, "the invite was spent before M3 was asked for");
    cr_expect_eq(k.member[1].authorized, 1u);
    cr_expect(is_authorized(&k.member[1]) && is_authorized(&k.member[2]));
    const unsigned leader = cluster_fixture_leader(&k);
    const unsigned follower = (leader + 1) % 3, other = (leader + 2) % 3;
    const uint64_t index = cluster_fixture_must_write(&k, follower, 1);
    cr_expect_gt(index, 0u);
    struct on_member there = { .k = &k, .i = other, .number = 1 };
    cr_expect(cluster_fixture_until(&k, has_client, &there, 3000), "visible elsewhere");
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 3000));
    struct on_member here = { .k = &k, .i = follower };
    cr_expect(cluster_fixture_until(&k, sees_three_ok, &here, 10000));
    cluster_fixture_close(&k);
}

Test(cluster_members, barriers_and_waits_work_at_every_member)
{
    static struct cluster_fixture k;
    three(&k);
    const uint64_t index = cluster_fixture_must_write(&k, 0, 7);
    for (unsigned i = 0; i < 3; i++) {
        struct cluster_fixture_answer barrier = { 0 }, visible = { 0 };
        cr_assert_eq(cluster_barrier(k.member[i].cluster, 5000, cluster_fixture_on_index, &barrier),
                     ERR_OK);
        cr_assert_eq(barrier.calls, 0u);
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &barrier, 6000));
        cr_expect_eq(barrier.error, ERR_OK);
        cr_expect_geq(barrier.index, index);
        cr_assert_eq(cluster_wait_visible(k.member[i].cluster, barrier.index, 5000,
                                          cluster_fixture_on_index, &visible),
                     ERR_OK);
        cr_assert_eq(visible.calls, 0u, "never from inside the call");
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &visible, 6000));
        cr_expect_eq(visible.error, ERR_OK);
        cr_expect(cluster_fixture_has_client(&k, i, 7));
    }
    cluster_fixture_close(&k);
}

/* Returns true once all members have applied the entire log. Comparing state digests would miss
 * barrier entries. */
static bool logs_equal(void *arg)
{
    struct cluster_fixture *k = arg;
    struct replica_status s[3];
    for (unsigned i = 0; i < 3; i++) {
        cluster_replica_status(k->member[i].cluster, &s[i]);
        if (s[i].last_index != s[0].last_index || s[i].visible_index != s[0].last_index) {
            return false;
        }
    }
    return true;
}

Test(cluster_members, a_read_index_covers_earlier_writes_and_appends_no_entry)
{
    enum { READS = 100 };
    static struct cluster_fixture k;
    static struct cluster_fixture_answer read[READS];
    three(&k);
    const uint64_t index = cluster_fixture_must_write(&k, 0, 7);
    for (unsigned i = 0; i < 3; i++) {
        struct replica_status before, after;
        cr_assert(cluster_fixture_until(&k, logs_equal, &k, 15000));
        cluster_replica_status(k.member[i].cluster, &before);
        memset(read, 0, sizeof read);
        for (unsigned at = 0; at < READS; at++) {
            cr_assert_eq(
                cluster_read_index(k.member[i].cluster, 5000, cluster_fixture_on_index, &read[at]),
                ERR_OK);
            cr_assert_eq(read[at].calls, 0u);
        }
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &read[READS - 1], 6000));
        for (unsigned at = 0; at < READS; at++) {
            cr_expect_eq(read[at].calls, 1u);
            cr_expect_eq(read[at].error, ERR_OK, "member %u, read %u: %s", i, at,
                         err_name(read[at].error));
            cr_expect_geq(read[at].index, index);
        }
        cluster_replica_status(k.member[i].cluster, &after);
        const bool elected = before.term != after.term; /* a new leader appends a barrier */
        cr_expect(elected || before.last_index == after.last_index);
    }
    cluster_fixture_close(&k);
}

Test(cluster_members, a_read_index_without_quorum_fails_by_its_deadline)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer read = { 0 }, last = { 0 };
    three(&k);
    const unsigned leader = cluster_fixture_leader(&k);
    k.member[(leader + 1) % 3].frozen = k.member[(leader + 2) % 3].frozen = true;
    cr_assert_eq(
        cluster_read_index(k.member[leader].cluster, 1000, cluster_fixture_on_index, &read),
        ERR_OK);
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &read, 3000));
    cr_expect_neq(read.error, ERR_OK);
    cr_assert_eq(
        cluster_read_index(k.member[leader].cluster, 4000, cluster_fixture_on_index, &last),
        ERR_OK);
    cluster_fixture_close(&k);
    cr_expect_eq(last.calls, 1u, "told at the stop");
    cr_expect_eq(last.error, ERR_CANCELLED, "%s", err_name(last.error));
}

Test(cluster_members, stopping_the_leader_loses_no_acknowledged_write)
{
    static struct cluster_fixture k;
    three(&k);
    (void)cluster_fixture_must_write(&k, 1, 1);
    const unsigned leader = cluster_fixture_leader(&k);
    const unsigned a = (leader + 1) % 3, b = (leader + 2) % 3;
    cluster_fixture_down(&k, leader);
    (void)cluster_fixture_must_write(&k, a, 2);
    (void)cluster_fixture_must_write(&k, b, 3);
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 5000));
    for (unsigned n = 1; n <= 3; n++) {
        struct on_member there = { .k = &k, .i = b, .number = n };
        cr_expect(cluster_fixture_until(&k, has_client, &there, 3000));
    }
    cluster_fixture_close(&k);
}

Test(cluster_members, a_frozen_leader_is_replaced_and_catches_up_later)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer plain;
    three(&k);
    const unsigned leader = cluster_fixture_leader(&k);
    const unsigned a = (leader + 1) % 3;
    k.member[leader].frozen = true;
    cluster_fixture_write(&k, a, 1, false, 8000, &plain);
    (void)cluster_fixture_must_write(&k, a, 2);
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &plain, 9000));
    cr_expect(plain.error == ERR_UNKNOWN_OUTCOME || plain.error == ERR_OK, "%s",
              err_name(plain.error));
    cr_expect_eq(plain.calls, 1u);
    k.member[leader].frozen = false;
    struct on_member there = { .k = &k, .i = leader, .number = 2 };
    cr_expect(cluster_fixture_until(&k, has_client, &there, 10000), "it comes back");
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 5000));
    cluster_fixture_close(&k);
}

/* The old leader may have logged the write, so a refusal by the new one proves nothing. Both
 * followers write, so that one write is forwarded whichever of them is elected. */
Test(cluster_members, an_unknown_outcome_stays_unknown_when_the_next_leader_refuses)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer write[2];
    three(&k);
    const unsigned leader = cluster_fixture_leader(&k);
    const uint64_t id = k.member[leader].cluster->self.raft_id;
    k.member[leader].frozen = true;
    for (unsigned i = 0; i < 2; i++) {
        struct cluster *c = k.member[(leader + 1 + i) % 3].cluster;
        replica_refuse(c->replica, ERR_BUSY);
        cluster_fixture_write(&k, (leader + 1 + i) % 3, 1 + i, true, 30000, &write[i]);
        link_close(peer_find(c, id)->link, ERR_UNREACHABLE, "the leader dies");
    }
    for (unsigned i = 0; i < 2; i++) {
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &write[i], 40000));
        cr_expect_eq(write[i].error, ERR_UNKNOWN_OUTCOME, "%s", err_name(write[i].error));
    }
    cluster_fixture_close(&k);
}

Test(cluster_members, writes_without_a_majority_fail_in_time_with_no_quorum)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer write, barrier = { 0 };
    three(&k);
    const unsigned leader = cluster_fixture_leader(&k);
    const unsigned alone = (leader + 1) % 3;
    cluster_fixture_down(&k, leader);
    cluster_fixture_down(&k, (leader + 2) % 3);
    cluster_fixture_run(&k, 1500);
    cluster_fixture_write(&k, alone, 1, true, 2000, &write);
    cr_assert_eq(cluster_barrier(k.member[alone].cluster, 2000, cluster_fixture_on_index, &barrier),
                 ERR_OK);
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &write, 3000));
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &barrier, 3000));
    cr_expect_eq(write.error, ERR_NO_QUORUM, "%s", err_name(write.error));
    cr_expect_eq(barrier.error, ERR_NO_QUORUM, "%s", err_name(barrier.error));
    cluster_fixture_close(&k);
}

static void restart_all(struct cluster_fixture *k)
{
    for (unsigned i = 0; i < 3; i++) {
        cluster_fixture_down(k, i);
    }
    for (unsigned i = 0; i < 3; i++) {
        cluster_fixture_up(k, i);
        cr_assert(cluster_is_member(k->member[i].cluster));
    }
    cr_assert(cluster_fixture_until(k, has_leader, k, 10000));
}

Test(cluster_members, authorizing_one_member_unseals_all_after_a_full_restart)
{
    static struct cluster_fixture k;
    three(&k);
    (void)cluster_fixture_must_write(&k, 0, 1);
    cluster_fixture_periodic(&k);
    cluster_fixture_run(&k, 500);
    restart_all(&k);
    cluster_fixture_run(&k, 1000);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_not(is_authorized(&k.member[i]), "the SMK is in no memory");
    }
    (void)cluster_fixture_must_write(&k, 2, 2); /* consensus needs no core */
    cr_assert_eq(cluster_fixture_authorize(&k, 1), ERR_OK);
    cr_expect(cluster_fixture_until(&k, is_authorized, &k.member[0], 15000), "inherits");
    cr_expect(cluster_fixture_until(&k, is_authorized, &k.member[2], 15000), "inherits");
    cr_expect_eq(k.member[0].authorized, 1u);
    cr_expect_eq(k.member[1].authorized, 0u);
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 5000));
    cluster_fixture_close(&k);
}

/* Unsealing a peer requires a quorum, because a removed member could otherwise ask a member that
 * has not learned of the removal (docs/internals/replication.md 13). */
Test(cluster_members, unsealing_from_a_peer_requires_a_quorum)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    for (unsigned i = 1; i < 5; i++) {
        cluster_fixture_up(&k, i);
        cluster_fixture_must_join(&k, i, 0);
    }
    struct on_member voters = { .k = &k, .vote = REPLICA_VOTER, .wanted = 5 };
    cr_assert(cluster_fixture_until(&k, has_votes, &voters, 15000));
    cluster_fixture_periodic(&k);
    cluster_fixture_run(&k, 1500);
    cluster_fixture_down(&k, 1);
    for (unsigned i = 2; i < 5; i++) {
        k.member[i].frozen = true;
    }
    cluster_fixture_up(&k, 1);
    cr_expect_not(cluster_fixture_until(&k, is_authorized, &k.member[1], 8000), "two of five");
    cr_expect_gt(k.member[1].asked[CORE_PEER_UNSEAL_BEGIN], 0u, "it has asked");
    cr_expect_eq(k.member[0].asked[CORE_CLONE_M3], 4u, "the joins' only");
    k.member[2].frozen = false;
    k.member[3].frozen = false;
    cr_expect(cluster_fixture_until(&k, is_authorized, &k.member[1], 20000), "a majority is back");
    cluster_fixture_close(&k);
}

Test(cluster_members, a_pair_has_two_voters_and_four_have_three)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    expect_votes(&k, 0, 2, 0);
    (void)cluster_fixture_must_write(&k, 1, 1);
    for (unsigned i = 2; i < 4; i++) {
        cluster_fixture_up(&k, i);
        cluster_fixture_must_join(&k, i, 0);
    }
    expect_votes(&k, 0, 3, 1);
    cluster_fixture_close(&k);
}

/* -- non-voting members -- */

static enum replica_vote vote_of(struct cluster_fixture *k,
                                 unsigned i,
                                 unsigned member,
                                 bool *non_voting)
{
    struct cluster_member m[LIMIT_MEMBERS];
    const unsigned count = cluster_members(k->member[i].cluster, m, LIMIT_MEMBERS);
    for (unsigned at = 0; at < count; at++) {
        if (strcmp(m[at].name, k->member[member].name) == 0) {
            *non_voting = m[at].non_voting;
            return m[at].vote;
        }
    }
    cr_assert_fail("the member is not listed");
    return REPLICA_SPARE;
}

struct standing {
    struct cluster_fixture *k;
    unsigned at, member;
    enum replica_vote vote;
    bool non_voting;
};

static bool stands(void *arg)
{
    const struct standing *s = arg;
    bool non_voting = !s->non_voting;
    return vote_of(s->k, s->at, s->member, &non_voting) == s->vote && non_voting == s->non_voting;
}

static bool leads_elsewhere(void *arg)
{
    const struct on_member *o = arg;
    const unsigned leader = cluster_fixture_leader(o->k);
    return leader < CLUSTER_FIXTURE_MEMBERS && leader != o->i;
}

Test(cluster_members, a_non_voting_member_serves_reads_forwards_writes_and_never_votes)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer read = { 0 };
    three(&k);
    cluster_fixture_up(&k, 3);
    k.member[3].non_voting = true;
    cluster_fixture_must_join(&k, 3, 0);
    cluster_fixture_up(&k, 4);
    cluster_fixture_must_join(&k, 4, 0);
    struct standing non_voting = { &k, 0, 3, REPLICA_STANDBY, true };
    cr_expect(cluster_fixture_until(&k, stands, &non_voting, 5000));
    (void)cluster_fixture_must_write(&k, 3, 1);
    cr_assert_eq(cluster_read_index(k.member[3].cluster, 5000, cluster_fixture_on_index, &read),
                 ERR_OK);
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &read, 6000));
    cr_expect_eq(read.error, ERR_OK);
    expect_votes(&k, 0, 3, 2); /* Raft counts the non-voting member as a standby */
    cr_expect(stands(&non_voting));
    struct standing standby = { &k, 0, 4, REPLICA_STANDBY, false };
    cr_expect(stands(&standby));
    /* Stop two of the three voters. The other two members do not count toward quorum. */
    cluster_fixture_down(&k, 1);
    cluster_fixture_down(&k, 2);
    cluster_fixture_write(&k, 3, 2, true, 3000, &read);
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &read, 20000));
    cr_expect_neq(read.error, ERR_OK);
    cluster_fixture_close(&k);
}

Test(cluster_members, a_returning_member_catches_up_under_a_leader_that_joined_since)
{
    static struct cluster_fixture k;
    three(&k);
    cluster_fixture_down(&k, 2);
    for (unsigned i = 3; i < 5; i++) {
        cluster_fixture_up(&k, i);
        cluster_fixture_must_join(&k, i, 0);
    }
    expect_votes(&k, 0, 5, 0);
    for (unsigned n = 0; n < 20 && cluster_fixture_leader(&k) < 3; n++) {
        const unsigned old = cluster_fixture_leader(&k);
        cluster_fixture_down(&k, old);
        cr_assert(cluster_fixture_until(&k, has_leader, &k, 15000));
        cluster_fixture_up(&k, old);
    }
    cr_assert_geq(cluster_fixture_leader(&k), 3u);
    cluster_fixture_up(&k, 2);
    struct on_member returned = { .k = &k, .i = 2, .vote = REPLICA_VOTER, .wanted = 5 };
    cr_expect(cluster_fixture_until(&k, has_votes, &returned, 40000));
    cluster_fixture_close(&k);
}

Test(cluster_members, a_leader_made_non_voting_hands_over_and_stops_voting)
{
    static struct cluster_fixture k;
    three(&k);
    cluster_fixture_up(&k, 3);
    cluster_fixture_must_join(&k, 3, 0);
    expect_votes(&k, 0, 3, 1);
    cr_assert(cluster_fixture_until(&k, has_leader, &k, 15000));
    const unsigned old = cluster_fixture_leader(&k);
    cluster_fixture_must_set_non_voting(&k, (old + 1) % 3, old, true, ERR_OK);
    struct on_member elsewhere = { .k = &k, .i = old };
    cr_expect(cluster_fixture_until(&k, leads_elsewhere, &elsewhere, 15000), "it hands over");
    struct standing non_voting = { &k, (old + 1) % 3, old, REPLICA_STANDBY, true };
    cr_expect(cluster_fixture_until(&k, stands, &non_voting, 15000), "it votes no more");
    struct on_member voters = { .k = &k, .i = (old + 1) % 3, .vote = REPLICA_VOTER, .wanted = 3 };
    cr_expect(cluster_fixture_until(&k, has_votes, &voters, 15000),
              "the standby votes in its place");
    (void)cluster_fixture_must_write(&k, old, 3);
    cluster_fixture_must_set_non_voting(&k, old, old, false, ERR_OK);
    expect_votes(&k, old, 3, 1);
    cluster_fixture_close(&k);
}

Test(cluster_members, a_voter_can_be_made_non_voting_only_if_another_member_can_vote)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    cluster_fixture_must_set_non_voting(&k, 1, 0, true, ERR_OK);
    struct standing non_voting = { &k, 1, 0, REPLICA_STANDBY, true };
    cr_expect(cluster_fixture_until(&k, stands, &non_voting, 20000));
    struct standing voter = { &k, 1, 1, REPLICA_VOTER, false };
    cr_expect(stands(&voter));
    cluster_fixture_must_set_non_voting(&k, 0, 1, true, ERR_LAST_VOTER);
    (void)cluster_fixture_must_write(&k, 0, 1);
    cluster_fixture_close(&k);
}

Test(cluster_members, many_writes_at_once_are_all_answered_once)
{
    static struct cluster_fixture k;
    static struct cluster_fixture_answer a[600];
    three(&k);
    for (unsigned i = 0; i < 600; i++) {
        cluster_fixture_write(&k, i % 3, 100 + i, i % 2 == 0, 15000, &a[i]);
    }
    for (unsigned i = 0; i < 600; i++) {
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &a[i], 16000));
        cr_expect_eq(a[i].error, ERR_OK, "%s", err_name(a[i].error));
    }
    cluster_fixture_run(&k, 300);
    for (unsigned i = 0; i < 600; i++) {
        cr_expect_eq(a[i].calls, 1u);
    }
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 5000));
    cluster_fixture_close(&k);
}

static bool has_asked_membership(void *arg)
{
    return ((struct cluster_fixture_member *)arg)->asked[CORE_MEMBERSHIP_SEEN] > 0;
}

static bool has_two_rows(void *arg)
{
    struct cluster_fixture *k = arg;
    struct cluster_member member[LIMIT_MEMBERS];
    return cluster_members(k->member[0].cluster, member, LIMIT_MEMBERS) == 2;
}

/* After message M4 of the join protocol, the joiner's core holds the SMK, so the membership list
 * must include it. */
Test(cluster_members, a_joiner_that_dies_after_m4_is_in_the_membership)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    struct cluster_fixture_join_under_way *j = cluster_fixture_join_begin(&k, 1, 0);
    cr_assert(cluster_fixture_until(&k, has_asked_membership, &k.member[0], 10000));
    k.member[0].hold_core = true;
    cluster_fixture_down(&k, 1);
    cr_expect_eq(cluster_fixture_join_end(j), ERR_CANCELLED);
    cluster_fixture_run(&k, 500); /* member 0 sees the link close */
    k.member[0].hold_core = false;
    cr_expect(cluster_fixture_until(&k, has_two_rows, &k, 5000));
    cluster_fixture_close(&k);
}

static void ignore_index(void *arg, enum err e, uint64_t index)
{
    (void)arg;
    (void)e;
    (void)index;
}

/* Raft allows one server per address, so the server of a deleted member must be removed first. */
Test(cluster_members, a_new_member_can_reuse_the_address_of_a_lost_one)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    struct cluster *c = k.member[0].cluster;
    c->health->membership.busy = true; /* suspends configuration changes during setup */
    cluster_fixture_up(&k, 1);
    cr_assert_eq(replica_add(c->replica, 99, k.member[1].peer, ignore_index, NULL), ERR_OK);
    struct cluster_fixture_join_under_way *join = cluster_fixture_join_begin(&k, 1, 0);
    cr_assert(cluster_fixture_until(&k, has_two_rows, &k, 10000));
    c->health->membership.busy = false;
    cr_expect_eq(cluster_fixture_join_end(join), ERR_OK);
    struct standing second = { .k = &k, .at = 0, .member = 1, .vote = REPLICA_VOTER };
    cr_expect(cluster_fixture_until(&k, stands, &second, 10000));
    cr_expect_eq(cluster_fixture_votes(&k, 0, REPLICA_STANDBY), 0u, "the lost one's is gone");
    cluster_fixture_close(&k);
}

static bool another_leads(void *arg)
{
    struct cluster_fixture *k = arg;
    const unsigned now = cluster_fixture_leader(k);
    return now < CLUSTER_FIXTURE_MEMBERS && k->member[now].skew_s == 0;
}

Test(cluster_members, a_leader_whose_clock_runs_ahead_transfers_leadership)
{
    struct cluster_fixture k;
    struct cluster_fixture_answer a = { 0 };
    cluster_fixture_open(&k);
    for (unsigned i = 0; i < 3; i++) {
        (void)cluster_fixture_up(&k, i);
        if (i == 0) {
            cluster_fixture_must_create(&k, 0);
        } else {
            cluster_fixture_must_join(&k, i, 0);
        }
    }
    cluster_fixture_run(&k, 2000);
    const unsigned leader = cluster_fixture_leader(&k);
    cr_assert_lt(leader, CLUSTER_FIXTURE_MEMBERS);
    k.member[leader].skew_s = 3600;
    cluster_fixture_write(&k, leader, 1, true, 8000, &a);
    cr_assert(cluster_fixture_until(&k, another_leads, &k, 8000), "leadership moves");
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &a, 9000));
    cr_expect_eq(a.error, ERR_OK, "and the write went through: %s", err_text(a.error));
    cluster_fixture_close(&k);
}

static void set_pair(struct cluster_fixture *k, bool pair)
{
    Ringkeep__ClusterPair m = RINGKEEP__CLUSTER_PAIR__INIT;
    struct cluster_fixture_answer a;
    m.pair = pair;
    cluster_fixture_propose(k, 0, RINGKEEP__COMMAND__OP_CLUSTER_PAIR, &m, true, 15000, &a);
    cr_assert(cluster_fixture_until(k, cluster_fixture_answered, &a, 16000));
    cr_assert_eq(a.error, ERR_OK, "%s", err_name(a.error));
}

/* With two voters, every write needs both. */
Test(cluster_members, pair_mode_makes_both_members_vote)
{
    static struct cluster_fixture k;
    struct on_member voters = { .k = &k, .vote = REPLICA_VOTER };
    struct cluster_fixture_answer a;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    voters.wanted = 2;
    cr_assert(cluster_fixture_until(&k, has_votes, &voters, 15000), "both vote");
    cluster_fixture_down(&k, 1);
    cluster_fixture_write(&k, 0, 1, true, 3000, &a);
    cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &a, 5000));
    cr_expect_neq(a.error, ERR_OK, "nothing is acknowledged from one disk");
    cluster_fixture_up(&k, 1);
    (void)cluster_fixture_must_write(&k, 0, 2);
    cluster_fixture_up(&k, 2);
    cluster_fixture_must_join(&k, 2, 0);
    voters.wanted = 3;
    cr_expect(cluster_fixture_until(&k, has_votes, &voters, 15000), "of three all vote");
    cluster_fixture_close(&k);
}

Test(cluster_members, a_joiner_that_dies_without_the_state_leaves_a_lone_member_writing)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    struct cluster_fixture_join_under_way *join = cluster_fixture_join_begin(&k, 1, 0);
    cr_assert(cluster_fixture_until(&k, has_two_rows, &k, 10000));
    cluster_fixture_down(&k, 1);
    (void)!cluster_fixture_join_end(join);
    expect_votes(&k, 0, 1, 1);
    (void)cluster_fixture_must_write(&k, 0, 1);
    cluster_fixture_close(&k);
}

Test(cluster_members, disabling_pair_mode_returns_to_one_voter)
{
    static struct cluster_fixture k;
    struct on_member voters = { .k = &k, .vote = REPLICA_VOTER, .wanted = 2 };
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    cr_assert(cluster_fixture_until(&k, has_votes, &voters, 15000), "the second votes at once");
    set_pair(&k, false);
    voters.wanted = 1;
    cr_expect(cluster_fixture_until(&k, has_votes, &voters, 15000), "one votes");
    (void)cluster_fixture_must_write(&k, 1, 3);
    set_pair(&k, true);
    voters.wanted = 2;
    cr_expect(cluster_fixture_until(&k, has_votes, &voters, 15000), "both vote again");
    cluster_fixture_close(&k);
}

/* -- new addresses ---------------------------------------------------------------------------- */

static void move(struct cluster_fixture *k, unsigned i)
{
    struct cluster_fixture_member *m = &k->member[i];
    cluster_fixture_down(k, i);
    (void)snprintf(m->client, sizeof m->client, "127.0.0.1:%u", cluster_fixture_port());
    (void)snprintf(m->peer, sizeof m->peer, "127.0.0.1:%u", cluster_fixture_port());
    (void)snprintf(m->join, sizeof m->join, "127.0.0.1:%u", cluster_fixture_port());
}

static bool all_know(void *arg)
{
    const struct on_member *o = arg;
    struct cluster_member member[LIMIT_MEMBERS];
    unsigned known = 0;
    for (unsigned observer = 0; observer < 3; observer++) {
        const struct cluster_fixture_member *m = &o->k->member[observer];
        const unsigned n = m->up ? cluster_members(m->cluster, member, LIMIT_MEMBERS) : 0;
        known += m->up ? 0 : 1;
        for (unsigned i = 0; i < n; i++) {
            known += strcmp(member[i].peer_address, o->k->member[o->i].peer) == 0 &&
                             strcmp(member[i].client_address, o->k->member[o->i].client) == 0 &&
                             (member[i].self || member[i].alive)
                         ? 1
                         : 0;
        }
    }
    return known == 3;
}

Test(cluster_members, a_member_with_new_addresses_announces_them_and_serves)
{
    static struct cluster_fixture k;
    three(&k);
    cluster_fixture_periodic(&k);
    cluster_fixture_run(&k, 1500);
    move(&k, 2);
    cluster_fixture_must_write(&k, 0, 1);
    cluster_fixture_up(&k, 2);
    struct on_member moved = { .k = &k, .i = 2 }, seen = { .k = &k, .i = 2, .number = 1 };
    cr_expect(cluster_fixture_until(&k, all_know, &moved, 30000));
    cr_expect(cluster_fixture_until(&k, has_client, &seen, 20000), "the log reaches it");
    cr_expect(cluster_fixture_until(&k, is_authorized, &k.member[2], 20000));
    cluster_fixture_must_write(&k, 2, 2);
    cluster_fixture_close(&k);
}

/* The old address must also be released in the Raft configuration. */
Test(cluster_members, a_new_member_can_join_at_the_former_address_of_another)
{
    static struct cluster_fixture k;
    three(&k);
    char left[LIMIT_ADDRESS];
    memcpy(left, k.member[2].peer, sizeof left);
    move(&k, 2);
    cluster_fixture_up(&k, 2);
    struct on_member moved = { .k = &k, .i = 2 };
    cr_assert(cluster_fixture_until(&k, all_know, &moved, 30000));
    memcpy(k.member[3].peer, left, sizeof left);
    cluster_fixture_up(&k, 3);
    cluster_fixture_must_join(&k, 3, 0);
    struct on_member standby = { .k = &k, .vote = REPLICA_STANDBY, .wanted = 1 };
    cr_expect(cluster_fixture_until(&k, has_votes, &standby, 20000));
    cluster_fixture_close(&k);
}

/* Quorum requires the member that moves, and the stopped member knows neither new address. */
Test(cluster_members, members_change_address_while_another_is_down)
{
    static struct cluster_fixture k;
    three(&k);
    cluster_fixture_down(&k, 2);
    for (unsigned i = 0; i < 2; i++) {
        struct on_member moved = { .k = &k, .i = i };
        move(&k, i);
        cluster_fixture_up(&k, i);
        cr_assert(cluster_fixture_until(&k, all_know, &moved, 30000), "m%u", i);
    }
    cluster_fixture_up(&k, 2);
    cr_expect(cluster_fixture_until(&k, all_know, &(struct on_member){ .k = &k, .i = 1 }, 30000));
    cluster_fixture_close(&k);
}

/* Without a quorum, no address change can be logged. Each member is told the others' new addresses,
 * after which the log is updated automatically. */
Test(cluster_members, members_that_all_moved_reconnect_when_given_the_new_addresses)
{
    static struct cluster_fixture k;
    three(&k);
    for (unsigned i = 0; i < 3; i++) {
        move(&k, i);
    }
    for (unsigned i = 0; i < 3; i++) {
        cluster_fixture_up(&k, i);
    }
    cluster_fixture_run(&k, 2000);
    cr_expect_eq(cluster_fixture_leader(&k), CLUSTER_FIXTURE_MEMBERS, "nobody finds anybody");
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned other = 0; other < 3; other++) {
            const uint64_t id = k.member[other].cluster->self.raft_id;
            if (other != i) {
                cr_assert_eq(
                    cluster_override_address(k.member[i].cluster, id, k.member[other].peer),
                    ERR_OK);
            }
        }
    }
    cr_assert(cluster_fixture_until(&k, has_leader, &k, 30000));
    for (unsigned i = 0; i < 3; i++) {
        struct on_member moved = { .k = &k, .i = i };
        cr_expect(cluster_fixture_until(&k, all_know, &moved, 30000), "m%u", i);
    }
    cr_expect_eq(cluster_override_address(k.member[0].cluster, 1, "nowhere"), ERR_CONFIG);
    cluster_fixture_close(&k);
}

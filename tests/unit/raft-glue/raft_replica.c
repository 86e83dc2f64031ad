/* SPDX-License-Identifier: Apache-2.0 */
/* Tests replicas with real raft_uv and LMDB: proposals, restarts and the loss of a leader. */
#include <criterion/criterion.h>

#include "raft-glue/internal.h"
#include "raft-glue/limits.h"
#include "tests/lib/raft/raft_net.h"
#include "tests/lib/raft/raft_sample.h"
#include "tests/lib/rot.h"
#include "tests/lib/retried.h"

TestSuite(raft_replica, .timeout = 60);

static void expect_all_have(struct raft_net *n, uint32_t first, uint32_t count)
{
    for (unsigned i = 0; i < n->count; i++) {
        if (!n->nodes[i].up) {
            continue;
        }
        cr_assert_eq(raft_sample_objects(n->nodes[i].store), count, "member %u", i);
        for (uint32_t k = first; k < first + count; k++) {
            cr_assert(raft_sample_has(n->nodes[i].store, k), "member %u object %u", i, k);
        }
    }
}

Test(raft_replica, a_proposal_on_a_single_member_returns_its_index_and_handle)
{
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 1, false);
    raft_net_propose(&n, 0, 1, 100, &a);
    raft_net_wait(&n, &a);
    cr_assert_eq(a.error, ERR_OK);
    cr_assert_eq(a.outcome.error, ERR_OK);
    cr_assert_eq(a.outcome.number, 1);
    cr_assert_gt(a.outcome.index, 0);
    raft_net_settle(&n);
    expect_all_have(&n, 1, 1);
    raft_net_close(&n);
}

Test(raft_replica, proposals_are_batched_behind_a_pending_append_for_a_limited_time)
{
    struct proposals p = { .waiting = 1, .appended_ms = 1000 };
    cr_expect(proposals_ready(&p, 1000), "none is on its way");
    p.batches = 1;
    cr_expect_not(proposals_ready(&p, 1000 + LIMIT_RAFT_GATHER_MS - 1));
    cr_expect(proposals_ready(&p, 1000 + LIMIT_RAFT_GATHER_MS));
    p.batches = LIMIT_RAFT_BATCHES;
    cr_expect_not(proposals_ready(&p, 2000));
}

/* Followers delay a command to group it with later ones. They must apply it even if none follow. */
Test(raft_replica, the_end_of_a_burst_reaches_every_store)
{
    enum { BURST = 2 * LIMIT_GROUP_COMMIT_MANY };
    static struct raft_net_answer a[BURST + 1];
    struct raft_net n;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n);
    for (unsigned i = 0; i < BURST; i++) {
        raft_net_propose(&n, leader, i + 1, 100, &a[i]);
    }
    raft_net_wait(&n, &a[BURST - 1]);
    raft_net_propose(&n, leader, BURST + 1, 100, &a[BURST]);
    raft_net_wait(&n, &a[BURST]);
    raft_net_settle(&n);
    expect_all_have(&n, 1, BURST + 1);
    raft_net_close(&n);
}

Test(raft_replica, a_refused_command_is_an_outcome_and_not_a_proposal_error)
{
    struct raft_net n;
    struct raft_net_answer a;
    BUF_SCOPED c = { 0 };
    raft_net_open(&n, 1, false);
    raft_sample_cluster(&c);
    a = (struct raft_net_answer){ 0 };
    cr_assert_eq(replica_propose(n.nodes[0].replica, buf_bytes(&c), raft_net_outcome, &a), ERR_OK);
    raft_net_wait(&n, &a);
    cr_assert_eq(a.error, ERR_OK);
    cr_assert_eq(a.outcome.error, ERR_EXISTS);
    raft_net_close(&n);
}

Test(raft_replica, three_members_apply_the_same_commands_in_proposal_order)
{
    enum { COUNT = 200 };
    static struct raft_net_answer a[COUNT];
    struct raft_net n;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n);
    const uint64_t before = raft_net_status(&n, leader).last_index;
    for (uint32_t k = 0; k < COUNT; k++) {
        raft_net_propose(&n, leader, k, k * 3, &a[k]);
    }
    for (uint32_t k = 0; k < COUNT; k++) {
        raft_net_wait(&n, &a[k]);
        cr_assert_eq(a[k].error, ERR_OK);
        cr_assert_eq(a[k].outcome.error, ERR_OK);
        cr_assert_eq(a[k].index, before + 1 + k);
    }
    raft_net_settle(&n);
    expect_all_have(&n, 0, COUNT);
    raft_net_close(&n);
}

Test(raft_replica, replication_works_with_the_applier_on_its_own_thread)
{
    enum { COUNT = 300 };
    static struct raft_net_answer a[COUNT];
    struct raft_net n;
    raft_net_open(&n, 3, true);
    const unsigned leader = raft_net_leader(&n);
    for (uint32_t k = 0; k < COUNT; k++) {
        raft_net_propose(&n, leader, k, 500, &a[k]);
        raft_net_run(&n, 1);
    }
    for (uint32_t k = 0; k < COUNT; k++) {
        raft_net_wait(&n, &a[k]);
        cr_assert_eq(a[k].outcome.error, ERR_OK);
    }
    raft_net_settle(&n);
    expect_all_have(&n, 0, COUNT);
    raft_net_close(&n);
}

Test(raft_replica, a_follower_refuses_proposals_and_barriers)
{
    struct raft_net n;
    struct raft_net_answer a = { 0 };
    BUF_SCOPED c = { 0 };
    raft_net_open(&n, 3, false);
    const unsigned follower = (raft_net_leader(&n) + 1) % 3;
    struct replica *r = n.nodes[follower].replica;
    raft_sample_object(&c, 1, 0);
    cr_assert_eq(replica_propose(r, buf_bytes(&c), raft_net_outcome, &a), ERR_NOT_LEADER);
    cr_assert_eq(replica_barrier(r, raft_net_index, &a), ERR_NOT_LEADER);
    cr_assert_eq(replica_remove(r, 1, raft_net_index, &a), ERR_NOT_LEADER);
    raft_net_run(&n, 100);
    cr_assert_eq(a.calls, 0);
    raft_net_close(&n);
}

Test(raft_replica, killing_all_members_loses_nothing_and_applies_nothing_twice)
{
    enum { COUNT = 60, ROUNDS = 4 };
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 3, false);
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (uint32_t k = 0; k < COUNT; k++) {
            raft_net_create(&n, round * COUNT + k, k, &a);
            cr_assert_eq(a.outcome.error, ERR_OK);
        }
        for (unsigned i = 0; i < 3; i++) {
            raft_net_kill(&n, i);
        }
        for (unsigned i = 0; i < 3; i++) {
            raft_net_start(&n, i, false);
        }
        raft_net_settle(&n);
        expect_all_have(&n, 0, (round + 1) * COUNT);
    }
    raft_net_close(&n);
}

Test(raft_replica, log_entries_of_unaligned_sizes_survive_a_restart)
{
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 1, false);
    for (uint32_t k = 0; k < 40; k++) {
        raft_net_create(&n, k, k, &a);
        cr_assert_eq(a.outcome.error, ERR_OK);
    }
    raft_net_create(&n, 40, 65000, &a);
    cr_assert_eq(a.outcome.error, ERR_OK);
    raft_net_kill(&n, 0);
    raft_net_start(&n, 0, false);
    raft_net_settle(&n);
    expect_all_have(&n, 0, 41);
    raft_net_close(&n);
}

Test(raft_replica, an_orderly_stop_commits_what_is_applied)
{
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 1, false);
    raft_net_create(&n, 1, 5, &a);
    raft_net_create(&n, 2, 6, &a);
    const uint64_t index = a.index;
    raft_net_stop(&n, 0);
    char dir[160];
    struct store *s = NULL;
    (void)snprintf(dir, sizeof(dir), "%s/store", n.nodes[0].dir);
    cr_assert_eq(store_open(dir, &s), ERR_OK);
    struct store_view *v = NULL;
    cr_assert_eq(store_view_open(s, &v), ERR_OK);
    cr_assert_eq(store_view_index(v), index);
    store_view_close(v);
    store_close(s);
    raft_net_start(&n, 0, false);
    raft_net_settle(&n);
    expect_all_have(&n, 1, 2);
    raft_net_close(&n);
}

Test(raft_replica, a_killed_leader_is_replaced_and_acknowledged_commands_stay)
{
    enum { ROUNDS = 5, COUNT = 40 };
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 3, false);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        for (uint32_t k = 0; k < COUNT; k++) {
            raft_net_create(&n, round * COUNT + k, 300, &a);
            cr_assert_eq(a.outcome.error, ERR_OK);
        }
        const unsigned leader = raft_net_leader(&n);
        raft_net_kill(&n, leader);
        cr_assert_neq(raft_net_leader(&n), leader);
        raft_net_start(&n, leader, false);
    }
    raft_net_settle(&n);
    expect_all_have(&n, 0, ROUNDS * COUNT);
    raft_net_close(&n);
}

static bool lost_leadership(struct raft_net *n, void *arg)
{
    return raft_net_status(n, *(unsigned *)arg).role != REPLICA_LEADER;
}

Test(raft_replica, a_cut_off_leader_leaves_its_proposals_with_an_unknown_outcome)
{
    struct raft_net n;
    struct raft_net_answer lost[50], a;
    raft_net_open(&n, 3, false);
    unsigned old = raft_net_leader(&n);
    raft_net_isolate(&n, old, true);
    for (uint32_t k = 0; k < 50; k++) {
        raft_net_propose(&n, old, 1000 + k, 10, &lost[k]);
    }
    cr_assert(raft_net_until(&n, 10000, lost_leadership, &old));
    for (uint32_t k = 0; k < 50; k++) {
        cr_assert_eq(lost[k].calls, 1);
        cr_assert_eq(lost[k].error, ERR_UNKNOWN_OUTCOME);
    }
    cr_assert_eq(raft_net_status(&n, old).proposals, 0);
    for (uint32_t k = 0; k < 20; k++) {
        raft_net_create(&n, k, 10, &a); /* the new leader's entries will replace the old tail */
    }
    raft_net_isolate(&n, old, false);
    raft_net_settle(&n);
    expect_all_have(&n, 0, 20);
    raft_net_close(&n);
}

Test(raft_replica, a_request_repeated_at_a_new_leader_creates_only_one_object)
{
    struct raft_net n;
    struct raft_net_answer first, again;
    raft_net_open(&n, 3, false);
    const unsigned old = raft_net_leader(&n);
    raft_net_create(&n, 7, 33, &first);
    raft_net_kill(&n, old);
    raft_net_create(&n, 7, 33, &again);
    cr_assert_eq(again.outcome.error, ERR_OK);
    cr_assert_eq(again.outcome.index, first.outcome.index);
    cr_assert_eq(again.outcome.number, first.outcome.number);
    raft_net_start(&n, old, false);
    raft_net_settle(&n);
    expect_all_have(&n, 7, 1);
    raft_net_close(&n);
}

Test(raft_replica, the_replicated_timestamp_does_not_follow_the_clock_backward)
{
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 1, false);
    raft_net_create(&n, 1, 0, &a);
    n.wall_s -= 3600;
    raft_net_create(&n, 2, 0, &a);
    cr_assert_eq(a.outcome.error, ERR_OK);
    raft_net_settle(&n);
    struct store_txn *t = NULL;
    cr_assert_eq(store_begin(n.nodes[0].store, &t), ERR_OK);
    cr_assert_eq(store_txn_stamp(t), n.wall_s + 3600);
    store_abort(&t);
    raft_net_close(&n);
}

Test(raft_replica, the_number_of_pending_proposals_is_limited)
{
    struct raft_net n;
    struct raft_net_answer *a = calloc(LIMIT_PROPOSALS + 1, sizeof(*a));
    BUF_SCOPED c = { 0 };
    raft_net_open(&n, 1, false);
    enum err e = ERR_OK;
    unsigned taken = 0;
    while (e == ERR_OK && taken <= LIMIT_PROPOSALS) {
        buf_clear(&c);
        raft_sample_object(&c, taken, 0);
        e = replica_propose(n.nodes[0].replica, buf_bytes(&c), raft_net_outcome, &a[taken]);
        taken += e == ERR_OK ? 1u : 0u;
    }
    cr_assert_eq(e, ERR_BUSY);
    cr_assert_eq(taken, LIMIT_PROPOSALS);
    for (unsigned k = 0; k < taken; k++) {
        raft_net_wait(&n, &a[k]);
        cr_assert_eq(a[k].outcome.error, ERR_OK);
    }
    raft_net_settle(&n);
    expect_all_have(&n, 0, taken);
    raft_net_close(&n);
    free(a);
}

static bool all_show(struct raft_net *n, void *arg)
{
    const uint64_t *index = arg;
    return n->nodes[0].visible >= *index && n->nodes[1].visible >= *index &&
           n->nodes[2].visible >= *index;
}

static void beat_every(struct raft_net *n, unsigned heartbeat_ms, unsigned election_ms)
{
    for (unsigned i = 0; i < n->count; i++) {
        raft_set_heartbeat_timeout(&n->nodes[i].replica->raft, heartbeat_ms);
        raft_set_election_timeout(&n->nodes[i].replica->raft, election_ms);
    }
}

/* Otherwise a client that asks a follower for a new key would wait for the next heartbeat, which
 * here is a minute away. A busy machine may lose the message, so the test retries with a new
 * commit. */
Test(raft_replica, followers_learn_of_a_commit_without_waiting_for_a_heartbeat)
{
    struct raft_net n;
    struct raft_net_answer a;
    bool heard = false;
    raft_net_open(&n, 3, false);
    const unsigned heartbeat_ms = n.nodes[0].replica->raft.heartbeat_timeout;
    const unsigned election_ms = n.nodes[0].replica->raft.election_timeout;
    for (uint32_t object = 1; object <= 6 && !heard; object++) {
        retried_if(object > 1, "a follower did not learn of a commit without a heartbeat");
        beat_every(&n, heartbeat_ms, election_ms);
        raft_net_settle(&n);
        beat_every(&n, 60000, 120000);
        raft_net_create(&n, object, 0, &a);
        heard = raft_net_until(&n, 5000, all_show, &a.outcome.index);
    }
    cr_expect(heard);
    raft_net_close(&n);
}

static bool another_knows(struct raft_net *n, void *arg)
{
    const struct raft_net_answer *a = arg;
    for (unsigned i = 0; i < 3; i++) {
        if (!n->nodes[i].frozen && raft_net_status(n, i).commit_index >= a->index) {
            return true;
        }
    }
    return false;
}

/* This must hold even while other writes are in flight. Otherwise a client that gets its reply and
 * then loses the leader would wait at the followers until an election. */
Test(raft_replica, the_leader_sends_the_commit_index_before_it_answers_the_client)
{
    enum { ROUNDS = 40 };
    static struct raft_net_answer a[ROUNDS + 1];
    struct raft_net n;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n);
    beat_every(&n, 60000, 120000);
    raft_net_propose(&n, leader, 0, 0, &a[0]);
    for (uint32_t k = 0; k < ROUNDS; k++) {
        raft_net_run(&n, 1); /* puts this proposal in flight before the next */
        raft_net_propose(&n, leader, k + 1, 0, &a[k + 1]);
        raft_net_wait(&n, &a[k]);
        n.nodes[leader].frozen = true;
        cr_assert(raft_net_until(&n, 2000, another_knows, &a[k]), "round %u", k);
        n.nodes[leader].frozen = false;
    }
    raft_net_close(&n);
}

/* -- a damaged row ------------------------------------------------------------------------- */

/* Corrupts the keyring's row, which every object creation reads. */
static void rot_keyring(struct raft_net_node *node)
{
    uint8_t id[ID_SIZE];
    {
        STORE_VIEW_SCOPED *v = NULL;
        struct bytes key, row;
        cr_assert_eq(store_view_open(node->store, &v), ERR_OK);
        cr_assert_eq(
            store_seek(v, STORE_KEYRINGS, bytes_of(NULL, 0), bytes_of(NULL, 0), &key, &row),
            ERR_OK);
        memcpy(id, key.data, sizeof(id));
    }
    rot_row(node->store, STORE_KEYRINGS, bytes_of(id, sizeof(id)), 0, 1);
}

static bool is_stuck(struct raft_net *n, void *arg)
{
    return raft_net_status(n, *(unsigned *)arg).stuck_index != 0;
}

static bool has_stored(struct raft_net *n, void *arg)
{
    const unsigned i = *(unsigned *)arg;
    return raft_net_status(n, i).last_index == raft_net_status(n, raft_net_leader(n)).last_index;
}

/* Exiting would not help, because it would hit the same row after each restart. The replica stops
 * applying and reports the index instead. */
Test(raft_replica, a_follower_with_a_damaged_row_stops_applying_but_keeps_replicating)
{
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open(&n, 3, false);
    const unsigned leader = raft_net_leader(&n), other = (leader + 1) % 3;
    unsigned bad = (leader + 2) % 3;
    rot_keyring(&n.nodes[bad]);
    raft_net_create(&n, 1, 10, &a);
    const uint64_t index = a.index;
    cr_assert(raft_net_until(&n, 20000, is_stuck, &bad));
    const struct replica_status s = raft_net_status(&n, bad);
    cr_expect_eq(s.stuck_index, index);
    cr_expect_lt(s.visible_index, index);
    raft_net_kill(&n, other); /* the majority now needs the damaged member */
    raft_net_create(&n, 2, 10, &a);
    cr_expect_eq(a.outcome.error, ERR_OK);
    cr_expect(raft_net_until(&n, 20000, has_stored, &bad));
    raft_net_stop(&n, bad);
    raft_net_start(&n, bad, false); /* its log still holds the unapplied entries */
    cr_expect(raft_net_until(&n, 20000, is_stuck, &bad));
    cr_expect_eq(raft_net_status(&n, bad).stuck_index, index);
    raft_net_close(&n);
}

/* The next leader answers the repeated requests. */
Test(raft_replica, a_leader_with_a_damaged_row_returns_unknown_outcomes_and_can_hand_over)
{
    struct raft_net n;
    struct raft_net_answer a[3], over = { 0 };
    BUF_SCOPED c = { 0 };
    raft_net_open(&n, 3, false);
    unsigned bad = raft_net_leader(&n);
    const uint64_t ids[] = { n.nodes[(bad + 1) % 3].raft_id, n.nodes[(bad + 2) % 3].raft_id };
    rot_keyring(&n.nodes[bad]);
    for (unsigned i = 0; i < 3; i++) {
        raft_net_propose(&n, bad, i + 1, 10, &a[i]);
    }
    for (unsigned i = 0; i < 3; i++) {
        raft_net_wait(&n, &a[i]);
        cr_expect_eq(a[i].error, ERR_UNKNOWN_OUTCOME);
    }
    cr_assert(is_stuck(&n, &bad));
    raft_sample_object(&c, 4, 10);
    cr_expect_eq(replica_propose(n.nodes[bad].replica, buf_bytes(&c), raft_net_outcome, &a[0]),
                 ERR_NOT_LEADER);
    cr_assert_eq(replica_hand_over(n.nodes[bad].replica, ids, 2, 20000, raft_net_index, &over),
                 ERR_OK);
    raft_net_wait(&n, &over);
    cr_expect_eq(over.error, ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        raft_net_create(&n, i + 1, 10, &a[i]); /* repeats the same requests */
        cr_expect_eq(a[i].outcome.error, ERR_OK);
    }
    raft_net_close(&n);
}

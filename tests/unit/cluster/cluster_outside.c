/* SPDX-License-Identifier: Apache-2.0 */
/* Tests members that run consensus on its own thread (cluster/consensus_thread.h). A busy or
 * stalled client event loop must not affect the other members. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/policy.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_outside, .timeout = 90);

static void three(struct cluster_fixture *k)
{
    cluster_fixture_open(k);
    k->threads = true;
    cluster_fixture_must_be_three(k);
}

/* A long client request, such as a search, must not delay heartbeats. */
Test(cluster_outside, a_leader_with_a_stalled_client_loop_stays_leader)
{
    static struct cluster_fixture k;
    struct replica_status before, after;
    three(&k);
    const unsigned leader = cluster_fixture_leader(&k), other = (leader + 1) % 3;
    (void)cluster_fixture_must_write(&k, other, 1);
    cluster_replica_status(k.member[other].cluster, &before);
    k.member[leader].frozen = true; /* freezes only the client loop, not consensus */
    cluster_fixture_run(&k, 5 * k.election_ms);
    (void)cluster_fixture_must_write(&k, other, 2); /* forwarded to the frozen leader */
    cluster_replica_status(k.member[other].cluster, &after);
    cr_expect_eq(after.term, before.term, "no election");
    cr_expect_eq(after.leader_id, before.leader_id);
    cr_expect_lt(after.contact_ms, k.election_ms, "heartbeats went on");
    k.member[leader].frozen = false;
    (void)cluster_fixture_must_write(&k, leader, 3);
    cluster_fixture_close(&k);
}

Test(cluster_outside, cross_thread_calls_complete_once_and_reflect_earlier_writes)
{
    enum { READS = 100 };
    static struct cluster_fixture k;
    static struct cluster_fixture_answer read[READS];
    three(&k);
    for (unsigned i = 0; i < 3; i++) {
        struct cluster *c = k.member[i].cluster;
        struct cluster_fixture_answer visible = { 0 }, settled = { 0 };
        struct replica_status s;
        const uint64_t index = cluster_fixture_must_write(&k, i, 10 + i);
        memset(read, 0, sizeof read);
        for (unsigned at = 0; at < READS; at++) {
            const enum err e =
                at % 2 == 0 ? cluster_read_index(c, 5000, cluster_fixture_on_index, &read[at])
                            : cluster_barrier(c, 5000, cluster_fixture_on_index, &read[at]);
            cr_assert_eq(e, ERR_OK);
        }
        for (unsigned at = 0; at < READS; at++) {
            cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &read[at], 6000));
            cr_expect_eq(read[at].error, ERR_OK, "%s", err_name(read[at].error));
            cr_expect_geq(read[at].index, index);
        }
        cr_assert_eq(cluster_wait_visible(c, index, 5000, cluster_fixture_on_index, &visible),
                     ERR_OK);
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &visible, 6000));
        cluster_replica_status(c, &s);
        cr_expect_geq(s.visible_index, index, "what was told is seen");
        cr_expect(cluster_fixture_has_client(&k, i, 10 + i));
        cr_assert_eq(cluster_settle(c, index, cluster_fixture_on_index, &settled), ERR_OK);
        cr_assert(cluster_fixture_until(&k, cluster_fixture_answered, &settled, 6000));
        cr_expect_eq(settled.error, ERR_OK);
        for (unsigned at = 0; at < READS; at++) {
            cr_expect_eq(read[at].calls, 1u);
        }
    }
    cluster_fixture_close(&k);
}

struct lease {
    struct cluster *c;
    uint64_t shown;
};

static bool is_covered(void *arg)
{
    const struct lease *l = arg;
    return cluster_may_use_keys(l->c, POLICY_STRICT_LEASE, l->shown);
}

/* A lease may arrive after a view is opened but before the view is checked against it. */
Test(cluster_outside, a_lease_covers_views_that_have_its_index_and_no_others)
{
    static struct cluster_fixture k;
    struct cluster_lease_state state;
    struct replica_status s;
    three(&k);
    struct lease any = { k.member[1].cluster, UINT64_MAX };
    cr_assert(cluster_fixture_until(&k, is_covered, &any, 5000));
    cluster_lease_status(any.c, &state);
    cluster_replica_status(any.c, &s);
    cr_expect_gt(state.left_ms, 0u);
    cr_expect_geq(s.visible_index, state.index);
    struct lease older = { any.c, 0 };
    cr_expect_not(is_covered(&older));
    cr_expect(cluster_may_use_keys(any.c, POLICY_STRICT_NONE, 0));
    cr_expect_not(cluster_may_use_keys(any.c, POLICY_STRICT_CONFIRM, UINT64_MAX));
    cluster_fixture_close(&k);
}

Test(cluster_outside, stopping_a_member_cancels_its_pending_cross_thread_calls)
{
    enum { ASKED = 50 };
    static struct cluster_fixture k;
    static struct cluster_fixture_answer a[ASKED];
    struct cluster_fixture_answer late = { 0 };
    three(&k);
    k.member[0].frozen = k.member[2].frozen = true;
    for (unsigned i = 0; i < ASKED; i++) {
        cr_assert_eq(cluster_wait_visible(k.member[1].cluster, UINT64_MAX - 1, 60000,
                                          cluster_fixture_on_index, &a[i]),
                     ERR_OK);
    }
    cluster_fixture_down(&k, 1);
    for (unsigned i = 0; i < ASKED; i++) {
        cr_expect_eq(a[i].calls, 1u);
        cr_expect_eq(a[i].error, ERR_CANCELLED, "%s", err_name(a[i].error));
    }
    cr_expect_eq(cluster_read_index(k.member[1].cluster, 1000, cluster_fixture_on_index, &late),
                 ERR_CANCELLED);
    cluster_fixture_close(&k);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests leases for strict keyrings: the decision logic with simulated clocks, and complete members
 * (docs/internals/replication.md 1). */
#include <criterion/criterion.h>
#include <string.h>

#include "cluster/log/use_lease.h"
#include "command.pb-c.h"
#include "proto/policy.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_lease, .timeout = 120);

#define D LIMIT_USE_LEASE_MS

/* -- decisions ----------------------------------------------------------------------- */

Test(cluster_lease, a_lease_runs_from_the_request_and_not_from_the_reply)
{
    struct use_lease l = { 0 };
    cr_expect_not(use_lease_holds(&l, 10));
    /* The lease was requested at 1000. A reply that is delayed by a minute must not extend it. */
    use_lease_grant(&l, 1000, 7);
    cr_expect(use_lease_holds(&l, 1000));
    cr_expect(use_lease_holds(&l, 1000 + D - 2));
    cr_expect_not(use_lease_holds(&l, 1000 + D - 1), "clocks are rounded down");
    cr_expect_not(use_lease_holds(&l, 61000));
}

/* A view opened before the lease was granted may lack entries up to the lease's index. */
Test(cluster_lease, a_lease_covers_no_view_older_than_its_index)
{
    struct use_lease l = { 0 };
    use_lease_grant(&l, 1000, 7);
    cr_expect_not(use_lease_covers(&l, 1001, 6));
    cr_expect(use_lease_covers(&l, 1001, 7));
    cr_expect_not(use_lease_covers(&l, 1000 + D, 7));
}

Test(cluster_lease, a_reply_to_an_older_request_does_not_change_the_lease)
{
    struct use_lease l = { 0 };
    use_lease_grant(&l, 5000, 20);
    use_lease_grant(&l, 4000, 10);
    cr_expect_eq(l.index, 20u);
    cr_expect_eq(l.until_ms, 5000u + D);
    cr_expect_not(use_lease_is_due(&l, 5000 + D / 2 - 1));
    cr_expect(use_lease_is_due(&l, 5000 + D / 2));
}

/* The lease holder's clock runs at `rate` thousandths of the writer's. Whenever the lease was
 * requested, it must have expired when the writer's wait ends. */
Test(cluster_lease, a_lease_expires_within_the_wait_despite_two_percent_clock_drift)
{
    for (unsigned rate = 980; rate <= 1020; rate++) {
        for (uint64_t asked = 0; asked <= 3000; asked += 7) {
            const uint64_t committed = asked; /* the earliest commit that the lease can miss */
            const uint64_t end = committed + use_lease_wait_ms();
            struct use_lease l = { 0 };
            use_lease_grant(&l, asked * rate / 1000, 1);
            cr_assert_not(use_lease_holds(&l, end * rate / 1000), "rate %u asked %llu", rate,
                          (unsigned long long)asked);
        }
    }
}

Test(cluster_lease, the_lease_of_a_member_that_just_left_is_waited_out)
{
    struct use_lease l = { 0 };
    use_lease_left(&l, 10000);
    cr_expect_not(use_lease_counts_all(&l, 10000));
    cr_expect_not(use_lease_counts_all(&l, 10000 + use_lease_wait_ms() - 1));
    cr_expect(use_lease_counts_all(&l, 10000 + use_lease_wait_ms()));
}

/* -- members --------------------------------------------------------------------------- */

struct at {
    struct cluster_fixture *k;
    unsigned i, wanted;
};

static bool covers(struct cluster *c)
{
    return cluster_may_use_keys(c, POLICY_STRICT_LEASE, UINT64_MAX);
}

static bool has_lease(void *arg)
{
    const struct at *a = arg;
    return covers(a->k->member[a->i].cluster);
}

static void three(struct cluster_fixture *k)
{
    cluster_fixture_open(k);
    cluster_fixture_must_be_three(k);
}

/* Returns how many milliseconds of real time cluster_settle takes for `index` at member `i`. */
static uint64_t settle(struct cluster_fixture *k, unsigned i, uint64_t index)
{
    const uint64_t begun = clock_boot_ms(clock_system());
    struct cluster_fixture_answer a = { 0 };
    cr_assert_eq(cluster_settle(k->member[i].cluster, index, cluster_fixture_on_index, &a), ERR_OK);
    cr_expect_eq(a.calls, 0u);
    cr_assert(cluster_fixture_until(k, cluster_fixture_answered, &a, 20000));
    cr_expect_eq(a.error, ERR_OK);
    cr_expect_eq(a.calls, 1u);
    return clock_boot_ms(clock_system()) - begun;
}

Test(cluster_lease, members_have_leases_and_lose_them_without_a_majority)
{
    static struct cluster_fixture k;
    three(&k);
    for (unsigned i = 0; i < 3; i++) {
        struct at here = { &k, i, 0 };
        cr_expect(cluster_fixture_until(&k, has_lease, &here, 5000), "member %u", i);
    }
    struct cluster_lease_state before, after;
    cluster_lease_status(k.member[1].cluster, &before);
    for (unsigned n = 0; n < 100; n++) {
        (void)covers(k.member[1].cluster);
    }
    cluster_fixture_run(&k, 50);
    cluster_lease_status(k.member[1].cluster, &after);
    cr_expect_leq(after.renewals, before.renewals + 1, "uses ask nobody");
    k.member[0].frozen = true;
    k.member[2].frozen = true;
    cluster_fixture_run(&k, D + 100);
    cr_expect_not(covers(k.member[1].cluster));
    cluster_fixture_run(&k, D);
    cr_expect_not(covers(k.member[1].cluster), "a renewal wants a majority");
    k.member[0].frozen = false;
    k.member[2].frozen = false;
    cluster_fixture_close(&k);
}

Test(cluster_lease, a_write_settles_when_all_members_confirm_it_or_their_leases_expire)
{
    static struct cluster_fixture k;
    three(&k);
    cr_expect_geq(settle(&k, 1, cluster_fixture_must_write(&k, 1, 1)), 0u);
    cluster_fixture_run(&k, (unsigned)use_lease_wait_ms() +
                                200); /* outlasts the wait that follows a membership change */
    uint64_t fastest_ms = UINT64_MAX;
    for (unsigned n = 0; n < 5; n++) {
        const uint64_t took = settle(&k, n % 3, cluster_fixture_must_write(&k, n % 3, 2 + n));
        fastest_ms = took < fastest_ms ? took : fastest_ms;
    }
    cr_expect_lt(fastest_ms, D, "the members said so: %llu ms", (unsigned long long)fastest_ms);
    const unsigned leader = cluster_fixture_leader(&k), frozen = (leader + 1) % 3;
    k.member[frozen].frozen = true;
    const uint64_t took = settle(&k, leader, cluster_fixture_must_write(&k, leader, 20));
    cr_expect_geq(took, use_lease_wait_ms() - 1, "one may hold a lease: %llu ms",
                  (unsigned long long)took);
    k.member[frozen].frozen = false;
    cluster_fixture_close(&k);
}

Test(cluster_lease, a_non_voting_member_has_no_lease_and_delays_no_write)
{
    static struct cluster_fixture k;
    three(&k);
    cluster_fixture_up(&k, 3);
    k.member[3].non_voting = true;
    cluster_fixture_must_join(&k, 3, 0);
    cluster_fixture_run(&k, (unsigned)use_lease_wait_ms() + 500);
    cr_expect_not(covers(k.member[3].cluster));
    cluster_fixture_run(&k, 500);
    cr_expect_not(covers(k.member[3].cluster));
    const unsigned leader = cluster_fixture_leader(&k);
    k.member[3].frozen = true;
    uint64_t fastest_ms = UINT64_MAX;
    for (unsigned n = 0; n < 5; n++) {
        const uint64_t took = settle(&k, leader, cluster_fixture_must_write(&k, leader, 30 + n));
        fastest_ms = took < fastest_ms ? took : fastest_ms;
    }
    cr_expect_lt(fastest_ms, D, "%llu ms", (unsigned long long)fastest_ms);
    k.member[3].frozen = false;
    cluster_fixture_close(&k);
}

/* Writers do not wait for non-voting members, so a member must learn of its demotion before it can
 * obtain another lease. */
Test(cluster_lease, a_member_demoted_while_frozen_gets_no_lease)
{
    static struct cluster_fixture k;
    three(&k);
    const unsigned leader = cluster_fixture_leader(&k), sleeper = (leader + 1) % 3;
    struct at here = { &k, sleeper, 0 };
    cr_assert(cluster_fixture_until(&k, has_lease, &here, 5000));
    k.member[sleeper].frozen = true;
    cluster_fixture_must_set_non_voting(&k, leader, sleeper, true, ERR_OK);
    cluster_fixture_run(&k, D + 100);
    k.member[sleeper].frozen = false;
    cr_expect_not(cluster_fixture_until(&k, has_lease, &here, 2000));
    cluster_fixture_close(&k);
}

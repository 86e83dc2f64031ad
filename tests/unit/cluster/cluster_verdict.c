/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a member that starts damaged and so far behind that it receives a peer's state anyway. */
#include <criterion/criterion.h>

#include "base/repair.h"
#include "cluster/health/internal.h"
#include "keyring/store/replace.h"
#include "tests/lib/fixture/cluster.h"
#include "tests/lib/rot.h"

TestSuite(cluster_verdict, .timeout = 120);

enum { BAD = 2, THRESHOLD = 20, TRAILING = 5 };

static struct cluster_fixture k;
static unsigned written;

static bool has_caught_up(void *arg)
{
    return cluster_fixture_has_client(arg, BAD, written);
}

static bool scrub_is_clean(void *cluster)
{
    struct scrub now, last;
    cluster_scrub_status(cluster, &now, &last);
    return last.passes > 0 && !scrub_found_damage(&last);
}

/* Returns the generation of the damaged store. */
static unsigned damage_and_leave_behind(void)
{
    struct replica_status leader;
    uint8_t hash[32];
    (void)cluster_fixture_must_write(&k, 0, ++written);
    cr_assert(cluster_fixture_until(&k, has_caught_up, &k, 20000));
    cr_assert(cluster_fixture_until(&k, scrub_is_clean, k.member[BAD].cluster, 20000));
    cluster_fixture_client_hash(written, hash);
    rot_row(k.member[BAD].store, STORE_CLIENTS, bytes_of(hash, sizeof hash), 0, 1);
    const unsigned generation = store_generation(k.member[BAD].store);
    cluster_fixture_down(&k, BAD);
    /* A restart loads whole segments. One snapshot closes the segment with the entry that the
     * member needs next, and only a later one removes it. */
    cluster_replica_status(k.member[0].cluster, &leader);
    uint64_t passed = leader.last_index;
    for (unsigned snapshots = 0; snapshots < 2 || leader.writes_snapshot;) {
        (void)cluster_fixture_must_write(&k, 0, ++written);
        cluster_replica_status(k.member[0].cluster, &leader);
        if (leader.snapshot_index > passed) {
            passed = leader.last_index + TRAILING;
            snapshots++;
        }
    }
    return generation;
}

/* Member 1 is down, so the damaged member cannot act on its scrub before the state arrives. The
 * fixture aborts if a member exits. */
Test(cluster_verdict, a_verdict_on_a_replaced_state_spares_the_new_one)
{
    struct repair_history history;
    cluster_fixture_open(&k);
    k.snapshot_threshold = THRESHOLD;
    k.snapshot_trailing = TRAILING;
    cluster_fixture_must_be_three(&k);
    const unsigned damaged = damage_and_leave_behind();
    cluster_fixture_down(&k, 1);
    cluster_fixture_down(&k, 0); /* drops the entries that are queued for the damaged member */
    cluster_fixture_up(&k, 0);
    const struct cluster_fixture_member *m = cluster_fixture_up(&k, BAD);
    cr_assert(cluster_fixture_until(&k, has_caught_up, &k, 20000));
    cr_assert_neq(store_generation(m->store), damaged);
    cluster_fixture_up(&k, 1);
    cr_assert(cluster_fixture_until(&k, scrub_is_clean, m->cluster, 20000));
    cr_expect_neq(store_damaged_s(m->store), 0);

    compare_give_up_state(m->cluster, damaged, "a second verdict on the same store");
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 20000));
    cr_expect_not(cluster_is_damaged(m->cluster));
    repair_get(&history);
    cr_expect_eq(history.of_kind[REPAIR_STORE], 1);
    cluster_fixture_close(&k);
}

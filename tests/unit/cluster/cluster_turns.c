/* SPDX-License-Identifier: Apache-2.0 */
/* Tests several members with damage in different rows. Member i's is in the row of client i + 1. */
#include <criterion/criterion.h>

#include "cluster/health/internal.h"
#include "cluster/health/tolerance.h"
#include "cluster/limits.h"
#include "tests/lib/fixture/cluster.h"
#include "tests/lib/rot.h"

enum { MEMBERS = 3, WAIT_MS = 40000, QUIET_MS = 4 * LIMIT_TURN_NOTICE_MS };

static struct cluster_fixture k;

static bool is_complete(void *member)
{
    const struct cluster_fixture_member *m = member;
    struct scrub now, last;
    cluster_scrub_status(m->cluster, &now, &last);
    bool complete = !store_is_damaged(m->store) && last.passes > 0 && !scrub_found_damage(&last);
    for (unsigned client = 1; client <= MEMBERS; client++) {
        complete = complete && cluster_fixture_has_client(&k, m->number, client);
    }
    return complete;
}

static void begin(void)
{
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    for (unsigned client = 1; client <= MEMBERS; client++) {
        (void)cluster_fixture_must_write(&k, 0, client);
    }
    for (unsigned i = 0; i < MEMBERS; i++) {
        cr_assert(cluster_fixture_until(&k, is_complete, &k.member[i], WAIT_MS));
        k.member[i].may_end = true;
    }
}

static void end(void)
{
    cluster_fixture_close(&k);
}

TestSuite(cluster_turns, .init = begin, .fini = end, .timeout = 180);

static void damage(unsigned i)
{
    uint8_t hash[32];
    cluster_fixture_client_hash(i + 1, hash);
    rot_row(k.member[i].store, STORE_CLIENTS, bytes_of(hash, sizeof hash), 0, 1);
}

static void damage_and_read(unsigned i)
{
    damage(i);
    cr_assert_not(cluster_fixture_has_client(&k, i, i + 1));
}

static unsigned given_up(void)
{
    unsigned count = 0;
    for (unsigned i = 0; i < MEMBERS; i++) {
        count += k.member[i].up && store_is_damaged(k.member[i].store);
    }
    return count;
}

static bool one_has_given_up(void *arg)
{
    (void)arg;
    return given_up() > 0;
}

/* Restarts the follower whose turn has come. */
static struct cluster_fixture_member *next_turn(void)
{
    cr_assert(cluster_fixture_until(&k, one_has_given_up, NULL, WAIT_MS));
    const unsigned i = store_is_damaged(k.member[1].store) ? 1 : 2;
    cluster_fixture_down(&k, i);
    cluster_fixture_run(&k, QUIET_MS);
    cr_assert_eq(given_up(), 0);
    return cluster_fixture_up(&k, i);
}

static void must_recover(struct cluster_fixture_member *first)
{
    cr_assert(cluster_fixture_until(&k, is_complete, first, WAIT_MS));
    struct cluster_fixture_member *second = next_turn();
    cr_assert_neq(first, second);
    cr_assert(cluster_fixture_until(&k, is_complete, second, WAIT_MS));
    (void)cluster_fixture_must_write(&k, 0, MEMBERS + 1);
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, WAIT_MS));
}

Test(cluster_turns, the_second_member_keeps_its_store_while_the_source_is_down)
{
    damage_and_read(1);
    damage_and_read(2);
    struct cluster_fixture_member *first = next_turn();
    cluster_fixture_down(&k, 0);
    cluster_fixture_run(&k, QUIET_MS);
    cr_assert_eq(given_up(), 1);
    cr_expect(cluster_fixture_has_client(&k, MEMBERS - first->number, first->number + 1));
    cluster_fixture_up(&k, 0);
    must_recover(first);
}

static bool has_no_spare(void *cluster)
{
    struct cluster_member all[MEMBERS];
    return tolerance_of(all, cluster_members(cluster, all, MEMBERS)) == 0;
}

Test(cluster_turns, two_members_that_cannot_apply_commands_are_repaired_from_the_third)
{
    struct scrubbing *source = &k.member[0].cluster->health->scrubbing;
    source->requested_ms = UINT64_MAX; /* as if its check took long */
    damage(1);
    damage(2);
    (void)cluster_fixture_must_write(&k, 0, 2);
    (void)cluster_fixture_must_write(&k, 0, 3);
    cr_assert(cluster_fixture_until(&k, has_no_spare, k.member[0].cluster, WAIT_MS));
    cluster_fixture_run(&k, QUIET_MS);
    cr_assert_eq(given_up(), 0);
    source->requested_ms = 0;
    struct cluster_fixture_member *first = next_turn();
    cr_expect_lt(first->cluster->self.raft_id,
                 k.member[MEMBERS - first->number].cluster->self.raft_id);
    must_recover(first);
}

static bool lists_all_as_flawed(void *cluster)
{
    struct cluster_member all[MEMBERS];
    bool flawed = cluster_members(cluster, all, MEMBERS) == MEMBERS;
    for (unsigned i = 0; i < MEMBERS; i++) {
        flawed = flawed && all[i].store == CLUSTER_STORE_FLAWED;
    }
    return flawed;
}

Test(cluster_turns, peers_that_have_not_noticed_their_own_damage_are_no_source)
{
    damage(0);
    damage(1);
    damage_and_read(2);
    for (unsigned i = 0; i < MEMBERS; i++) {
        cr_assert(cluster_fixture_until(&k, lists_all_as_flawed, k.member[i].cluster, WAIT_MS));
    }
    cluster_fixture_run(&k, QUIET_MS);
    cr_expect_eq(given_up(), 0);
    for (unsigned i = 0; i < MEMBERS; i++) {
        cr_expect(cluster_fixture_has_client(&k, (i + 1) % MEMBERS, i + 1));
    }
}

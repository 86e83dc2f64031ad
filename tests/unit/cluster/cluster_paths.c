/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the tolerance, a log that does not grow, and copies that only the peers can recognize. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/health/internal.h"
#include "cluster/health/tolerance.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_paths, .timeout = 120);

static struct cluster_fixture k;
static struct cluster_member listed[LIMIT_MEMBERS];

Test(cluster_paths, the_tolerance_assumes_that_the_worst_voters_fail)
{
    /* Members: o working, x down, f disk full, r non-voting. Paths: pairs of from and to. */
    static const struct {
        const char *members, *paths;
        enum cluster_block kind;
        int tolerance;
    } rows[] = {
        { "ooo", "", CLUSTER_BLOCK_PEER, 1 },
        { "oxf", "", CLUSTER_BLOCK_PEER, -1 },
        { "ooo", "01", CLUSTER_BLOCK_PEER, 0 },
        { "oxo", "02", CLUSTER_BLOCK_PEER, -1 },
        { "ooor", "031323", CLUSTER_BLOCK_PEER, 1 },
        { "ooo", "011220", CLUSTER_BLOCK_PEER, -1 },
        { "ooo", "011220", CLUSTER_BLOCK_CONNECT, 0 },
        { "ooo", "011220", CLUSTER_BLOCK_TRANSFER, 1 },
        { "ooooo", "01", CLUSTER_BLOCK_PEER, 2 },
        { "ooooo", "04142434", CLUSTER_BLOCK_PEER, 1 },
        { "ooooo", "121314232434", CLUSTER_BLOCK_PEER, 0 },
    };
    for (size_t r = 0; r < sizeof rows / sizeof rows[0]; r++) {
        unsigned count = 0;
        for (const char *m = rows[r].members; *m != '\0'; m++) {
            listed[count++] = (struct cluster_member){
                .alive = *m != 'x',
                .vote = *m == 'r' ? REPLICA_STANDBY : REPLICA_VOTER,
                .space = *m == 'f' ? CLUSTER_SPACE_SHORT : CLUSTER_SPACE_ENOUGH,
            };
        }
        for (const char *path = rows[r].paths; *path != '\0'; path += 2) {
            listed[path[1] - '0'].network.blocked[rows[r].kind] |= 1u << (path[0] - '0');
        }
        cr_expect_eq(tolerance_of(listed, count), rows[r].tolerance, "row %zu", r);
    }
}

static bool all_tolerate(void *failures)
{
    bool agree = true;
    for (unsigned i = 0; i < 3; i++) {
        const unsigned count = cluster_members(k.member[i].cluster, listed, LIMIT_MEMBERS);
        agree = agree && tolerance_of(listed, count) == *(int *)failures;
    }
    return agree;
}

static void await_tolerance(int failures)
{
    cr_assert(cluster_fixture_until(&k, all_tolerate, &failures, 40000), "%d", failures);
}

Test(cluster_paths, a_connected_voter_that_stores_nothing_does_not_count)
{
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    await_tolerance(1);
    const unsigned leader = cluster_fixture_leader(&k);
    struct replica *follower = k.member[(leader + 1) % 3].cluster->replica;
    replica_take_entries(follower, false);
    cluster_fixture_must_write(&k, leader, 1);
    await_tolerance(0);
    replica_take_entries(follower, true);
    await_tolerance(1);
    cluster_fixture_close(&k);
}

static const struct cluster_member *original_at(unsigned observer)
{
    const unsigned count = cluster_members(k.member[observer].cluster, listed, LIMIT_MEMBERS);
    unsigned i = 0;
    while (i < count - 1 && strcmp(listed[i].name, k.member[2].name) != 0) {
        i++;
    }
    return &listed[i];
}

static bool all_name(void *address)
{
    bool named = original_at(3)->network.is_copy;
    for (unsigned i = 0; i < 3; i++) {
        named = named && strcmp(original_at(i)->network.duplicate, address) == 0;
    }
    return named;
}

/* Makes member 3 a stopped copy of member 2, with an older log. */
static void make_copy(void)
{
    char command[256];
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    cluster_fixture_periodic(&k);
    cluster_fixture_down(&k, 2);
    (void)snprintf(command, sizeof command, "cp -a %s %s", k.member[2].dir, k.member[3].dir);
    cr_assert_eq(system(command), 0);
    memcpy(k.member[3].name, k.member[2].name, sizeof k.member[3].name);
    cluster_fixture_up(&k, 2);
    await_tolerance(1);
    cluster_fixture_must_write(&k, 2, 1);
}

static void expect_kept_out(char *address)
{
    cr_assert(cluster_fixture_until(&k, all_name, address, 30000));
    cr_expect_eq(k.member[3].authorized, 0u);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_str_eq(original_at(i)->peer_address, k.member[2].peer);
        cr_expect_str_eq(original_at(i)->client_address, k.member[2].client);
        cr_expect_eq(original_at(i)->rollback, REPLICA_ROLLBACK_NONE);
    }
}

Test(cluster_paths, a_copy_that_cannot_reach_its_original_is_refused_across_restarts)
{
    make_copy();
    struct cluster *copy = cluster_fixture_up(&k, 3)->cluster;
    copy->health->original.settled = true; /* as if its dial had failed */
    copy->may_be_copy = false;
    expect_kept_out(k.member[3].peer);
    for (unsigned i = 2; i > 0; i--) {
        cluster_fixture_down(&k, i);
        cluster_fixture_run(&k, 4000);
        cluster_fixture_up(&k, i);
        await_tolerance(1);
        expect_kept_out(k.member[3].peer);
    }
    cluster_fixture_close(&k);
}

/* A member with a DNS name listens on all interfaces, so its copy starts without any edit. */
Test(cluster_paths, a_copy_that_advertises_the_same_address_is_named_by_its_host)
{
    char host[] = "127.0.0.1";
    make_copy();
    memcpy(k.member[3].peer_bind, k.member[3].peer, LIMIT_ADDRESS);
    memcpy(k.member[3].peer, k.member[2].peer, LIMIT_ADDRESS);
    cluster_fixture_up(&k, 3);
    expect_kept_out(host);
    cluster_fixture_close(&k);
}

static bool has_leader(void *fixture)
{
    return cluster_fixture_leader(fixture) < CLUSTER_FIXTURE_MEMBERS;
}

Test(cluster_paths, two_members_that_swapped_addresses_find_each_other_without_the_third)
{
    char address[LIMIT_ADDRESS];
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    await_tolerance(1);
    for (unsigned i = 0; i < 3; i++) {
        cluster_fixture_down(&k, i);
    }
    memcpy(address, k.member[1].peer, LIMIT_ADDRESS);
    memcpy(k.member[1].peer, k.member[2].peer, LIMIT_ADDRESS);
    memcpy(k.member[2].peer, address, LIMIT_ADDRESS);
    cluster_fixture_up(&k, 1);
    cluster_fixture_run(&k, 500);
    cluster_fixture_up(&k, 2);
    cr_assert(cluster_fixture_until(&k, has_leader, &k, 30000));
    cluster_fixture_up(&k, 0);
    await_tolerance(1);
    cluster_fixture_close(&k);
}

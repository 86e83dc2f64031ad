/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a rolling upgrade (docs/internals/replication.md 8). Commands of the next release are
 * refused until the last member is upgraded, and accepted afterward. An older binary can then no
 * longer join. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/internal.h"
#include "proto/version.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_version, .timeout = 120);

#define NEXT 99u /* a future cluster version, equal to SAMPLE_NEXT */

struct expected {
    struct cluster_fixture *k;
    unsigned observer, of;
    uint32_t version;
};

static bool is_known(void *arg)
{
    const struct expected *x = arg;
    struct cluster_member member[LIMIT_MEMBERS];
    const unsigned n = cluster_members(x->k->member[x->observer].cluster, member, LIMIT_MEMBERS);
    bool known = false;
    for (unsigned i = 0; i < n; i++) {
        known = known || (strcmp(member[i].name, x->k->member[x->of].name) == 0 &&
                          member[i].max_version == x->version);
    }
    return known;
}

static bool has_version(void *arg)
{
    const struct expected *x = arg;
    return cluster_version(x->k->member[x->observer].cluster) == x->version;
}

/* Proposes a command of the next release at member `i`, and returns the result. */
static enum err try_next(struct cluster_fixture *k, unsigned i)
{
    const Ringkeep__Trial trial = RINGKEEP__TRIAL__INIT;
    struct cluster_fixture_answer a;
    cluster_fixture_propose(k, i, RINGKEEP__COMMAND__OP_TRIAL, &trial, true, 20000, &a);
    cr_assert(cluster_fixture_until(k, cluster_fixture_answered, &a, 21000));
    return a.error;
}

static void update(struct cluster_fixture *k, unsigned i)
{
    cluster_fixture_down(k, i);
    k->member[i].knows = NEXT;
    cluster_fixture_up(k, i);
    for (unsigned other = 0; other < 3; other++) {
        struct expected x = { k, other, i, NEXT };
        cr_assert(cluster_fixture_until(k, is_known, &x, 20000), "m%u says it to m%u", i, other);
    }
}

static void three(struct cluster_fixture *k)
{
    cluster_fixture_open(k);
    for (unsigned i = 0; i < 3; i++) {
        k->member[i].knows = CLUSTER_VERSION_FLOOR;
    }
    cluster_fixture_must_be_three(k);
}

Test(cluster_version, a_new_cluster_has_its_version_when_the_creation_ends)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    k.member[0].knows = NEXT;
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cr_expect_eq(cluster_version(k.member[0].cluster), NEXT);
    cr_expect_eq(try_next(&k, 0), ERR_OK);
    cluster_fixture_close(&k);
}

Test(cluster_version, the_cluster_version_rises_only_after_the_last_member_upgrades)
{
    static struct cluster_fixture k;
    three(&k);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(try_next(&k, i), ERR_RELEASE, "%u are updated", i);
        cr_expect_eq(cluster_version(k.member[i].cluster), CLUSTER_VERSION_FLOOR);
        update(&k, i);
    }
    for (unsigned i = 0; i < 3; i++) {
        struct expected x = { &k, i, i, NEXT };
        cr_expect(cluster_fixture_until(&k, has_version, &x, 20000), "at m%u", i);
    }
    for (unsigned i = 0; i < 3;
         i++) { /* only now, since the leader decides and may apply the version last */
        cr_expect_eq(try_next(&k, i), ERR_OK);
    }
    cluster_fixture_close(&k);
}

Test(cluster_version, a_stopped_member_holds_back_the_cluster_version)
{
    static struct cluster_fixture k;
    three(&k);
    update(&k, 0);
    update(&k, 1);
    cluster_fixture_down(&k, 2);
    struct expected away = { &k, 0, 2, 0 }, next = { &k, 0, 0, NEXT };
    cr_assert(cluster_fixture_until(&k, is_known, &away, 20000));
    cluster_fixture_run(&k, 3000); /* several of the leader's version checks */
    cr_expect_eq(cluster_version(k.member[0].cluster), CLUSTER_VERSION_FLOOR);
    k.member[2].knows = NEXT;
    cluster_fixture_up(&k, 2);
    cr_expect(cluster_fixture_until(&k, has_version, &next, 30000));
    cluster_fixture_close(&k);
}

Test(cluster_version, an_older_joiner_is_refused_with_upgrade_advice)
{
    static struct cluster_fixture k;
    struct cluster_fixture_invite v;
    struct cluster_fixture_answer a;
    char listener[1][LIMIT_ADDRESS];
    cluster_fixture_open(&k);
    k.member[0].knows = NEXT;
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    struct expected x = { &k, 0, 0, NEXT };
    cr_assert(cluster_fixture_until(&k, has_version, &x, 20000), "alone it rises at once");
    k.member[1].knows = CLUSTER_VERSION_FLOOR;
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_invite(&k, 0, &v);
    memcpy(listener[0], k.member[0].join, sizeof listener[0]);
    cluster_fixture_join(&k, 1, &v, (const char(*)[LIMIT_ADDRESS])listener, 1, &a);
    cr_expect_eq(a.error, ERR_RELEASE, "%s", err_name(a.error));
    cr_expect_not_null(strstr(a.text, "install that release on the new member"), "%s", a.text);
    cluster_fixture_close(&k);
}

static bool refuses_third(void *arg)
{
    const struct cluster_fixture *k = arg;
    struct cluster_member member[LIMIT_MEMBERS];
    const unsigned n = cluster_members(k->member[0].cluster, member, LIMIT_MEMBERS);
    bool refused = false;
    for (unsigned i = 0; i < n; i++) {
        cr_assert(!member[i].too_old || strcmp(member[i].name, k->member[2].name) == 0);
        refused = refused || (member[i].too_old && !member[i].alive);
    }
    return refused;
}

static bool admits_third(void *arg)
{
    return !refuses_third(arg);
}

Test(cluster_version, a_peer_below_the_floor_is_refused_and_named_until_it_is_upgraded)
{
    static struct cluster_fixture k;
    three(&k);
    cluster_fixture_down(&k, 2);
    cluster_fixture_up(&k, 2);
    k.member[2].store->max_version = CLUSTER_VERSION_FLOOR - 1; /* it could not open its store */
    cr_expect(cluster_fixture_until(&k, refuses_third, &k, 20000));
    update(&k, 2);
    cr_expect(cluster_fixture_until(&k, admits_third, &k, 1000));
    cluster_fixture_close(&k);
}

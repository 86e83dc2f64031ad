/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that members report their cores' capabilities, and that the log retains them while a
 * member is down (docs/internals/replication.md 26). */
#include <criterion/criterion.h>

#include "keyring/store/query.h"
#include "proto/key/pqc.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_abilities, .timeout = 120);

static struct cluster_fixture k;
static uint32_t able[3];

static uint32_t abilities(void *impl)
{
    const struct cluster_fixture_member *m = impl;
    return able[m->number];
}

static void report(unsigned i)
{
    k.member[i].fake.abilities = abilities;
}

struct expected {
    unsigned at, all;
};

static bool is_known(void *arg)
{
    const struct expected *x = arg;
    STORE_VIEW_SCOPED *v = NULL;
    unsigned all = 0;
    return store_view_open(k.member[x->at].store, &v) == ERR_OK &&
           query_abilities(v, &all) == ERR_OK && all == x->all;
}

Test(cluster_abilities, the_log_retains_the_capabilities_of_a_member_that_is_down)
{
    struct expected none = { 0, 0 }, all = { 0, PQC_ALL };
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    for (unsigned i = 0; i < 3; i++) {
        able[i] = PQC_ALL;
        report(i);
    }
    cr_assert(cluster_fixture_until(&k, is_known, &all, 30000));
    cluster_fixture_down(&k, 2);
    cluster_fixture_run(&k, 1500);
    cr_expect(is_known(&all), "it counts while it is away");
    able[2] = 0; /* comes back with an older OpenSSL */
    cluster_fixture_up(&k, 2);
    report(2);
    cr_assert(cluster_fixture_until(&k, is_known, &none, 30000));
    able[2] = UINT32_MAX; /* the core does not respond, so the record is unchanged */
    cluster_fixture_run(&k, 1500);
    cr_expect(is_known(&none));
    able[2] = PQC_ALL;
    cr_assert(cluster_fixture_until(&k, is_known, &all, 30000));
    cluster_fixture_close(&k);
}

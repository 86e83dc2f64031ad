/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which healthy member receives the next request. */
#include <criterion/criterion.h>

#include "client/link/pool.h"
#include "tests/lib/fake/fake_cluster.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

static void open_all(void)
{
    const char *text = "";
    fake_cluster_open(&f, 3, 3);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
}

static void close_all(void)
{
    ringkeep_close(c);
    fake_cluster_close(&f);
}

/* A core batches concurrent requests, so one busy member is more efficient than three that must
 * each wake up. */
Test(client_steering, short_calls_fill_one_member_before_the_next_is_used, .timeout = 60)
{
    unsigned at[64] = { 0 }, members = 0;
    open_all();
    for (unsigned i = 0; i < 96; i++) {
        uint64_t tried = 0;
        const unsigned m = client_pool_choose(c, &tried);
        cr_assert_lt(m, 3);
        members += at[m] == 0 ? 1 : 0;
        at[m]++;
        cr_expect_eq(members, i / 32 + 1, "the %uth at member %u", i, m);
    }
    for (unsigned i = 0; i < 96; i++) {
        client_pool_release(c, i % 3);
    }
    close_all();
}

Test(client_steering, one_late_batch_does_not_reduce_a_members_share, .timeout = 60)
{
    unsigned turns[3] = { 0 };
    open_all();
    for (unsigned i = 0; i < 3; i++) {
        client_pool_record_latency(c, i, 4000);
    }
    c->now_ms++;
    for (unsigned i = 0; i < 64; i++) {
        client_pool_record_latency(c, 0, 20000);
    }
    for (unsigned i = 0; i < 30; i++) {
        uint64_t tried = 0;
        turns[client_pool_choose(c, &tried)]++;
    }
    cr_assert(turns[0] == 10 && turns[1] == 10, "%u %u %u", turns[0], turns[1], turns[2]);
    for (unsigned i = 0; i < 30; i++) {
        client_pool_release(c, i % 3);
    }
    close_all();
}

Test(client_steering, the_member_with_the_fewest_requests_is_chosen, .timeout = 60)
{
    uint64_t tried = 0;
    open_all();
    for (unsigned i = 0; i < 3; i++) {
        client_pool_record_latency(c, i, 100000);
    }
    const unsigned a = client_pool_choose(c, &tried);
    tried = 0;
    const unsigned b = client_pool_choose(c, &tried);
    tried = 0;
    const unsigned d = client_pool_choose(c, &tried);
    cr_expect(a != b && b != d && a != d, "%u %u %u", a, b, d);
    client_pool_release(c, b);
    tried = 0;
    cr_expect_eq(client_pool_choose(c, &tried), b);
    client_pool_failed(c, b); /* a failed member is chosen last */
    client_pool_release(c, b);
    tried = 0;
    cr_expect_neq(client_pool_choose(c, &tried), b);
    cr_expect_neq(client_pool_choose(c, &tried), b);
    cr_expect_eq(client_pool_choose(c, &tried), b);
    cr_expect_eq(client_pool_choose(c, &tried), CLIENT_NO_MEMBER);
    close_all();
}

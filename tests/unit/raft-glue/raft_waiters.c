/* SPDX-License-Identifier: Apache-2.0 */
/* Tests reads that wait for a log index or time out. */
#include <criterion/criterion.h>

#include "raft-glue/waiters.h"

TestSuite(raft_waiters, .timeout = 10);

struct reported {
    unsigned calls;
    enum err error;
    uint64_t index;
};

static void on_reported(void *arg, enum err e, uint64_t index)
{
    struct reported *t = arg;
    t->calls++;
    t->error = e;
    t->index = index;
}

/* A read index request waits with index 0. A tick before its deadline must not expire it. */
Test(raft_waiters, a_waiter_without_an_index_times_out_only_at_its_deadline)
{
    struct waiters w;
    struct reported early = { 0 }, late = { 0 };
    waiters_init(&w);
    cr_assert_eq(waiters_add(&w, 0, 5000, on_reported, &early), ERR_OK);
    cr_assert_eq(waiters_add(&w, 0, 6000, on_reported, &late), ERR_OK);
    waiters_expire(&w, 4999);
    cr_expect_eq(early.calls + late.calls, 0u);
    waiters_expire(&w, 5000);
    cr_expect(early.calls == 1 && early.error == ERR_TIMEOUT);
    cr_expect_eq(late.calls, 0u);
    waiters_finish(&w, ERR_OK, 7);
    cr_expect(late.calls == 1 && late.error == ERR_OK && late.index == 7);
}

Test(raft_waiters, a_waiter_wakes_when_its_index_is_reached)
{
    struct waiters w;
    struct reported low = { 0 }, high = { 0 };
    waiters_init(&w);
    cr_assert_eq(waiters_add(&w, 8, 100, on_reported, &high), ERR_OK);
    cr_assert_eq(waiters_add(&w, 7, 100, on_reported, &low), ERR_OK);
    waiters_wake(&w, 7);
    cr_expect(low.calls == 1 && low.error == ERR_OK && low.index == 7);
    cr_expect_eq(high.calls, 0u);
    waiters_wake(&w, 8);
    cr_expect(high.calls == 1 && high.error == ERR_OK && high.index == 8);
    cr_expect_eq(w.count, 0u);
}

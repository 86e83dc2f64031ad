/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the core's startup self-test: it passes, detects every wrong answer and is cheap. A core
 * that fails it serves nothing. */
#include <criterion/criterion.h>
#include <string.h>
#include <time.h>

#include "hsm-sim/core/mechanism/selftest.c" /* NOLINT(bugprone-suspicious-include) */
#undef OUT                                   /* proto/core.h has its own */
#include "hsm-sim/core/worker/internal.h"
#include "tests/lib/fixture/worker.h"

TestSuite(hsm_selftest, .timeout = 30);

Test(hsm_selftest, passes_and_notices_each_wrong_answer)
{
    struct mech m = { 0 };
    const char *what = NULL;
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(mech_open(&m), ERR_OK);
    cr_assert_geq(ROWS, 21);
    for (unsigned i = 0; i < ROWS; i++) {
        what = NULL;
        cr_expect_eq(selftest_run(&m, i, &what), ERR_SELF_TEST, "row %u", i);
        cr_expect_not_null(what);
    }
    what = NULL;
    cr_expect_eq(selftest_run(&m, SELFTEST_NONE, &what), ERR_OK, "%s", what);
    mech_close(&m);
}

Test(hsm_selftest, costs_less_than_a_tenth_of_a_second)
{
    struct timespec t[2];
    unsigned abilities = 0;
    cr_assert_eq(selftest_alone(SELFTEST_NONE, &abilities), ERR_OK);
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t[0]);
    cr_assert_eq(selftest_alone(SELFTEST_NONE, &abilities), ERR_OK);
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t[1]);
    long us = (t[1].tv_sec - t[0].tv_sec) * 1000000 + (t[1].tv_nsec - t[0].tv_nsec) / 1000;
    cr_log_info("self-test: %ld us", us);
    cr_expect_lt(us, 100000, "%ld us", us);
}

Test(hsm_selftest, a_worker_that_failed_the_self_test_refuses_requests)
{
    static struct worker_fixture fixture;
    worker_fixture_open(&fixture);
    worker_fixture_request(&fixture, CORE_RANDOM, 0);
    fixture.request.number = 32;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_OK);
    fixture.worker->unhealthy = true;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_SELF_TEST);
    cr_expect_eq(fixture.reply.section[0].size, 0);
    worker_fixture_close(&fixture);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which failed runs tests/lib/raft/provoke.c repeats, and that it reports them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/lib/raft/provoke.h"

static const char *reason;
static int marker; /* a file whose offset counts the runs, which are separate processes */
static char reported[256];

static enum end die_once(void)
{
    provoke_prepare(1, NULL);
    if (lseek(marker, 1, SEEK_CUR) > 1) {
        return KEPT;
    }
    net.on_fatal(reason);
    return FATAL;
}

static int run_with(const char *fatal_reason)
{
    static const struct fault fault = {
        "with", "without", WORKAROUND_LOG_END, KEPT, KEPT, die_once
    };
    char path[64];
    const int retries = memfd_create("retries", 0);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", retries);
    cr_assert_eq(setenv("RINGKEEP_TEST_RETRIES", path, 1), 0);
    cr_assert_not_null(freopen("/dev/null", "w", stdout));
    marker = memfd_create("runs", 0);
    reason = fatal_reason;
    const int failed = provoke_all(&fault, 1);
    cr_assert_geq(read(retries, reported, sizeof reported - 1), 0);
    return failed;
}

Test(provoke_retries, a_disk_stall_is_reported_and_repeated, .timeout = 60)
{
    cr_expect_eq(run_with("raft: the disk is not responding"), 0);
    cr_expect_str_eq(reported, "retry without: raft: the disk is not responding\n");
}

Test(provoke_retries, another_fatal_error_fails_at_once, .timeout = 60)
{
    cr_expect_eq(run_with("raft: a write failed"), 1);
    cr_expect_str_empty(reported);
}

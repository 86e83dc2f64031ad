/* SPDX-License-Identifier: Apache-2.0 */
/* Tests when the launcher starts and stops reporting that a process keeps restarting. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/launcher/run_health.h"

#define START 1000u

static char directory[] = "/tmp/ringkeep-restarts.XXXXXX";

static void enter(void)
{
    cr_assert(mkdtemp(directory) != NULL && chdir(directory) == 0);
    run_health_open(false, START);
}

static void leave(void)
{
    (void)unlink(LAUNCHER_REPORT_FILE);
    (void)rmdir(directory);
}

TestSuite(hsm_restarts, .init = enter, .fini = leave, .timeout = 60);

static void expect_report(uint64_t now_s, const char *wanted)
{
    char text[LAUNCHER_REPORT_TEXT];
    run_health_publish(now_s);
    const char *got = launcher_restarting_text(launcher_report_read().restarting, text);
    cr_expect_str_eq(got, wanted);
}

Test(hsm_restarts, the_report_lasts_while_enough_restarts_are_recent)
{
    for (unsigned i = 0; i < LIMIT_RESTARTS; i++) {
        expect_report(START + i, "no");
        run_health_count(LAUNCHER_KEYMGR, 0, W_EXITCODE(75, 0), START + i);
    }
    expect_report(START + LIMIT_RESTARTS_S - 1, "key manager (exit code 75)");
    expect_report(START + LIMIT_RESTARTS_S, "no");
}

Test(hsm_restarts, the_launcher_counts_its_own_crashes_until_an_orderly_start)
{
    for (unsigned i = 0; i < LIMIT_RESTARTS; i++) {
        run_health_open(true, START);
    }
    expect_report(START, "launcher");
    run_health_open(false, START);
    expect_report(START, "no");
}

Test(hsm_restarts, a_peer_may_report_an_unknown_process)
{
    char text[LAUNCHER_REPORT_TEXT];
    cr_expect_str_eq(launcher_restarting_text(0xffff007eu, text), "unknown process");
}

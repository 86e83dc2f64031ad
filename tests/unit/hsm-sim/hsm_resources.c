/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the launcher reads cgroup limits, in a directory that imitates /proc and /sys. */
#include <criterion/criterion.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "hsm-sim/launcher/run_resources.h"

static char root[] = "/tmp/ringkeep-resources.XXXXXX";

static void enter(void)
{
    cr_assert(mkdtemp(root) != NULL && chdir(root) == 0);
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *position)
{
    (void)st;
    (void)kind;
    (void)position;
    return remove(path);
}

static void leave(void)
{
    (void)nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

TestSuite(hsm_resources, .init = enter, .fini = leave, .timeout = 60);

static void put(const char *path, const char *text)
{
    char parent[128];
    for (const char *end = strchr(path, '/'); end != NULL; end = strchr(end + 1, '/')) {
        (void)snprintf(parent, sizeof parent, "%.*s", (int)(end - path), path);
        (void)mkdir(parent, 0700);
    }
    cr_assert_eq(file_save(path, bytes_of_text(text), 0600, FILE_NO_SYNC), ERR_OK);
}

static unsigned workers(void)
{
    const struct run_resources r = run_resources_read(root);
    return run_resources_workers(&r);
}

Test(hsm_resources, version_2_takes_the_tightest_ancestor)
{
    put("proc/self/cgroup", "0::/pod/core\n");
    put("sys/fs/cgroup/pod/core/cpu.max", "max 100000\n");
    cr_expect_eq(workers(), 2);
    put("sys/fs/cgroup/pod/core/cpu.max", "6400000 100000\n");
    cr_expect_eq(workers(), LIMIT_WORKERS);
    put("sys/fs/cgroup/pod/cpu.max", "175000 50000\n");
    cr_expect_eq(workers(), 4);
    put("sys/fs/cgroup/pod/core/memory.max", "184549376\n");
    cr_expect_eq(workers(), 2);
}

Test(hsm_resources, version_1_may_be_mounted_at_the_group)
{
    put("proc/self/cgroup", "4:memory:/docker/a\n2:cpu,cpuacct:/docker/a\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
    cr_expect_eq(workers(), 2);
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "300000\n");
    cr_expect_eq(workers(), 3);
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "1048576\n");
    cr_expect_eq(workers(), 1);
}

Test(hsm_resources, only_an_explicit_zero_rules_out_swap)
{
    static const char *const others[] = { "max\n", "", "\n", "4096\n" };
    put("proc/self/cgroup", "damaged\n0::/\n");
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        put("sys/fs/cgroup/memory.swap.max", others[i]);
        cr_expect_neq(run_resources_read(root).swap, 0);
    }
    put("sys/fs/cgroup/memory.swap.max", "0\n");
    cr_expect_eq(run_resources_read(root).swap, 0);
    put("proc/self/cgroup", "0::/../outside\n");
    cr_expect_neq(run_resources_read(root).swap, 0);
}

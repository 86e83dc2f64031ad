/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a member notices when the disk of its store is nearly full. */
#include <criterion/criterion.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "cluster/health/internal.h"
#include "command.pb-c.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_disk_space, .timeout = 90);

static bool is_low(void *arg)
{
    struct cluster_fixture *k = arg;
    struct cluster_member m;
    return cluster_members(k->member[0].cluster, &m, 1) == 1 && m.space == CLUSTER_SPACE_LOW;
}

/* Mounts a 64 MiB tmpfs at `dir`, visible only to this process. */
static bool mount_small(const char *dir)
{
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("ringkeep-test", dir, "tmpfs", 0, "size=64m") == 0;
}

/* The store's disk may be nearly full while the Raft log's disk is not. */
Test(cluster_disk_space, low_space_is_detected_on_a_separate_store_disk)
{
    static struct cluster_fixture k;
    char dir[128];
    cluster_fixture_open(&k);
    (void)mkdir(k.member[0].dir, 0700);
    (void)snprintf(dir, sizeof dir, "%s/store", k.member[0].dir);
    (void)mkdir(dir, 0700);
    if (!mount_small(dir)) {
        cluster_fixture_close(&k);
        cr_skip_test("no mounts here");
    }
    k.disk_floor = 40u << 20;
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cr_expect(cluster_fixture_until(&k, is_low, &k, 10000));
    cluster_fixture_down(&k, 0);
    (void)umount2(dir, MNT_DETACH);
    cluster_fixture_close(&k);
}

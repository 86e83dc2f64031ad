/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a member notices when the disk of its store is nearly full, or has no inodes left. */
#include <criterion/criterion.h>
#include <errno.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/disk_space.h"
#include "cluster/health/internal.h"
#include "command.pb-c.h"
#include "keyring/store/directory.h"
#include "tests/lib/fixture/cluster.h"

TestSuite(cluster_disk_space, .timeout = 90);

static struct cluster_fixture k;
static char dir[128];

static bool reports(void *space)
{
    struct cluster_member m;
    return cluster_members(k.member[0].cluster, &m, 1) == 1 &&
           m.space == *(enum cluster_space *)space;
}

static bool becomes(enum cluster_space space)
{
    return cluster_fixture_until(&k, reports, &space, 10000);
}

/* Starts a member whose store is on a tmpfs with these options, visible only to this process. */
static void begin(const char *options)
{
    cluster_fixture_open(&k);
    (void)mkdir(k.member[0].dir, 0700);
    (void)snprintf(dir, sizeof dir, "%s/store", k.member[0].dir);
    (void)mkdir(dir, 0700);
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("ringkeep-test", dir, "tmpfs", 0, options) != 0) {
        cluster_fixture_close(&k);
        cr_skip_test("no mounts here");
    }
    k.disk_floor = 40u << 20;
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
}

static void end(void)
{
    cluster_fixture_down(&k, 0);
    (void)umount2(dir, MNT_DETACH);
    cluster_fixture_close(&k);
}

/* The store's disk may be nearly full while the Raft log's disk is not. */
Test(cluster_disk_space, low_space_is_detected_on_a_separate_store_disk)
{
    begin("size=64m");
    cr_expect(becomes(CLUSTER_SPACE_LOW));
    end();
}

static const char *filler(unsigned number)
{
    static char path[160];
    (void)snprintf(path, sizeof path, "%s/filler.%u", dir, number);
    return path;
}

/* Fills again each time, because the member may free the inode of a temporary file. */
static bool is_short_of_inodes(void *arg)
{
    unsigned *fillers = arg;
    while (mkdir(filler(*fillers), 0700) == 0) {
        ++*fillers;
    }
    cr_assert_eq(errno, ENOSPC);
    return reports(&(enum cluster_space){ CLUSTER_SPACE_SHORT });
}

Test(cluster_disk_space, a_disk_without_inodes_is_full_until_some_are_freed)
{
    struct disk_space disk;
    unsigned fillers = 0;
    begin("size=4g,nr_inodes=64");
    cr_expect_eq(store_directory_free_space(dir, 1), ERR_OK);
    cr_expect(cluster_fixture_until(&k, is_short_of_inodes, &fillers, 10000));
    cr_assert(disk_space_of(dir, &disk));
    cr_expect(disk.full && disk.available > disk.total / 2);
    cr_expect_eq(store_directory_free_space(dir, 1), ERR_FULL);
    while (fillers > 0) {
        cr_assert_eq(rmdir(filler(--fillers)), 0);
    }
    cr_expect(becomes(CLUSTER_SPACE_ENOUGH));
    (void)cluster_fixture_must_write(&k, 0, 1);
    end();
}

/* Such a file system reports no free inodes, as Btrfs does. */
Test(cluster_disk_space, a_disk_without_a_limit_on_inodes_is_not_full)
{
    begin("size=4g,nr_inodes=0");
    cr_expect_not(disk_is_full(dir));
    end();
}

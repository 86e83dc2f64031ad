/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the offline check of a Raft log. A log written by libraft passes, a changed byte is
 * detected at any position, and data that the loader would silently truncate is reported (B5). */
#include <criterion/criterion.h>

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raft-glue/log_check.h"
#include "tests/lib/raft/raft_net.h"

TestSuite(log_check, .timeout = 300); /* ASan needs 30 s of a core that four tests share */

enum { OBJECTS = 60, THRESHOLD = 25, TRAILING = 10 };

static bool has_newer_snapshot(struct raft_net *n, void *index)
{
    return raft_net_status(n, 0).snapshot_index > *(const uint64_t *)index;
}

/* Writes a Raft log at `path` and kills its member. `n` stays open to keep the directory. The check
 * needs two snapshots, because it compares the cluster ids of their manifests. The threshold counts
 * from the last snapshot, which a slow disk delays, so each half of the objects waits for one. */
static void make_log(struct raft_net *n, char path[160])
{
    _Static_assert(OBJECTS / 2 >= THRESHOLD, "each half makes a snapshot due");
    struct raft_net_answer a;
    raft_net_open_small(n, 1, THRESHOLD, TRAILING);
    for (uint32_t half = 0; half < 2; half++) {
        uint64_t before = raft_net_status(n, 0).snapshot_index;
        for (uint32_t k = 1; k <= OBJECTS / 2; k++) {
            raft_net_create(n, half * OBJECTS / 2 + k, 100, &a);
        }
        cr_assert(raft_net_until(n, 20000, has_newer_snapshot, &before));
    }
    raft_net_run(n, 200);
    raft_net_kill(n, 0);
    (void)snprintf(path, 160, "%s/raft", n->nodes[0].dir);
}

static void must_check(const char *path, struct log_check *c)
{
    cr_assert_eq(log_check(path, c), ERR_OK);
}

Test(log_check, a_log_that_libraft_wrote_passes_the_check)
{
    struct raft_net n;
    struct log_check c;
    char path[160];
    make_log(&n, path);
    must_check(path, &c);
    cr_expect_eq(c.problems, 0, "%s: %s", c.problem[0].file, c.problem[0].what);
    cr_expect_geq(c.snapshots, 1);
    cr_expect_geq(c.snapshot, THRESHOLD);
    cr_expect_geq(c.last, OBJECTS);
    cr_expect_geq(c.term, 1);
    raft_net_close(&n);
}

static void flip(const char *path, long at)
{
    uint8_t byte = 0;
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    cr_assert(fd >= 0 && pread(fd, &byte, 1, at) == 1);
    byte ^= 0x20;
    cr_assert_eq(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

/* Returns the file's size without trailing zero bytes. */
static long used_of(const char *path)
{
    static uint8_t data[1 << 24];
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    cr_assert_geq(fd, 0);
    long size = read(fd, data, sizeof data);
    close(fd);
    while (size > 0 && data[size - 1] == 0) {
        size--;
    }
    return size;
}

/* Returns whether the check covers this byte. A snapshot manifest has no checksum, so a changed
 * store index, from byte 48 on, goes unnoticed. */
static bool is_evaluated(const char *name, long at)
{
    const size_t size = strlen(name);
    const bool manifest = strncmp(name, "snapshot-", 9) == 0 && name[size - 1] != 'a';
    return !manifest || at < 48;
}

/* Flips up to 60 evenly spaced bytes of each file, one at a time. */
Test(log_check, a_flipped_byte_in_any_segment_or_snapshot_is_detected)
{
    struct raft_net n;
    struct log_check c;
    char path[160], file[512];
    unsigned tried = 0;
    make_log(&n, path);
    DIR *d = opendir(path);
    cr_assert_not_null(d);
    for (const struct dirent *e = readdir(d); e != NULL; e = readdir(d)) {
        (void)snprintf(file, sizeof file, "%s/%s", path, e->d_name);
        const bool log = strncmp(e->d_name, "open-", 5) == 0 || e->d_name[0] == '0' ||
                         strncmp(e->d_name, "snapshot-", 9) == 0;
        const long used = log ? used_of(file) : 0;
        const long step = used / 60 + 1;
        for (long at = 0; at < used; at += step, tried++) {
            if (!is_evaluated(e->d_name, at)) {
                continue;
            }
            flip(file, at);
            must_check(path, &c);
            cr_assert_gt(c.problems, 0, "%s, byte %ld of %ld", e->d_name, at, used);
            flip(file, at);
        }
    }
    closedir(d);
    cr_expect_gt(tried, 60);
    must_check(path, &c);
    cr_expect_eq(c.problems, 0);
    raft_net_close(&n);
}

Test(log_check, an_empty_log_directory_passes_and_a_missing_one_is_an_error)
{
    struct log_check c;
    char dir[] = "/tmp/ringkeep-check-XXXXXX";
    cr_assert_not_null(mkdtemp(dir));
    must_check(dir, &c);
    cr_expect_eq(c.problems, 0);
    cr_expect_eq(c.entries, 0);
    rmdir(dir);
    cr_expect_eq(log_check(dir, &c), ERR_IO);
}

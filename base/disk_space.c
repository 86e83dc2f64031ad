/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the space that an unprivileged process may use. */
#include "base/disk_space.h"

#include <sys/statvfs.h>

#define FULL_BYTES 1048576u /* a disk with less is full */

/* A file system without a limit reports a total of 0. */
static struct disk_space convert(const struct statvfs *st)
{
    struct disk_space disk = { .total = (uint64_t)st->f_blocks * st->f_frsize,
                               .available = (uint64_t)st->f_bavail * st->f_frsize };
    disk.full =
        (disk.total != 0 && disk.available < FULL_BYTES) || (st->f_files != 0 && st->f_favail == 0);
    return disk;
}

bool disk_space_of(const char *path, struct disk_space *out)
{
    struct statvfs st;
    if (statvfs(path, &st) != 0) {
        return false;
    }
    *out = convert(&st);
    return true;
}

bool disk_space_of_fd(int fd, struct disk_space *out)
{
    struct statvfs st;
    if (fstatvfs(fd, &st) != 0) {
        return false;
    }
    *out = convert(&st);
    return true;
}

bool disk_is_full(const char *directory)
{
    struct disk_space disk;
    return disk_space_of(directory, &disk) && disk.full;
}

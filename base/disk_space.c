/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the space that an unprivileged process may use. */
#include "base/disk_space.h"

#include <stdint.h>
#include <sys/statvfs.h>

#define FULL_BYTES 1048576u /* a disk with less is full */

/* A file system without a limit reports a total of 0. */
bool disk_is_full(const char *directory)
{
    struct statvfs st;
    if (statvfs(directory, &st) != 0) {
        return false;
    }
    return (st.f_blocks != 0 && (uint64_t)st.f_bavail * st.f_frsize < FULL_BYTES) ||
           (st.f_files != 0 && st.f_favail == 0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the free space of a disk. Thread-safe. */
#ifndef RINGKEEP_BASE_DISK_SPACE_H
#define RINGKEEP_BASE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct disk_space {
    uint64_t total;     /* bytes; 0 if the file system has no limit */
    uint64_t available; /* bytes that an unprivileged process may use */
    bool full;          /* it has next to no space, or no inodes */
};

/* Measure the disk that holds this path or open file. On failure they return false and set errno.
 */
bool disk_space_of(const char *path, struct disk_space *out);
bool disk_space_of_fd(int fd, struct disk_space *out);
/* Whether this directory's disk is full. False if that is unknown. */
bool disk_is_full(const char *directory);

#endif

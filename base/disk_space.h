/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether a disk is too full for even small files. Thread-safe. */
#ifndef RINGKEEP_BASE_DISK_SPACE_H
#define RINGKEEP_BASE_DISK_SPACE_H

#include <stdbool.h>

/* Whether this directory's disk has next to no space, or no inodes. False if it is unknown. */
bool disk_is_full(const char *directory);

#endif

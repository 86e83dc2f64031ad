/* SPDX-License-Identifier: Apache-2.0 */
/* Judges where something is stored that must survive a member: its MTK, the recovery kit, shares or
 * backups. It blocks while a disk or a network mount does. Thread-safe. */
#ifndef RINGKEEP_BASE_LOCATION_H
#define RINGKEEP_BASE_LOCATION_H

#include <stdbool.h>
#include <stdint.h>

/* Members send these numbers to each other, so they must not change. Later ones are worse. */
enum location {
    LOCATION_UNKNOWN,
    LOCATION_APART,     /* on a file system of its own */
    LOCATION_SYSTEM,    /* on the root file system, while the data is on another */
    LOCATION_WITH_DATA, /* on the file system of the member's data */
    LOCATION_MEMORY,    /* in a tmpfs or on a RAM disk */
    LOCATION_OVERLAY,   /* in a container's own layer, while the data is in a volume */
    LOCATION_UNMOUNTED, /* below a mount point of /etc/fstab at which nothing is mounted */
    LOCATION_TEMPORARY, /* below /tmp, while the data is on another file system */
};

/* `data` is the member's directory, or NULL if the path has no member. A path that is missing, or
 * in a directory that the caller cannot enter, is judged by the nearest directory above it. */
enum location location_judge(const char *path, const char *data);

/* These accept any number. */
/* Whether an ordinary event, such as a restart, takes away what is stored there. */
bool location_is_volatile(uint32_t location);
/* Completes "The MTK is ..". NULL if there is nothing to say against the location. */
const char *location_text(uint32_t location);

#endif

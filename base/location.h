/* SPDX-License-Identifier: Apache-2.0 */
/* Judges where something is stored that must survive a member: its MTK, the recovery kit, shares or
 * backups. It blocks while a disk or a network mount does. Thread-safe. */
#ifndef RINGKEEP_BASE_LOCATION_H
#define RINGKEEP_BASE_LOCATION_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#define LOCATION_SERVICE_DATA "/var/lib/ringkeep"
/* Follows location_text in a refusal. */
#define LOCATION_ADVICE "mount its medium or choose a path on a disk, and move there what it holds"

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

/* Decides whether something that must last may be written at this path. Returns the volatile
 * location that would lose it before the member's data, or else LOCATION_UNKNOWN. Whatever is on
 * the file system of /tmp, and below it, counts as LOCATION_TEMPORARY. */
enum location location_risk(const char *path, const char *data);
/* The same for a command's output, which a script may stage in /tmp. Completes "The file is ..", or
 * returns NULL if the output may be written. */
const char *location_output_risk(const char *path, const char *data);
/* Finds the directory of the member with this admin socket, which may be NULL. Returns the
 * service's directory if the socket is in no member's. */
const char *location_of_data(const char *socket, char out[PATH_MAX]);

/* These accept any number. */
/* Whether an ordinary event, such as a restart, takes away what is stored there. */
bool location_is_volatile(uint32_t location);
/* Completes "The MTK is ..". NULL if there is nothing to say against the location. */
const char *location_text(uint32_t location);

#endif

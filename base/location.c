/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the file system of a path, and compares it with that of the member's data. */
#include "base/location.h"

#include <libgen.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* From linux/magic.h, which not every C library provides. */
#define TYPE_TMPFS 0x01021994u
#define TYPE_RAMFS 0x858458f6u
#define TYPE_OVERLAY 0x794c7630u

struct site {
    char path[PATH_MAX]; /* without symbolic links */
    struct stat st;
    struct statfs fs;
};

static bool find_nearest(const char *path, struct site *out)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    for (char *part = copy; realpath(part, out->path) == NULL; part = dirname(part)) {
        if (strcmp(part, ".") == 0 || strcmp(part, "/") == 0) {
            return false;
        }
    }
    return stat(out->path, &out->st) == 0 && statfs(out->path, &out->fs) == 0;
}

static bool has_type(const struct site *p, uint32_t type)
{
    return (uint32_t)p->fs.f_type == type;
}

/* The files of one overlay can have different device numbers. */
static bool share_file_system(const struct site *a, const struct site *b)
{
    return a->st.st_dev == b->st.st_dev || (has_type(a, TYPE_OVERLAY) && has_type(b, TYPE_OVERLAY));
}

static bool is_in_memory(const struct site *p)
{
    char link[64], device[PATH_MAX];
    if (has_type(p, TYPE_TMPFS) || has_type(p, TYPE_RAMFS)) {
        return true;
    }
    (void)snprintf(link, sizeof link, "/sys/dev/block/%u:%u", major(p->st.st_dev),
                   minor(p->st.st_dev));
    return realpath(link, device) != NULL &&
           (strstr(device, "/block/ram") != NULL || strstr(device, "/block/zram") != NULL);
}

static bool is_temporary(const struct site *p)
{
    return strcmp(p->path, "/tmp") == 0 || strncmp(p->path, "/tmp/", strlen("/tmp/")) == 0;
}

/* Container platforms mount a secret as root's file in a read-only tmpfs, and keep the original. */
static bool is_mounted_secret(const struct site *p)
{
    return S_ISREG(p->st.st_mode) && p->st.st_uid == 0 && (p->fs.f_flags & ST_RDONLY) != 0;
}

/* Whether the site is below this mount point, and yet on the file system of the directory above it.
 * The list of mounts would not tell, because systemd binds each path that a service may write. */
static bool is_beneath(const struct site *p, const char *point)
{
    char above[PATH_MAX];
    struct stat st;
    size_t size = strlen(point);
    while (size > 0 && point[size - 1] == '/') {
        size--;
    }
    if (size == 0 || strncmp(p->path, point, size) != 0 ||
        (p->path[size] != '/' && p->path[size] != '\0')) {
        return false;
    }
    (void)snprintf(above, sizeof above, "%.*s", (int)size, p->path);
    return stat(dirname(above), &st) == 0 && st.st_dev == p->st.st_dev;
}

static bool lacks_its_mount(const struct site *p)
{
    char line[3 * PATH_MAX];
    struct mntent entry;
    bool lacks = false;
    FILE *file = setmntent("/etc/fstab", "re");
    if (file == NULL) {
        return false;
    }
    while (!lacks && getmntent_r(file, &entry, line, sizeof line) != NULL) {
        const bool binds = hasmntopt(&entry, "bind") != NULL || hasmntopt(&entry, "rbind") != NULL;
        lacks = !binds && is_beneath(p, entry.mnt_dir);
    }
    (void)endmntent(file);
    return lacks;
}

enum location location_judge(const char *path, const char *data)
{
    struct site here, member, root;
    const bool has_data = data != NULL;
    if (!find_nearest(path, &here) || (has_data && !find_nearest(data, &member))) {
        return LOCATION_UNKNOWN;
    }
    if (lacks_its_mount(&here) && !(has_data && lacks_its_mount(&member))) {
        return LOCATION_UNMOUNTED;
    }
    if (has_data && share_file_system(&here, &member)) {
        return LOCATION_WITH_DATA;
    }
    if (is_in_memory(&here) && !is_mounted_secret(&here)) {
        return LOCATION_MEMORY;
    }
    if (is_temporary(&here) && !(has_data && is_temporary(&member))) {
        return LOCATION_TEMPORARY;
    }
    if (!find_nearest("/", &root) || !share_file_system(&here, &root)) {
        return LOCATION_APART;
    }
    return has_type(&here, TYPE_OVERLAY) ? LOCATION_OVERLAY : LOCATION_SYSTEM;
}

/* A pipe or a device passes its content on, and a read-only directory receives nothing. */
static bool can_store(const struct site *p)
{
    if (S_ISDIR(p->st.st_mode)) {
        return (p->fs.f_flags & ST_RDONLY) == 0;
    }
    return S_ISREG(p->st.st_mode) && !is_mounted_secret(p);
}

enum location location_risk(const char *path, const char *data)
{
    struct site here, member, tmp;
    if (!find_nearest(path, &here) || !find_nearest(data, &member) || !can_store(&here) ||
        is_in_memory(&member)) {
        return LOCATION_UNKNOWN;
    }
    const enum location found = location_judge(path, data);
    if (found != LOCATION_UNMOUNTED && is_temporary(&here) && find_nearest("/tmp", &tmp) &&
        share_file_system(&here, &tmp)) {
        return is_temporary(&member) ? LOCATION_UNKNOWN : LOCATION_TEMPORARY;
    }
    /* A disk that is mounted below /tmp outlasts a reboot. */
    return location_is_volatile(found) && found != LOCATION_TEMPORARY ? found : LOCATION_UNKNOWN;
}

const char *location_output_risk(const char *path, const char *data)
{
    const enum location risk = location_risk(path, data);
    return risk != LOCATION_TEMPORARY ? location_text(risk) : NULL;
}

const char *location_of_data(const char *socket, char out[PATH_MAX])
{
    char copy[PATH_MAX], *directory = copy;
    (void)snprintf(copy, sizeof copy, "%s", socket != NULL ? socket : "");
    for (unsigned up = 0; socket != NULL && up < 2; up++) { /* admin.sock, or ctl/admin.sock */
        directory = dirname(directory);
        if (snprintf(out, PATH_MAX, "%s/ringkeepd.conf", directory) < PATH_MAX &&
            access(out, F_OK) == 0) {
            *strrchr(out, '/') = '\0';
            return out;
        }
    }
    return LOCATION_SERVICE_DATA;
}

bool location_is_volatile(uint32_t location)
{
    return location >= LOCATION_MEMORY && location <= LOCATION_TEMPORARY;
}

const char *location_text(uint32_t location)
{
    switch (location) {
        case LOCATION_SYSTEM: return "on this machine's root file system";
        case LOCATION_WITH_DATA: return "on the same file system as the member's data";
        case LOCATION_MEMORY: return "in memory, which a reboot or a power failure erases";
        case LOCATION_OVERLAY: return "in a container's own file system, which is deleted with it";
        case LOCATION_UNMOUNTED:
            return "below a mount point of /etc/fstab that is not mounted, so mounting will hide "
                   "it";
        case LOCATION_TEMPORARY: return "below /tmp, which the system may empty at a reboot";
        default: return NULL;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the configuration of ringkeep-authorize. */
#include "appliance/state/host.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

/* Follows links, so the link to a unit that was uninstalled does not count. */
static bool has_file(const char *etc, const char *name, struct stat *st)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", etc, name);
    return stat(path, st) == 0 && S_ISREG(st->st_mode) && st->st_size > 0;
}

static bool is_same_file(const struct stat *one, const char *path)
{
    struct stat other;
    return stat(path, &other) == 0 && one->st_dev == other.st_dev && one->st_ino == other.st_ino;
}

bool host_unseals(const char *etc, const char *configuration)
{
    struct stat st;
    char unit[PATH_MAX];
    (void)snprintf(unit, sizeof unit, "%s/systemd/system/ringkeep-authorize.service", etc);
    const bool is_masked = stat(unit, &st) == 0 && st.st_size == 0;
    return !is_masked && has_file(etc, "ringkeep/co.cred", &st) &&
           has_file(etc, "systemd/system/ringkeep.service.wants/ringkeep-authorize.service", &st) &&
           has_file(etc, "ringkeep/ringkeepd.conf", &st) && is_same_file(&st, configuration);
}

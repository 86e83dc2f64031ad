/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the configuration of rsyslog and of ringkeep-authorize. */
#include "appliance/state/host.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define MAX_FILES 64u   /* of rsyslog's configuration */
#define MAX_LINES 1024u /* of each file */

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

/* Whether the line has file="DIRECTORY/PATTERN". It changes the line. */
static bool reads_directory(char *line, const struct stat *directory)
{
    static const char parameter[] = "file=\"";
    char *path = strcasestr(line, parameter);
    if (path == NULL) {
        return false;
    }
    path += strlen(parameter);
    path[strcspn(path, "\"")] = '\0';
    char *pattern = strrchr(path, '/');
    if (pattern == NULL) {
        return false;
    }
    *pattern = '\0';
    return is_same_file(directory, path);
}

static bool file_forwards(const char *path, const struct stat *directory)
{
    char line[PATH_MAX];
    struct stat st;
    bool reads = false, sends = false;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode)) {
        return false;
    }
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    for (unsigned n = 0; n < MAX_LINES && fgets(line, sizeof line, file) != NULL; n++) {
        line[strcspn(line, "#")] = '\0';
        sends = sends || strcasestr(line, "target=\"") != NULL;
        reads = reads || reads_directory(line, directory);
    }
    (void)fclose(file);
    return reads && sends;
}

bool host_forwards(const char *etc, const char *audit_directory)
{
    char pattern[PATH_MAX];
    struct stat unit, directory;
    glob_t files = { 0 };
    bool found = false;
    if (!has_file(etc, "systemd/system/multi-user.target.wants/rsyslog.service", &unit) ||
        stat(audit_directory, &directory) != 0) {
        return false;
    }
    (void)snprintf(pattern, sizeof pattern, "%s/rsyslog.d/*.conf", etc);
    if (glob(pattern, 0, NULL, &files) == 0) {
        for (size_t i = 0; i < files.gl_pathc && i < MAX_FILES && !found; i++) {
            found = file_forwards(files.gl_pathv[i], &directory);
        }
    }
    globfree(&files);
    return found;
}

bool host_unseals(const char *etc, const char *configuration)
{
    struct stat st;
    return has_file(etc, "ringkeep/co.cred", &st) &&
           has_file(etc, "systemd/system/ringkeep.service.wants/ringkeep-authorize.service", &st) &&
           has_file(etc, "ringkeep/ringkeepd.conf", &st) && is_same_file(&st, configuration);
}

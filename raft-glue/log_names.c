/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes Ringkeep's own files in the Raft log directory by their names. */
#include "raft-glue/log_names.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/syserr.h"

/* '#' stands for a decimal number. The last three are written by cluster/. */
static const char *const patterns[] = {
    "metadata#",           "#-#",  "open-#", "snapshot-#-#-#",
    "snapshot-#-#-#.meta", "past", "renew",  "renew.new",
};

static bool matches(const char *pattern, const char *name)
{
    for (; *pattern != '\0'; pattern++) {
        size_t size;
        if (*pattern == '#') {
            size = strspn(name, "0123456789");
        } else {
            size = *pattern == *name;
        }
        if (size == 0) {
            return false;
        }
        name += size;
    }
    return *name == '\0';
}

static bool is_ours(const char *name)
{
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        if (matches(patterns[i], name)) {
            return true;
        }
    }
    return false;
}

enum err log_find_file(const char *dir, char name[LOG_NAME_SIZE])
{
    DIR *d = opendir(dir);
    const struct dirent *entry = NULL;
    if (d == NULL) {
        return syserr("read the directory %s", dir);
    }
    do {
        entry = readdir(d);
    } while (entry != NULL && !is_ours(entry->d_name));
    const bool found = entry != NULL;
    (void)snprintf(name, LOG_NAME_SIZE, "%s", found ? entry->d_name : "");
    (void)closedir(d);
    REQUIRE(found, ERR_NOTFOUND);
    return ERR_OK;
}

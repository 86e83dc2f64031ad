/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the manifests of the snapshots, and nothing of the log. */
#include "raft-glue/snapshot_floor.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>

#include "base/file.h"
#include "base/parse.h"
#include "raft-glue/workarounds/manifest.h"

#define PREFIX "snapshot-"

/* A snapshot is named snapshot-TERM-INDEX-TIME, and must agree with that name. */
static uint64_t floor_of(int dir, const char *name)
{
    uint8_t data[MANIFEST_SIZE + 1];
    struct replica_manifest m;
    size_t size = 0;
    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0 || strchr(name, '.') != NULL) {
        return 0;
    }
    const char *index = strchr(name + strlen(PREFIX), '-');
    FD_SCOPED fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
    if (index == NULL || fd < 0 || file_read(fd, data, sizeof data, &size) != ERR_OK ||
        manifest_read(bytes_of(data, size), &m) != ERR_OK ||
        m.index != decimal_prefix(index + 1, NULL)) {
        return 0;
    }
    return m.state_index;
}

uint64_t snapshot_floor(const char *dir)
{
    DIR *d = opendir(dir);
    const struct dirent *entry = NULL;
    uint64_t highest = 0;
    if (d == NULL) {
        return 0;
    }
    while ((entry = readdir(d)) != NULL) {
        const uint64_t index = floor_of(dirfd(d), entry->d_name);
        if (index > highest) {
            highest = index;
        }
    }
    (void)closedir(d);
    return highest;
}

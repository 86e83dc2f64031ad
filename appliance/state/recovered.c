/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a recovery until it has an audit record. */
#include "appliance/state/recovered.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"

static const char *path_of(const char *store, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/RECOVERED", store);
    return out;
}

enum err recovered_save(const char *store, const struct recovered *r)
{
    char path[PATH_MAX];
    return file_replace(path_of(store, path), bytes_of(r, sizeof *r), 0600);
}

bool recovered_load(const char *store, struct recovered *out)
{
    char path[PATH_MAX];
    size_t size = 0;
    FD_SCOPED fd = open(path_of(store, path), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 && file_read(fd, out, sizeof *out, &size) == ERR_OK && size == sizeof *out;
}

void recovered_remove(const char *store)
{
    char path[PATH_MAX];
    (void)unlink(path_of(store, path));
}

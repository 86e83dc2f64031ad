/* SPDX-License-Identifier: Apache-2.0 */
/* After a recovery the core's ticket key must be a new one before anybody is served, so that a
 * ticket from the lost end of the history opens nothing. That it is due lies beside the log, in
 * a file with the incarnation for which it was written: written before the facts name that one,
 * gone once the core has answered. Anything there that cannot be read counts as due. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "cluster/join/internal.h"

static void path_of(const char *raft_dir, const char *name, char out[CLUSTER_PATH + 16])
{
    (void)snprintf(out, CLUSTER_PATH + 16, "%s/%s", raft_dir, name);
}

enum err renew_mark(const char *raft_dir, const uint8_t recovery_epoch[ID_SIZE])
{
    char path[CLUSTER_PATH + 16];
    path_of(raft_dir, "renew", path);
    return file_replace(path, bytes_of(recovery_epoch, ID_SIZE), 0600);
}

bool renew_is_due(const char *raft_dir, const uint8_t recovery_epoch[ID_SIZE])
{
    char path[CLUSTER_PATH + 16];
    uint8_t found[ID_SIZE];
    path_of(raft_dir, "renew", path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno != ENOENT;
    }
    const bool whole = read(fd, found, sizeof found) == (ssize_t)sizeof found;
    (void)close(fd);
    return !whole || memcmp(found, recovery_epoch, ID_SIZE) == 0;
}

enum err renew_done(const char *raft_dir)
{
    char path[CLUSTER_PATH + 16];
    path_of(raft_dir, "renew", path);
    return unlink(path) == 0 || errno == ENOENT ? file_sync_name(path) : syserr("remove %s", path);
}

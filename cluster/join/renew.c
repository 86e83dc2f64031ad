/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the ticket key renewal that must follow a recovery before any client is served, so that
 * tickets from the lost part of the history are useless. A marker file beside the log holds the
 * recovery epoch. It is written before the local state names that epoch, and deleted once the core
 * has renewed the key. An unreadable marker counts as due. */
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
    const bool complete = read(fd, found, sizeof found) == (ssize_t)sizeof found;
    (void)close(fd);
    return !complete || memcmp(found, recovery_epoch, ID_SIZE) == 0;
}

enum err renew_done(const char *raft_dir)
{
    char path[CLUSTER_PATH + 16];
    path_of(raft_dir, "renew", path);
    REQUIRE(unlink(path) == 0 || errno == ENOENT, syserr("remove %s", path));
    return file_sync_name(path);
}

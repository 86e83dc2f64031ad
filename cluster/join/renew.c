/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the ticket key renewal that must follow a recovery before any client is served, so that
 * tickets from the lost part of the history are useless. A marker file holds the recovery epoch. It
 * is written before the local state names that epoch, and deleted once the core has renewed the
 * key. There is one beside the log and one beside the store, and either makes the renewal due, as
 * does an unreadable one. Release 0.5.0 wrote only the first. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "cluster/join/internal.h"

enum marker { MARKER_NONE, MARKER_UNREADABLE, MARKER_THIS_EPOCH, MARKER_OTHER_EPOCH };

static const char *path_of(const char *dir, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/renew", dir);
    return out;
}

enum err renew_mark(struct identity_dirs dirs, const uint8_t recovery_epoch[ID_SIZE])
{
    char path[PATH_MAX];
    TRY(file_replace(path_of(dirs.raft, path), bytes_of(recovery_epoch, ID_SIZE), 0600));
    return file_replace(path_of(dirs.store, path), bytes_of(recovery_epoch, ID_SIZE), 0600);
}

static enum marker read_marker(const char *dir, const uint8_t recovery_epoch[ID_SIZE])
{
    char path[PATH_MAX];
    uint8_t found[ID_SIZE];
    FD_SCOPED fd = open(path_of(dir, path), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        return MARKER_NONE;
    }
    if (fd < 0 || read(fd, found, sizeof found) != (ssize_t)sizeof found) {
        return MARKER_UNREADABLE;
    }
    if (memcmp(found, recovery_epoch, ID_SIZE) == 0) {
        return MARKER_THIS_EPOCH;
    }
    return MARKER_OTHER_EPOCH;
}

static bool has_marker(struct identity_dirs dirs, const uint8_t epoch[ID_SIZE], enum marker kind)
{
    return read_marker(dirs.raft, epoch) == kind || read_marker(dirs.store, epoch) == kind;
}

bool renew_is_due(struct identity_dirs dirs, const uint8_t recovery_epoch[ID_SIZE])
{
    return has_marker(dirs, recovery_epoch, MARKER_THIS_EPOCH) ||
           has_marker(dirs, recovery_epoch, MARKER_UNREADABLE);
}

bool renew_names_other_epoch(struct identity_dirs dirs, const uint8_t recovery_epoch[ID_SIZE])
{
    return has_marker(dirs, recovery_epoch, MARKER_OTHER_EPOCH) &&
           !has_marker(dirs, recovery_epoch, MARKER_THIS_EPOCH);
}

static enum err remove_marker(const char *dir)
{
    char path[PATH_MAX];
    REQUIRE(unlink(path_of(dir, path)) == 0 || errno == ENOENT, syserr("remove %s", path));
    return file_sync_name(path);
}

enum err renew_done(struct identity_dirs dirs)
{
    TRY(remove_marker(dirs.store));
    return remove_marker(dirs.raft);
}

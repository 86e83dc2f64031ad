/* SPDX-License-Identifier: Apache-2.0 */
/* B27: libraft forgets an error at one name when it reads the next, and so omits a segment or a
 * snapshot. After an error at the last name, it sorts and returns a list that it has freed. Its
 * loop therefore sees no errors; the first one is kept here, and reported when the loop has ended.
 */
#include "raft-glue/workarounds/listing.h"

#include <raft.h>
#include <stdio.h>

static _Thread_local struct {
    int code;
    char *text;
} failure;

static void keep_failure(int code, const char *name, bool *added)
{
    if (code == 0) {
        return;
    }
    *added = false;
    if (failure.code == 0) {
        failure.code = code;
        (void)snprintf(failure.text, RAFT_ERRMSG_BUF_SIZE, "cannot list %s: %s", name,
                       raft_strerror(code));
    }
}

int __wrap_UvSnapshotInfoAppendIfMatch(
    void *io, const char *name, void **list, size_t *count, bool *added)
{
    int rc = __real_UvSnapshotInfoAppendIfMatch(io, name, list, count, added);
    /* Another thread may remove an old snapshot after libraft has found it and before it reads its
     * size. That is no failure, and a second look skips the name. */
    if (rc == RAFT_IOERR) {
        rc = __real_UvSnapshotInfoAppendIfMatch(io, name, list, count, added);
    }
    keep_failure(rc, name, added);
    return 0;
}

int __wrap_uvSegmentInfoAppendIfMatch(const char *name, void **list, size_t *count, bool *added)
{
    keep_failure(__real_uvSegmentInfoAppendIfMatch(name, list, count, added), name, added);
    return 0;
}

int __wrap_UvList(void *io,
                  void **snapshots,
                  size_t *snapshot_count,
                  void **segments,
                  size_t *segment_count,
                  char *error)
{
    /* Callers free both lists, which libraft leaves unset if the directory is unreadable. */
    *snapshots = *segments = NULL;
    failure.code = 0;
    failure.text = error;
    const int rc = __real_UvList(io, snapshots, snapshot_count, segments, segment_count, error);
    if (failure.code == 0) {
        return rc;
    }
    raft_free(*snapshots);
    raft_free(*segments);
    *snapshots = *segments = NULL;
    *snapshot_count = *segment_count = 0;
    return failure.code;
}

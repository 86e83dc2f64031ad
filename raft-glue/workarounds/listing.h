/* SPDX-License-Identifier: Apache-2.0 */
/* Makes libraft's listing of its directory either complete or an error. The linker redirects
 * libraft's calls here, as for raft-glue/log_files.h. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_LISTING_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_LISTING_H

#include <stdbool.h>
#include <stddef.h>

/* These return 0 or a libraft error. The lists are arrays on libraft's heap. */
typedef int libraft_list(void *io,
                         void **snapshots,
                         size_t *snapshot_count,
                         void **segments,
                         size_t *segment_count,
                         char *error);
typedef int libraft_add_snapshot(
    void *io, const char *name, void **list, size_t *count, bool *added);
typedef int libraft_add_segment(const char *name, void **list, size_t *count, bool *added);

libraft_list __real_UvList, __wrap_UvList;
libraft_add_snapshot __real_UvSnapshotInfoAppendIfMatch, __wrap_UvSnapshotInfoAppendIfMatch;
libraft_add_segment __real_uvSegmentInfoAppendIfMatch, __wrap_uvSegmentInfoAppendIfMatch;

#endif

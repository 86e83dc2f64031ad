/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files of an offline libraft 0.15 log. It parses them as libraft's loader does
 * (uv_segment.c, uv_snapshot.c, uv_metadata.c), but reports each problem. The loader would silently
 * truncate an open segment at a bad batch, even if more data follows (B5). Read-only. Any
 * thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_CHECK_H
#define RINGKEEP_RAFT_GLUE_LOG_CHECK_H

#include "base/bytes.h"
#include "base/limits.h"

struct log_check {
    uint64_t term;                 /* current term, from the metadata files */
    uint64_t first, last, entries; /* index range and count; 0 if the log is empty */
    uint64_t snapshot;             /* index of the newest snapshot, or 0 */
    unsigned segments, snapshots;
    unsigned problems; /* total; only the first LIMIT_CHECK_PROBLEMS are listed */
    struct log_problem {
        char file[64];
        char what[96];
    } problem[LIMIT_CHECK_PROBLEMS];
};
/* Returns ERR_OK whether or not it finds problems, and ERR_IO if the directory cannot be read. */
enum err log_check(const char *dir, struct log_check *out) MUST_USE;
/* For a live log: whether no closed segment reaches `index`, judging only by the file names. */
bool log_is_truncated(const char *dir, uint64_t index);

#endif

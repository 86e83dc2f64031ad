/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a raft log of libraft 0.15 at rest, read as its loader reads them
 * (uv_segment.c, uv_snapshot.c, uv_metadata.c), but told apart: a log whose open
 * segment has a bad batch with more behind it would be cut there without a word
 * (B5). Changes nothing. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_CHECK_H
#define RINGKEEP_RAFT_GLUE_LOG_CHECK_H

#include "base/bytes.h"
#include "base/limits.h"

struct log_check {
    uint64_t term;                 /* of the metadata */
    uint64_t first, last, entries; /* 0: none */
    uint64_t snapshot;             /* the newest's index; 0: none */
    unsigned segments, snapshots;
    unsigned problems; /* found; the first LIMIT_CHECK_PROBLEMS are told */
    struct log_problem {
        char file[64];
        char what[96];
    } problem[LIMIT_CHECK_PROBLEMS];
};
/* ERR_IO: the folder cannot be read. ERR_OK with troubles or without. */
enum err log_check(const char *dir, struct log_check *out) MUST_USE;
/* A log in use: no closed segment reaches index. By the names of the files alone. */
bool log_is_cut(const char *dir, uint64_t index);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files of a libraft 0.15 log. It reads them as libraft's loader does (uv.c,
 * uv_snapshot.c, uv_metadata.c), but reports each problem. The loader would silently truncate an
 * open segment at a bad batch, even if more data follows (B5), and crashes on a shortened one.
 * Read-only. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_CHECK_H
#define RINGKEEP_RAFT_GLUE_LOG_CHECK_H

#include "base/bytes.h"
#include "base/limits.h"
#include "raft-glue/log_verdict.h"

#define LOG_FILE_NAME 80u

struct log_check {
    uint64_t term;                 /* current term, from the metadata files */
    uint64_t first, last, entries; /* index range and count; 0 if the log is empty */
    uint64_t snapshot;             /* index of the newest snapshot, or 0 */
    unsigned segments, snapshots;
    unsigned problems; /* total; only the first LIMIT_CHECK_PROBLEMS are listed */
    struct log_problem {
        char file[LOG_FILE_NAME];
        char what[96];
    } problem[LIMIT_CHECK_PROBLEMS];

    struct log_facts facts;
    /* An open segment that must be cut to `cut_at` bytes before libraft loads it, or empty. */
    char cut[LOG_FILE_NAME];
    uint64_t cut_at;
    enum log_excess {
        LOG_EXCESS_NONE,
        LOG_EXCESS_TORN,                /* the start of a write that a crash interrupted */
        LOG_EXCESS_STRAY                /* other data, whose removal counts as a repair */
    } excess;                           /* what follows `cut_at` */
    char spare_snapshot[LOG_FILE_NAME]; /* a damaged snapshot that a newer one replaces, or empty */
};

struct log_check_options {
    const uint8_t *cluster_id; /* that the snapshots must name, or NULL if it is unknown */
    /* For a log that is being written: an index that was on disk before the check began. Entries
     * after it are not judged. A rename during the listing can cause a false finding. */
    uint64_t live_index;
};

/* Returns ERR_OK whether or not it finds problems. ERR_IO: the directory cannot be read, or a file
 * cannot for a reason other than damage, such as its permissions. ERR_NOMEM. ERR_BUSY: a file of a
 * live log was renamed or removed meanwhile; `out` has the findings up to there. */
enum err log_check_with(const char *dir,
                        const struct log_check_options *options,
                        struct log_check *out) MUST_USE;
enum err log_check(const char *dir, struct log_check *out) MUST_USE; /* with no options */
/* For a live log: whether no closed segment reaches `index`, judging only by the file names. */
bool log_is_truncated(const char *dir, uint64_t index);

#endif

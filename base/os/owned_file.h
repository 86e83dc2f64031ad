/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the files of a client's directory, so that its owner can still use them after root has.
 * That owner is not trusted, and may replace any entry with a link at any moment. After ERR_IO,
 * errno is set and base/syserr.h has the cause. Thread-safe. */
#ifndef RINGKEEP_BASE_OS_OWNED_FILE_H
#define RINGKEEP_BASE_OS_OWNED_FILE_H

#include <sys/types.h>

#include "base/bytes.h"

enum owned_option {
    OWNED_NO_SYNC = 1,      /* for a cache: a crash may leave the file old or empty */
    OWNED_KEEP_READERS = 2, /* whoever could read the old file can read the new one */
    /* If the file is a link, writes its target. Another user's link is followed only into a
     * directory of that user. Any link that is not followed is replaced. */
    OWNED_FOLLOW = 4,
    OWNED_TRIAL = 8, /* takes every step except replacing the file */
};

/* Replaces a file atomically. It gets its directory's owner, or keeps its own if the directory is
 * root's. Fails if that is not permitted and the present owner would lose access. */
enum err owned_file_save(const char *path,
                         struct bytes data,
                         mode_t mode,
                         unsigned options) MUST_USE;
/* Returns 0 if this process may write the file's directory, or else an errno value. */
int owned_file_access(const char *path);

#endif

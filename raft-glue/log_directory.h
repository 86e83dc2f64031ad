/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and reads the segments and snapshots in the directory of a libraft 0.15 log. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_DIRECTORY_H
#define RINGKEEP_RAFT_GLUE_LOG_DIRECTORY_H

#include "base/file.h"
#include "raft-glue/log_check.h"

/* The subdirectories for a log that was set aside (log_repair.h). */
#define LOG_MOVING "moving"       /* while its files are being moved */
#define LOG_REPAIRING "repairing" /* until the member has caught up */
#define LOG_DAMAGED "damaged"     /* afterward, until another takes its place */

struct log_file {
    char name[LOG_FILE_NAME];
    enum log_file_kind { LOG_CLOSED, LOG_OPEN, LOG_SNAPSHOT_META, LOG_SNAPSHOT } kind;
    /* From the name: a closed segment's first and last index, an open segment's sequence number, or
     * a snapshot's term, index and time. */
    uint64_t number[3];
};

struct log_files {
    struct log_file *file; /* sorted by kind, then oldest first */
    unsigned count;
};
#define LOG_FILES_SCOPED __attribute__((cleanup(log_files_free))) struct log_files
/* ERR_IO, ERR_NOMEM. ERR_TOO_LARGE: more than LIMIT_LOG_FILES. */
enum err log_files_list(const char *dir, struct log_files *out) MUST_USE;
void log_files_free(struct log_files *files);

enum err log_path(char out[PATH_MAX], const char *dir, const char *name) MUST_USE;
bool log_has(const char *dir, const char *name);

struct log_content {
    uint8_t *data;
    size_t size, capacity;
};
#define LOG_CONTENT_SCOPED __attribute__((cleanup(log_content_free))) struct log_content
/* Reads a file, and leaves none of it in the page cache, which would slow libraft's direct writes.
 * With `skip_unused`, it stops in the zeros that follow an open segment's entries. ERR_NOTFOUND.
 * ERR_CORRUPT: the disk cannot return it, or it is too large. ERR_IO, ERR_NOMEM. */
enum err log_content_read(const char *dir,
                          const char *name,
                          bool skip_unused,
                          struct log_content *out) MUST_USE;
void log_content_free(struct log_content *content);

#endif

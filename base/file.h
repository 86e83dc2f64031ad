/* SPDX-License-Identifier: Apache-2.0 */
/* File helpers that retry short reads and writes and make directory changes durable. After ERR_IO,
 * errno is set and base/syserr.h has the cause. Thread-safe. */
#ifndef RINGKEEP_BASE_FILE_H
#define RINGKEEP_BASE_FILE_H

#include <limits.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/bytes.h"

/* Closes a valid descriptor at the end of the variable's scope, and preserves errno. */
#define FD_SCOPED __attribute__((cleanup(file_close))) int
void file_close(const int *fd);

/* Reads `size` bytes, or fewer at end of file. */
enum err file_read(int fd, void *out, size_t size, size_t *got) MUST_USE;
enum err file_write(int fd, struct bytes data) MUST_USE;

/* Whether a file's mode keeps a secret: only its owner has access, or it is root's and its group
 * may also read it, which is how container platforms mount secrets. */
bool file_is_private(const struct stat *st);

/* Writes a file that gets its name only when it is complete. After a crash the path has either the
 * old or the new version, and always the new one once the commit has succeeded. */
struct file_writer {
    int fd; /* initialize to -1; write the content here */
    int at; /* the directory in which relative paths start */
    unsigned options;
    const char *path;         /* must outlive the writer */
    char temporary[PATH_MAX]; /* the name to remove unless the commit succeeds, or empty */
};
enum file_option {
    /* Fails with errno EEXIST if the path exists. Unless the file is unnamed, it is written in
     * place, because removable media have no hard links; a crash can then leave a part of it. */
    FILE_EXCLUSIVE = 1,
    /* For a cache: nothing is synced, so a crash may leave the file old or empty. */
    FILE_NO_SYNC = 2,
    /* Nobody else writes this path. The temporary name is PATH.new instead of a random one, so the
     * next write removes what a crash has left. */
    FILE_SOLE_WRITER = 4,
    /* Uses O_TMPFILE where possible, so that even a killed process leaves no partial file. */
    FILE_UNNAMED = 8,
};
/* The umask applies to `mode`. ERR_TOO_LARGE: the path is too long. */
enum err file_writer_open(struct file_writer *w,
                          const char *path,
                          mode_t mode,
                          unsigned options) MUST_USE;
/* The same for a path relative to the directory `at`, which must stay open until the drop. */
enum err file_writer_open_at(
    struct file_writer *w, int at, const char *path, mode_t mode, unsigned options) MUST_USE;
/* The first step of a commit, which reveals delayed write errors. */
enum err file_writer_flush(const struct file_writer *w) MUST_USE;
/* Syncs the file, names it and syncs its directory. If only the last step fails, a replaced file
 * already has the new content. */
enum err file_writer_commit(struct file_writer *w) MUST_USE;
/* Closes the file, and discards it unless it was committed. Preserves errno. */
void file_writer_drop(struct file_writer *w);
#define FILE_WRITER_SCOPED __attribute__((cleanup(file_writer_drop))) struct file_writer

/* Opens, writes and commits. The file gets exactly this mode. */
enum err file_save(const char *path, struct bytes data, mode_t mode, unsigned options) MUST_USE;
/* file_save with FILE_SOLE_WRITER. */
enum err file_replace(const char *path, struct bytes data, mode_t mode) MUST_USE;

/* Overwrites a file with zeros and leaves it empty. A missing file is not an error. */
enum err file_erase(const char *path) MUST_USE;

/* Durably renames a damaged file to PATH.damaged, which replaces an earlier file of that name. A
 * missing file is not an error. */
enum err file_set_aside(const char *path) MUST_USE;

/* Makes creations, renames and removals in a directory durable. */
enum err file_sync_directory(const char *directory) MUST_USE;
/* Syncs the directory that contains `path`. */
enum err file_sync_name(const char *path) MUST_USE;
/* Makes a file that was written in place durable, together with its name. */
enum err file_sync(int fd, const char *path) MUST_USE;

/* Creates a directory and syncs its parent, unless the path exists. `created` may be NULL. */
enum err file_make_directory(const char *path, mode_t mode, bool *created) MUST_USE;

#endif

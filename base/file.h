/* SPDX-License-Identifier: Apache-2.0 */
/* File helpers that retry short reads and writes and make directory changes durable. After ERR_IO,
 * errno is set and base/syserr.h has the cause. Thread-safe. */
#ifndef RINGKEEP_BASE_FILE_H
#define RINGKEEP_BASE_FILE_H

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

/* Creates or replaces a file atomically. After a crash the file is either the old or the new
 * version, and always the new one once this has returned. Concurrent writers of one path are not
 * supported, since both would write PATH.new. ERR_TOO_LARGE: the path is too long. */
enum err file_replace(const char *path, struct bytes data, mode_t mode) MUST_USE;

/* Overwrites a file with zeros and leaves it empty. A missing file is not an error. */
enum err file_erase(const char *path) MUST_USE;

/* Makes creations, renames and removals in a directory durable. */
enum err file_sync_directory(const char *directory) MUST_USE;
/* The same for the directory that contains `path`. */
enum err file_sync_name(const char *path) MUST_USE;

#endif

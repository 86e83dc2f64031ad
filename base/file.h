/* SPDX-License-Identifier: Apache-2.0 */
/* Files: read and written to the end where a call was cut short, and names that outlive a
 * crash. After ERR_IO errno says why, and base/syserr.h has the cause. Any thread. */
#ifndef RINGKEEP_BASE_FILE_H
#define RINGKEEP_BASE_FILE_H

#include <sys/stat.h>
#include <sys/types.h>

#include "base/bytes.h"

/* Closes the descriptor, if it is one, where the variable ends; errno stays. */
#define FD_SCOPED __attribute__((cleanup(file_close))) int
void file_close(const int *fd);

/* As many bytes as there are, up to size: fewer at the end only. */
enum err file_read(int fd, void *out, size_t size, size_t *got) MUST_USE;
enum err file_write(int fd, struct bytes data) MUST_USE;

/* Whether a file's mode keeps a secret: only its owner has access, or it is root's and its group
 * may also read it, which is how container platforms mount secrets. */
bool file_is_private(const struct stat *st);

/* Puts a file where one may be: after a crash it is the old or the new one, whole, and the new
 * one once this has returned. Not for two writers of one path at a time: both write PATH.new.
 * ERR_TOO_LARGE: the path. */
enum err file_replace(const char *path, struct bytes data, mode_t mode) MUST_USE;

/* What was made, renamed or removed in a folder is so after a crash. */
enum err file_sync_directory(const char *directory) MUST_USE;
/* The same for the folder that a file lies in. */
enum err file_sync_name(const char *path) MUST_USE;

#endif

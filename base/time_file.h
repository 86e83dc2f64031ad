/* SPDX-License-Identifier: Apache-2.0 */
/* A small file that holds a Unix time as a line of text. A second, equal line reveals damage.
 * Release 0.5.0 writes and reads only the first. Thread-safe. */
#ifndef RINGKEEP_BASE_TIME_FILE_H
#define RINGKEEP_BASE_TIME_FILE_H

#include "base/bytes.h"

/* Does not sync, so a crash may leave the file old or empty. */
enum err time_file_save(const char *path, uint64_t time_s) MUST_USE;
/* ERR_NOTFOUND if the file cannot be opened, ERR_CORRUPT if it is damaged. A single line counts for
 * no later time than that of the file's last write. */
enum err time_file_read(const char *path, uint64_t *out) MUST_USE;

#endif

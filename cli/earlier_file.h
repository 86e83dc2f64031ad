/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a copy of a file that an output is about to replace, if that file may be the only way back
 * to some key (docs/reference/output-files.md). */
#ifndef RINGKEEP_CLI_EARLIER_FILE_H
#define RINGKEEP_CLI_EARLIER_FILE_H

#include "cli/internal.h"

#define EARLIER_FILE_START 65536u /* this much of a file is examined */

/* Adds the next bytes of an output to `start`, as far as earlier_file_keep needs them. */
enum err earlier_file_note(struct buf *start, struct bytes data) MUST_USE;
/* Call just before `path` is replaced. `next` is the new content, or its noted start. The copy is
 * PATH.1, PATH.2 and so on. After an error, which is reported, the file must stay. */
enum err earlier_file_keep(struct cli *s, const char *path, struct bytes next) MUST_USE;
/* The same for a file that the caller knows to be `what`. `path` may be a symbolic link to it. */
enum err earlier_file_keep_as(struct cli *s,
                              const char *path,
                              struct bytes next,
                              const char *what) MUST_USE;

#endif

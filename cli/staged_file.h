/* SPDX-License-Identifier: Apache-2.0 */
/* An output file of any size that gets its name only when it is complete. Standard output, pipes
 * and devices are written directly. All functions report their errors. */
#ifndef RINGKEEP_CLI_STAGED_FILE_H
#define RINGKEEP_CLI_STAGED_FILE_H

#include "base/file.h"
#include "cli/internal.h"

struct staged_file {
    struct file_writer writer; /* initialize its fd to -1 */
    bool direct;
    const char *path;
    char target[CLI_PATH];
    struct buf start; /* of the content, for earlier_file_keep */
};
/* Opens the output, which is standard output if path is NULL or "-". A new file has mode 0600. */
enum err staged_open(struct cli *s, const char *path, struct staged_file *f) MUST_USE;
enum err staged_write(struct cli *s, struct staged_file *f, struct bytes data) MUST_USE;
enum err staged_commit(struct cli *s, struct staged_file *f) MUST_USE;
/* Commits the file, and prints the command's result. Text does not follow direct output. */
enum err staged_finish(struct cli *s, struct staged_file *f) MUST_USE;
/* Discards a file that was not committed. */
void staged_drop(struct staged_file *f);
#define STAGED_SCOPED __attribute__((cleanup(staged_drop))) struct staged_file

#endif

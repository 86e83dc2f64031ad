/* SPDX-License-Identifier: Apache-2.0 */
/* What only the command line needs from the operating system. The conventions are those of
 * base/os/os.h, but these functions are for one thread. */
#ifndef RINGKEEP_BASE_OS_COMMAND_H
#define RINGKEEP_BASE_OS_COMMAND_H

#include <stdio.h>

#include "base/file.h"

/* Call first. Turns crash dumps off, since they could contain passwords, and makes the standard
 * streams binary. Returns the arguments in UTF-8, or NULL if they cannot be converted. */
char **os_command_start(char **argv);

/* The parts of help and messages that depend on the system. */
struct os_wording {
    char continuation;        /* ends a shell's line that continues */
    const char *private_file; /* what makes a file private */
    const char *restrict_file, *restrict_password, *give_directory; /* remedies */
};
extern const struct os_wording os_wording;

/* -- the terminal -- */

bool os_is_terminal(int fd);
/* The width of the terminal, or 0 if it is unknown. */
size_t os_terminal_columns(int fd);
/* Prompts on the terminal, even if the standard streams are redirected, and reads a line without
 * echo. A longer line fills the buffer. False without a terminal. */
bool os_read_password(const char *prompt, char *out, size_t capacity);
/* The same with echo, for an answer that is no secret. On Linux, it is also false once nothing has
 * arrived for `timeout_ms`. */
bool os_read_answer(const char *prompt, int timeout_ms, char *out, size_t capacity);

/* -- what C libraries spell differently -- */

typedef int (*os_compare_cb)(const void *a, const void *b, void *arg);
void os_sort(void *items, size_t count, size_t size, os_compare_cb compare, void *arg);
/* The usable size of a block from malloc. Thread-safe. */
size_t os_block_size(void *block);
/* Orders names like strcmp, but numbers in them by their value. */
int os_compare_names(const char *a, const char *b);

/* -- files -- */

int os_file_duplicate(int fd);
/* False unless this is a regular file. */
bool os_file_size(int fd, uint64_t *out);
/* Like lseek. It fails on a pipe. */
int64_t os_file_seek(int fd, int64_t offset, int whence);
/* Whether the owner of this private file may choose the caller's password. */
bool os_password_owner_is_trusted(int fd, const char *path);
/* Lets the user of the file `model` read a private file that an administrator has saved beside it.
 */
bool os_file_share_like(const char *path, const char *model);
/* Describes who has access to the open file, for a message. */
void os_file_access_text(int fd, char *out, size_t capacity);
/* Writes the absolute path of an existing file, without symbolic links. */
bool os_path_resolve(const char *path, char out[PATH_MAX]);

/* Identifies a file or directory, whichever link or spelling leads to it. */
struct os_file_id {
    uint64_t volume, number;
    bool regular;
    bool stores; /* a regular file or a block device */
};
bool os_file_id(int fd, struct os_file_id *out);
/* Follows symbolic links, and does not open a pipe. */
bool os_path_id(const char *path, struct os_file_id *out);
/* Writes the path that a missing file would be created at, in a form whose last part strcmp can
 * compare: on Linux the target of a dangling link, and on Windows in lower case. */
bool os_path_of_new_file(const char *path, char out[PATH_MAX]);
/* Whether writes to this open file go after its content. */
bool os_file_appends(int fd);

/* The open descriptor that output for this path goes to, as for /dev/stdout, or -1. */
int os_output_descriptor(const char *path, FILE *standard);
/* Where the output for a path goes. */
struct os_output {
    int fd;                /* of a device, pipe or open file, which the caller closes; or -1 */
    bool is_standard;      /* fd is a duplicate of `standard` */
    char target[PATH_MAX]; /* without fd: the file to replace, after following a symbolic link */
};
/* The path must be shorter than PATH_MAX. */
bool os_output_find(const char *path, FILE *standard, struct os_output *out);

#endif

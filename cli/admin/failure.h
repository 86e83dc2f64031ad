/* SPDX-License-Identifier: Apache-2.0 */
/* The text of an error, kept for the caller to print or to ignore, and file reads that yield one.
 */
#ifndef RINGKEEP_CLI_ADMIN_FAILURE_H
#define RINGKEEP_CLI_ADMIN_FAILURE_H

#include <stdarg.h>

#include "base/bytes.h"

#define FAILURE_TEXT 4096u
struct failure {
    char text[FAILURE_TEXT]; /* one line; empty if the error's own text says it all */
};
/* These set the text. They return e, or ERR_FULL for an I/O error on a full disk. */
enum err failure_set(struct failure *f, enum err e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
enum err failure_set_list(struct failure *f, enum err e, const char *format, va_list arguments)
    __attribute__((format(printf, 3, 0)));
/* Replaces each control character with '?'. */
void output_clean(char *text);

/* Reads a whole file, or standard input for "-". */
enum err input_read_file(struct failure *f,
                         const char *path,
                         size_t limit,
                         struct buf *out) MUST_USE;
/* Reads a hand-written text file through base/text.h, and appends a NUL. */
enum err input_read_text(struct failure *f,
                         const char *path,
                         size_t limit,
                         struct buf *out) MUST_USE;

#endif

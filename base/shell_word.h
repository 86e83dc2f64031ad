/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes a word of a command that the user will paste into a POSIX shell. An empty word is ''. */
#ifndef RINGKEEP_BASE_SHELL_WORD_H
#define RINGKEEP_BASE_SHELL_WORD_H

#include <stdbool.h>
#include <stdio.h>

/* Prints the word, in quotes if it needs them. */
void shell_word_put(FILE *out, const char *text);
/* Prints it in quotes even if it needs none. */
void shell_word_put_quoted(FILE *out, const char *text);
/* An argument of ssh passes through two shells: the user's and the remote one. */
void shell_word_put_remote(FILE *out, const char *text);

/* The capacity that suffices for any text of this length. */
#define SHELL_WORD_SIZE(length) (4u * (length) + 3u)
enum shell_quotes { SHELL_QUOTES_IF_NEEDED, SHELL_QUOTES_ALWAYS };
/* Writes the word with a NUL. If it does not fit entirely, returns false and leaves `out` empty. */
bool shell_word_format(const char *text, enum shell_quotes quotes, char *out, size_t capacity);

#endif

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

/* Whether the text is an argument without any quotes. */
bool shell_word_is_plain(const char *text);

/* Returns the word, written to `out`. Returns the placeholder instead if the word does not fit
 * entirely, would be read as an option, or has a control character, which a terminal acts on. */
const char *shell_word_or(const char *text,
                          const char *placeholder,
                          enum shell_quotes quotes,
                          char *out,
                          size_t capacity);

/* The same as an argument for %s, valid until the end of the block. A buffer that takes the message
 * needs SHELL_WORD_SIZE bytes for each word, so that it is never cut between two quotes. */
#define SHELL_WORD_MAX SHELL_WORD_SIZE(255u)
#define SHELL_WORD(text, placeholder) SHELL_WORD_AS(SHELL_QUOTES_IF_NEEDED, text, placeholder)
#define SHELL_WORD_QUOTED(text, placeholder) SHELL_WORD_AS(SHELL_QUOTES_ALWAYS, text, placeholder)
#define SHELL_WORD_AS(quotes, text, placeholder)                                                   \
    shell_word_or(text, placeholder, quotes, (char[SHELL_WORD_MAX]){ 0 }, SHELL_WORD_MAX)

#endif

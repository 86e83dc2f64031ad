/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a typed line into words, and expands and completes command names. There is no variable or
 * wildcard expansion. All state belongs to the caller.
 *
 * A command line comes from the program's arguments (ringkeep_main.c) or from the shell (shell.c),
 * which splits it here. run.c has options.c parse it and outputs.c check that no output replaces
 * another of its files. It then runs the command, whose handler is bound in handlers.c, and chooses
 * the exit code. Help, completion and the manuals are generated from the tables that the parser
 * uses (help_table.c), so they cannot disagree with it. */
#ifndef RINGKEEP_CLI_MAIN_LINE_H
#define RINGKEEP_CLI_MAIN_LINE_H

#include "cli/cli.h"
#include "client/base/limits.h"

#define LINE_WORDS 64u

struct line_words {
    char text[LIMIT_SHELL_LINE + 1];
    char command[2][LIMIT_NAME]; /* storage for the words that line_expand expands */
    char *word[LINE_WORDS + 1];  /* NULL-terminated; points into the fields above */
    size_t count;
};
/* Splits at spaces and tabs. Quotes group words, and a backslash escapes the next character.
 * Returns ERR_USAGE with the reason in *why. */
enum err line_split(const char *line, struct line_words *out, const char **why) MUST_USE;

/* Whether the user may use this command. */
typedef bool (*line_may_cb)(const void *arg, const char *command);
/* Expands an abbreviated command, such as "mem li", ignoring case. Returns ERR_USAGE with a message
 * if several commands match, and ERR_NOTFOUND with one if none does. */
enum err line_expand(
    struct line_words *w, line_may_cb may, const void *arg, char *text, size_t text_size) MUST_USE;
/* Collects up to `capacity` distinct completions of the line's last word, and returns their
 * number. */
size_t line_complete(const struct line_words *w,
                     bool new_word, /* the line ends in a space */
                     line_may_cb may,
                     const void *arg,
                     char (*out)[LIMIT_NAME],
                     size_t capacity);

#endif

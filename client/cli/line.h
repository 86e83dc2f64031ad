/* SPDX-License-Identifier: Apache-2.0 */
/* A typed line as words, and short names of verbs. Nothing is expanded: what stands in the line is
 * what a member gets. No state but the caller's. */
#ifndef RINGKEEP_CLIENT_CLI_LINE_H
#define RINGKEEP_CLIENT_CLI_LINE_H

#include "client/cli/cli.h"

#define LINE_WORDS 64u

struct line_words {
    char text[LIMIT_SHELL_LINE + 1];
    char command[2][LIMIT_NAME]; /* of line_expand */
    char *word[LINE_WORDS + 1];  /* into text; NULL after the last */
    size_t count;
};
/* Words stand between blanks; '..' and ".." hold what is in them together, a backslash the next
 * character. ERR_USAGE with *why, a sentence. */
enum err line_split(const char *line, struct line_words *out, const char **why) MUST_USE;

/* Which verbs there are for whoever asks. */
typedef bool (*line_may_cb)(const void *arg, const char *command);
/* Replaces short names at the beginning, "mem li", by whole ones, whatever their case. ERR_USAGE
 * with a sentence: no verb begins so, or several do. */
enum err line_expand(
    struct line_words *w, line_may_cb may, const void *arg, char *text, size_t text_size) MUST_USE;
/* What can stand where the line's last word is, which begins so; each once, at most `most`. */
size_t line_complete(const struct line_words *w,
                     bool new_word, /* a blank is behind the last */
                     line_may_cb may,
                     const void *arg,
                     char (*out)[LIMIT_NAME],
                     size_t most);

#endif

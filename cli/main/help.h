/* SPDX-License-Identifier: Apache-2.0 */
/* Describes commands for `help`, the shell, the manual page, the completion and the reference, so
 * that all of them say the same. */
#ifndef RINGKEEP_CLI_MAIN_HELP_H
#define RINGKEEP_CLI_MAIN_HELP_H

#include "cli/main/line.h"

/* -- the tables (help_table.c) --------------------------------------------------------------- */
struct help_topic {
    const char *heading, *words, *text; /* see help.def */
};
struct help_exit {
    int code;
    const char *text;
};
/* Row n, or NULL past the end. */
const struct help_topic *help_topic_at(size_t n);
const struct help_exit *help_exit_at(size_t n);
/* Copies the next item of a list in help.def and advances *list. False at the end. */
bool help_next_item(const char **list, char out[LIMIT_NAME]);

/* Iterates over the commands that users can type and that start with this word, or over all of them
 * if it is NULL. *n starts at 0. Returns NULL at the end. */
const struct cli_command *help_next_command(const char *group, size_t *n);
/* Finds the command group that the first one or two words name. Returns the number of words in its
 * name, or 0 if there is none. */
size_t help_group(const char *const *words, size_t count, char out[LIMIT_NAME]);
/* The command's arguments as users see them. */
const char *help_arguments(const struct cli_command *v);

#define HELP_OPTIONS 32u
#define HELP_USAGE 64u
struct help_option {
    char name[HELP_USAGE];  /* for example "out" */
    char usage[HELP_USAGE]; /* for example "--out FILE" */
    char text[256];
    bool specific; /* the text is this command's, not that of options.def */
    bool password;
};
/* Lists the command's own options, then its password options. Returns their number. */
size_t help_options(const struct cli_command *v, struct help_option out[HELP_OPTIONS]);
/* An option as options.def describes it. */
void help_option_of(const struct option_row *row, struct help_option *out);
/* The help paragraph that explains how to supply passwords. */
const char *help_passwords(void);

/* -- on the screen (help.c) ------------------------------------------------------------------ */
/* Lists by topic the names of all commands that `may` allows; NULL allows all. */
void help_list(struct cli *s, line_may_cb may, const void *arg);
/* Whether `help WORD` is a page that is not about a command. */
bool help_is_page(const char *word);

/* -- typing mistakes (suggest.c) ------------------------------------------------------------- */
/* The number of edits between the two words, or SUGGEST_FAR if `typed` is not a likely mistake
 * for `name`. The start of a name counts as one edit. */
#define SUGGEST_FAR 100u
unsigned suggest_distance(const char *typed, const char *name);
/* Whether a command or option may be suggested. People accept suggestions without much thought. */
bool suggest_is_harmless(const char *name);
/* Finds the command or group that mistyped words probably mean, among those that `may` allows.
 * Returns false if none is close, or if the closest is destructive. */
bool suggest_command(
    const char *const *words, size_t count, line_may_cb may, const void *arg, char out[LIMIT_NAME]);

/* -- documents (manual_*.c) ------------------------------------------------------------------ */
enum err manual_bash(struct cli *s) MUST_USE;
enum err manual_zsh(struct cli *s) MUST_USE;
enum err manual_fish(struct cli *s) MUST_USE;
enum err manual_operator(struct cli *s) MUST_USE;
enum err manual_reference(struct cli *s) MUST_USE;

/* -- completion (complete.c) ----------------------------------------------------------------- */
/* The completion scripts run `ringkeep __complete LINE`, with the line up to the cursor. */
#define COMPLETE_COMMAND "__complete"
/* Prints the candidates for the line's last word, one per line. Returns false if the shell should
 * offer file names instead. */
bool complete_line(const char *line, FILE *out);

#endif

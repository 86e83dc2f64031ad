/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a typed line into words, and expands and completes command names. */
#include "cli/main/line.h"
#include "client/base/limits.h"

#include <string.h>

/* -- words ---------------------------------------------------------------------------- */

/* Copies the word at `at` to *to, without quotes and with a NUL. Returns the rest of the line, or
 * NULL if a quote is not closed. */
static const char *take_word(const char *at, char **to)
{
    char quote = '\0';
    for (; *at != '\0' && (quote != '\0' || (*at != ' ' && *at != '\t')); at++) {
        if (quote != '\0' && *at == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*at == '\'' || *at == '"')) {
            quote = *at;
        } else if (*at == '\\' && quote != '\'' && at[1] != '\0') {
            *(*to)++ = *++at;
        } else {
            *(*to)++ = *at;
        }
    }
    *(*to)++ = '\0';
    return quote == '\0' ? at : NULL;
}

enum err line_split(const char *line, struct line_words *out, const char **why)
{
    char *to = out->text;
    out->count = 0;
    out->word[0] = NULL;
    if (strnlen(line, LIMIT_SHELL_LINE) == LIMIT_SHELL_LINE) {
        *why = "the line is too long";
        return ERR_USAGE;
    }
    for (const char *c = line; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' && *c != '\t') {
            *why = "the line contains a control character";
            return ERR_USAGE;
        }
    }
    line += strspn(line, " \t");
    while (*line != '\0') {
        if (out->count == LINE_WORDS) {
            *why = "the line has too many words";
            return ERR_USAGE;
        }
        out->word[out->count++] = to;
        out->word[out->count] = NULL;
        line = take_word(line, &to);
        if (line == NULL) {
            *why = "a quote is not closed";
            return ERR_USAGE;
        }
        line += strspn(line, " \t");
    }
    return ERR_OK;
}

/* -- names ------------------------------------------------------------------------------ */

/* The name of command n, or NULL if it is internal, not allowed or hidden by a local command. */
static const char *name_at(size_t n, line_may_cb may, const void *arg)
{
    const struct cli_command *v = command_at(n);
    for (size_t i = 0; i < n; i++) {
        if (strcmp(command_at(i)->name, v->name) == 0) {
            return NULL;
        }
    }
    if (v->help[0] != '\0' && may(arg, v->name)) {
        return v->name;
    }
    return NULL;
}

/* Copies a command's first word (position 0) or the rest of its name (position 1). The latter fails
 * unless the first word is `first`. */
static bool word_of(const char *command, unsigned position, const char *first, char out[LIMIT_NAME])
{
    const size_t size = strcspn(command, " ");
    if (position == 1) {
        if (command[size] == '\0' || strlen(first) != size || memcmp(command, first, size) != 0) {
            return false;
        }
        (void)snprintf(out, LIMIT_NAME, "%s", command + size + 1);
        return true;
    }
    (void)snprintf(out, LIMIT_NAME, "%.*s", (int)size, command);
    return true;
}

/* Collects the distinct command words at this position that start with `prefix`. */
static size_t gather(unsigned position,
                     const char *first,
                     const char *prefix,
                     line_may_cb may,
                     const void *arg,
                     char (*out)[LIMIT_NAME],
                     size_t capacity)
{
    size_t count = 0;
    for (size_t n = 0; command_at(n) != NULL && count < capacity; n++) {
        const char *command = name_at(n, may, arg);
        bool skip = command == NULL || !word_of(command, position, first, out[count]) ||
                    strncasecmp(out[count], prefix, strlen(prefix)) != 0;
        for (size_t i = 0; i < count && !skip; i++) {
            skip = strcmp(out[i], out[count]) == 0;
        }
        if (!skip) {
            count++;
        }
    }
    return count;
}

#define CANDIDATES 64u

/* Returns the candidate that equals `word`, or else the only candidate, or else NULL. */
static const char *choose(const char *word, char (*found)[LIMIT_NAME], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcasecmp(found[i], word) == 0) {
            return found[i];
        }
    }
    if (count != 1) {
        return NULL;
    }
    return found[0];
}

static void list(char (*found)[LIMIT_NAME], size_t count, char *text, size_t text_size)
{
    for (size_t i = 0; i < count; i++) {
        const size_t used = strlen(text);
        (void)snprintf(text + used, text_size - used, "%s%s", i == 0 ? "" : ", ", found[i]);
    }
}

/* Looks for an alias that consists of `first` and `second`. Stores its second word and returns 1,
 * or returns 0. */
static size_t find_alias(
    const char *first, const char *second, line_may_cb may, const void *arg, char out[LIMIT_NAME])
{
    size_t n = 0;
    for (const struct command_alias *a; (a = command_alias_at(n++)) != NULL;) {
        if (may(arg, a->name) && word_of(a->typed, 1, first, out) && strcasecmp(out, second) == 0) {
            return 1;
        }
    }
    return 0;
}

/* Returns true if the words need no expansion: they spell out an allowed command or its alias. */
static bool is_spelled_out(const struct line_words *w, line_may_cb may, const void *arg)
{
    size_t used = 0;
    const struct cli_command *v = command_find((const char *const *)w->word, w->count, &used);
    /* A command of one word may be followed by an abbreviated subcommand, as in `console se`. */
    return v != NULL && v->help[0] != '\0' && may(arg, v->name) &&
           (used > 1 || strcmp(v->name, w->word[0]) != 0);
}

/* Returns true if the word alone is an allowed command. `console` is both a command and the first
 * word of others. */
static bool is_command(const char *word, line_may_cb may, const void *arg)
{
    for (size_t n = 0; command_at(n) != NULL; n++) {
        if (strcmp(command_at(n)->name, word) == 0) {
            return name_at(n, may, arg) != NULL;
        }
    }
    return false;
}

enum err line_expand(
    struct line_words *w, line_may_cb may, const void *arg, char *text, size_t text_size)
{
    char(*expanded)[LIMIT_NAME] = w->command, found[CANDIDATES][LIMIT_NAME];
    if (is_spelled_out(w, may, arg)) {
        return ERR_OK;
    }
    for (unsigned position = 0; position < 2 && position < w->count; position++) {
        const size_t all = gather(position, expanded[0], "", may, arg, found, CANDIDATES);
        if (all == 0 && position == 1) {
            return ERR_OK; /* a command of one word */
        }
        size_t count =
            gather(position, expanded[0], w->word[position], may, arg, found, CANDIDATES);
        if (count == 0 && position == 1) {
            count = find_alias(expanded[0], w->word[1], may, arg, found[0]);
        }
        if (count == 0 && position == 1 && is_command(expanded[0], may, arg)) {
            return ERR_OK; /* the second word is its argument or option */
        }
        const char *name = choose(w->word[position], found, count);
        if (name == NULL) {
            (void)snprintf(text, text_size, "'%.64s' %s", w->word[position],
                           count == 0 ? "is not a command that you may use here"
                                      : "is ambiguous: ");
            list(found, count, text, text_size);
            return count == 0 ? ERR_NOTFOUND : ERR_USAGE;
        }
        memmove(expanded[position], name, strlen(name) + 1);
        w->word[position] = expanded[position];
    }
    return ERR_OK;
}

size_t line_complete(const struct line_words *w,
                     bool new_word,
                     line_may_cb may,
                     const void *arg,
                     char (*out)[LIMIT_NAME],
                     size_t capacity)
{
    char found[CANDIDATES][LIMIT_NAME];
    const size_t position = w->count - (new_word || w->count == 0 ? 0 : 1);
    const char *prefix = position < w->count ? w->word[position] : "", *first = "";
    if (position > 1) {
        return 0;
    }
    if (position == 1) {
        first = choose(w->word[0], found, gather(0, "", w->word[0], may, arg, found, CANDIDATES));
        if (first == NULL) {
            return 0;
        }
    }
    return gather((unsigned)position, first, prefix, may, arg, out, capacity);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the name that a mistyped command or option probably means. */
#include <ctype.h>
#include <string.h>

#include "cli/main/help.h"

#define WORD 40u /* longer than any name */

static unsigned minimum(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/* Returns the edit distance. Insertions, deletions, substitutions and swaps of neighbors count as
 * one edit each. */
static unsigned count_edits(const char *a, size_t a_size, const char *b, size_t b_size)
{
    unsigned edits[WORD][WORD] = { { 0 } };
    for (size_t i = 0; i <= a_size; i++) {
        for (size_t j = 0; j <= b_size; j++) {
            if (i == 0 || j == 0) {
                edits[i][j] = (unsigned)(i + j);
                continue;
            }
            const unsigned change = tolower((unsigned char)a[i - 1]) == b[j - 1] ? 0 : 1;
            unsigned n = minimum(minimum(edits[i - 1][j], edits[i][j - 1]) + 1,
                                 edits[i - 1][j - 1] + change);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
                n = minimum(n, edits[i - 2][j - 2] + 1);
            }
            edits[i][j] = n;
        }
    }
    return edits[a_size][b_size];
}

unsigned suggest_distance(const char *typed, const char *name)
{
    const size_t size = strlen(typed), name_size = strlen(name);
    if (size < 2 || size >= WORD || name_size >= WORD) {
        return SUGGEST_FAR;
    }
    if (size < name_size && strncmp(typed, name, size) == 0) {
        return 1;
    }
    const unsigned edits = count_edits(typed, size, name, name_size);
    if (edits <= (size > 4 ? 2u : 1u)) {
        return edits;
    }
    return SUGGEST_FAR;
}

/* Returns the distance between the typed words and a command's name, also trying the reverse order,
 * as in "list keys". A similar first word alone ranks last, and *name_size then covers only the
 * group. */
static unsigned command_distance(const char *const *words,
                                 size_t count,
                                 const char *name,
                                 size_t *name_size)
{
    char first[LIMIT_NAME];
    const char *blank = strchr(name, ' ');
    *name_size = strcspn(name, " ");
    (void)snprintf(first, sizeof(first), "%.*s", (int)*name_size, name);
    size_t n = 0;
    /* A correct first word stays: `key rename` must not suggest a command for a whole keyring. */
    const bool other_group =
        strcmp(words[0], first) != 0 && help_next_command(words[0], &n) != NULL;
    unsigned alone = SUGGEST_FAR;
    if (!other_group) {
        alone = suggest_distance(words[0], first);
    }
    if (blank == NULL || count < 2) {
        return alone;
    }
    const unsigned both =
        minimum(alone + suggest_distance(words[1], blank + 1),
                suggest_distance(words[1], first) + suggest_distance(words[0], blank + 1));
    if (both < SUGGEST_FAR) {
        *name_size = strlen(name);
        return both;
    }
    if (strcmp(words[0], first) == 0) {
        return SUGGEST_FAR;
    }
    return alone + SUGGEST_FAR / 2;
}

bool suggest_is_harmless(const char *name)
{
    /* Options, and commands that destroy something but have no dry run. */
    static const char *const others[] = { "destroy", "force", "app replace", "stm transport",
                                          "tamper signal" };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (strcmp(name, others[i]) == 0) {
            return false;
        }
    }
    const struct cli_command *v = command_named(name);
    return v == NULL || v->effect != ANSWER_DESTROYS;
}

bool suggest_command(
    const char *const *words, size_t count, line_may_cb may, const void *arg, char out[LIMIT_NAME])
{
    unsigned best = SUGGEST_FAR;
    size_t n = 0;
    for (const struct cli_command *v; (v = help_next_command(NULL, &n)) != NULL;) {
        size_t size = 0;
        const unsigned distance = command_distance(words, count, v->name, &size);
        if (distance < best && (may == NULL || may(arg, v->name))) {
            best = distance;
            (void)snprintf(out, LIMIT_NAME, "%.*s", (int)size, v->name);
        }
    }
    n = 0;
    for (const struct command_alias *a; (a = command_alias_at(n++)) != NULL;) {
        size_t size = 0;
        const unsigned distance = command_distance(words, count, a->typed, &size);
        if (distance < best && a->typed[size] == '\0' && (may == NULL || may(arg, a->name))) {
            best = distance;
            (void)snprintf(out, LIMIT_NAME, "%s", a->name);
        }
    }
    /* The next best is no substitute: it may be the opposite, as `undelete` is of `delete`. */
    return best < SUGGEST_FAR && suggest_is_harmless(out);
}

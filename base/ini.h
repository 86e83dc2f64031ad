/* SPDX-License-Identifier: Apache-2.0 */
/* Splits text into `[section]` and `name = value` lines, for configuration, group, secrets and
 * template files. Indentation means nothing, and a line that starts with `#` or `;` is a comment.
 * Quotes and later comments are the format's business, because a password or label may contain any
 * character. */
#ifndef RINGKEEP_BASE_INI_H
#define RINGKEEP_BASE_INI_H

#include <stdbool.h>

enum ini_kind { INI_SECTION, INI_UNCLOSED_SECTION, INI_SETTING, INI_OTHER };

struct ini {
    char *rest; /* at first the result of text_clean, without zero bytes; it is modified */
    void (*cut_comment)(void *arg, char *line); /* optional; gets every line, trimmed */
    void *arg;
    /* The current line */
    unsigned line;
    enum ini_kind kind;
    char *name, *value; /* trimmed; only a setting has a value */
};

/* Moves to the next line that is neither empty nor a comment. False at the end. */
bool ini_next(struct ini *ini);

#endif

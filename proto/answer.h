/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the arguments and reply fields of the admin commands in admin.def, for the REST API,
 * the CLI and the generated documentation. Thread-safe. */
#ifndef RINGKEEP_PROTO_ANSWER_H
#define RINGKEEP_PROTO_ANSWER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"

/* The types of the FIELD rows in admin_field.def. */
enum answer_type {
    ANSWER_TEXT,
    ANSWER_NUMBER,
    ANSWER_TIME,
    ANSWER_HEX,
    ANSWER_EITHER,
    ANSWER_STEPS,
    ANSWER_FLAG,
    ANSWER_POLICIES,
    ANSWER_VALUES,
    ANSWER_VERDICTS,
    ANSWER_KEYRINGS
};

/* An argument or reply field, with its meaning in this command. */
struct answer_name {
    char name[LIMIT_NAME];
    enum answer_type type;
    const char *text;     /* description; "" if the command's help covers it */
    bool needed, repeats; /* repeats is set for a list such as "[client ..]" */
};

/* A command's effect, from the column `does` of admin.def. */
enum answer_effect { ANSWER_READS, ANSWER_ACTS, ANSWER_DESTROYS };
/* The CLI prefixes this to the command's name for a dry run. A member of an older release then
 * refuses the command, where it would otherwise ignore the argument dry_run and execute it. */
#define ANSWER_DRY_RUN "dry-run "

struct answer_command {
    const char *command, *logins, *help, *arguments; /* as in admin.def */
    bool read_only;                                  /* the command changes nothing */
    const char *takes, *gives, *rows;
};

/* Returns command n in the order of admin.def, or false past the end. */
bool answer_command(size_t n, struct answer_command *out);
/* Finds a command by its name, whose words are separated by `between`. */
bool answer_find(const char *words, char between, struct answer_command *out);

/* A renamed command keeps its first name in admin.def, and so on the wire, in REST routes, in
 * stored roles and in audit records. These translate between that name and the one that users see,
 * and return any other text unchanged. */
const char *answer_public_name(const char *wire_name);
const char *answer_wire_name(const char *public_name);

/* Parses the next entry of a `takes`, `gives` or `rows` list and advances *list. */
bool answer_next(const char **list, struct answer_name *out);
/* Parses the next entry of an `arguments` list and advances *list. Returns ERR_NOTFOUND at the end,
 * and ERR_MALFORMED for bad syntax. */
enum err answer_argument(const char **list, struct answer_name *out) MUST_USE;
/* Looks up a command's positional or named argument by name. */
bool answer_takes(const struct answer_command *v, const char *name, struct answer_name *out);
/* Returns the row field that serves as the cursor `after`, or NULL if the command is not paged. */
const char *answer_page_key(const char *command);
/* Returns the name of the JSON array that collects a repeatable field, or NULL for other fields. */
const char *answer_list(const char *name);

/* Reads the purpose of the next password in `logins`. Returns false if there are no more. */
bool answer_purpose(const char **logins, char out[LIMIT_NAME]);

#endif

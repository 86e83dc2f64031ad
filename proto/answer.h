/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the arguments and reply fields of the admin commands in admin.def, for the REST API,
 * the CLI and the generated documentation. Thread-safe. */
#ifndef RINGKEEP_PROTO_ANSWER_H
#define RINGKEEP_PROTO_ANSWER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"

/* Types of the FIELD rows. */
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
    bool needed, repeats; /* repeats: any number of times, as in "[client ..]" */
};

/* The column `does` of admin.def. */
enum answer_effect { ANSWER_READS, ANSWER_ACTS, ANSWER_DESTROYS };
/* The command line sends a dry run with this before the command's name, so that a member of an
 * earlier release, which would ignore the argument dry_run and act, refuses it. */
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

/* Reads the next name of a list and advances *list. */
bool answer_next(const char **list, struct answer_name *out);
/* The same for the column `arguments`. ERR_MALFORMED: bad syntax; ERR_NOTFOUND: no more
 * arguments. */
enum err answer_argument(const char **list, struct answer_name *out) MUST_USE;
/* Looks up a command's positional or named argument by name. */
bool answer_takes(const struct answer_command *v, const char *name, struct answer_name *out);
/* The field of a page's last row that is the next page's `after`. NULL: the list has no pages. */
const char *answer_page_key(const char *command);
/* A field that may repeat is also collected in a list. Returns the list's name, or NULL. */
const char *answer_list(const char *name);

/* Reads the purpose of the next password in `logins`. Returns false if there are no more. */
bool answer_purpose(const char **logins, char out[LIMIT_NAME]);

#endif

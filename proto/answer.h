/* SPDX-License-Identifier: Apache-2.0 */
/* What the administrative verbs of admin.def take and answer: for the REST door, the command line,
 * and the pages that are made of them. Any thread. */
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

/* A name, and what it means where it stands. */
struct answer_name {
    char name[LIMIT_NAME];
    enum answer_type type;
    const char *text;     /* for people; "": the verb's help says it */
    bool needed, repeats; /* "[client ..]": as often as one likes */
};

/* The column `does` of admin.def. */
enum answer_effect { ANSWER_READS, ANSWER_ACTS, ANSWER_DESTROYS };
/* The command line sends a dry run with this before the command's name, so that a member of an
 * earlier release, which would ignore the argument dry_run and act, refuses it. */
#define ANSWER_DRY_RUN "dry-run "

struct answer_command {
    const char *command, *logins, *help, *arguments; /* as in admin.def */
    bool read_only;                                  /* and changes nothing */
    const char *takes, *gives, *rows;
};

/* Number n, in the order of admin.def; false past the end. */
bool answer_command(size_t n, struct answer_command *out);
/* By its words, with this between them. */
bool answer_find(const char *words, char between, struct answer_command *out);

/* A renamed command keeps its first name in admin.def, and so on the wire, in REST routes, in
 * stored roles and in audit records. These translate between that name and the one that users see,
 * and return any other text unchanged. */
const char *answer_public_name(const char *wire_name);
const char *answer_wire_name(const char *public_name);

/* The next of a list of names; *list moves on, from its begin to its end. */
bool answer_next(const char **list, struct answer_name *out);
/* Likewise, of the column `arguments`. ERR_MALFORMED: it is broken;
 * ERR_NOTFOUND: there are no more. */
enum err answer_argument(const char **list, struct answer_name *out) MUST_USE;
/* What the verb takes by this name, as a positional or a named argument. */
bool answer_takes(const struct answer_command *v, const char *name, struct answer_name *out);
/* Fields that come several times stand in a list, too: its name, or NULL. */
const char *answer_list(const char *name);

/* Purpose of the next password in `logins`; false: there are no more. */
bool answer_purpose(const char **logins, char out[LIMIT_NAME]);

#endif

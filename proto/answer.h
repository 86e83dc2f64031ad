/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the arguments and reply fields of the admin commands in admin.def, for the REST API,
 * the CLI and the generated documentation. Thread-safe. */
#ifndef RINGKEEP_PROTO_ANSWER_H
#define RINGKEEP_PROTO_ANSWER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "proto/envelope_purpose.h"
#include "proto/role.h"

/* The types of the FIELD rows in admin_field.def. */
enum answer_type {
    ANSWER_TEXT,
    ANSWER_SECRET,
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
/* The CLI prefixes this to the command's name for a dry run, so that no member can overlook the
 * argument dry_run and execute the command. */
#define ANSWER_DRY_RUN "dry-run "

/* One password of a command. A list of them ends with a NULL purpose. */
struct answer_login {
    const char *purpose; /* names its envelope, and the option --PURPOSE-pin-file */
    unsigned role;       /* 0 for a secret that belongs to no role */
    bool set, change;    /* both false for a plain login (docs/internals/formats.md 3) */
    unsigned envelope;   /* 0, ENVELOPE_UNSEAL, or a change's ENVELOPE_ROTATE or _REPLACE */
};
#define ANSWER_LOGINS_MAX 4u
/* The entries of the column `logins`, and the list that they form. */
#define PIN_NONE
#define PIN_LOGIN(purpose, role) { #purpose, ROLE_##role, false, false, 0 },
#define PIN_SET(purpose, role) { #purpose, ROLE_##role, true, false, 0 },
#define PIN_CHANGE(purpose, role) { #purpose, ROLE_##role, false, true, 0 },
#define PIN_ROTATE(purpose, role) { #purpose, ROLE_##role, false, true, ENVELOPE_ROTATE },
#define PIN_REPLACE(purpose, role) { #purpose, ROLE_##role, false, true, ENVELOPE_REPLACE },
#define PIN_SECRET(purpose) { #purpose, 0, true, false, 0 },
#define PIN_UNSEAL(purpose) { #purpose, 0, false, false, ENVELOPE_UNSEAL },
#define ANSWER_LOGINS(...)                                                                         \
    ((const struct answer_login[ANSWER_LOGINS_MAX + 1]){ __VA_ARGS__{ NULL, 0, false, false, 0 } })

struct answer_command {
    const char *command;
    const struct answer_login *logins;
    const char *help, *arguments; /* as in admin.def */
    bool read_only;               /* the command changes nothing */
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
/* Looks up a command's positional or named argument by name. A positional one that lacks a FIELD
 * row counts as a secret. */
bool answer_takes(const struct answer_command *v, const char *name, struct answer_name *out);
/* Returns the row field that serves as the cursor `after`, or NULL if the command is not paged. */
const char *answer_page_key(const char *command);
/* Returns the name of the JSON array that collects a repeatable field, or NULL for other fields. */
const char *answer_list(const char *name);

size_t answer_login_count(const struct answer_login *logins);
/* Writes the list as the console's page reads it, such as "po:3:login co:4:set", and returns out.
 */
#define ANSWER_LOGINS_TEXT 128u
const char *answer_logins_text(const struct answer_login *logins, char out[ANSWER_LOGINS_TEXT]);

#endif

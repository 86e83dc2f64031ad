/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a keyring or client name to the ids that audit records contain. It asks the member, and
 * also searches the log, which covers deleted names. */
#ifndef RINGKEEP_CLI_AUDIT_NAMES_H
#define RINGKEEP_CLI_AUDIT_NAMES_H

#include "cli/cli.h"
#include "client/base/limits.h"

#define AUDIT_ID_TEXT 65u
struct json_t;
struct audit_name {
    const char *field; /* "keyring" or "client" */
    const char *name;
    char id[LIMIT_AUDIT_IDS][AUDIT_ID_TEXT];
    size_t ids;
    char creating[24]; /* the `op` of the last login whose note says that it creates this name */
};
/* Adds the ids that the member has for the name. Prints no error, because a log can be searched
 * without a member. */
enum err audit_name_ask(struct cli *s, struct audit_name *n) MUST_USE;
/* Returns a new object with the names of the member's keyrings and clients, by id. It is empty if
 * no member answers. */
struct json_t *audit_names_by_id(struct cli *s);
/* Adds the record's keyring or client id if the record associates it with the name. */
enum err audit_name_learn(struct audit_name *n, const struct json_t *record) MUST_USE;
/* Returns true if the record has one of the ids, or has the name itself in its note. */
bool audit_name_matches(const struct audit_name *n, const struct json_t *record);

#endif

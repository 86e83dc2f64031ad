/* SPDX-License-Identifier: Apache-2.0 */
/* Records hold the ids of keyrings and clients. This finds the ids that a name stands for: at the
 * member, and in the log itself, which also knows names that are gone. */
#ifndef RINGKEEP_CLIENT_CLI_COMMAND_AUDIT_NAMES_H
#define RINGKEEP_CLIENT_CLI_COMMAND_AUDIT_NAMES_H

#include "client/cli/cli.h"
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
/* Adds the ids that the member knows. Prints nothing, since the log may be read without one. */
enum err audit_name_ask(struct cli *s, struct audit_name *n) MUST_USE;
/* Adds the id if this record gives the name one. */
enum err audit_name_learn(struct audit_name *n, const struct json_t *record) MUST_USE;
/* Does the record have one of the ids, or the name itself in its note? */
bool audit_name_fits(const struct audit_name *n, const struct json_t *record);

#endif

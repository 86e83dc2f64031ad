/* SPDX-License-Identifier: Apache-2.0 */
/* What accounts are made of: names, built-in roles, and the keys by which people prove who they
 * are. The replicated state, the admin doors and `ringkeep-people`, which makes them users of a
 * machine, all keep to it. No state; any thread. */
#ifndef RINGKEEP_PROTO_ACCOUNT_H
#define RINGKEEP_PROTO_ACCOUNT_H

#include "base/bytes.h"
#include "base/limits.h"

/* Their names lie in the replicated state: never changed. */
enum account_role {
    ACCOUNT_ADMIN,
    ACCOUNT_OPERATOR,
    ACCOUNT_MONITOR,
    ACCOUNT_AUDIT,
    ACCOUNT_ROLES
};
const char *account_role_name(enum account_role role);
/* ACCOUNT_ROLES: none of them. */
enum account_role account_role_find(const char *name);

/* Of accounts and of roles: a lower-case letter, then letters, digits, - and _; LIMIT_ACCOUNT
 * characters at most. "root" is nobody's. */
bool account_name_valid(const char *name);

/* The user of a machine that account `number` is. systemd and Debian give out nothing from 65536 to
 * 99999. */
#define ACCOUNT_UID_FIRST 80000u

/* Accounts created at this cluster version or later have a random instance id of this size. */
#define ACCOUNT_INSTANCE_SINCE 5u
#define ACCOUNT_INSTANCE 16u

/* What proves an account: the numbers of AccountKey.kind (proto/table/command.proto). */
enum account_proof {
    ACCOUNT_SSH = 1,         /* id: SHA-256 of the public key, which ssh-keygen shows, too */
    ACCOUNT_CERTIFICATE = 2, /* id: SHA-256 of the certificate's public key (SPKI) */
    ACCOUNT_TOKEN = 3        /* id: SHA-256 of the token's text */
};
#define ACCOUNT_KEY_ID 32u

/* A line of an .pub file or of authorized_keys. */
struct account_ssh_key {
    char text[LIMIT_ACCOUNT_KEY + 1]; /* type and base64 */
    char note[LIMIT_NAME + 1];        /* the comment behind it, cut */
    uint8_t id[ACCOUNT_KEY_ID];
};
/* ERR_DATA_INVALID with *why, a sentence's end: "has options in front: .." */
enum err account_ssh_key_parse(const char *line,
                               struct account_ssh_key *out,
                               const char **why) MUST_USE;

/* As people see an id: "SHA256:.." as ssh-keygen has it, of the other kinds in hex. */
#define ACCOUNT_KEY_TEXT (2u * ACCOUNT_KEY_ID + 1u)
char *account_key_text(enum account_proof kind,
                       const uint8_t id[ACCOUNT_KEY_ID],
                       char out[ACCOUNT_KEY_TEXT]);

#endif

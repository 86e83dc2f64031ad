/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for accounts: names, built-in roles and credentials. They are shared by the replicated
 * state, the admin listeners and `ringkeep-people`, which creates an SSH user for each account.
 * Stateless and thread-safe. */
#ifndef RINGKEEP_PROTO_ACCOUNT_H
#define RINGKEEP_PROTO_ACCOUNT_H

#include "base/bytes.h"
#include "base/limits.h"

/* The built-in roles. Their names are stored in the replicated state and must never change. */
enum account_role {
    ACCOUNT_ADMIN,
    ACCOUNT_OPERATOR,
    ACCOUNT_MONITOR,
    ACCOUNT_AUDIT,
    ACCOUNT_ROLES
};
const char *account_role_name(enum account_role role);
/* Returns ACCOUNT_ROLES if the name is not a built-in role. */
enum account_role account_role_find(const char *name);

/* An account or role name is a lower-case letter followed by letters, digits, - and _, with at most
 * LIMIT_ACCOUNT characters. "root" is reserved. */
bool account_name_valid(const char *name);

/* The base from which account numbers map to Unix user ids. systemd and Debian assign no ids from
 * 65536 to 99999. */
#define ACCOUNT_UID_FIRST 80000u

#define ACCOUNT_INSTANCE 16u /* the size of an account's random instance id */

/* The kinds of credential, as stored in AccountKey.kind (proto/table/command.proto). */
enum account_proof {
    ACCOUNT_SSH = 1,         /* id: SHA-256 of the public key, as ssh-keygen shows it */
    ACCOUNT_CERTIFICATE = 2, /* id: SHA-256 of the certificate's public key (SPKI) */
    ACCOUNT_TOKEN = 3,       /* id: SHA-256 of the token's text */
    ACCOUNT_OIDC = 4         /* id: SHA-256 of "oidc:ISSUER#SUBJECT" */
};
#define ACCOUNT_OIDC_PREFIX "oidc:"
#define ACCOUNT_KEY_ID 32u

/* A line of a .pub or authorized_keys file. */
struct account_ssh_key {
    char text[LIMIT_ACCOUNT_KEY + 1]; /* the key type and the key in base64 */
    char note[LIMIT_NAME + 1];        /* the trailing comment, truncated */
    uint8_t id[ACCOUNT_KEY_ID];
    bool weak; /* RSA below 2048 bits that earlier releases stored; no account may add it */
};
/* Parses a public key line. On ERR_DATA_INVALID, *why is a phrase such as "is not an SSH key". */
enum err account_ssh_key_parse(const char *line,
                               struct account_ssh_key *out,
                               const char **why) MUST_USE;

/* Formats a credential's id: "SHA256:.." as in ssh-keygen for an SSH key, otherwise hex. */
#define ACCOUNT_KEY_TEXT (2u * ACCOUNT_KEY_ID + 1u)
char *account_key_text(enum account_proof kind,
                       const uint8_t id[ACCOUNT_KEY_ID],
                       char out[ACCOUNT_KEY_TEXT]);

#endif

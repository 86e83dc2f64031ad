/* SPDX-License-Identifier: Apache-2.0 */
/* What the store knows about keyring passwords: which roles have an old one, and which one each
 * client uses. Any thread may ask through its own view. */
#ifndef RINGKEEP_KEYRING_STORE_PASSWORDS_H
#define RINGKEEP_KEYRING_STORE_PASSWORDS_H

#include "base/crypt/digest.h"
#include "keyring/store/query.h"
#include "sks/blob.h"

/* A value of STORE_OLD_LOGINS is an ascending array of these. With LIMIT_OLD_LOGINS entries it may
 * lack those that would follow. */
struct old_login {
    uint8_t keyring_id[ID_SIZE], client[DIGEST_SIZE], role, rotation[2];
};
int old_login_order(const void *a, const void *b);

/* Whether a client's application should have a role's password. Logins alone cannot show that,
 * because an officer may log in through an application's client. */
enum entitlement {
    ENTITLED_UNCLEAR, /* no role is known, or the client has also logged in as a weaker one */
    ENTITLED_YES,
    ENTITLED_TO_WEAKER, /* it must never get this password */
    ENTITLED_TO_STRONGER,
};

/* Of the recorded role and those as which the client has logged in; 0 if there are none. */
unsigned passwords_weakest_role(const struct Ringkeep__AssignmentRow *row);

struct last_login {
    unsigned recorded_role; /* or 0 */
    enum entitlement entitled;
    bool found;
    bool any_role; /* the client has logged in to the keyring, perhaps as another role */
    uint32_t mark; /* 0 unless its last password was correct */
    uint32_t rotation;
};
/* ERR_NOTFOUND, with a zero *out, if the client is not assigned to the keyring. */
enum err passwords_last_login(const struct store_view *v,
                              struct bytes keyring_id,
                              const uint8_t client[DIGEST_SIZE],
                              unsigned role,
                              struct last_login *out) MUST_USE;

struct blob_rotations passwords_rotations(const struct Ringkeep__KeyringRow *k);
/* The ROLES() whose old password still works. A password that the KRSO shares is the KRCO's. */
uint32_t passwords_old_roles(const struct Ringkeep__KeyringRow *k);
/* Names keyring roles, as in "krco, cu". */
#define PASSWORDS_ROLES_TEXT 32u
const char *passwords_roles_text(uint32_t roles, char out[PASSWORDS_ROLES_TEXT]);

/* The strongest sign that a client still uses a role's old password. UNKNOWN: none of its logins is
 * recorded, or a member's list is full. */
enum old_use { OLD_USE_NONE, OLD_USE_UNKNOWN, OLD_USE_LAST_LOGIN, OLD_USE_OPEN_LOGIN };
enum err passwords_old_use(const struct store_view *v,
                           const struct Ringkeep__KeyringRow *k,
                           const uint8_t client[DIGEST_SIZE],
                           unsigned role,
                           enum old_use *out) MUST_USE;
const char *passwords_old_use_text(enum old_use use);

#endif

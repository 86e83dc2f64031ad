/* SPDX-License-Identifier: Apache-2.0 */
/* The list of SSH users that the daemon writes for `ringkeep-people` (ssh_users.h). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_SSH_USER_LIST_H
#define RINGKEEP_APPLIANCE_SSH_USER_LIST_H

#include "appliance/task/appliance.h"

#define SSH_USERS_FILE "people" /* beside the admin socket */
#define SSH_USERS_SOCKET "people.sock"

struct ssh_users_notes {
    char path[SETTINGS_PATH]; /* empty if no list is to be written */
    uint64_t index;           /* log index of the store at the last check */
    uint8_t digest[DIGEST_SIZE];
};
/* Rewrites the file if the accounts have changed. Returns at once if the store has not advanced. */
void ssh_users_notes_check(struct ssh_users_notes *n, const struct appliance *a);

/* Whether root, through ringkeep-people, gave this uid and gid to the account. The uid alone proves
 * nothing, since directories such as LDAP use the same range; a process gets the gid only from a
 * login as that user. */
bool ssh_users_is_user(const char *account, unsigned uid, unsigned gid);

/* The path of `name` in the socket's directory. Empty if there is none or it is too long. */
void ssh_users_beside(const char *socket, const char *name, char out[SETTINGS_PATH]);

#endif

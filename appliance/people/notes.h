/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon writes down for `ringkeep-people` (people.h). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PEOPLE_NOTES_H
#define RINGKEEP_APPLIANCE_PEOPLE_NOTES_H

#include "appliance/task/appliance.h"

#define PEOPLE_FILE "people" /* beside the admin socket */
#define PEOPLE_SOCKET "people.sock"

struct people_notes {
    char path[SETTINGS_PATH]; /* empty: nobody reads them */
    uint64_t index;           /* of the state that was looked at last */
    uint8_t digest[DIGEST_SIZE];
};
/* Writes the file where accounts have changed. Costs nothing while the state stands still. */
void people_notes_look(struct people_notes *n, const struct appliance *a);

/* Whether root, through ringkeep-people, gave this uid and gid to the account. The uid alone proves
 * nothing, since directories such as LDAP use the same range; a process gets the gid only from a
 * login as that user. */
bool people_is_user(const char *account, unsigned uid, unsigned gid);

/* `name` in the folder of this socket; empty where there is none, or where it is too long. */
void people_beside(const char *socket, const char *name, char out[SETTINGS_PATH]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Names the clients that a change of an application's password affects. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_APP_USERS_H
#define RINGKEEP_APPLIANCE_ADMIN_APP_USERS_H

#include "appliance/command/find.h"
#include "appliance/limits.h"
#include "keyring/store/passwords.h"

struct app_users {
    char text[LIMIT_APP_NAMES + 64]; /* the names that fit, and how to list the others; or "" */
    bool has_doubtful;               /* not each of them is known to have the role */
};

/* The keyring's other clients, as far as they have this entitlement to the role's password. */
enum err app_users_sharing(const struct store_view *view,
                           const uint8_t keyring_id[ID_SIZE],
                           const char *application,
                           unsigned role,
                           enum entitlement entitled,
                           struct app_users *out) MUST_USE;
/* The clients that still use the old password of this role. */
enum err app_users_of_old(const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          unsigned role,
                          struct app_users *out) MUST_USE;
/* Adds the fields of `app show` about an old key, and the first keyring with an old password. */
enum err app_users_put_rotation(struct admin_request *r,
                                const struct store_view *view,
                                struct bytes key,
                                const struct Ringkeep__ClientRow *client) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* One step of a password rotation, for a request whose state begins with a struct
 * admin_keyring_login. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_APP_OVERLAP_H
#define RINGKEEP_APPLIANCE_ADMIN_APP_OVERLAP_H

#include "appliance/command/keyring_login.h"

/* Initializes the login from the arguments `role` and `by`. On error, fails the request. */
bool app_overlap_prepare(struct admin_request *r, enum core_rotation step) MUST_USE;
/* A tail call, after the PO's login and with the keyring's id set. */
void app_overlap_take(struct admin_request *r, admin_cb done);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Custom roles: expands the arguments of `account define-role` into the commands that are stored. A
 * stored role is a fixed list, so it gains nothing when a release adds a command to a group. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_ACCOUNT_CUSTOM_ROLE_H
#define RINGKEEP_APPLIANCE_ACCOUNT_CUSTOM_ROLE_H

#include "appliance/command/request.h"
#include "keyring/store/store.h"

#define CUSTOM_ROLE_TEXT 4096u

struct custom_role {
    char *commands[LIMIT_ROLE_COMMANDS]; /* static strings, without duplicates */
    size_t count;
};

/* Adds a command ("keyring list") or a group ("keyring"), and the requests that it needs. Returns
 * false if `selector` matches no command. */
bool custom_role_add(struct custom_role *role, const char *selector, size_t size);
/* Lists the role's commands, separated by commas, omitting internal requests. */
const char *custom_role_text(const struct custom_role *role, char out[CUSTOM_ROLE_TEXT]);
/* Like custom_role_text, for the built-in or stored role with this name. */
const char *custom_role_stored_text(const struct store_view *view,
                                    const char *name,
                                    char out[CUSTOM_ROLE_TEXT]);

/* Adds a `next` line to the status for each role whose groups an earlier release expanded
 * differently. */
void custom_role_put_next(struct admin_request *r);
/* ERR_REFUSED if an account has the role, which then cannot be deleted. */
enum err custom_role_check_unused(const struct store_view *v, const char *role) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The admin doors: one request message for every row of admin.def, from root at a local socket, and
 * from accounts that have proved who they are. Passwords come in envelopes sealed to the core and
 * pass through. Loop thread, unless it says otherwise. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_DOOR_H
#define RINGKEEP_APPLIANCE_ADMIN_DOOR_H

#include "appliance/account/who.h"
#include "appliance/task/appliance.h"
#include "appliance/door/server.h"

struct admin_door;
struct admin_request;

struct admin_row {
    const char *verb;
    void (*handler)(struct admin_request *r);
    enum core_state state;
    unsigned may; /* built-in roles (appliance/account/access.h) */
    const char *logins, *help;
    bool looks;                               /* it changes nothing */
    void (*preview)(struct admin_request *r); /* the dry run of one that destroys, or NULL */
};
const struct admin_row *admin_door_rows(size_t *count);
const struct admin_row *admin_door_find(const char *verb); /* NULL: no such verb */

/* Listens on settings->socket, and for accounts beside it; path NULL: adopted descriptors only (tests). */
enum err admin_door_open(struct appliance *a, const char *path, struct admin_door **out) MUST_USE;
void admin_door_close(struct admin_door *d); /* NULL is fine */
struct server *admin_door_server(struct admin_door *d); /* root's */

/* A connected socket for somebody who proved to be `who` by other means: the caller speaks frames of
 * admin.proto there, as at the local socket, and closes it. It blocks unless the caller says
 * otherwise. At its end: the account has LIMIT_ADMIN_SHARE already, or the door has closed.
 * ERR_BUSY: too many wait to be taken in. Any thread, until admin_door_close. */
enum err admin_door_connect(struct admin_door *d, const struct admin_who *who, int *fd) MUST_USE;

#endif

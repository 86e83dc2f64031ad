/* SPDX-License-Identifier: Apache-2.0 */
/* The admin doors: one request message for every row of admin.def, from root at a local socket, and
 * from accounts that have proved who they are. Passwords come in envelopes sealed to the core and
 * pass through. Loop thread, unless it says otherwise. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_LISTENER_H
#define RINGKEEP_APPLIANCE_ADMIN_LISTENER_H

#include "appliance/account/who.h"
#include "appliance/task/appliance.h"
#include "appliance/listener/server.h"

struct admin_listener;
struct admin_request;

struct admin_row {
    const char *command;
    void (*handler)(struct admin_request *r);
    enum core_state state;
    unsigned may; /* built-in roles (appliance/account/access.h) */
    const char *logins, *help;
    bool read_only;                           /* it changes nothing */
    void (*preview)(struct admin_request *r); /* the dry run of one that destroys, or NULL */
};
const struct admin_row *admin_listener_rows(size_t *count);
const struct admin_row *admin_listener_find(const char *command); /* NULL: no such verb */

/* Listens on settings->socket, and for accounts beside it; path NULL: adopted descriptors only
 * (tests). */
enum err admin_listener_open(struct appliance *a,
                             const char *path,
                             struct admin_listener **out) MUST_USE;
void admin_listener_close(struct admin_listener *d);            /* NULL is fine */
struct server *admin_listener_server(struct admin_listener *d); /* root's */

/* A connected socket for somebody who proved to be `who` by other means: the caller speaks frames
 * of admin.proto there, as at the local socket, and closes it. It blocks unless the caller says
 * otherwise. At its end: the account has LIMIT_ADMIN_SHARE already, or the door has closed.
 * ERR_BUSY: too many wait to be taken in. Any thread, until admin_listener_close. */
enum err admin_listener_connect(struct admin_listener *d,
                                const struct admin_who *who,
                                int *fd) MUST_USE;

#endif

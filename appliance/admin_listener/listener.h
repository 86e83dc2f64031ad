/* SPDX-License-Identifier: Apache-2.0 */
/* The admin listeners accept the commands of admin.def from root on a local socket, and from
 * authenticated accounts. Passwords pass through in envelopes sealed to the core. Loop thread,
 * unless noted. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_LISTENER_LISTENER_H
#define RINGKEEP_APPLIANCE_ADMIN_LISTENER_LISTENER_H

#include "appliance/command/table.h"

struct admin_listener;

/* One for each row, in the same order. */
extern const struct admin_handler admin_handlers[];

/* Listens at `path` for root, and on a second socket beside it for accounts. Tests pass NULL to
 * serve only adopted descriptors. */
enum err admin_listener_open(struct appliance *a,
                             const char *path,
                             struct admin_listener **out) MUST_USE;
void admin_listener_close(struct admin_listener *d); /* accepts NULL */

/* Returns a connected, blocking socket for a caller who has already authenticated as `who`. The
 * caller exchanges frames of admin.proto on it, as on the local socket, and closes it. End of file
 * means that the account already has LIMIT_ADMIN_SHARE connections or that the listener has closed.
 * ERR_BUSY: too many connections await acceptance. Any thread, until admin_listener_close. */
enum err admin_listener_connect(struct admin_listener *d,
                                const struct admin_who *who,
                                int *fd) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Ways to open a client other than ringkeep_open. No other thread may use the clients meanwhile. */
#ifndef RINGKEEP_CLIENT_OPEN_H
#define RINGKEEP_CLIENT_OPEN_H

#include "client/link/state.h"

/* For a forked child: opens a client with the settings and key of its parent's, without reading a
 * file. Call it before ringkeep_forked. */
enum err client_open_inherited(struct ringkeep_client *parent,
                               struct ringkeep_client **out) MUST_USE;
/* Passes on what a child may be unable to find out again: pins, slots and members' addresses. */
void client_inherit(struct ringkeep_client *c, struct ringkeep_client *parent);
/* For a caller with a thread that calls client_check_keyring regularly. The client then
 * ignores `relogin`, and its queues never block to renew the certificate. An HA group's queue ends
 * a call with ERR_CANCELLED if it would block; the caller repeats it on another thread. A session
 * key that a queue derives is for immediate use: the call is hedged like a key operation, and an HA
 * group does not copy the key to its other keyrings. */
void client_supervise(struct ringkeep_client *c);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the newest recovery that this client has seen, in memory and in a file beside its state
 * file, and refuses the members that it abandoned. They may still form a majority of their own, and
 * would confirm keys that the cluster never gets. Call with the lock held. */
#ifndef RINGKEEP_CLIENT_LINK_RECOVERED_H
#define RINGKEEP_CLIENT_LINK_RECOVERED_H

#include "client/link/state.h"

/* Takes the recovery epoch of a hello, and any newer one that another process has saved. */
void client_recovered_learn(struct ringkeep_client *c, struct bytes epoch);
/* ERR_IDENTITY, with the reason in conn->why, if a recovery has replaced this epoch. */
enum err client_recovered_check(const struct ringkeep_client *c,
                                struct client_conn *conn,
                                struct bytes epoch) MUST_USE;

#endif

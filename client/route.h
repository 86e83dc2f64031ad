/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a keyring's cluster when the configuration lists several. */
#ifndef RINGKEEP_CLIENT_ROUTE_H
#define RINGKEEP_CLIENT_ROUTE_H

#include "client/link/virtual.h"

/* Returns the client for the keyring's cluster, or for the first cluster if none has reported the
 * keyring. Every public function that takes a keyring calls this first. May query the clusters. */
struct ringkeep_client *client_route(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);
/* The role of CKU_USER, and of a command without --role: the configured one, or else the KRCO. */
unsigned client_user_role(const struct ringkeep_client *c);

#endif

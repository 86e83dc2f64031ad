/* SPDX-License-Identifier: Apache-2.0 */
/* Shares the connection slots of an admin listener among accounts, so that idle or revoked
 * connections never keep another account out. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_LISTENER_SLOTS_H
#define RINGKEEP_APPLIANCE_ADMIN_LISTENER_SLOTS_H

#include "appliance/command/who.h"
#include "appliance/listener/server.h"
#include "keyring/store/store.h"

/* The server_user of an admin connection. */
struct slot {
    struct admin_who who; /* must be first: requests read server_user as an admin_who */
    uint64_t used;        /* recency of its last activity; higher is newer */
};

/* Closes another connection if `who` would otherwise find no slot. Returns ERR_BUSY if no
 * connection may be closed. */
enum err slots_evict_if_needed(struct server *server,
                               struct store *store,
                               const struct admin_who *who) MUST_USE;

#endif

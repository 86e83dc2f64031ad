/* SPDX-License-Identifier: Apache-2.0 */
/* The private state of the client listener. */
#ifndef RINGKEEP_APPLIANCE_CLIENT_LISTENER_INTERNAL_H
#define RINGKEEP_APPLIANCE_CLIENT_LISTENER_INTERNAL_H

#include "appliance/request/ahead.h"
#include "appliance/state/refused_clients.h"

struct client_listener {
    struct appliance *a;
    struct server *server;
    struct searches *searches;
    struct ahead ahead;
    struct refused_clients refused;
    bool listening;
    bool complained;  /* a failure to listen has been logged */
    uint64_t revoked; /* number of revoked clients at the last check */
};

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a member's address on the calling thread, which must not hold the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_HOST_H
#define RINGKEEP_CLIENT_LINK_HOST_H

#include "base/os/os.h"
#include "client/base/limits.h"

struct client_host {
    unsigned count;
    struct os_address address[LIMIT_HOST_ADDRESSES];
};

enum client_lookup {
    LOOKUP_CACHED,  /* asks no name server */
    LOOKUP_HURRIED, /* like LOOKUP_BRIEF, but gives up if the first name server is silent */
    LOOKUP_BRIEF,   /* asks each name server once, for up to LIMIT_LOOKUP_MS */
    LOOKUP_FULL     /* uses the system's resolver settings */
};

/* Resolves "host:port" into *host, which is unchanged on failure. */
void client_host_resolve(const char *address, enum client_lookup how, struct client_host *host);

#endif

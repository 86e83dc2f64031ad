/* SPDX-License-Identifier: Apache-2.0 */
/* The clients that this member has refused because their protocol version is too old. Such a client
 * prints only a general error, so the member names it in its log and in `status`. The list is not
 * stored. Times are those of the boot clock. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_REFUSED_CLIENTS_H
#define RINGKEEP_APPLIANCE_STATE_REFUSED_CLIENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "appliance/limits.h"

#define REFUSED_CLIENTS_TEXT 1000u /* the command line cuts a step at 1,023 bytes */

/* Initialize with {0}. It needs no cleanup. */
struct refused_clients {
    struct refused_client {
        char name[LIMIT_NAME + 1];
        uint64_t shown_until_ms;
        uint64_t quiet_until_ms; /* the entry is free once both times have passed */
    } entry[LIMIT_REFUSED_CLIENTS];
    uint64_t quiet_until_ms; /* for all clients that find no free entry */
};

/* Notes a refusal, and logs it unless that was done recently. `software` is the client's own text,
 * or NULL. */
void refused_clients_add(struct refused_clients *list,
                         const char *name,
                         uint32_t minor,
                         const char *software,
                         uint64_t now_ms);
/* Takes a client that has connected with a supported version out of the advice. */
void refused_clients_clear(struct refused_clients *list, const char *name);
/* Writes what to do about which clients, or returns false if there are none. */
bool refused_clients_advice(const struct refused_clients *list,
                            uint64_t now_ms,
                            char out[REFUSED_CLIENTS_TEXT]);

#endif

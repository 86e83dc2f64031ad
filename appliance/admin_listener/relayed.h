/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the requests that another member passes on for `policy set --all-members`. Each runs on
 * an admin connection of its own, with the usual login, approval and audit record. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_LISTENER_RELAYED_H
#define RINGKEEP_APPLIANCE_ADMIN_LISTENER_RELAYED_H

#include "appliance/task/appliance.h"

#define RELAYED_REQUESTS 4u /* whose replies can wait; one more displaces the oldest */

struct relayed {
    uint64_t last_ticket;
    struct relayed_request {
        uint64_t ticket; /* 0: the entry is free */
        int fd;
    } request[RELAYED_REQUESTS];
};

/* Starts the query's request, or polls it if the query has a ticket. Appends an AuditAnswer. */
enum err relayed_serve(struct appliance *a,
                       const struct Ringkeep__AuditQuery *q,
                       struct buf *answer);
void relayed_close(struct relayed *x);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds clients whose certificates expire soon, for `status`. The scan repeats continuously, a few
 * clients per second. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_CLIENT_EXPIRY_H
#define RINGKEEP_APPLIANCE_PERIODIC_CLIENT_EXPIRY_H

#include "appliance/task/appliance.h"

struct expiry_found {
    unsigned clients; /* within LIMIT_ENDING_DAYS, or over */
    int64_t first_s;  /* until the first of them ends */
    char first[LIMIT_NAME + 1];
};
struct expiry {
    uint8_t next[32];          /* where the walk goes on */
    struct expiry_found found; /* by the walk under way, */
    struct expiry_found last;  /* and by the last whole one */
};
void expiry_check(struct expiry *e, const struct appliance *a);

#endif

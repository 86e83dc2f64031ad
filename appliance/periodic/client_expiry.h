/* SPDX-License-Identifier: Apache-2.0 */
/* Finds clients whose certificates expire soon, for `status`. The scan repeats continuously, a few
 * clients per second. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_CLIENT_EXPIRY_H
#define RINGKEEP_APPLIANCE_PERIODIC_CLIENT_EXPIRY_H

#include "appliance/task/appliance.h"

struct expiry_found {
    unsigned clients; /* certificates expired, or expiring within LIMIT_EXPIRING_DAYS */
    int64_t first_s;  /* seconds until the earliest expiry */
    char first[LIMIT_NAME + 1];
    bool complete; /* every client was examined */
};
struct expiry {
    uint8_t next[32];          /* client key at which the scan resumes */
    struct expiry_found found; /* result so far of the current scan */
    struct expiry_found last;  /* result of the last complete scan */
};
void expiry_check(struct expiry *e, const struct appliance *a);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the clients and secrets that a rotation of the CA still waits for. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_CA_SURVEY_H
#define RINGKEEP_APPLIANCE_CA_SURVEY_H

#include "appliance/admin/ca_status.h"

/* The state of every `ca rotate` request. */
struct ca_order {
    struct Ringkeep__ClusterRow *cluster; /* owned */
    unsigned polls;
    /* Used by ca_survey. */
    admin_cb done;
    bool lists;
    unsigned clients, secrets;
    struct buf keyrings; /* ids of the keyrings that the core has yet to examine */
    char name[LIMIT_NAME + 1];
    bool deleted;
};
/* Returns the request's state, creating it if needed, with a fresh copy of the cluster row. On
 * error, fails the request and returns NULL. */
struct ca_order *ca_order_read(struct admin_request *r);
/* Counts the clients and secrets still to be replaced. With `lists`, also adds a row for each. */
void ca_survey(struct admin_request *r, bool lists, admin_cb done);
/* Ends the request with the reply of `ca rotate status`. */
void ca_report(struct admin_request *r);

#endif

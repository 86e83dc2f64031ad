/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the clients and secrets that a rotation of the CA still waits for. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_CA_SURVEY_H
#define RINGKEEP_APPLIANCE_CA_SURVEY_H

#include "appliance/admin/ca_status.h"

/* The state of every `ca rotate` request. */
struct ca_order {
    struct Ringkeep__ClusterRow *cluster; /* owned */
    unsigned polls;
    /* The survey: */
    admin_cb done;
    bool lists;
    unsigned clients, secrets;
    struct buf keyrings; /* ids still to ask the core about */
    char name[LIMIT_NAME + 1];
    bool deleted;
};
/* Creates the state if needed, and reads the cluster's row again. NULL: the request has ended. */
struct ca_order *ca_order_read(struct admin_request *r);
/* Counts, and with `lists` adds rows to the reply. */
void ca_survey(struct admin_request *r, bool lists, admin_cb done);
/* Ends the request with the reply of `ca rotate status`. */
void ca_report(struct admin_request *r);

#endif

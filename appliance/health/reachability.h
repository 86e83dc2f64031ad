/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `status` that says whether clients can connect and log in. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_HEALTH_REACHABILITY_H
#define RINGKEEP_APPLIANCE_HEALTH_REACHABILITY_H

#include "appliance/command/request.h"
#include "proto/health.h"

/* Adds the fields client_tls and client_logins: "ok", or the problem and its remedy. */
void admin_access_put(struct admin_request *r);
/* Adds `next` steps for TLS and login problems, and for settings that are not in effect. */
void admin_access_put_next(struct admin_request *r);
/* Fills in the faults HEALTH_TLS and HEALTH_LOGINS. */
void admin_access_read(const struct appliance *a, struct health *h);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The member's periodic tasks, run once a second: poll the core's status, pass it new membership
 * lists and records, have heartbeats and login keys signed and replicated, renew the certificate
 * and, on the leader, expire reservations. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_PERIODIC_H
#define RINGKEEP_APPLIANCE_PERIODIC_PERIODIC_H

#include "appliance/task/appliance.h"
#include "appliance/periodic/certificate.h"
#include "appliance/periodic/client_expiry.h"

struct periodic;
enum err periodic_open(struct appliance *a, struct periodic **out) MUST_USE;
/* Call when the store has advanced. Relevant changes reach the core 20 ms later. */
void periodic_applied(struct periodic *d);
/* Stops the timers; frees itself when the loop has run and the core has answered. NULL is fine. */
void periodic_close(struct periodic *d);
/* One round, now (the timer's work; also after a change). */
void periodic_run(struct periodic *d);
struct certificate *periodic_certificate(struct periodic *d);
const struct expiry_found *periodic_expiry(const struct periodic *d);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The member's periodic tasks, run once a second: poll the core's status, pass it new membership
 * lists and records, have heartbeats and login keys signed and replicated, renew the certificate
 * and, on the leader, expire reservations. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_PERIODIC_H
#define RINGKEEP_APPLIANCE_PERIODIC_PERIODIC_H

#include "appliance/task/appliance.h"
#include "appliance/periodic/certificate.h"
#include "appliance/periodic/client_expiry.h"
#include "appliance/periodic/old_passwords.h"

struct periodic;
enum err periodic_open(struct appliance *a, struct periodic **out) MUST_USE;
/* Call when the store has advanced. Changed keyring records reach the core 20 ms to 1 s later. */
void periodic_applied(struct periodic *d);
/* Stops the timers. Frees d once they have closed and the core has replied. Accepts NULL. */
void periodic_close(struct periodic *d);
/* Runs one round now. The timer calls this every second. So does a command that brings the member
 * into service, so that the core learns the cluster's version before any key is used. Accepts NULL.
 */
void periodic_run(struct periodic *d);
struct certificate *periodic_certificate(struct periodic *d);
const struct expiry_found *periodic_expiry(const struct periodic *d);
const struct old_passwords *periodic_old_passwords(const struct periodic *d);

#endif

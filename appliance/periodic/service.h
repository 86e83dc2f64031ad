/* SPDX-License-Identifier: Apache-2.0 */
/* Checks whether this member can serve every key, and publishes the result through the core port,
 * for `status` on every member and for the readiness probe. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_SERVICE_H
#define RINGKEEP_APPLIANCE_PERIODIC_SERVICE_H

#include "appliance/task/appliance.h"
#include "proto/service.h"

/* Sets a->service. The other functions also work without it. */
enum err service_open(struct appliance *a) MUST_USE;
void service_close(struct appliance *a);
/* Call it every second. Until the member serves, the check also repeats by itself. */
enum service_fault service_check(const struct appliance *a);
/* With SERVICE_ACTIVATION or SERVICE_RECORD: returns the keyring's label, and sets its role. */
const char *service_lapsed(const struct appliance *a, unsigned *role);
/* NULL if the certificate is valid now, or if there is no such file. */
const char *service_certificate_problem(const struct appliance *a, const char *path);

#endif

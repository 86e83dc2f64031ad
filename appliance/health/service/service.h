/* SPDX-License-Identifier: Apache-2.0 */
/* Checks whether this member can serve every key, and publishes the result through the core port,
 * for `status` on every member and for the readiness probe. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_HEALTH_SERVICE_SERVICE_H
#define RINGKEEP_APPLIANCE_HEALTH_SERVICE_SERVICE_H

#include "appliance/task/appliance.h"
#include "proto/service.h"

/* Sets a->service. service_check and service_close also work if this was not called. */
enum err service_open(struct appliance *a) MUST_USE;
void service_close(struct appliance *a);
/* Runs the check. Call every second; it also repeats by itself until the member serves. */
enum service_fault service_check(const struct appliance *a);
/* After SERVICE_ACTIVATION or SERVICE_RECORD, returns the affected keyring's label and role. */
const char *service_lapsed(const struct appliance *a, unsigned *role);
/* Describes why a certificate is not valid now. Returns NULL if it is valid or unreadable. */
const char *service_certificate_problem(const struct appliance *a, const char *path);

#endif

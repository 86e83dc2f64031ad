/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out how the services beside this member are configured. The daemon's sandbox hides their
 * processes, so this reads only their files. */
#ifndef RINGKEEP_APPLIANCE_STATE_HOST_H
#define RINGKEEP_APPLIANCE_STATE_HOST_H

#include <stdbool.h>

/* The service unseals only the member that runs with the machine's configuration file. */
bool host_has_unseal_service(void);
/* Whether automatic unsealing is set up, even if it fails. */
struct appliance;
bool host_unseals(const struct appliance *a);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a member's directories before its core commits to a cluster, which cannot be undone
 * without zeroizing it. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_PREFLIGHT_H
#define RINGKEEP_APPLIANCE_ADMIN_PREFLIGHT_H

#include "appliance/command/request.h"

/* The log directory holds no log, and it and the store's are writable and have free_bytes left.
 * False: the request has been answered with the cause. */
bool admin_preflight(struct admin_request *r, uint64_t free_bytes);

#endif

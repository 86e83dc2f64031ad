/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a member's directories before its core commits to a cluster, which cannot be undone
 * without zeroizing it. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_PREFLIGHT_H
#define RINGKEEP_APPLIANCE_ADMIN_PREFLIGHT_H

#include "appliance/command/request.h"

/* Checks that there is no old Raft log, and that the log and store directories are writable and
 * have free_bytes available. Otherwise fails the request and returns false. */
bool admin_preflight(struct admin_request *r, uint64_t free_bytes);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Deleted keyrings that can be taken back, for lists. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_DELETION_H
#define RINGKEEP_APPLIANCE_ADMIN_DELETION_H

#include "appliance/admin/request.h"
#include "keyring/store/query.h"

/* "6 days", "3 hours": until then. */
#define DELETION_LEFT 32u
const char *admin_deletion_left(const struct admin_request *r,
                                uint64_t until_s,
                                char out[DELETION_LEFT]);
/* Of status: their names, and how long they can be taken back. Nothing where there are none. */
void admin_deletion_status(struct admin_request *r);

#endif

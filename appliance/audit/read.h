/* SPDX-License-Identifier: Apache-2.0 */
/* Brings a member's audit head up to date on behalf of an administrative request. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_READ_H
#define RINGKEEP_APPLIANCE_AUDIT_READ_H

#include "appliance/command/request.h"

/* Tail call: asks the member to publish its head, then calls next whether it did or not. */
void admin_audit_refresh(struct admin_request *r, const struct cluster_member *m, admin_cb next);
/* `audit read` with the argument `object`: see purged.c. */
void admin_audit_purged(struct admin_request *r);

#endif

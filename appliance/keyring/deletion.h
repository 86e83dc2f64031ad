/* SPDX-License-Identifier: Apache-2.0 */
/* Describes soft-deleted keyrings in lists and in `status`. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_KEYRING_DELETION_H
#define RINGKEEP_APPLIANCE_KEYRING_DELETION_H

#include "appliance/command/request.h"
#include "keyring/store/query.h"

/* Formats the time left until until_s: "6 days", "3 hours". */
#define DELETION_LEFT 32u
const char *admin_deletion_left(const struct admin_request *r,
                                uint64_t until_s,
                                char out[DELETION_LEFT]);
/* Whether the argument `keyring` names no live keyring, but one that is in its grace period. */
bool admin_deletion_is_pending(const struct admin_request *r, const struct store_view *view);
/* Adds the names of soft-deleted keyrings, if any, and their remaining grace periods to
 * `status`. */
void admin_deletion_status(struct admin_request *r);

#endif

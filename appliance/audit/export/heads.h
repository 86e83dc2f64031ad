/* SPDX-License-Identifier: Apache-2.0 */
/* Publishes the head of this core's audit log to the other members, every ten minutes and on
 * request. If a core's log does not extend the head that they have, it starts a new log and reports
 * that. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_HEADS_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_HEADS_H

#include "appliance/task/appliance.h"

struct audit_heads;
enum err audit_heads_open(struct appliance *a, struct audit_heads **out) MUST_USE;
/* Stops publishing, and frees h once the call in progress has finished. Accepts NULL. */
void audit_heads_close(struct audit_heads *h);
/* Publishes the head if that is due. Call every second while the member is unsealed. */
void audit_heads_round(struct audit_heads *h, const struct store_view *view);

/* Publishes the head now if the log has grown, and lets the exported files catch up. Returns a
 * ticket for audit_heads_refreshed. Requests that overlap share one run. */
uint64_t audit_heads_refresh(struct audit_heads *h);
/* Polls a refresh. Returns true once it has finished, with *result ERR_OK if it was published. */
bool audit_heads_refreshed(struct audit_heads *h, uint64_t ticket, enum err *result);

#endif

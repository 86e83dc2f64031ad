/* SPDX-License-Identifier: Apache-2.0 */
/* Queries about a member's audit log (AuditQuery in peer.proto), from this member or another one.
 * Loop thread. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_QUERY_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_QUERY_H

#include "appliance/task/appliance.h"

struct Ringkeep__AuditQuery;
/* Serves a packed AuditQuery by appending the packed answer. */
enum err audit_query_serve(void *appliance, struct bytes query, struct buf *answer);
/* Asks the member with this raft id, or this member for 0. Calls cb exactly once, possibly before
 * it returns. */
void audit_query_send(struct appliance *a,
                      uint64_t raft_id,
                      const struct Ringkeep__AuditQuery *q,
                      cluster_answer_cb cb,
                      void *arg);

#endif

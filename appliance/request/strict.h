/* SPDX-License-Identifier: Apache-2.0 */
/* Strict keyrings (policy 52; docs/internals/replication.md 1 and 2). A request in an open session
 * needs a view that this member's lease covers, or that a majority confirmed after the request
 * arrived (mode confirm, or mode lease without a lease). The core must also have seen the keyring's
 * record from that view. All requests of one loop iteration share one read index. settle.h
 * describes when commands on such a keyring are acknowledged. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_STRICT_H
#define RINGKEEP_APPLIANCE_REQUEST_STRICT_H

#include "appliance/request/request.h"

/* Returns true if the request may proceed in this view. Otherwise it has failed or will be
 * dispatched again, and the caller must not touch it. */
bool strict_passes(struct request *r, const struct store_view *view) MUST_USE;
/* Like strict_passes, but only checks that the view is current enough for this keyring. */
bool strict_view_passes(struct request *r, const struct query_uses *uses) MUST_USE;
/* Notes the record version in the core's RECORD_SEEN reply for the session's keyring. */
void strict_note_seen(struct request *r, const struct core_reply *core);
/* Waits until every member has applied the command at `index`, which made the keyring strict. Calls
 * cb with ERR_OK, or with ERR_NOT_EVERYWHERE on timeout. */
void strict_everywhere(struct request *r, uint64_t index, request_index_cb cb);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Strict keyrings (policy 52; docs/internals/replication.md 1 and 2). A request in an open session
 * needs a view that this member's lease covers, or that a majority confirmed after the request
 * arrived (mode confirm, or mode lease without a lease). The core must also have seen the keyring's
 * record from that view. All requests of one loop iteration share one read index. settle.h
 * describes when commands on such a keyring are acknowledged. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_STRICT_H
#define RINGKEEP_APPLIANCE_REQUEST_STRICT_H

#include "appliance/request/request.h"

/* True: the request may go on in this view. False: it has been answered or goes on by
 * itself later; the caller touches it no more. */
bool strict_passes(struct request *r, const struct store_view *view) MUST_USE;
/* The core has answered RECORD_SEEN for the session's keyring. */
void strict_note_seen(struct request *r, const struct core_reply *core);
/* The command at `index` made the session's keyring strict: calls cb with ERR_OK once
 * every member has it in its store, ERR_NOT_EVERYWHERE when the time is up. */
void strict_everywhere(struct request *r, uint64_t index, request_index_cb cb);

#endif

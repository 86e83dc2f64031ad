/* SPDX-License-Identifier: Apache-2.0 */
/* Strict keyrings (policy 52, docs/internals/replication.md 1 and 2): a request at an open session
 * is judged in a view that a majority has confirmed after it came (confirm, and lease while
 * there is none) or that this member's lease covers, and by a core that has seen the keyring's
 * record of that view. One read index serves all that ask in one turn. When a command against
 * such a keyring is acknowledged: settle.h. Loop thread. */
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

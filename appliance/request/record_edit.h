/* SPDX-License-Identifier: Apache-2.0 */
/* Edits the record of a client session's keyring (see appliance/state/record_edit.h). Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_RECORD_EDIT_H
#define RINGKEEP_APPLIANCE_REQUEST_RECORD_EDIT_H

#include "appliance/request/request.h"

/* Has the core edit the record with q, whose section 0 and handle this fills in, and commits the
 * result. `write` is the request's Ringkeep__Write. cb receives the core's reply, which is empty
 * for a retry of a committed edit. A tail call that requires an open r->view. */
void request_record_edit(struct request *r,
                         const void *write,
                         const struct core_request *q,
                         request_core_cb cb);

#endif

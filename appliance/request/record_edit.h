/* SPDX-License-Identifier: Apache-2.0 */
/* An edit (appliance/state/record_edit.h) of the record of a client session's keyring. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_RECORD_EDIT_H
#define RINGKEEP_APPLIANCE_REQUEST_RECORD_EDIT_H

#include "appliance/request/request.h"

/* A tail call, from the handler's first run. Fills in q's section 0 and handle. write is the
 * request's Ringkeep__Write *. cb receives the core's reply, which is empty if the request repeats
 * one that was committed. */
void request_record_edit(struct request *r,
                         const void *write,
                         const struct core_request *q,
                         request_core_cb cb);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the core whether a stored object may be destroyed or replaced. For a KMIP record, that
 * depends on the protection of the object that it describes. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_DESTROY_CHECK_H
#define RINGKEEP_APPLIANCE_REQUEST_DESTROY_CHECK_H

#include "appliance/request/request.h"

/* Like request_core with a DESTROY_CHECK, except that the request may fail without a call of cb.
 * `successor` is the blob that replaces the object, or empty. It must last until cb is called, as
 * must the authorization in q. */
void request_destroy_check(struct request *r,
                           const struct core_request *q,
                           struct bytes successor,
                           request_core_cb cb);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until the members have confirmed a client's revocation. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_REVOKE_H
#define RINGKEEP_APPLIANCE_ADMIN_REVOKE_H

#include "appliance/command/request.h"

struct revocation_wait {
    uint64_t index, begun_ms;
};

/* Starts the wait for the revocation that was acknowledged at `index`. */
void revocation_wait_begin(struct admin_request *r, struct revocation_wait *w, uint64_t index);
/* Returns true if the wait goes on, and will call `again`. Otherwise the reply has the field
 * `unconfirmed`, unless every member has confirmed. */
bool revocation_waits(struct admin_request *r,
                      const struct revocation_wait *w,
                      admin_cb again) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Passes a request on to the member that its argument `member` names. That member decides which
 * commands it accepts (appliance/admin_listener/relayed.h). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_RELAY_H
#define RINGKEEP_APPLIANCE_ADMIN_RELAY_H

#include "appliance/command/request.h"

/* Returns false if the request is for this member. Otherwise it is a tail call, which ends the
 * request with the other member's reply. */
bool admin_relay(struct admin_request *r) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Reports on the SMK and its rollover. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_ROLLOVER_STATUS_H
#define RINGKEEP_APPLIANCE_ADMIN_ROLLOVER_STATUS_H

#include "appliance/command/request.h"

/* Ends the request with the reply of `smk rollover status`. */
void admin_rollover_report(struct admin_request *r);
/* Adds the field `smk` and the next steps to the reply of `status`. */
void admin_rollover_put(struct admin_request *r);

#endif

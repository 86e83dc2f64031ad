/* SPDX-License-Identifier: Apache-2.0 */
/* The table of client requests (ops.def). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_CLIENT_LISTENER_TABLE_H
#define RINGKEEP_APPLIANCE_CLIENT_LISTENER_TABLE_H

#include "appliance/request/dispatch.h"

/* NULL: no such request. */
const struct op_row *dispatch_find(unsigned type);
/* Takes a frame of a client; answers now or later. */
void dispatch_frame(struct appliance *a, struct client *c, const struct frame *frame);

#endif

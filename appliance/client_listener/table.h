/* SPDX-License-Identifier: Apache-2.0 */
/* The table of client requests (ops.def). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_CLIENT_LISTENER_TABLE_H
#define RINGKEEP_APPLIANCE_CLIENT_LISTENER_TABLE_H

#include "appliance/request/dispatch.h"

/* Returns the ops.def row for a frame type, or NULL if the type is unknown. */
const struct op_row *dispatch_find(unsigned type);
/* Handles a client's frame. The reply may be sent before or after this returns. */
void dispatch_frame(struct appliance *a, struct client *c, const struct frame *frame);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's part of a quorum login (docs/internals/ped.md). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_PED_H
#define RINGKEEP_APPLIANCE_COMMAND_PED_H

#include "appliance/command/request.h"

/* Adds the command and its arguments to a LOGIN_CORE request, which then borrows `text`. The core
 * shows them to the key holders, and grants the login for that command only. */
void admin_ped_describe(const struct admin_request *r, struct core_request *q, struct buf *text);

#endif

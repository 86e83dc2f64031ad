/* SPDX-License-Identifier: Apache-2.0 */
/* Dry runs. For a command that DESTROYS (admin.def), the dispatch calls HANDLER_preview instead of
 * the handler. A preview needs the account's right but no password: it finds the object, fails
 * where the command would, and otherwise ends the request with admin_preview. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_PREVIEW_H
#define RINGKEEP_APPLIANCE_COMMAND_PREVIEW_H

#include "appliance/command/request.h"

/* Ends the request. The text continues "would": "delete account alice". */
void admin_preview(struct admin_request *r, const char *format, ...) FREES_FIRST
    __attribute__((format(printf, 2, 3)));

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Dry runs. For a command marked DESTROYS in admin.def, the dispatcher calls HANDLER_preview
 * instead of the handler. A preview needs the account's permission but no password. It fails where
 * the command would, and otherwise ends with admin_preview. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_PREVIEW_H
#define RINGKEEP_APPLIANCE_COMMAND_PREVIEW_H

#include "appliance/command/request.h"

/* Ends the request with a description of what it would do, such as "delete account alice". */
void admin_preview(struct admin_request *r, const char *format, ...) FREES_FIRST
    __attribute__((format(printf, 2, 3)));
/* Before admin_preview: reports the signs of a mistake (proto/table/loss.def). `target` is the name
 * that a person types to confirm, or NULL if the loss can be undone. */
void admin_preview_warning(struct admin_request *r, const char *target, const char *signs);

#endif

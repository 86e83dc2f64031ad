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

/* What a command that is ANNOUNCED in proto/table/loss.def is about to do. */
struct admin_loss {
    const char *kind;  /* of the target, such as "keyring" */
    const char *name;  /* the target's name */
    const char *given; /* how the request names the target, or NULL */
    const char *signs; /* of a mistake; NULL or empty if there are none */
    bool recoverable;  /* a grace period can undo it */
};
/* Decides for every listener whether the loss may happen; call it in the preview, and as the last
 * step before the act. A dry run gets the signs as fields. If it returns false, the request has
 * failed and is freed. */
bool admin_loss_proceeds(struct admin_request *r, const struct admin_loss *l) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Lets an administrative request edit a sealed record (appliance/state/record_edit.h). Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_RECORD_EDIT_H
#define RINGKEEP_APPLIANCE_COMMAND_RECORD_EDIT_H

#include "appliance/command/request.h"

/* Has the core edit a keyring's record, or the cluster record if keyring_id is NULL, and commits
 * it. Fills in q's section 0, and its handle if unset. A tail call; cb gets the core's reply. */
void admin_record_edit(struct admin_request *r,
                       const uint8_t *keyring_id,
                       const struct core_request *q,
                       const char *doing,
                       admin_core_cb cb);

#endif

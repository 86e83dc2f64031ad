/* SPDX-License-Identifier: Apache-2.0 */
/* A record edit (appliance/state/record_edit.h) by an administrative request. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_RECORD_EDIT_H
#define RINGKEEP_APPLIANCE_COMMAND_RECORD_EDIT_H

#include "appliance/command/request.h"

/* A tail call. Fills in q's section 0, and its handle unless it has one. keyring_id NULL: the
 * cluster record. cb receives the core's reply. */
void admin_record_edit(struct admin_request *r,
                       const uint8_t *keyring_id,
                       const struct core_request *q,
                       const char *doing,
                       admin_core_cb cb);

#endif

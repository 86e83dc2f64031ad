/* SPDX-License-Identifier: Apache-2.0 */
/* Handles ERR_APPROVAL from the core: finds the operation's approval request in the replicated
 * state, or opens one, and presents the signatures once there are enough. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_APPROVAL_OBTAIN_H
#define RINGKEEP_APPLIANCE_STATE_APPROVAL_OBTAIN_H

#include "appliance/task/task.h"

/* ERR_OK: the core will now accept the operation. text explains an error, or is NULL. */
typedef void (*approval_obtain_cb)(void *owner, enum err e, const char *text);
/* A tail call. `draft` is the number in the core's ERR_APPROVAL reply. `client` is the caller's
 * SPKI hash, which must outlive the call, or empty for an administrator. */
void approval_obtain(const struct task *t,
                     uint64_t draft,
                     struct bytes client,
                     approval_obtain_cb cb);

#endif

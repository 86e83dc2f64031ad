/* SPDX-License-Identifier: Apache-2.0 */
/* What a daemon does when its core answers ERR_APPROVAL: it finds the operation's request in the
 * replicated state, or opens one, and presents the signatures once there are enough. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_APPROVAL_OBTAIN_H
#define RINGKEEP_APPLIANCE_STATE_APPROVAL_OBTAIN_H

#include "appliance/task/task.h"

/* ERR_OK: the core will now accept the operation. text explains an error, or is NULL. */
typedef void (*approval_obtain_cb)(void *owner, enum err e, const char *text);
/* A tail call. draft: the number of the core's reply. client: its SPKI hash, which must outlive the
 * call; empty for an administrator. */
void approval_obtain(const struct task *t,
                     uint64_t draft,
                     struct bytes client,
                     approval_obtain_cb cb);

#endif

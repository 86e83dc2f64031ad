/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps clients from pinning an outdated membership list. The core normally receives a new list in
 * the next periodic round. A client that pinned the previous one meanwhile would lack a new
 * recovery key, and could not log in after a restore. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_MEMBERSHIP_H
#define RINGKEEP_APPLIANCE_TASK_MEMBERSHIP_H

#include "appliance/task/task.h"

/* If the store has a newer list than this reply to CHALLENGE, passes it to the core and returns
 * true. cb is then called once with the task's owner, and should request another challenge even if
 * the core rejected the list. */
bool task_update_membership(const struct task *t,
                            const struct core_reply *challenge,
                            core_reply_cb cb) MUST_USE;
/* The same for a core that is known to have at least this version. */
bool task_show_membership(const struct task *t, uint64_t known_version, core_reply_cb cb) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Private to task.c: delays the acknowledgment of commands that withdraw access
 * (docs/internals/replication.md 1). If a keyring with strict=lease is affected, the reply waits
 * until no member can still use what was withdrawn. This is checked before the proposal and again
 * in a view that includes the command, because the keyring may have become strict in between. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_SETTLE_H
#define RINGKEEP_APPLIANCE_TASK_SETTLE_H

#include "appliance/task/task.h"

/* Before the proposal: notes what the command would withdraw, and from whom. */
void settle_note(struct task *t, unsigned field, const void *op_message);
/* The command that was noted is done, at index. */
void settle(struct task *t, uint64_t index);
/* The same for a command at a keyring that is known to have leases; nothing was noted. */
void settle_leased(struct task *t, uint64_t index);
/* How both end, once. e is not ERR_OK only where this member stops or has no memory. */
void task_settled(struct task *t, enum err e);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Inside of task.c: acknowledging what takes something away (docs/internals/replication.md 1).
 * Where a keyring with strict=lease is concerned, the answer waits until no member uses any more
 * what the command took. Whether one is concerned is judged before the proposal and again in a
 * view that shows the command: it may have become strict in between. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_SETTLE_H
#define RINGKEEP_APPLIANCE_TASK_SETTLE_H

#include "appliance/task/task.h"

/* Before the proposal: what would this command take, and from whom? */
void settle_note(struct task *t, unsigned field, const void *op_message);
/* The command that was noted is done, at index. */
void settle(struct task *t, uint64_t index);
/* The same for a command at a keyring that is known to have leases; nothing was noted. */
void settle_leased(struct task *t, uint64_t index);
/* How both end, once. e is not ERR_OK only where this member stops or has no memory. */
void task_settled(struct task *t, enum err e);

#endif

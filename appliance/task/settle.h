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
/* Call once the noted command has committed at `index`. Waits for leases if any are affected. */
void settle(struct task *t, uint64_t index);
/* Waits until no member can serve, under a lease, a state before `index`. Needs no settle_note. */
void settle_leased(struct task *t, uint64_t index);
/* Called once when settling ends. `e` is an error only on shutdown or lack of memory. */
void task_settled(struct task *t, enum err e);

#endif

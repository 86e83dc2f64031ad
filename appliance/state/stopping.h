/* SPDX-License-Identifier: Apache-2.0 */
/* Finishes all login attempts before an orderly stop, since an open reservation would count as a
 * failure (docs/internals/replication.md 3). A stopping member tells the others. If they have no
 * majority without it, they too begin no attempt, and it stays until theirs are resolved. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_STOPPING_H
#define RINGKEEP_APPLIANCE_STATE_STOPPING_H

#include "appliance/task/appliance.h"

void stopping_begin(struct appliance *a);
/* Whether the member may leave now. Call it repeatedly; it is true after LIMIT_STOPPING_MS. */
bool stopping_is_done(struct appliance *a);
/* Whether a new attempt may begin. ERR_CANCELLED: this member is stopping. ERR_NO_QUORUM: others
 * are stopping or have stopped, and no majority remains. */
enum err stopping_check_attempt(const struct appliance *a) MUST_USE;

#endif

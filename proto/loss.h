/* SPDX-License-Identifier: Apache-2.0 */
/* What the command line and the daemon agree on when they announce a loss (proto/table/loss.def).
 */
#ifndef RINGKEEP_PROTO_LOSS_H
#define RINGKEEP_PROTO_LOSS_H

#include <stdbool.h>

#include "base/clock.h"

#define LOSS_RECENT_S (30 * (uint64_t)DAY_S)

/* Whether a key's last use, which is 0 if there is none, suggests that it is still needed. */
static inline bool loss_use_is_recent(uint64_t last_s, uint64_t now_s)
{
    return last_s != 0 && last_s + LOSS_RECENT_S >= now_s;
}

#endif

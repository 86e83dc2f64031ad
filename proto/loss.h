/* SPDX-License-Identifier: Apache-2.0 */
/* What the command line and the daemon agree on when they announce a loss (proto/table/loss.def).
 */
#ifndef RINGKEEP_PROTO_LOSS_H
#define RINGKEEP_PROTO_LOSS_H

#include <stdbool.h>
#include <string.h>

#include "base/clock.h"

#define LOSS_RECENT_S (30 * (uint64_t)DAY_S)

/* Whether a key's last use, which is 0 if there is none, suggests that it is still needed. */
static inline bool loss_use_is_recent(uint64_t last_s, uint64_t now_s)
{
    return last_s != 0 && last_s + LOSS_RECENT_S >= now_s;
}

enum loss_verdict { LOSS_PROCEEDS, LOSS_UNCONFIRMED, LOSS_MISNAMED };

/* `suspect`: the loss is final, and there is a sign of a mistake. `confirm` must be the target's
 * `name`, or the text by which the command has `given` it; each may be NULL. Any other name shows
 * that the caller means another target, so it stops even a command that needs no confirmation. */
static inline enum loss_verdict loss_judge(bool suspect,
                                           const char *confirm,
                                           const char *name,
                                           const char *given)
{
    if (confirm == NULL) {
        return suspect ? LOSS_UNCONFIRMED : LOSS_PROCEEDS;
    }
    const bool named = (name != NULL && name[0] != '\0' && strcmp(confirm, name) == 0) ||
                       (given != NULL && strcmp(confirm, given) == 0);
    return named ? LOSS_PROCEEDS : LOSS_MISNAMED;
}

/* The refusals. Their arguments: the signs and the name; the kind of target and the name. */
#define LOSS_UNCONFIRMED_TEXT                                                                      \
    "nothing was changed, because this cannot be undone and looks like a mistake: %s. If you "     \
    "mean it, add --confirm %s"
#define LOSS_MISNAMED_TEXT                                                                         \
    "nothing was changed, because --confirm does not name this %s, which is %s"

#endif

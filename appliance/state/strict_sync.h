/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks which version of a strict keyring's record the core has seen, and since when. A request
 * may proceed once the core has seen the record of the request's view and no worker can still use
 * an older copy. Workers refresh a keyring's policies after LIMIT_KEY_CHECK_MS. This is a plain
 * value on this member's clock, so the simulator uses it too. */
#ifndef RINGKEEP_APPLIANCE_STATE_STRICT_SYNC_H
#define RINGKEEP_APPLIANCE_STATE_STRICT_SYNC_H

#include <stdint.h>

#include "base/limits.h"
#include "base/mutant.h"

struct strict_sync {
    uint64_t version; /* the newest record version that the core has confirmed */
    uint64_t ms;      /* time of that confirmation; 0 if no worker can have an older copy */
};
enum strict_sync_step { STRICT_SYNC_PASSES, STRICT_SYNC_REPORT, STRICT_SYNC_WAIT };

static inline void strict_sync_note(struct strict_sync *s, uint64_t version, uint64_t now_ms)
{
    if (version > s->version) {
        *s = (struct strict_sync){ version, now_ms };
    }
}
/* Returns the next step for a view with record `version`. STRICT_SYNC_WAIT also sets *wait_ms. */
static inline enum strict_sync_step strict_sync_check(const struct strict_sync *s,
                                                      uint64_t version,
                                                      uint64_t now_ms,
                                                      uint64_t *wait_ms)
{
    uint64_t due_ms = 0;
    if (s->ms != 0 && !mutant(old_copy)) {
        due_ms = s->ms + LIMIT_KEY_CHECK_MS;
    }
    if (s->version < version && !mutant(core_unreported)) {
        return STRICT_SYNC_REPORT;
    }
    *wait_ms = now_ms < due_ms ? due_ms - now_ms : 0;
    if (now_ms < due_ms) {
        return STRICT_SYNC_WAIT;
    }
    return STRICT_SYNC_PASSES;
}

#endif

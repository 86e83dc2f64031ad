/* SPDX-License-Identifier: Apache-2.0 */
/* Counts repeated wrong passwords in fixed windows. */
#include "hsm-sim/core/state/repeats.h"

#include "hsm-sim/limits.h"

enum err keymgr_repeats_admit(struct keymgr_repeats *r, uint64_t now_ms, uint64_t *wait_s)
{
    if (now_ms >= r->until_ms) {
        *r = (struct keymgr_repeats){ .until_ms = now_ms + LIMIT_REPEATS_MS };
    }
    if (r->count >= LIMIT_REPEATS) {
        *wait_s = (r->until_ms - now_ms + 999) / 1000;
        return ERR_PIN_WAIT;
    }
    r->count++;
    return ERR_OK;
}

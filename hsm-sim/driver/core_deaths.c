/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which calls are retried after a worker dies, and which are blamed for the crash. */
#include "hsm-sim/driver/core_deaths.h"

bool core_deaths_by_keymgr(enum ring_end end)
{
    return end == RING_END_KEYMGR_CRASH || end == RING_END_KEYMGR_OTHERWISE;
}

bool core_deaths_by_crash(enum ring_end end)
{
    return end != RING_END_OTHERWISE && end != RING_END_KEYMGR_OTHERWISE;
}

enum core_progress core_deaths_progress(enum ring_mark mark, bool suspect)
{
    if (suspect) {
        return CORE_EXECUTING;
    }
    if (mark == RING_NOT_BEGUN) {
        return CORE_NOT_BEGUN;
    }
    return CORE_IN_BACKGROUND;
}

enum core_fate core_deaths_evaluate(enum ring_end end,
                                    enum core_progress progress,
                                    bool repeats_ok,
                                    bool tried)
{
    if (progress == CORE_NOT_BEGUN) {
        if (core_deaths_by_keymgr(end)) {
            return CORE_FATE_ELSEWHERE;
        }
        return CORE_FATE_AGAIN;
    }
    if (tried || (progress == CORE_EXECUTING && (core_deaths_by_crash(end) || !repeats_ok))) {
        return CORE_FATE_BLAMED;
    }
    if (repeats_ok) {
        return CORE_FATE_ONCE_MORE;
    }
    return CORE_FATE_UNKNOWN;
}

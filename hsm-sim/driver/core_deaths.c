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

enum core_place core_deaths_place(enum ring_mark mark, bool suspect)
{
    return suspect ? CORE_UNDER_WORK : mark == RING_NOT_BEGUN ? CORE_NOT_BEGUN : CORE_BESIDE;
}

enum core_fate core_deaths_evaluate(enum ring_end end,
                                    enum core_place place,
                                    bool repeats_ok,
                                    bool tried)
{
    if (place == CORE_NOT_BEGUN) {
        return core_deaths_by_keymgr(end) ? CORE_FATE_ELSEWHERE : CORE_FATE_AGAIN;
    }
    if (tried || (place == CORE_UNDER_WORK && (core_deaths_by_crash(end) || !repeats_ok))) {
        return CORE_FATE_BLAMED;
    }
    return repeats_ok ? CORE_FATE_ONCE_MORE : CORE_FATE_UNKNOWN;
}

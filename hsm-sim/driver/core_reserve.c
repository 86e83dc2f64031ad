/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a worker waits for an interactive client's next call. */
#include "hsm-sim/driver/core_reserve.h"

#include "hsm-sim/limits.h"

#define PAUSE_NS (UINT64_C(1000) * LIMIT_CORE_PAUSE_US)
#define PROMPT_NS (UINT64_C(1000) * LIMIT_CORE_PROMPT_US)
#define PERIOD_NS (UINT64_C(1000000) * LIMIT_CORE_RESERVE_PERIOD_MS)
#define MEMORY_NS (10 * PERIOD_NS) /* long, because a busy machine has few short pauses */

void core_reserve_begin(struct core_reserve *r, uint64_t now_ns)
{
    if (r->calls++ == 0 && now_ns - r->ended_ns < PROMPT_NS) {
        r->prompt_ns = now_ns;
    }
}

void core_reserve_end(struct core_reserve *r, uint64_t now_ns)
{
    r->calls--;
    r->ended_ns = now_ns;
}

/* The interactive clients together get one client's share of each period. */
bool core_reserve_holds(const struct core_reserve *r,
                        unsigned workers,
                        unsigned backlogged,
                        uint64_t now_ns)
{
    const bool expected =
        now_ns - r->prompt_ns < MEMORY_NS && (r->calls > 0 || now_ns - r->ended_ns < PAUSE_NS);
    return expected && now_ns % PERIOD_NS < PERIOD_NS * workers / (backlogged + 1);
}

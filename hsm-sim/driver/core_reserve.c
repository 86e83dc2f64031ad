/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a worker waits for an interactive client's next call. */
#include "hsm-sim/driver/core_reserve.h"

#include "hsm-sim/limits.h"

#define PAUSE_NS (UINT64_C(1000) * LIMIT_CORE_PAUSE_US)
#define PERIOD_NS (UINT64_C(1000000) * LIMIT_CORE_RESERVE_PERIOD_MS)

void core_reserve_begin(struct core_reserve *r, uint64_t client)
{
    r->calls++;
    r->client = client;
}

void core_reserve_end(struct core_reserve *r, uint64_t now_ns)
{
    r->calls--;
    r->ended_ns = now_ns;
}

/* The interactive clients together get one client's share of each period. */
bool core_reserve_holds(const struct core_reserve *r,
                        uint64_t client,
                        unsigned workers,
                        unsigned backlogged,
                        uint64_t now_ns)
{
    const bool expected = client != r->client && (r->calls > 0 || now_ns - r->ended_ns < PAUSE_NS);
    return expected && now_ns % PERIOD_NS < PERIOD_NS * workers / (backlogged + 1);
}

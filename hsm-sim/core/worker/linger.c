/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an idle worker polls briefly for the next request before it sleeps. */
#include "hsm-sim/core/worker/linger.h"

#include "hsm-sim/limits.h"

#define LINGER_NS (UINT64_C(1000) * LIMIT_RING_LINGER_US)
#define SLICE_NS UINT64_C(1000000) /* a longer delay means that a time slice was lost */
#define QUIET_NS (50 * SLICE_NS)   /* losses further apart count as isolated */
#define CROWDED_TIMES 50u          /* backoff: repeated losses cost at most 2 % of the time */

void linger_count(struct lingering *l, unsigned calls, uint64_t now_ns)
{
    if (l->calls == 0) {
        l->soon = now_ns - l->idle_ns < LINGER_NS;
    }
    l->calls += calls;
}

bool linger_begin(struct lingering *l, uint64_t now_ns)
{
    const unsigned calls = l->calls;
    if (calls == 0) {
        return false;
    }
    l->calls = 0;
    l->idle_ns = now_ns;
    return calls <= LIMIT_RING_LINGER_CALLS && l->soon && now_ns >= l->crowded_ns;
}

/* A worker that yields to a busy process loses a time slice, whereas a sleeping one is woken at
 * once. Each such loss suspends spinning, for longer if it recurs. */
bool linger_on(struct lingering *l, uint64_t now_ns)
{
    const uint64_t waited = now_ns - l->idle_ns, max_ns = UINT64_C(1000000) * LIMIT_RING_WAIT_MS;
    if (waited >= SLICE_NS) {
        uint64_t times = 1;
        if (l->idle_ns - l->crowded_ns < QUIET_NS) {
            times = CROWDED_TIMES;
        }
        l->crowded_ns = now_ns + times * (waited < max_ns ? waited : max_ns);
    }
    return waited < LINGER_NS;
}

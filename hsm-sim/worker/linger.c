/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an idle worker polls briefly for the next request before it sleeps. */
#include "hsm-sim/worker/linger.h"

#include "base/limits.h"

#define LINGER_NS (UINT64_C(1000) * LIMIT_RING_LINGER_US)
#define CROWDED_TIMES 50u /* so at most a fiftieth of the time is lost to others that way */

void linger_count(struct lingering *l, unsigned calls, uint64_t now_ns)
{
    l->soon = l->calls == 0 ? now_ns - l->idle_ns < LINGER_NS : l->soon;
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

/* Who lets others have the processor gets it back late where they keep it; who sleeps is woken at
 * once. */
bool linger_on(struct lingering *l, uint64_t now_ns)
{
    const uint64_t waited = now_ns - l->idle_ns, most = UINT64_C(1000000) * LIMIT_RING_WAIT_MS;
    if (waited >= 2 * LINGER_NS) {
        l->crowded_ns = now_ns + CROWDED_TIMES * (waited < most ? waited : most);
    }
    return waited < LINGER_NS;
}

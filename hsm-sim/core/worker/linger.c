/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an idle worker polls briefly for the next request before it sleeps. */
#include "hsm-sim/core/worker/linger.h"

#include "hsm-sim/limits.h"

#define LINGER_NS (UINT64_C(1000) * LIMIT_RING_LINGER_US)
#define SLICE_NS UINT64_C(1000000) /* a longer delay means that a time slice was lost */
#define QUIET_NS (50 * SLICE_NS)   /* losses further apart count as isolated */
#define CROWDED_TIMES 50u          /* backoff: repeated losses cost at most 2 % of the time */

/* One interruption of an idle period may be the caller itself, on a shared processor. A second one
 * shows that somebody else needed the processor. That happens in about 2 % of the periods with one
 * caller, and in 40 to 90 % with more callers than processors. A single login needs three, because
 * a gateway and its client interrupt twice, and both wait for the same reply. */
#define INTERRUPTION_NS UINT64_C(5000) /* an undisturbed round of polling takes about 1 µs */
#define CONTENTION_STEP 6u             /* the score rises if over one period in six has two */
#define CONTENTION_MAX 64u
#define FIRST_PAUSE_NS (20 * SLICE_NS) /* doubles while the contention lasts */
#define LAST_PAUSE_NS (UINT64_C(1000000) * LIMIT_RING_CONTENDED_MS)
#define RECENT_CALLS 8u /* another login's call is remembered for this many requests */

void linger_note_login(struct lingering *l, uint64_t handle)
{
    if (handle != l->handle) {
        l->others = RECENT_CALLS;
    } else if (l->others > 0) {
        l->others--;
    }
    l->handle = handle;
}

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
    l->calls = l->interruptions = 0;
    l->idle_ns = l->polled_ns = now_ns;
    const bool stays = calls <= LIMIT_RING_LINGER_CALLS && l->soon && now_ns >= l->crowded_ns;
    if (stays && l->contention > 0) {
        l->contention--;
    }
    return stays;
}

bool linger_is_contended(const struct lingering *l, uint64_t now_ns)
{
    return l->pause_ns > 0 && now_ns < l->crowded_ns;
}

/* A worker that yields to a busy process loses a time slice, whereas a sleeping one is woken at
 * once. Each such loss suspends spinning, for longer if it recurs. */
static void note_lost_slice(struct lingering *l, uint64_t now_ns)
{
    const uint64_t waited = now_ns - l->idle_ns, max_ns = UINT64_C(1000000) * LIMIT_RING_WAIT_MS;
    uint64_t times = 1;
    if (l->idle_ns - l->crowded_ns < QUIET_NS) {
        times = CROWDED_TIMES;
    }
    l->crowded_ns = now_ns + times * (waited < max_ns ? waited : max_ns);
    l->pause_ns = 0;
}

/* Yielding does not free the processor for the processes of another scheduling group, such as
 * another service or session. Only sleeping does. */
static void note_contention(struct lingering *l, uint64_t now_ns)
{
    l->contention += CONTENTION_STEP;
    if (l->contention < CONTENTION_MAX) {
        return;
    }
    if (l->pause_ns == 0 || now_ns - l->crowded_ns >= QUIET_NS) {
        l->pause_ns = FIRST_PAUSE_NS;
    } else if (l->pause_ns < LAST_PAUSE_NS) {
        l->pause_ns *= 2;
    }
    l->contention = CONTENTION_MAX - CONTENTION_STEP; /* so that the next trial is short */
    l->crowded_ns = now_ns + l->pause_ns;
}

bool linger_on(struct lingering *l, uint64_t now_ns)
{
    const uint64_t waited = now_ns - l->idle_ns;
    if (waited >= SLICE_NS) {
        note_lost_slice(l, now_ns);
    } else if (now_ns - l->polled_ns >= INTERRUPTION_NS &&
               ++l->interruptions == (l->others > 0 ? 2 : 3)) {
        note_contention(l, now_ns);
    }
    l->polled_ns = now_ns;
    return waited < LINGER_NS && now_ns >= l->crowded_ns;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a worker without work stays awake for a moment. A program that makes one call after the
 * other is back sooner than a processor falls asleep and is woken. Many calls at once share their
 * wake-ups anyway, and rare ones are not worth the wait. Times: ns of the monotonic clock. */
#ifndef RINGKEEP_HSM_SIM_WORKER_LINGER_H
#define RINGKEEP_HSM_SIM_WORKER_LINGER_H

#include <stdbool.h>
#include <stdint.h>

/* All zero at first. */
struct lingering {
    unsigned calls;      /* since the worker last had nothing to do */
    bool soon;           /* the first of them came soon after that */
    uint64_t idle_ns;    /* since when it has nothing to do, or had */
    uint64_t crowded_ns; /* until then others want the processor */
};

void linger_count(struct lingering *l, unsigned calls, uint64_t now_ns);
/* The work is done. True: look for more while linger_on says so, then sleep. */
bool linger_begin(struct lingering *l, uint64_t now_ns);
bool linger_on(struct lingering *l, uint64_t now_ns);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the daemon's thread spin for a worker's reply, on another processor than the worker's. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_POLL_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_POLL_H

#include "hsm-sim/boundary/ring.h"

/* Initialize with zeros. */
struct core_poll {
    unsigned misses; /* consecutive requests that a spinning worker did not take at once */
    uint64_t moved_ms;
};

/* Like ring_poll. May move the calling thread to another processor. */
void core_poll(struct core_poll *p, struct ring *ring);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Reserves part of a worker's time for interactive clients, which wait for a few short calls before
 * they send the next ones. Fair queuing alone cannot give them their share: in each pause, a client
 * with a backlog would start a long batch. Times are in ns of the monotonic clock. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_RESERVE_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_RESERVE_H

#include <stdbool.h>
#include <stdint.h>

/* Initialize with zeros. */
struct core_reserve {
    uint64_t ended_ns; /* when the last interactive call ended */
    unsigned calls;    /* interactive calls in progress */
    uint64_t client;   /* who made the last one */
};

void core_reserve_begin(struct core_reserve *r, uint64_t client);
void core_reserve_end(struct core_reserve *r, uint64_t now_ns);
/* True while `client`, one of `backlogged` clients with a backlog, must leave a worker free. */
bool core_reserve_holds(const struct core_reserve *r,
                        uint64_t client,
                        unsigned workers,
                        unsigned backlogged,
                        uint64_t now_ns);

#endif

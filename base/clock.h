/* SPDX-License-Identifier: Apache-2.0 */
/* The clock interface. It is injected so that the simulator can give each member its own time. No
 * other file may base a decision on clock_gettime, time or uv_now. */
#ifndef RINGKEEP_BASE_CLOCK_H
#define RINGKEEP_BASE_CLOCK_H

#include <stdint.h>

#define DAY_S INT64_C(86400)

struct clock {
    uint64_t (*mono_ns)(void *impl); /* CLOCK_MONOTONIC: timeouts */
    uint64_t (*boot_ns)(void *impl); /* CLOCK_BOOTTIME: leases, ticket ages */
    uint64_t (*wall_s)(void *impl);  /* Unix seconds, UTC: dates */
    void *impl;
};

static inline uint64_t clock_mono_ms(const struct clock *c)
{
    return c->mono_ns(c->impl) / 1000000u;
}
static inline uint64_t clock_boot_ms(const struct clock *c)
{
    return c->boot_ns(c->impl) / 1000000u;
}
static inline uint64_t clock_wall_s(const struct clock *c)
{
    return c->wall_s(c->impl);
}

/* Returns the system's clocks. Thread-safe. */
const struct clock *clock_system(void);
/* The calling thread's CPU time. Costs a system call. */
uint64_t clock_thread_cpu_ns(void);

#endif

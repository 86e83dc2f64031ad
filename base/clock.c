/* SPDX-License-Identifier: Apache-2.0 */
/* Implements struct clock with the system's clocks. Stateless and thread-safe. */
#include "base/clock.h"

#include <stddef.h>

#include "base/os/os.h"

static uint64_t read_mono(void *impl)
{
    (void)impl;
    return os_clock_ns(OS_CLOCK_MONOTONIC);
}

static uint64_t read_boot(void *impl)
{
    (void)impl;
    return os_clock_ns(OS_CLOCK_BOOT);
}

static uint64_t read_wall(void *impl)
{
    (void)impl;
    return os_clock_ns(OS_CLOCK_WALL) / 1000000000u;
}

uint64_t clock_thread_cpu_ns(void)
{
    return os_clock_ns(OS_CLOCK_THREAD_CPU);
}

const struct clock *clock_system(void)
{
    static const struct clock system_clock = { read_mono, read_boot, read_wall, NULL };
    return &system_clock;
}

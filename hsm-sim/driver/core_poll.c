/* SPDX-License-Identifier: Apache-2.0 */
/* Linux may leave the daemon and a spinning worker on one processor for seconds while another is
 * idle, because both always look cache-hot. The daemon then moves itself. */
#include "hsm-sim/driver/core_poll.h"

#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "hsm-sim/limits.h"

#define MISSES 16u

/* Does nothing if an administrator has restricted the thread's processors. */
static void change_processor(void)
{
    cpu_set_t set;
    const int current = sched_getcpu();
    if (current < 0 || sched_getaffinity(0, sizeof set, &set) != 0 ||
        CPU_COUNT(&set) != sysconf(_SC_NPROCESSORS_ONLN)) {
        return;
    }
    CPU_CLR((size_t)current, &set);
    if (sched_setaffinity(0, sizeof set, &set) == 0) {
        memset(&set, 0xff, sizeof set);
        (void)sched_setaffinity(0, sizeof set, &set);
    }
}

void core_poll(struct core_poll *p, struct ring *ring)
{
    p->misses = ring_poll(ring, clock_system()) ? 0 : p->misses + 1;
    if (p->misses >= MISSES && clock_mono_ms(clock_system()) - p->moved_ms >= LIMIT_RING_WAIT_MS) {
        *p = (struct core_poll){ .moved_ms = clock_mono_ms(clock_system()) };
        change_processor();
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Waits for libuv's thread pool to drain; see pool.h. */
#include "tests/lib/raft/pool.h"

#include <assert.h>
#include <stdlib.h>

enum { DEFAULT_THREADS = 4, MAX_THREADS = 1024 }; /* libuv's values */

/* Queued on the stopped member's loop and never freed. A separate loop would open file descriptors,
 * which TSan reports as a race with the running members. */
struct pool_barrier {
    uv_barrier_t all;
    uv_work_t work[];
};

static unsigned count_threads(void)
{
    const char *set = getenv("UV_THREADPOOL_SIZE");
    const unsigned long count = set != NULL ? strtoul(set, NULL, 10) : DEFAULT_THREADS;
    return count == 0 ? 1 : count > MAX_THREADS ? MAX_THREADS : (unsigned)count;
}

static void wait_at_barrier(uv_work_t *work)
{
    (void)uv_barrier_wait(work->data);
}

/* The pool runs work in submission order, so all earlier work has finished once every thread
 * reaches the barrier. */
void pool_wait(uv_loop_t *dead)
{
    const unsigned threads = count_threads();
    struct pool_barrier *m = calloc(1, sizeof *m + threads * sizeof m->work[0]);
    assert(m != NULL);
    int failed = uv_barrier_init(&m->all, threads + 1);
    for (unsigned i = 0; i < threads; i++) {
        m->work[i].data = &m->all;
        failed |= uv_queue_work(dead, &m->work[i], wait_at_barrier, NULL);
    }
    assert(failed == 0);
    (void)uv_barrier_wait(&m->all);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting for libuv's pool of threads; see pool.h. */
#include "tests/lib/raft/pool.h"

#include <assert.h>
#include <stdlib.h>
#include <uv.h>

enum { USUAL_THREADS = 4, MOST_THREADS = 1024 }; /* as libuv has them */

static unsigned count_threads(void)
{
    const char *set = getenv("UV_THREADPOOL_SIZE");
    const unsigned long count = set != NULL ? strtoul(set, NULL, 10) : USUAL_THREADS;
    return count == 0 ? 1 : count > MOST_THREADS ? MOST_THREADS : (unsigned)count;
}

static void meet(uv_work_t *work)
{
    (void)uv_barrier_wait(work->data);
}

/* The pool takes work in its order. Once all its threads meet, none has anything older. */
void pool_wait(void)
{
    const unsigned threads = count_threads();
    uv_work_t *work = calloc(threads, sizeof *work);
    uv_barrier_t all;
    uv_loop_t loop;
    int failed = uv_loop_init(&loop);
    failed |= uv_barrier_init(&all, threads);
    assert(work != NULL && failed == 0);
    for (unsigned i = 0; i < threads; i++) {
        work[i].data = &all;
        failed |= uv_queue_work(&loop, &work[i], meet, NULL);
    }
    assert(failed == 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
    uv_barrier_destroy(&all);
    free(work);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* A thread pool for blocking calls, with fair scheduling among callers ("shares"). No share gets
 * more than half of the threads, and the one with the fewest running jobs goes next. */
#ifndef RINGKEEP_GATEWAY_COMMON_POOL_H
#define RINGKEEP_GATEWAY_COMMON_POOL_H

#include <uv.h>

#include "base/executor.h"

struct gateway_pool;
enum err gateway_pool_open(uv_loop_t *loop, struct gateway_pool **out) MUST_USE;
/* Runs `work` on a thread, then `done` on the loop. `share` identifies the caller. Returns
 * ERR_BUSY, and runs neither, if too many jobs are waiting. */
enum err gateway_pool_post(struct gateway_pool *p,
                           uint64_t share,
                           executor_work_cb work,
                           executor_done_cb done,
                           void *arg) MUST_USE;
/* Returns the number of jobs whose `done` has not run yet, or 0 if `p` is NULL. */
unsigned gateway_pool_pending(const struct gateway_pool *p);

#endif

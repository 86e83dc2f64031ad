/* SPDX-License-Identifier: Apache-2.0 */
/* Threads for blocking calls. No share occupies more than half of them, and the share with the
 * fewest running jobs goes next. */
#ifndef RINGKEEP_GATEWAY_COMMON_POOL_H
#define RINGKEEP_GATEWAY_COMMON_POOL_H

#include <uv.h>

#include "base/executor.h"

struct gateway_pool;
enum err gateway_pool_open(uv_loop_t *loop, struct gateway_pool **out) MUST_USE;
/* Runs `work` on a thread, then `done` on the loop. `share` identifies the caller. ERR_BUSY: too
 * many jobs are waiting, and neither runs. */
enum err gateway_pool_post(struct gateway_pool *p,
                           uint64_t share,
                           executor_work_cb work,
                           executor_done_cb done,
                           void *arg) MUST_USE;
/* Jobs whose `done` has not run yet. NULL has none. */
unsigned gateway_pool_pending(const struct gateway_pool *p);

#endif

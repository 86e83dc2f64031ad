/* SPDX-License-Identifier: Apache-2.0 */
/* libraft is never closed: it ends with its process. A member that a test stops may therefore
 * still have a snapshot or a segment under way in libuv's pool of threads. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_POOL_H
#define RINGKEEP_TESTS_LIB_RAFT_POOL_H

#include <uv.h>

/* Returns when the pool has done all that it was given before. `dead` is the member's loop, which
 * never turns again and is never freed. Its folder may then be opened anew, or removed. */
void pool_wait(uv_loop_t *dead);

#endif

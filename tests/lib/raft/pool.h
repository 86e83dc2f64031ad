/* SPDX-License-Identifier: Apache-2.0 */
/* libraft is never closed before its process exits, so a member that a test stops may still be
 * writing a snapshot or segment in libuv's thread pool. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_POOL_H
#define RINGKEEP_TESTS_LIB_RAFT_POOL_H

#include <uv.h>

/* Waits until the pool has finished all work submitted so far. `dead` is the member's loop, which
 * never runs again and is never freed. The member's directory may then be reopened or removed. */
void pool_wait(uv_loop_t *dead);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Requests whose client has seen more than this member has: they wait for it. How much that is
 * the client says, so such a wait may be in vain, and there are LIMIT_INDEX_WAITERS places for
 * all who wait for an index. One client has a quarter of them at most, and all clients together
 * leave a quarter to the member itself (docs/internals/load-balancing.md 7). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_AHEAD_H
#define RINGKEEP_APPLIANCE_REQUEST_AHEAD_H

#include <stdint.h>

#include "base/err.h"

#define AHEAD_BUCKETS 256u

struct ahead_client;
/* Starts as {0}; owns nothing once all waits have ended. */
struct ahead {
    struct ahead_client *bucket[AHEAD_BUCKETS];
    unsigned waiting;
};

/* share: of the client, on all its connections. ERR_LAGGING: no place, so it should ask another
 * member; else ahead_end follows. */
enum err ahead_begin(struct ahead *a, uint64_t share) MUST_USE;
void ahead_end(struct ahead *a, uint64_t share);

#endif

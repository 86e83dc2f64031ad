/* SPDX-License-Identifier: Apache-2.0 */
/* Limits requests that wait because their client has seen a newer state than this member. The
 * client supplies the index, so the wait may never succeed, and all index waits share
 * LIMIT_INDEX_WAITERS slots. One client may use at most a quarter, and a quarter is reserved for
 * the member itself (docs/internals/load-balancing.md 7). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_AHEAD_H
#define RINGKEEP_APPLIANCE_REQUEST_AHEAD_H

#include <stdint.h>

#include "base/err.h"

#define AHEAD_BUCKETS 256u

struct ahead_client;
/* Initialize with {0}. It needs no cleanup once all waits have ended. */
struct ahead {
    struct ahead_client *bucket[AHEAD_BUCKETS];
    unsigned waiting;
};

/* share identifies the client across its connections. ERR_LAGGING: no slot is free, so the client
 * should try another member. Otherwise call ahead_end later. */
enum err ahead_begin(struct ahead *a, uint64_t share) MUST_USE;
void ahead_end(struct ahead *a, uint64_t share);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Schedules searches fairly. They read the store in chunks and share a time budget per loop
 * iteration, client by client, so that other requests are still served
 * (docs/internals/load-balancing.md 8). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_SEARCHES_H
#define RINGKEEP_APPLIANCE_REQUEST_SEARCHES_H

#include <uv.h>

#include "base/clock.h"
#include "base/fair_queue.h"

/* Embedded in the search's state, which must not be freed while it waits. */
struct search {
    struct fair_queue_call turn;
    void (*go)(void *arg);
    void *arg;
};

struct searches;
enum err searches_open(uv_loop_t *loop, const struct clock *clock, struct searches **out) MUST_USE;
/* Frees the scheduler on the next loop iteration. No search may be waiting. Accepts NULL. */
void searches_close(struct searches *s);

/* Queues a search. The loop calls `go` once, on the client's turn. ERR_BUSY if too many wait. */
enum err searches_wait(struct searches *s,
                       struct search *one,
                       uint64_t share,
                       void (*go)(void *arg),
                       void *arg) MUST_USE;
/* Call within `go`. True if the time slice is used up and the search must wait again. */
bool searches_slice_expired(const struct searches *s);

#endif

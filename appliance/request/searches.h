/* SPDX-License-Identifier: Apache-2.0 */
/* Searches read the store in pieces: so much of each turn of the loop for all of them together,
 * one client after the other, so that what others ask is served meanwhile
 * (docs/internals/load-balancing.md 8). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_SEARCHES_H
#define RINGKEEP_APPLIANCE_REQUEST_SEARCHES_H

#include <uv.h>

#include "base/clock.h"
#include "base/fair_queue.h"

/* Lies in the search's own state. A search that waits is not freed. */
struct search {
    struct fair_queue_call turn;
    void (*go)(void *arg);
    void *arg;
};

struct searches;
enum err searches_open(uv_loop_t *loop, const struct clock *clock, struct searches **out) MUST_USE;
/* No search waits. Frees itself once the loop has run. NULL is fine. */
void searches_close(struct searches *s);

/* go is called once, from the loop, when it is this client's turn. ERR_BUSY. */
enum err searches_wait(struct searches *s,
                       struct search *one,
                       uint64_t share,
                       void (*go)(void *arg),
                       void *arg) MUST_USE;
/* Within `go`: the piece is over, the rest waits for another turn. */
bool searches_over(const struct searches *s);

#endif

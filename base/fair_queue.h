/* SPDX-License-Identifier: Apache-2.0 */
/* Fair scheduling: decides whose call runs next (docs/internals/load-balancing.md 6). Clients share
 * processing time rather than a number of calls, since one call may cost as much as 200 others. A
 * client gets one share, however many connections and calls it has. Calls of the member itself and
 * of its administrators go before all clients.
 *
 * The queue does no I/O and reads no clock: the caller reports costs. Single-threaded. */
#ifndef RINGKEEP_BASE_FAIR_QUEUE_H
#define RINGKEEP_BASE_FAIR_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* Kinds of calls. Capacity may be available for one kind while another has to wait.
 *   MIDDLE  Takes longer than a client needs between a reply and its next call.
 *   HEAVY   Occupies a worker for a long time.
 *   SLOW    Runs alongside other work, one at a time. Clients alternate regardless of cost.
 *   MODULE  Runs alongside other work. Its cost is known only afterwards, so the client with the
 *           fewest such calls in progress goes first. The same holds for MODULE_LARGE. */
enum fair_queue_kind {
    FAIR_QUEUE_SMALL,
    FAIR_QUEUE_LARGE,
    FAIR_QUEUE_MIDDLE,
    FAIR_QUEUE_HEAVY,
    FAIR_QUEUE_SLOW,
    FAIR_QUEUE_MODULE,
    FAIR_QUEUE_MODULE_LARGE,
    FAIR_QUEUE_KINDS
};
#define FAIR_QUEUE_OWN 0u /* the client id (share) of the member's own calls */

struct fair_queue_client;
/* The scheduler's part of a call. In use from fair_queue_put until fair_queue_end. */
struct fair_queue_call {
    struct fair_queue_call *next;
    struct fair_queue_client *client;
    enum fair_queue_kind kind;
    uint32_t cost_ns; /* expected processing time */
    uint64_t deadline_ms;
};

struct fair_queue;
/* How many calls a single client may have waiting. If n clients wait, each gets 1/n of that. */
struct fair_queue_bounds {
    unsigned waiting, slow;
};
enum err fair_queue_open(const struct fair_queue_bounds *bounds, struct fair_queue **out) MUST_USE;
void fair_queue_close(struct fair_queue *t); /* no calls may remain; NULL is fine */

/* Queues a call whose kind, cost and deadline are set. ERR_BUSY: the client already has its share
 * of waiting calls. */
enum err fair_queue_put(struct fair_queue *t, uint64_t share, struct fair_queue_call *c) MUST_USE;
/* Returns the next call among `kinds` (a bit set) without dequeuing it, or NULL. */
struct fair_queue_call *fair_queue_next(const struct fair_queue *t, unsigned kinds);
/* Starts the call that fair_queue_next returned, and charges its expected cost. */
void fair_queue_take(struct fair_queue *t, struct fair_queue_call *c);
/* Finishes a call and records its actual cost. */
void fair_queue_end(struct fair_queue *t, struct fair_queue_call *c, uint32_t cost_ns);
/* Removes the waiting calls whose deadline has passed and returns them as a list. UINT64_MAX
 * removes all of them. */
struct fair_queue_call *fair_queue_expire(struct fair_queue *t, uint64_t now_ms);

/* How many calls of this kind the call's client has in progress. */
unsigned fair_queue_working(const struct fair_queue_call *c);
unsigned fair_queue_waiting(const struct fair_queue *t);
/* Whether more than one client has been active recently. */
bool fair_queue_shared(const struct fair_queue *t);
/* Call periodically to free idle clients whose history no longer affects scheduling. `all` frees
 * every idle client. */
void fair_queue_sweep(struct fair_queue *t, bool all);
/* Returns how many calls this call's client has waiting or running. */
unsigned fair_queue_outstanding(const struct fair_queue_call *call);
unsigned fair_queue_waiting_clients(const struct fair_queue *t);

#endif

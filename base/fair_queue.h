/* SPDX-License-Identifier: Apache-2.0 */
/* Whose work is done next (docs/internals/load-balancing.md 6). Clients take turns by the time that
 * their calls cost, not by their number: one may cost as much as 200 others. A client is one place
 * here, however many connections and calls it has. What the member asks for itself and for its
 * administrators goes before all of them.
 *
 * No I/O and no clock: costs are told by the caller. One thread. */
#ifndef RINGKEEP_BASE_FAIR_QUEUE_H
#define RINGKEEP_BASE_FAIR_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* Calls that may find no room while others do. MIDDLE: longer than a client takes from an answer
 * to its next call. HEAVY: they keep whoever does them for long. SLOW: done beside other work,
 * one at a time, each client once in its turn whatever it costs. */
enum fair_queue_kind {
    FAIR_QUEUE_SMALL,
    FAIR_QUEUE_LARGE,
    FAIR_QUEUE_MIDDLE,
    FAIR_QUEUE_HEAVY,
    FAIR_QUEUE_SLOW,
    FAIR_QUEUE_KINDS
};
#define FAIR_QUEUE_OWN 0u /* the share of the member itself */

struct fair_queue_client;
/* The part of a call that is known here: from fair_queue_put until fair_queue_end. */
struct fair_queue_call {
    struct fair_queue_call *next;
    struct fair_queue_client *client;
    enum fair_queue_kind kind;
    uint32_t cost_ns; /* expected */
    uint64_t deadline_ms;
};

struct fair_queue;
/* Calls that one client alone may have waiting; each of n that wait an n-th. */
struct fair_queue_bounds {
    unsigned waiting, slow;
};
enum err fair_queue_open(const struct fair_queue_bounds *bounds, struct fair_queue **out) MUST_USE;
void fair_queue_close(struct fair_queue *t); /* no call is known any more; NULL is fine */

/* The call waits; its kind, cost and deadline are filled in. ERR_BUSY: as many wait as this
 * client may have among those that wait now. */
enum err fair_queue_put(struct fair_queue *t, uint64_t share, struct fair_queue_call *c) MUST_USE;
/* Who is next among these kinds (a set of bits), and still waits; NULL: none. */
struct fair_queue_call *fair_queue_next(const struct fair_queue *t, unsigned kinds);
/* The call that fair_queue_next gave is begun, for what it is expected to cost. */
void fair_queue_take(struct fair_queue *t, struct fair_queue_call *c);
/* It is done, and cost so much. */
void fair_queue_end(struct fair_queue *t, struct fair_queue_call *c, uint32_t cost_ns);
/* A list of what waited for longer than it may, no longer known here. UINT64_MAX: of all. */
struct fair_queue_call *fair_queue_expire(struct fair_queue *t, uint64_t now_ms);

unsigned fair_queue_waiting(const struct fair_queue *t);
/* More than one client has had something to do lately. */
bool fair_queue_shared(const struct fair_queue *t);
/* Forgets clients without calls whose past no longer matters; now and then. all: of nobody
 * does it matter, since no call is known. */
void fair_queue_sweep(struct fair_queue *t, bool all);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which worker may take a waiting call, and whose replies are worth polling for. */
#include "hsm-sim/driver/core_rings.h"
#include "hsm-sim/limits.h"

#define LARGE_SLOTS_OF_CLIENTS (LIMIT_RING_LARGE_SLOTS - LIMIT_RING_OWN_LARGE)
#define SLOTS_OF_CLIENTS (LIMIT_RING_SMALL_SLOTS - LIMIT_RING_OWN_SMALL)

/* Returns the channel to spin on, or NULL. Spinning pays if a few calls are in flight on one
 * worker, their replies will come sooner than this thread can sleep and wake, and no other process
 * needs the processor. */
struct channel *core_channel_to_poll(struct core_rings *r)
{
    struct channel *l = NULL;
    unsigned calls = 0;
    for (unsigned i = 0; i < r->channels; i++) {
        calls += r->channel[i].in_flight;
        if (r->channel[i].in_flight > 0) {
            l = &r->channel[i];
        }
    }
    if (l != NULL && calls == l->in_flight && l->inputs <= LIMIT_RING_POLL_CALLS &&
        !fair_queue_shared(r->fair_queue) && l->load_ns < UINT64_C(1000) * LIMIT_RING_POLL_US &&
        ring_worker_awake(l->ring) && !ring_worker_contended(l->ring)) {
        return l;
    }
    return NULL;
}

/* Returns true if the call's client has more work outstanding than a worker accepts at once. */
bool core_call_is_backlogged(const struct call *c)
{
    return !c->own && (uint64_t)fair_queue_outstanding(&c->queued) * c->queued.cost_ns >=
                          UINT64_C(1000) * LIMIT_CORE_AHEAD_US;
}

/* Returns true if the call is known to be cheap and can join a batch of similar calls on this
 * worker (hsm-sim/core/multibuf/multibuf.h). With a single client, a second batch is filled ahead.
 */
static bool can_join_batch(const struct channel *l, const struct call *c)
{
    const unsigned alike = c->batchable ? l->alike[c->class] : 0;
    const unsigned multibuf = ring_worker_multibuf(l->ring);
    /* A brief call is short even in a half-empty batch. */
    const bool brief = c->queued.cost_ns < UINT32_C(1000) * LIMIT_CORE_BATCHED_US / 4;
    unsigned rounds = 1;
    if (multibuf > 1 && brief && !fair_queue_shared(l->owner->fair_queue)) {
        rounds = 2;
    }
    return alike > 0 && alike < rounds * multibuf &&
           c->queued.cost_ns < UINT32_C(1000) * LIMIT_CORE_BATCHED_US;
}

/* Decides whether a worker accepts the call now. Client calls stay in the fair queue while the
 * worker has enough work, and must leave slots for the member's own calls. */
bool core_channel_takes(const struct channel *l, const struct call *c)
{
    if (c->queued.kind >= FAIR_QUEUE_MODULE &&
        (l->modules >= LIMIT_MODULE_CALLS ||
         (c->is_large && l->large >= LIMIT_MODULE_LARGE_CALLS) ||
         fair_queue_working(&c->queued) >= LIMIT_MODULE_CLIENT_CALLS * l->owner->channels)) {
        return false;
    }
    return !l->broken && !l->ended &&
           (c->own ||
            ((l->load_ns < UINT64_C(1000) * LIMIT_CORE_AHEAD_US || can_join_batch(l, c)) &&
             l->in_flight < SLOTS_OF_CLIENTS &&
             (!c->is_large || l->large < LARGE_SLOTS_OF_CLIENTS)));
}

/* Slow key generations run one at a time. While clients share several workers, heavy calls must
 * leave one worker free. */
bool core_kind_is_held_back(const struct core_rings *r, enum fair_queue_kind kind)
{
    unsigned max_workers;
    if (r->channels > 1 && fair_queue_shared(r->fair_queue)) {
        max_workers = r->channels - 1;
    } else {
        max_workers = r->channels;
    }
    return (kind == FAIR_QUEUE_SLOW && r->working[kind] > 0) ||
           (kind == FAIR_QUEUE_HEAVY && r->working[kind] >= max_workers);
}

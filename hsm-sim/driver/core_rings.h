/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the daemon's client of the core, private to core_client.c and core_placement.c. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_RINGS_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_RINGS_H

#include <uv.h>

#include "base/fair_queue.h"
#include "hsm-sim/driver/core_blamed.h"
#include "hsm-sim/driver/core_client.h"
#include "hsm-sim/driver/core_costs.h"
#include "hsm-sim/driver/core_poll.h"
#include "hsm-sim/driver/core_reserve.h"
#include "hsm-sim/limits.h"

#define SLOTS (LIMIT_RING_SMALL_SLOTS + LIMIT_RING_LARGE_SLOTS)

struct call {
    struct fair_queue_call turn; /* first: a waiting call is known by it */
    core_reply_cb cb;            /* NULL: was told of a time-out already */
    void *arg;
    uint64_t order;  /* in which it came to a ring */
    uint64_t share;  /* whose turns it takes */
    uint64_t blames; /* that had been when it was last compared with them */
    size_t reply_size, size;
    unsigned class; /* of its cost */
    bool own;       /* the member's, not a client's */
    bool is_large;
    bool interactive; /* counted in the reservation */
    bool in_worker;   /* the operation runs in the worker, not the key manager */
    bool repeats;     /* may be done twice */
    bool tried;       /* a worker ended that had perhaps begun it */
    bool rides;       /* its like may be computed with it, at the price of one */
    uint8_t request[];
};

/* One worker: its ring and what is in flight there. */
struct channel {
    struct core_rings *owner;
    struct ring *ring;
    uv_poll_t poll;
    struct call *call[SLOTS];
    unsigned in_flight, large, modules;
    uint64_t load_ns;                   /* what they are expected to take */
    unsigned alike[CORE_COSTS_CLASSES]; /* of each class that rides */
    bool broken; /* its worker broke the protocol: unused until another comes */
    bool over;   /* its worker ended: the same */
};

struct core_rings {
    struct core seam;
    struct channel channel[LIMIT_WORKERS];
    unsigned channels, open_handles;
    struct fair_queue *fair_queue;
    struct fair_queue_call
        *refused; /* to be told; they waited while the same request ended a worker */
    struct core_costs costs;
    unsigned working[FAIR_QUEUE_KINDS];
    uint64_t short_ns; /* when a client's short call ended last, while clients share the core */
    struct core_reserve reserve; /* of the last worker */
    uv_timer_t timer, release;   /* release: checks whether the reservation has ended */
    uv_idle_t kick;              /* runs before the loop sleeps */
    struct core_poll poll;
    struct core_blamed blamed;
    uint64_t order;
    struct core_rings_stats stats;
    struct buf reply;
    void (*on_restart)(void *arg);
    void *restart_arg;
    bool closing;
};

/* core_placement.c */
struct channel *core_channel_to_poll(struct core_rings *r);
bool core_call_is_backlogged(const struct call *c);
bool core_channel_takes(const struct channel *l, const struct call *c);
bool core_kind_is_held_back(const struct core_rings *r, enum fair_queue_kind kind);

#endif

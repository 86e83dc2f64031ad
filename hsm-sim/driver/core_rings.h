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
    struct fair_queue_call queued; /* must be first: queue entries are cast to calls */
    core_reply_cb cb;              /* NULL once a timeout has been reported */
    void *arg;
    uint64_t order;            /* sequence number of its submission to a ring */
    uint64_t share;            /* the client that the fair queue charges */
    uint64_t quarantines_seen; /* stats.quarantined at the last quarantine check */
    size_t reply_size, size;
    unsigned class;  /* from core_costs_class */
    unsigned inputs; /* from inputs_count */
    bool own;        /* the member's own call, not a client's */
    bool is_large;
    bool interactive; /* counted in the reservation */
    bool in_worker;   /* the operation runs in the worker, not the key manager */
    bool repeats;     /* safe to execute twice */
    bool tried;       /* a worker died after it may have started the call */
    bool batchable;   /* can share a multi-buffer batch */
    uint8_t request[];
};

/* One worker's ring and the calls in flight on it. */
struct channel {
    struct core_rings *owner;
    struct ring *ring;
    uv_poll_t poll;
    struct call *call[SLOTS];
    unsigned in_flight, inputs, large, modules;
    uint64_t load_ns;                   /* expected cost of the calls in flight */
    unsigned alike[CORE_COSTS_CLASSES]; /* batchable calls in flight, by cost class */
    bool broken; /* the worker violated the protocol; unused until it is replaced */
    bool ended;  /* the worker has ended; unused until it is replaced */
};

struct core_rings {
    struct core core;
    struct channel channel[LIMIT_WORKERS];
    unsigned channels, open_handles;
    struct fair_queue *fair_queue;
    struct fair_queue_call
        *refused; /* calls quarantined while queued, whose callbacks are still due */
    struct core_costs costs;
    unsigned working[FAIR_QUEUE_KINDS];
    struct core_reserve reserve; /* reservation of the last worker */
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

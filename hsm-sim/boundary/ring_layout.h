/* SPDX-License-Identifier: Apache-2.0 */
/* The shared and the private memory of a ring. Only ring.c and the tests that damage a ring include
 * this header. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_RING_LAYOUT_H
#define RINGKEEP_HSM_SIM_BOUNDARY_RING_LAYOUT_H

#include <stdalign.h>
#include <stdatomic.h>
#include <stddef.h>

#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/limits.h"

#define SLOTS (LIMIT_RING_SMALL_SLOTS + LIMIT_RING_LARGE_SLOTS)
#define QUEUE 512u
#define QUEUE_MASK (QUEUE - 1u)
#define LINE 64
#define HEAD_SIZE 4096u
#define TOKEN_SHIFT 16u

_Static_assert(SLOTS <= QUEUE, "every slot can be queued");
_Static_assert((QUEUE & QUEUE_MASK) == 0, "indexes are masked");
_Static_assert(SLOTS < (1u << TOKEN_SHIFT), "a slot number fits its part of a token");
_Static_assert(ATOMIC_INT_LOCK_FREE == 2 && ATOMIC_LLONG_LOCK_FREE == 2, "shared atomics");

struct ring_queue {
    alignas(LINE) _Atomic uint32_t head; /* next entry to read; the consumer advances it */
    alignas(LINE) _Atomic uint32_t tail; /* next entry to write; the producer advances it */
    alignas(LINE) _Atomic uint64_t entry[QUEUE];
};
struct ring_small {
    uint8_t bytes[LIMIT_RING_SMALL];
};
struct ring_large {
    uint8_t bytes[LIMIT_RING_LARGE];
};
struct ring_shared {
    alignas(LINE) _Atomic uint32_t worker_epoch;
    _Atomic uint32_t daemon_epoch;
    _Atomic uint64_t worker_lost;
    _Atomic uint32_t worker_defers; /* replies are queued whose wakeup is deferred */
    _Atomic uint64_t worker_end;    /* set by the launcher: epoch << 32 | enum ring_end */
    alignas(LINE) _Atomic uint32_t worker_sleeps;
    _Atomic uint32_t daemon_defers; /* a wakeup for requests is deferred */
    _Atomic uint32_t contended;     /* the worker finds the processors busy */
    alignas(LINE) _Atomic uint32_t daemon_sleeps;
    struct ring_queue submission, completion;
    alignas(LINE) _Atomic uint32_t size[SLOTS];
    _Atomic uint32_t cost[SLOTS]; /* ns that the reply took */
    _Atomic uint8_t mark[SLOTS];  /* enum ring_mark */
    _Atomic uint32_t multibuf;    /* the worker's batch size */
    alignas(4096) struct ring_small small[LIMIT_RING_SMALL_SLOTS];
    struct ring_large large[LIMIT_RING_LARGE_SLOTS];
};

/* The layout is fixed, because daemon and core may run different releases during an upgrade. */
_Static_assert(offsetof(struct ring_shared, small) == 12288,
               "the ring's parts lie where they always lay");
_Static_assert(offsetof(struct ring_shared, submission) <= HEAD_SIZE,
               "the launcher maps the head alone");

struct ring {
    struct ring_shared *shared;
    int wake_worker, wake_daemon; /* eventfds, closed by ring_detach */
    bool worker;
    uint32_t head, tail; /* private indexes of the queues that this side reads and writes */
    uint32_t worker_epoch, daemon_epoch;
    uint64_t lost;
    bool deferring;
    unsigned deferred;        /* entries since the last wake-up */
    bool follows_crash;       /* worker: its predecessor crashed */
    uint32_t cost;            /* ns for the worker's next reply, or the daemon's last */
    bool busy[SLOTS];         /* daemon: in flight; worker: taken, not replied */
    uint16_t busy_for[SLOTS]; /* worker: the daemon's epoch of that request */
    uint16_t free_small[LIMIT_RING_SMALL_SLOTS], free_large[LIMIT_RING_LARGE_SLOTS];
    unsigned n_small, n_large;
};

static inline uint64_t entry_make(const struct ring *r, unsigned slot, uint32_t daemon_epoch)
{
    return (uint64_t)r->worker_epoch << 32 | (uint64_t)(daemon_epoch & 0xffffu) << 16 | slot;
}

static inline void queue_push(struct ring_queue *q, uint32_t *tail, uint64_t entry)
{
    atomic_store_explicit(&q->entry[*tail & QUEUE_MASK], entry, memory_order_relaxed);
    *tail += 1;
    atomic_store_explicit(&q->tail, *tail, memory_order_release);
}

#endif

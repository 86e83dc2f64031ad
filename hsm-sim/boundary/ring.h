/* SPDX-License-Identifier: Apache-2.0 */
/* The ring between one door thread of the daemon and one worker of the core: a
 * memfd of fixed size, sealed against shrinking, growing and further seals, and
 * two eventfds. LIMIT_RING_SMALL_SLOTS slots of 4 KiB, LIMIT_RING_LARGE_SLOTS of
 * 128 KiB; one submission queue of slot numbers (daemon to worker) and one
 * completion queue back, each single producer, single consumer.
 *
 * Neither side trusts the other's words: indexes are read once and masked; the worker copies
 * the whole request out before it looks at a byte, and the reply in after the last check, and
 * never reads what it wrote, since the other side may change it at any moment. A slot's bytes
 * are reached only through ring_slot_copy_*: no pointer into the ring leaves ring.c.
 *
 * epoch: raised by each worker that starts on the ring. The daemon that sees it
 * change starts anew. The launcher says earlier that a worker ended, and how. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_RING_H
#define RINGKEEP_HSM_SIM_BOUNDARY_RING_H

#include "base/bytes.h"

struct ring;

/* Launcher: makes the memfd (sealed) and both eventfds. fds: ring, to worker, to daemon. */
enum err ring_create(int fds[3]) MUST_USE;

/* How the worker of a ring ended. OTHERWISE: not by a fault of its own, as far as one can
 * see: killed from outside, or it left. KEEPER: with its keeper, which ended so. */
enum ring_end {
    RING_END_NONE, /* it lives */
    RING_END_UNREPORTED,
    RING_END_CRASH,
    RING_END_OTHERWISE,
    RING_END_KEYMGR_CRASH,
    RING_END_KEYMGR_OTHERWISE
};
/* Launcher, once the worker is gone and before the next: tells and wakes the daemon. fds: as
 * ring_create gave them. */
void ring_report_end(const int fds[3], enum ring_end how);

/* Either side maps the descriptors; takes them over. Checks size and seals. */
enum err ring_attach(const int fds[3], bool worker, struct ring **out) MUST_USE;
void ring_detach(struct ring *r);
/* Either side may let what it gives share a wake-up: between ring_defer and ring_kick it lies
 * in the queue, where the other side sees it if it is awake, but wakes nobody. The number
 * that wait for a kick is ring_deferred. */
void ring_defer(struct ring *r);
void ring_kick(struct ring *r);
unsigned ring_deferred(const struct ring *r);

/* -- daemon ---------------------------------------------------------------- */
/* Takes a free slot of fitting size. ERR_BUSY: none free; ERR_TOO_LARGE. */
enum err ring_submit(struct ring *r, struct bytes request, unsigned *slot) MUST_USE;
/* The same where the reply may be larger than the request: the slot holds both. */
enum err ring_submit_sized(struct ring *r,
                           struct bytes request,
                           size_t reply_size,
                           unsigned *slot) MUST_USE;
/* Next finished slot; the reply is copied to out (cleared first), the slot is free
 * again. ERR_NOTFOUND: none. ERR_PROTOCOL: the worker's side is broken. */
enum err ring_complete(struct ring *r, unsigned *slot, struct buf *reply) MUST_USE;
/* What that reply took the worker, in ns; 0: it does not say. A hint: the worker's word. */
uint32_t ring_last_cost(const struct ring *r);
/* How many requests its worker computes at once; 0: it does not say. */
unsigned ring_worker_multibuf(const struct ring *r);
/* Whether the worker that was asked so far has ended. What it finished can be completed still. */
enum ring_end ring_worker_end(const struct ring *r);
/* True once after a new worker has come; all slots are free then. */
bool ring_worker_changed(struct ring *r);
/* What the worker did with a request that it has not answered, for who must judge its end.
 * UNDER_WORK: one at most. SET_ASIDE: begun, and it waits for something. */
enum ring_mark { RING_NOT_BEGUN, RING_UNDER_WORK, RING_SET_ASIDE };
enum ring_mark ring_marked(const struct ring *r, unsigned slot);
/* Eventfd to poll for completions; clear with ring_clear_event. */
int ring_event_fd(const struct ring *r);
void ring_clear_event(struct ring *r);
/* 0: no worker has come yet (ring_submit answers ERR_BUSY). */
uint32_t ring_worker_epoch(const struct ring *r);
/* To be asked now and then: true, and counted, when a completion lies there for
 * which no wake-up was sent. */
bool ring_find_lost(struct ring *r);

/* -- worker ---------------------------------------------------------------- */
/* Announces itself (epoch + 1) and empties the queues. A slot number given by
 * ring_take is a token: it goes back to ring_reply as it is. */
void ring_worker_start(struct ring *r);
/* Copies the next request into buffer (LIMIT_RING_LARGE bytes, private memory).
 * ERR_NOTFOUND: none. ERR_PROTOCOL: frame broken, end the worker. */
enum err ring_take(struct ring *r, uint8_t *buffer, size_t *size, unsigned *slot) MUST_USE;
/* ERR_TOO_LARGE: does not fit the slot, nothing was written: reply with less.
 * ERR_NOTFOUND: the daemon that asked is gone, the reply was dropped. */
enum err ring_reply(struct ring *r, unsigned slot, struct bytes reply) MUST_USE;
void ring_mark(struct ring *r, unsigned slot, enum ring_mark mark);
/* The worker before this one crashed: perhaps by one of several requests that it had begun. */
bool ring_follows_crash(const struct ring *r);
/* How many requests it computes at once, 1 at least. Who says so marks what it begins. */
void ring_report_multibuf(struct ring *r, unsigned multibuf);
/* What the next reply took, for ring_last_cost. */
void ring_report_cost(struct ring *r, uint32_t ns);
bool ring_has_requests(struct ring *r);
/* Waits at most LIMIT_RING_WAIT_MS for requests; counts waits that timed out
 * although work was there (a lost wake-up). */
void ring_wait(struct ring *r);
/* The same in parts, for a worker that waits for other descriptors too:
 * ring_sleep_begin is false when requests are there (do not sleep); else poll
 * ring_wake_fd for at most LIMIT_RING_WAIT_MS and call ring_sleep_end. */
bool ring_sleep_begin(struct ring *r);
int ring_wake_fd(const struct ring *r);
void ring_sleep_end(struct ring *r, bool timed_out);
/* On the daemon's side both sides' counts together. */
uint64_t ring_lost_wakeups(const struct ring *r);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The ring buffer between one daemon thread and one core worker. It consists of a fixed-size memfd,
 * sealed against shrinking, growing and further seals, and two eventfds. It has
 * LIMIT_RING_SMALL_SLOTS slots of 4 KiB and LIMIT_RING_LARGE_SLOTS of 128 KiB, a submission queue
 * of slot numbers (daemon to worker) and a completion queue. Each queue has one producer and one
 * consumer.
 *
 * Neither side trusts the other, which may change the shared memory at any moment. Indexes are read
 * once and masked. The worker copies the complete request out before it examines it, copies the
 * reply in after the last check, and never reads back what it wrote. Slot contents are accessed
 * only through ring_slot_copy_*: no pointer into the ring leaves ring.c.
 *
 * Each worker that starts on the ring increments the epoch, and the daemon resets its side when it
 * sees the change. Before that, the launcher reports that the previous worker ended, and how. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_RING_H
#define RINGKEEP_HSM_SIM_BOUNDARY_RING_H

#include "base/bytes.h"
#include "base/clock.h"

struct ring;

/* For the launcher. fds receives the sealed memfd, the worker's eventfd and the daemon's. */
enum err ring_create(int fds[3]) MUST_USE;

/* How a ring's worker ended. OTHERWISE: apparently not by its own fault; it was killed externally
 * or exited. KEYMGR_*: it ended because the key manager ended in that way. */
enum ring_end {
    RING_END_NONE, /* still running */
    RING_END_UNREPORTED,
    RING_END_CRASH,
    RING_END_OTHERWISE,
    RING_END_KEYMGR_CRASH,
    RING_END_KEYMGR_OTHERWISE
};
/* Launcher: notifies and wakes the daemon, after a worker has ended and before the next one starts.
 * fds: as returned by ring_create. */
void ring_report_end(const int fds[3], enum ring_end how);

/* Either side: checks the size and seals, and maps the ring. Takes ownership of the descriptors. */
enum err ring_attach(const int fds[3], bool worker, struct ring **out) MUST_USE;
void ring_detach(struct ring *r);
/* Either side may batch wakeups. Between ring_defer and ring_kick, entries are queued, and seen by
 * the other side if it is awake, but cause no wakeup. ring_deferred counts the entries that wait
 * for a kick. */
void ring_defer(struct ring *r);
void ring_kick(struct ring *r);
unsigned ring_deferred(const struct ring *r);

/* -- daemon ---------------------------------------------------------------- */
/* Takes a free slot that fits the request and its reply. ERR_BUSY: none is free. ERR_TOO_LARGE. */
enum err ring_submit_sized(struct ring *r,
                           struct bytes request,
                           size_t reply_size,
                           unsigned *slot) MUST_USE;
/* Copies the next reply into `reply`, which is cleared first, and frees its slot. Returns
 * ERR_NOTFOUND if there is none, or ERR_PROTOCOL if the worker has corrupted the ring. */
enum err ring_complete(struct ring *r, unsigned *slot, struct buf *reply) MUST_USE;
bool ring_worker_awake(const struct ring *r);     /* an untrusted hint */
bool ring_worker_contended(const struct ring *r); /* likewise; see ring_report_contention */
/* Spins until a batch of replies is ready, for at most LIMIT_RING_POLL_US. The worker then sends no
 * wakeup until ring_complete has returned ERR_NOTFOUND. Returns false if the worker did not take
 * the request in time. */
bool ring_poll(struct ring *r, const struct clock *clock);
/* The worker's time for the last completed reply in ns, or 0 if not reported. An untrusted hint. */
uint32_t ring_last_cost(const struct ring *r);
/* The worker's multi-buffer batch size, or 0 if not reported. */
unsigned ring_worker_multibuf(const struct ring *r);
/* Whether and how the current worker has ended. Its finished replies can still be collected. */
enum ring_end ring_worker_end(const struct ring *r);
/* Returns true once after a new worker has started, and then frees all slots. */
bool ring_worker_changed(struct ring *r);
/* The worker's progress on an unanswered request, used to attribute a crash. At most one request is
 * RING_EXECUTING. RING_SET_ASIDE means started and waiting. */
enum ring_mark { RING_NOT_BEGUN, RING_EXECUTING, RING_SET_ASIDE };
enum ring_mark ring_marked(const struct ring *r, unsigned slot);
/* Eventfd to poll for completions; clear with ring_clear_event. */
int ring_event_fd(const struct ring *r);
void ring_clear_event(struct ring *r);
/* Returns 0 until the first worker starts. Until then ring_submit_sized returns ERR_BUSY. */
uint32_t ring_worker_epoch(const struct ring *r);
/* Call periodically. Returns true, and counts it, if a completion is waiting for which no wakeup
 * was sent. */
bool ring_find_lost(struct ring *r);

/* -- worker ---------------------------------------------------------------- */
/* Announces a new worker by incrementing the epoch, and discards queued requests. */
void ring_worker_start(struct ring *r);
/* Copies the next request into buffer, which is LIMIT_RING_LARGE bytes of private memory. *slot is
 * opaque: pass it to ring_reply unchanged. Returns ERR_NOTFOUND if there is no request, or
 * ERR_PROTOCOL if the ring is corrupt and the worker must exit. */
enum err ring_take(struct ring *r, uint8_t *buffer, size_t *size, unsigned *slot) MUST_USE;
/* Returns ERR_TOO_LARGE, writing nothing, if the reply does not fit the slot; send a smaller one.
 * Returns ERR_NOTFOUND and drops the reply if the requesting daemon is gone. */
enum err ring_reply(struct ring *r, unsigned slot, struct bytes reply) MUST_USE;
void ring_mark(struct ring *r, unsigned slot, enum ring_mark mark);
/* True if the previous worker crashed, possibly because of one of several requests it had
 * started. */
bool ring_follows_crash(const struct ring *r);
/* Reports the multi-buffer batch size, at least 1. A worker that reports it must mark the requests
 * that it starts. */
void ring_report_multibuf(struct ring *r, unsigned multibuf);
/* Reports whether other processes are waiting for the processors, so that the daemon does not poll.
 */
void ring_report_contention(struct ring *r, bool contended);
/* Reports the cost of the next reply, for ring_last_cost. */
void ring_report_cost(struct ring *r, uint32_t ns);
bool ring_has_requests(struct ring *r);
/* Like ring_has_requests, but false while the daemon is still adding requests. */
bool ring_has_batch(struct ring *r);
/* A worker waits for requests in three steps, which also count lost wakeups. If ring_sleep_begin
 * returns false, requests are pending. Otherwise poll ring_wake_fd for at most LIMIT_RING_WAIT_MS,
 * and then call ring_sleep_end. */
bool ring_sleep_begin(struct ring *r);
int ring_wake_fd(const struct ring *r);
void ring_sleep_end(struct ring *r, bool timed_out);
/* On the daemon's side, returns the sum of both sides' counts. */
uint64_t ring_lost_wakeups(const struct ring *r);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's interface to the core. The product implements it over ring buffers, and cluster
 * tests implement it in process (tests/lib/core_local.h). This is the only header of hsm-sim that
 * appliance/ may include. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_CLIENT_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_CLIENT_H

#include "proto/core.h"

/* `reply` is borrowed for the call, and is NULL after a transport error (ERR_WORKER_DIED,
 * ERR_TIMEOUT, ERR_BUSY). A reply's own error is also passed in `error`. Called exactly once, on
 * the loop thread, never from inside core_call. */
typedef void (*core_reply_cb)(void *arg, enum err error, const struct core_reply *reply);

struct core {
    enum err (*call)(void *impl,
                     const struct core_request *request,
                     unsigned timeout_ms,
                     core_reply_cb cb,
                     void *arg);
    void *impl;
};

/* Copies the request and sends it to the least loaded worker, or to another if that one exits
 * before starting it. May fail at once with ERR_BUSY, ERR_TOO_LARGE or ERR_QUARANTINED; cb is then
 * not called. A request with the same hash as one that crashed a worker is refused for a minute. */
static inline enum err core_call(const struct core *c,
                                 const struct core_request *request,
                                 unsigned timeout_ms,
                                 core_reply_cb cb,
                                 void *arg)
{
    return c->call(c->impl, request, timeout_ms, cb, arg);
}

/* The ring implementation. */
struct uv_loop_s;
struct core_rings;
/* fds: 3 per worker, as returned by ring_create. Takes ownership of them. */
enum err core_rings_open(struct uv_loop_s *loop,
                         const int *fds,
                         unsigned workers,
                         struct core_rings **out) MUST_USE;
const struct core *core_rings_core(struct core_rings *c);
void core_rings_close(struct core_rings *c);
struct core_rings_stats {
    uint64_t calls, worker_deaths, quarantined, lost_wakeups;
    unsigned in_flight, workers;
    unsigned multibuf; /* multi-buffer batch size that the workers report */
};
struct core_rings_stats core_rings_stats(const struct core_rings *c);
/* Sets a callback, run on the loop after a worker was replaced. If the key manager restarted too,
 * cached handles may be invalid (check with STATUS). cb may be NULL. */
void core_rings_on_restart(struct core_rings *c, void (*cb)(void *arg), void *arg);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Holds the requests that a worker has taken from its ring but not started. The oldest always runs
 * next. Waiting requests of the same family join it in a multi-buffer batch, where their arithmetic
 * costs nothing extra (hsm-sim/core/multibuf/multibuf.h). One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_GATHER_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_GATHER_H

#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/worker/stc_tunnel.h"
#include "proto/core.h"

struct held {
    unsigned slot;   /* the ring slot to reply to */
    unsigned family; /* equal for requests that can share a batch; 0 if it cannot */
    uint8_t *frame;  /* private copy of the encoded request */
    size_t size;
    enum err decoded;
    struct core_request request; /* valid if `decoded` is ERR_OK */
    struct stc_exchange exchange;
};

struct gather;
enum err gather_open(struct gather **out) MUST_USE;
void gather_close(struct gather *g); /* wipes the queue; accepts NULL */
/* Sets the worker that unseals STC requests on arrival, because batching needs the mechanism. */
void gather_use_worker(struct gather *g, struct worker *w);
/* gather_ahead sets how many requests are read ahead: 1 or GATHER_MAX. */
#define GATHER_MAX 16u
void gather_ahead(struct gather *g, unsigned count);
/* Takes waiting requests from the ring while there is space. ERR_NOTFOUND if the queue is still
 * empty; ERR_PROTOCOL as for ring_take. */
enum err gather_fill(struct gather *g, struct ring *ring) MUST_USE;
/* Returns the oldest request and those batched with it, and their count. Release them with
 * gather_done. */
unsigned gather_next(struct gather *g, struct held *out[MULTIBUF_WIDTH]);
void gather_done(struct held *const done[MULTIBUF_WIDTH], unsigned count); /* wipes the requests */

#endif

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
    unsigned slot;   /* the ring's token */
    unsigned family; /* 0: none */
    uint8_t *room;   /* the frame as it came */
    size_t size;
    enum err decoded;
    struct core_request request; /* valid if `decoded` is ERR_OK */
    struct stc_exchange exchange;
};

struct gather;
enum err gather_open(struct gather **out) MUST_USE;
void gather_close(struct gather *g); /* wipes; NULL is fine */
/* This worker opens sealed requests as they are taken, because batches depend on the mechanism. */
void gather_use_worker(struct gather *g, struct worker *w);
/* Sets how many requests are read ahead: 1 or GATHER_MOST. */
#define GATHER_MOST 16u
void gather_ahead(struct gather *g, unsigned count);
/* Takes waiting requests from the ring while there is space. ERR_NOTFOUND: none is held.
 * ERR_PROTOCOL: as for ring_take. */
enum err gather_fill(struct gather *g, struct ring *ring) MUST_USE;
/* Returns the oldest request and those batched with it, and their count. Release them with
 * gather_done. */
unsigned gather_next(struct gather *g, struct held *out[MULTIBUF_WIDTH]);
void gather_done(struct held *const done[MULTIBUF_WIDTH], unsigned count); /* wipes them */

#endif

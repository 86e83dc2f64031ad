/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that a worker has taken out of its ring and not begun. The oldest is always next; those
 * of its family that wait beside it come along, since their arithmetic costs nothing more
 * (hsm-sim/multibuf/multibuf.h). One thread. */
#ifndef RINGKEEP_HSM_SIM_WORKER_GATHER_H
#define RINGKEEP_HSM_SIM_WORKER_GATHER_H

#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/multibuf/multibuf.h"
#include "proto/core.h"

struct held {
    unsigned slot;   /* the ring's token */
    unsigned family; /* 0: none */
    uint8_t *room;   /* the frame as it came */
    size_t size;
    enum err decoded;
    struct core_request request; /* where that is ERR_OK */
};

struct gather;
enum err gather_open(struct gather **out) MUST_USE;
void gather_close(struct gather *g); /* wipes; NULL is fine */
/* So many are taken ahead of the oldest: 1, or GATHER_MOST. */
#define GATHER_MOST 16u
void gather_ahead(struct gather *g, unsigned count);
/* Takes what waits in the ring, as far as there is room. ERR_NOTFOUND: nothing is held.
 * ERR_PROTOCOL as ring_take. */
enum err gather_fill(struct gather *g, struct ring *ring) MUST_USE;
/* The oldest, and those that come along; how many. They are given back by gather_done. */
unsigned gather_next(struct gather *g, struct held *out[MULTIBUF_WIDTH]);
void gather_done(struct held *const done[MULTIBUF_WIDTH], unsigned count); /* wipes them */

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of a worker that wait for the key manager. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_PENDING_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_PENDING_H

#include "hsm-sim/core/worker/stc_tunnel.h"
#include "hsm-sim/limits.h"

#define PENDING (LIMIT_RING_SMALL_SLOTS + LIMIT_RING_LARGE_SLOTS)

/* An operation that was relayed to the key manager, or a signature that waits for its record. */
struct pending {
    bool used;
    unsigned slot; /* the ring slot to reply to */
    uint64_t sequence, deadline_ms;
    struct stc_exchange exchange;
    struct buf withheld; /* the encoded reply with the signature, or empty */
    uint32_t cost_ns;
};

struct pending_table {
    unsigned count;
    struct pending entry[PENDING];
};

/* Returns NULL if the table is full. The caller sets the slot, the sequence and the deadline. */
struct pending *pending_add(struct pending_table *t, const struct core_request *request);
/* Returns the first request that waits for this reply, or NULL. */
struct pending *pending_find(struct pending_table *t, uint64_t sequence);
void pending_end(struct pending_table *t, struct pending *p);
void pending_end_all(struct pending_table *t);

#endif

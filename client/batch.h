/* SPDX-License-Identifier: Apache-2.0 */
/* The queues that a client keeps between batches. */
#ifndef RINGKEEP_CLIENT_BATCH_H
#define RINGKEEP_CLIENT_BATCH_H

#include "client/link/state.h"

/* Call before the client's connections are closed. */
void client_batches_close(struct ringkeep_client *c);
void client_batches_forget(struct ringkeep_client *c); /* in a forked child: frees, sends nothing */
void client_queue_forget(struct ringkeep_queue *q);    /* the same for one queue (client/queue.c) */
/* In the child's fork handler: async-signal-safe, and the memory stays. */
void client_batches_close_descriptors(struct ringkeep_client *c);
void client_queue_close_descriptors(struct ringkeep_queue *q);
void client_close_descriptor(int *fd); /* if it is open; sets it to -1 (client/fork.c) */

#endif

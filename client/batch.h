/* SPDX-License-Identifier: Apache-2.0 */
/* The queues that a client keeps between batches. */
#ifndef RINGKEEP_CLIENT_BATCH_H
#define RINGKEEP_CLIENT_BATCH_H

#include "client/link/state.h"

/* Closes the cached queues. Call it before the client's connections are closed. */
void client_batches_close(struct ringkeep_client *c);
/* In a forked child, these free all cached queues, or one queue, without sending anything. */
void client_batches_forget(struct ringkeep_client *c);
void client_queue_forget(struct ringkeep_queue *q);
/* These close descriptors in the child's fork handler. They are async-signal-safe and free
 * nothing. */
void client_batches_close_descriptors(struct ringkeep_client *c);
void client_queue_close_descriptors(struct ringkeep_queue *q);
void client_close_descriptor(int *fd); /* closes *fd if it is open, and sets it to -1 */

#endif

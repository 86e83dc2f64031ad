/* SPDX-License-Identifier: Apache-2.0 */
/* Batches of calls, and the queues that a client keeps between them. */
#ifndef RINGKEEP_CLIENT_BATCH_H
#define RINGKEEP_CLIENT_BATCH_H

#include "client/link/state.h"

/* Generates `count` secret keys, at most 256, in a real keyring, and passes each to cb. Returns the
 * first error, although other keys may have been generated. */
enum err client_generate_many(struct ringkeep_client *c,
                              const uint8_t keyring_id[ID_SIZE],
                              const struct ringkeep_keygen_params *with,
                              unsigned count,
                              ringkeep_object_cb cb,
                              void *arg) MUST_USE;

struct client_value {
    uint8_t id[ID_SIZE];
    struct buf value; /* starts empty; the caller drops it */
    enum err error;
};
/* Reveals the values of `count` stored objects, at most 256, in a real keyring. Each item gets its
 * own error. */
enum err client_reveal_many(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            struct client_value *items,
                            size_t count) MUST_USE;
/* Submits one of these calls. Its error goes to cb. */
enum err client_queue_reveal(struct ringkeep_queue *q,
                             struct client_value *item,
                             ringkeep_done_cb cb,
                             void *arg) MUST_USE;
/* Submits a call for 1 to LIMIT_DATA bytes from a core's generator, which cb gets as its data. */
enum err client_queue_random(struct ringkeep_queue *q,
                             size_t size,
                             ringkeep_done_cb cb,
                             void *arg) MUST_USE;

/* Closes the cached queues. Call it before the client's connections are closed. */
void client_batches_close(struct ringkeep_client *c);
/* In a forked child, these free all cached queues, or one queue, without sending anything. */
void client_batches_forget(struct ringkeep_client *c);
void client_queue_forget(struct ringkeep_queue *q);
/* These close descriptors in the child's fork handler. They are async-signal-safe and free
 * nothing. */
void client_batches_close_descriptors(struct ringkeep_client *c);
void client_queue_close_descriptors(struct ringkeep_queue *q);

#endif

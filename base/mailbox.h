/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers messages from other threads to an event loop, in order. Messages that arrive before the
 * loop runs share one wakeup.
 *
 * A message is embedded in the sender's structure, so sending never allocates. Senders must limit
 * how many are in flight. */
#ifndef RINGKEEP_BASE_MAILBOX_H
#define RINGKEEP_BASE_MAILBOX_H

#include <pthread.h>
#include <uv.h>

#include "base/err.h"

struct message {
    struct message *next;
    void (*open)(struct message *l); /* runs on the loop; the message may then be reused */
};

struct mailbox {
    uv_async_t async;
    pthread_mutex_t lock;
    struct message *first, **end; /* under lock */
    unsigned count;
    void (*closed)(void *arg);
    void *arg;
};

enum err mailbox_open(struct mailbox *m, uv_loop_t *loop) MUST_USE;
void mailbox_put(struct mailbox *m, struct message *l); /* any thread */
/* Delivers all pending messages now. Call it on the loop's thread, or after the loop has ended. If
 * a message closes the mailbox, the remaining ones are still delivered. */
void mailbox_empty(struct mailbox *m);
/* Call on the loop's thread after all senders have stopped. The loop then calls `closed` (which may
 * be NULL), at which point m may be freed. */
void mailbox_close(struct mailbox *m, void (*closed)(void *arg), void *arg);

#endif

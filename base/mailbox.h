/* SPDX-License-Identifier: Apache-2.0 */
/* From other threads to a loop: letters that are opened there, in order, with one
 * wake-up for all that come before the loop gets to them.
 *
 * A letter is a part of what it is about and costs no memory of its own. How many
 * may be under way is the senders' to bound. */
#ifndef RINGKEEP_BASE_MAILBOX_H
#define RINGKEEP_BASE_MAILBOX_H

#include <pthread.h>
#include <uv.h>

#include "base/err.h"

struct message {
    struct message *next;
    void (*open)(struct message *l); /* on the loop; the sender may use the letter again */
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
/* On the loop's thread, or when it has ended: opens what is there, at once. A letter may
 * close the mailbox: what comes after it is opened all the same. */
void mailbox_empty(struct mailbox *m);
/* On the loop's thread, once nobody puts anything in any more. closed (may be NULL) comes
 * from the loop: m's memory is free then. */
void mailbox_close(struct mailbox *m, void (*closed)(void *arg), void *arg);

#endif

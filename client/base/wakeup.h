/* SPDX-License-Identifier: Apache-2.0 */
/* A wakeup lets one thread sleep until another signals it. The signal is sent after the client's
 * lock is released; otherwise the woken thread would block again on that lock. */
#ifndef RINGKEEP_CLIENT_BASE_WAKEUP_H
#define RINGKEEP_CLIENT_BASE_WAKEUP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define CLIENT_WAKEUPS 64u

struct client_wakeup {
    _Atomic uint32_t sleeps;
    struct client_wakeup *next; /* in the idle list */
};

/* A client's wakeups. They live as long as the client, since one may be signaled after its sleeper
 * has left. */
struct client_wakeup_set {
    struct client_wakeup *idle;
};
/* Takes an idle wakeup or allocates one; returns NULL if out of memory. Call with the lock held. */
struct client_wakeup *client_wakeup_take(struct client_wakeup_set *b);
void client_wakeup_release(struct client_wakeup_set *b, struct client_wakeup *wakeup);
void client_wakeup_set_drop(struct client_wakeup_set *b);

/* Wakeups waiting to be signaled. */
struct client_wakeups {
    struct client_wakeup *wakeup[CLIENT_WAKEUPS];
    unsigned count;
};

/* Arms the wakeup. Call with the lock held, before releasing it for client_wakeup_sleep. */
void client_wakeup_arm(struct client_wakeup *b);
/* Sleeps until signaled or until_ms; may wake spuriously. Call without the lock. */
void client_wakeup_sleep(struct client_wakeup *b, uint64_t until_ms);
/* Queues the wakeup for signaling. Call with the lock held. */
void client_wakeup_mark(struct client_wakeup *b, struct client_wakeups *all);
bool client_wakeup_is_marked(const struct client_wakeup *b);
/* Signals the wakeups. Call without the lock. A different thread may be sleeping on one by then; it
 * rechecks its condition. */
void client_wakeups_signal(const struct client_wakeups *all);

#endif

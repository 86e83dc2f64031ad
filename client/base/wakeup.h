/* SPDX-License-Identifier: Apache-2.0 */
/* Where a thread sleeps that another one wakes. It is rung once the client's lock is free again:
 * who is woken wants that lock, and would else sleep a second time. */
#ifndef RINGKEEP_CLIENT_BASE_WAKEUP_H
#define RINGKEEP_CLIENT_BASE_WAKEUP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define CLIENT_WAKEUPS 64u

struct client_wakeup {
    _Atomic uint32_t sleeps;
    struct client_wakeup *next; /* of those that nobody sleeps at */
};

/* Those of a client, which stay until its end: one may still be rung when its sleeper is gone. */
struct client_wakeup_set {
    struct client_wakeup *idle;
};
/* With the lock. NULL: no memory. */
struct client_wakeup *client_wakeup_take(struct client_wakeup_set *b);
void client_wakeup_give(struct client_wakeup_set *b, struct client_wakeup *wakeup);
void client_wakeup_set_drop(struct client_wakeup_set *b);

/* To be rung. */
struct client_wakeups {
    struct client_wakeup *wakeup[CLIENT_WAKEUPS];
    unsigned count;
};

/* With the lock: before it is let go for client_wakeup_sleep. */
void client_wakeup_hang(struct client_wakeup *b);
/* Without the lock, until it is rung, until_ms has come, or for no reason. */
void client_wakeup_sleep(struct client_wakeup *b, uint64_t until_ms);
/* With the lock: whoever sleeps there is to be woken. */
void client_wakeup_mark(struct client_wakeup *b, struct client_wakeups *all);
bool client_wakeup_is_marked(const struct client_wakeup *b);
/* Without the lock. Who sleeps there by then may be another one, and looks around. */
void client_wakeups_ring(const struct client_wakeups *all);

#endif

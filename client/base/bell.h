/* SPDX-License-Identifier: Apache-2.0 */
/* Where a thread sleeps that another one wakes. It is rung once the client's lock is free again:
 * who is woken wants that lock, and would else sleep a second time. */
#ifndef RINGKEEP_CLIENT_BELL_H
#define RINGKEEP_CLIENT_BELL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define CLIENT_BELLS 64u

struct client_bell {
    _Atomic uint32_t sleeps;
    struct client_bell *next; /* of those that nobody sleeps at */
};

/* Those of a client, which stay until its end: one may still be rung when its sleeper is gone. */
struct client_belfry {
    struct client_bell *idle;
};
/* With the lock. NULL: no memory. */
struct client_bell *client_bell_take(struct client_belfry *b);
void client_bell_give(struct client_belfry *b, struct client_bell *bell);
void client_belfry_drop(struct client_belfry *b);

/* To be rung. */
struct client_bells {
    struct client_bell *bell[CLIENT_BELLS];
    unsigned count;
};

/* With the lock: before it is let go for client_bell_sleep. */
void client_bell_hang(struct client_bell *b);
/* Without the lock, until it is rung, until_ms has come, or for no reason. */
void client_bell_sleep(struct client_bell *b, uint64_t until_ms);
/* With the lock: whoever sleeps there is to be woken. */
void client_bell_mark(struct client_bell *b, struct client_bells *all);
bool client_bell_is_marked(const struct client_bell *b);
/* Without the lock. Who sleeps there by then may be another one, and looks around. */
void client_bells_ring(const struct client_bells *all);

#endif

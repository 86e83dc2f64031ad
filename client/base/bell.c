/* SPDX-License-Identifier: Apache-2.0 */
/* A condition variable does not tell whether anybody sleeps there, and would be signalled in vain. */
#include "client/base/bell.h"

#include <linux/futex.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

struct client_bell *client_bell_take(struct client_belfry *b)
{
    struct client_bell *bell = b->idle;
    if (bell == NULL) {
        return calloc(1, sizeof(*bell));
    }
    b->idle = bell->next;
    return bell;
}

void client_bell_give(struct client_belfry *b, struct client_bell *bell)
{
    bell->next = b->idle;
    b->idle = bell;
}

void client_belfry_drop(struct client_belfry *b)
{
    while (b->idle != NULL) {
        struct client_bell *bell = b->idle;
        b->idle = bell->next;
        free(bell);
    }
}

void client_bell_hang(struct client_bell *b)
{
    atomic_store_explicit(&b->sleeps, 1, memory_order_relaxed);
}

void client_bell_sleep(struct client_bell *b, uint64_t until_ms)
{
    const struct timespec t = { (time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000 };
    (void)syscall(SYS_futex, &b->sleeps, FUTEX_WAIT_BITSET_PRIVATE, 1, &t, NULL, FUTEX_BITSET_MATCH_ANY);
}

static void ring(struct client_bell *b)
{
    (void)syscall(SYS_futex, &b->sleeps, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

void client_bell_mark(struct client_bell *b, struct client_bells *all)
{
    if (atomic_exchange_explicit(&b->sleeps, 0, memory_order_relaxed) == 0) {
        return; /* it is awake, or marked */
    }
    if (all->count == CLIENT_BELLS) {
        ring(b);
    } else {
        all->bell[all->count++] = b;
    }
}

bool client_bell_is_marked(const struct client_bell *b)
{
    return atomic_load_explicit(&b->sleeps, memory_order_relaxed) == 0;
}

void client_bells_ring(const struct client_bells *all)
{
    for (unsigned i = 0; i < all->count; i++) {
        ring(all->bell[i]);
    }
}

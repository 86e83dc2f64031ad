/* SPDX-License-Identifier: Apache-2.0 */
/* Puts threads to sleep and wakes them. A condition variable is not used, because it does not
 * reveal whether anyone is waiting and would be signaled needlessly. */
#include "client/base/wakeup.h"

#include <stdlib.h>

#include "base/os/os.h"

struct client_wakeup *client_wakeup_take(struct client_wakeup_set *b)
{
    struct client_wakeup *wakeup = b->idle;
    if (wakeup == NULL) {
        return calloc(1, sizeof(*wakeup));
    }
    b->idle = wakeup->next;
    return wakeup;
}

void client_wakeup_release(struct client_wakeup_set *b, struct client_wakeup *wakeup)
{
    wakeup->next = b->idle;
    b->idle = wakeup;
}

void client_wakeup_set_drop(struct client_wakeup_set *b)
{
    while (b->idle != NULL) {
        struct client_wakeup *wakeup = b->idle;
        b->idle = wakeup->next;
        free(wakeup);
    }
}

void client_wakeup_arm(struct client_wakeup *b)
{
    atomic_store_explicit(&b->sleeps, 1, memory_order_relaxed);
}

void client_wakeup_sleep(struct client_wakeup *b, uint64_t until_ms)
{
    os_word_wait(&b->sleeps, 1, until_ms);
}

void client_wakeup_mark(struct client_wakeup *b, struct client_wakeups *all)
{
    if (atomic_exchange_explicit(&b->sleeps, 0, memory_order_relaxed) == 0) {
        return; /* already awake or queued */
    }
    if (all->count == CLIENT_WAKEUPS) {
        os_word_wake(&b->sleeps);
    } else {
        all->wakeup[all->count++] = b;
    }
}

bool client_wakeup_is_marked(const struct client_wakeup *b)
{
    return atomic_load_explicit(&b->sleeps, memory_order_relaxed) == 0;
}

void client_wakeups_signal(const struct client_wakeups *all)
{
    for (unsigned i = 0; i < all->count; i++) {
        os_word_wake(&all->wakeup[i]->sleeps);
    }
}

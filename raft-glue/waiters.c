/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of waiting readers. A callback may add to the list that it came from, so due waiters are
 * unlinked before they are called. */
#include "raft-glue/waiters.h"

#include <stdlib.h>

#include "base/mutant.h"

void waiters_init(struct waiters *w)
{
    *w = (struct waiters){ 0 };
    w->end = &w->first;
}

static void push(struct waiters *w, struct waiter *x)
{
    x->next = NULL;
    *w->end = x;
    w->end = &x->next;
    w->count++;
}

enum err waiters_add(
    struct waiters *w, uint64_t index, uint64_t deadline_ms, replica_index_cb cb, void *arg)
{
    if (w->count >= LIMIT_INDEX_WAITERS) {
        return ERR_BUSY;
    }
    struct waiter *x = malloc(sizeof(*x));
    if (x == NULL) {
        return ERR_NOMEM;
    }
    *x = (struct waiter){ NULL, index, deadline_ms, cb, arg };
    push(w, x);
    return ERR_OK;
}

void waiters_move(struct waiters *from, struct waiters *to)
{
    *to = *from;
    if (from->first == NULL) {
        to->end = &to->first;
    }
    waiters_init(from);
}

uint64_t waiters_lowest(const struct waiters *w)
{
    uint64_t lowest = 0;
    for (const struct waiter *x = w->first; x != NULL; x = x->next) {
        if (lowest == 0 || x->index < lowest) {
            lowest = x->index;
        }
    }
    return lowest;
}

uint64_t waiters_next_deadline(const struct waiters *w)
{
    uint64_t next = UINT64_MAX;
    for (const struct waiter *x = w->first; x != NULL; x = x->next) {
        if (x->deadline_ms < next) {
            next = x->deadline_ms;
        }
    }
    return next;
}

static bool is_reached(const struct waiter *x, uint64_t visible)
{
    return x->index <= visible + (mutant(early_reader) ? 1 : 0);
}

static bool is_late(const struct waiter *x, uint64_t now_ms)
{
    return x->deadline_ms <= now_ms;
}

typedef bool (*due_cb)(const struct waiter *x, uint64_t at);

/* Moves the waiters for which is_due returns true to `out`. */
static void take_due(struct waiters *w, due_cb is_due, uint64_t at, struct waiters *out)
{
    struct waiter *x = w->first;
    waiters_init(w);
    waiters_init(out);
    while (x != NULL) {
        struct waiter *next = x->next;
        push(is_due(x, at) ? out : w, x);
        x = next;
    }
}

void waiters_finish(struct waiters *w, enum err e, uint64_t index)
{
    struct waiter *x = w->first;
    waiters_init(w);
    while (x != NULL) {
        struct waiter *next = x->next;
        x->cb(x->arg, e, index);
        free(x);
        x = next;
    }
}

void waiters_wake(struct waiters *w, uint64_t visible)
{
    struct waiters due;
    take_due(w, is_reached, visible, &due);
    waiters_finish(&due, ERR_OK, visible);
}

void waiters_expire(struct waiters *w, uint64_t now_ms)
{
    struct waiters due;
    take_due(w, is_late, now_ms, &due);
    waiters_finish(&due, ERR_TIMEOUT, 0);
}

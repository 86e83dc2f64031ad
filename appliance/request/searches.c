/* SPDX-License-Identifier: Apache-2.0 */
/* Runs searches in time slices between polls of the sockets. Loop thread. */
#include "appliance/request/searches.h"

#include <stdlib.h>

#include "appliance/limits.h"

struct searches {
    const struct clock *clock;
    struct fair_queue *fair_queue;
    uv_idle_t idle; /* active while searches wait, so that the loop does not sleep */
    uint64_t until_ns;
};

static uint64_t now_ns(const struct searches *s)
{
    return s->clock->mono_ns(s->clock->impl);
}

static void on_idle(uv_idle_t *idle)
{
    struct searches *s = idle->data;
    struct fair_queue_call *next;
    uint64_t now = now_ns(s);
    s->until_ns = now + UINT64_C(1000) * LIMIT_SEARCH_TURN_US;
    while (now < s->until_ns &&
           (next = fair_queue_next(s->fair_queue, 1u << FAIR_QUEUE_SMALL)) != NULL) {
        struct search *one = (struct search *)next;
        const uint64_t began = now;
        fair_queue_take(s->fair_queue, next);
        struct fair_queue_call turn = *next; /* copied, because `go` may free the search */
        one->go(one->arg);
        now = now_ns(s);
        fair_queue_end(s->fair_queue, &turn,
                       now - began < UINT32_MAX ? (uint32_t)(now - began) : UINT32_MAX);
    }
    if (fair_queue_waiting(s->fair_queue) == 0) {
        fair_queue_sweep(s->fair_queue, true);
        (void)uv_idle_stop(&s->idle);
    }
}

enum err searches_open(uv_loop_t *loop, const struct clock *clock, struct searches **out)
{
    const struct fair_queue_bounds bounds = { LIMIT_SEARCHES_WAITING, 0 };
    struct searches *s = calloc(1, sizeof *s);
    if (s == NULL || fair_queue_open(&bounds, &s->fair_queue) != ERR_OK) {
        free(s);
        return ERR_NOMEM;
    }
    s->clock = clock;
    s->idle.data = s;
    (void)uv_idle_init(loop, &s->idle);
    *out = s;
    return ERR_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct searches *s = handle->data;
    fair_queue_close(s->fair_queue);
    free(s);
}

void searches_close(struct searches *s)
{
    if (s != NULL) {
        uv_close((uv_handle_t *)&s->idle, on_closed);
    }
}

enum err searches_wait(
    struct searches *s, struct search *one, uint64_t share, void (*go)(void *arg), void *arg)
{
    *one = (struct search){ .turn = { .kind = FAIR_QUEUE_SMALL }, .go = go, .arg = arg };
    TRY(fair_queue_put(s->fair_queue, share, &one->turn));
    (void)uv_idle_start(&s->idle, on_idle);
    return ERR_OK;
}

bool searches_slice_expired(const struct searches *s)
{
    return now_ns(s) >= s->until_ns;
}

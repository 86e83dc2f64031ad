/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP thread numbers its requests. The loop thread confirms all up to the latest number, and
 * the HTTP thread polls for that, so that it never waits for a loop whose disk has stalled. */
#include "appliance/web/strangers.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "appliance/task/task.h"
#include "cluster/majority.h"

#define POLL_MS 5u /* also the shortest interval between two read indexes */
#define HOLD_MS LIMIT_REQUEST_MS

struct stranger {
    TAILQ_ENTRY(stranger) link;
    struct http_request *request;
    uint64_t number, end_ms;
};

struct strangers {
    struct appliance *a;
    _Atomic uint64_t asked, answered, confirmed; /* numbers of requests */
    /* HTTP thread */
    TAILQ_HEAD(stranger_list, stranger) held;
    uv_timer_t poll;
    strangers_cb cb;
    void *arg;
    /* Loop thread */
    uv_async_t wakeup;
    struct task task;
    uint64_t confirming; /* 0 while no read index is pending */
    bool closed;
};

static void on_confirmed(void *arg, enum err e, uint64_t index)
{
    struct strangers *s = arg;
    (void)index;
    if (s->closed) {
        free(s);
        return;
    }
    if (e == ERR_OK || cluster_lacks_majority(s->a->cluster)) {
        s->confirmed = s->confirming;
    }
    s->answered = s->confirming;
    s->confirming = 0;
}

static void on_wakeup(uv_async_t *wakeup)
{
    struct strangers *s = wakeup->data;
    if (s->confirming != 0 || s->asked == s->answered) {
        return;
    }
    s->confirming = s->asked;
    if (cluster_currency(s->a->cluster) == CLUSTER_BEHIND ||
        cluster_lacks_majority(s->a->cluster)) {
        on_confirmed(s, ERR_NO_QUORUM, 0);
        return;
    }
    task_begin(&s->task, s->a, CLUSTER_CURRENT_MS, s);
    task_await_confirmed(&s->task, cluster_read_index, 0, CLUSTER_CURRENT_MS, on_confirmed);
}

static void release_due(struct strangers *s, uint64_t now_ms)
{
    struct stranger *one = TAILQ_FIRST(&s->held);
    while (one != NULL && (one->number <= s->answered || one->end_ms <= now_ms)) {
        struct stranger *next = TAILQ_NEXT(one, link);
        TAILQ_REMOVE(&s->held, one, link);
        s->cb(s->arg, one->request, one->number > s->confirmed);
        free(one);
        one = next;
    }
}

static void on_poll(uv_timer_t *poll)
{
    struct strangers *s = poll->data;
    release_due(s, clock_mono_ms(s->a->clock));
    if (TAILQ_EMPTY(&s->held)) {
        (void)uv_timer_stop(poll);
    } else {
        (void)uv_async_send(&s->wakeup);
    }
}

void strangers_hold(struct strangers *s, struct http_request *r)
{
    struct stranger *one = malloc(sizeof *one);
    if (one == NULL) {
        s->cb(s->arg, r, true);
        return;
    }
    *one = (struct stranger){ .request = r,
                              .number = ++s->asked,
                              .end_ms = clock_mono_ms(s->a->clock) + HOLD_MS };
    TAILQ_INSERT_TAIL(&s->held, one, link);
    if (!uv_is_active((uv_handle_t *)&s->poll)) {
        (void)uv_timer_start(&s->poll, on_poll, 0, POLL_MS);
    }
}

enum err strangers_open(
    struct appliance *a, uv_loop_t *http, strangers_cb cb, void *arg, struct strangers **out)
{
    struct strangers *s = calloc(1, sizeof *s);
    if (s == NULL || uv_async_init(a->loop, &s->wakeup, on_wakeup) != 0) {
        free(s);
        return ERR_NOMEM;
    }
    s->a = a;
    s->cb = cb;
    s->arg = arg;
    TAILQ_INIT(&s->held);
    (void)uv_timer_init(http, &s->poll);
    s->poll.data = s->wakeup.data = s;
    *out = s;
    return ERR_OK;
}

static void on_closed(uv_handle_t *wakeup)
{
    struct strangers *s = wakeup->data;
    s->closed = true;
    if (s->confirming == 0) {
        free(s);
    }
}

void strangers_close(struct strangers *s)
{
    if (s != NULL) {
        s->confirmed = 0; /* no further request may start */
        release_due(s, UINT64_MAX);
        uv_close((uv_handle_t *)&s->poll, NULL);
        uv_close((uv_handle_t *)&s->wakeup, on_closed);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Notifies waiting calls, and wakes the threads and queues that advance them (client/link/mux.h).
 */
#include <errno.h>

#include "client/base/text.h"
#include "client/link/state.h"

static void raise_flag(const struct client_sleeper *s)
{
    if (!os_notifier_raise(s->event)) {
        client_debug("cannot wake a queue: %d", errno); /* the queue polls again soon anyway */
    }
}

static void wake(struct ringkeep_client *c, struct client_sleeper *s)
{
    if (s->wakeup != NULL) {
        client_wakeup_mark(s->wakeup, &c->mux.wakeups);
    } else if (s->event >= 0 && !s->woken) {
        raise_flag(s);
    }
    s->woken = true;
}

void client_sleeper_leave(struct client_sleeper *s, int event)
{
    s->event = event;
    if (s->woken) {
        raise_flag(s);
    }
}

void client_waiter_notify(struct ringkeep_client *c,
                          struct client_waiter *w,
                          const struct client_sleeper *running)
{
    if (w == NULL) {
        return;
    }
    struct client_sleeper *s = w->sleeper;
    if (!w->notified) {
        w->notified = true;
        w->next = NULL;
        *(s->notified == NULL ? &s->notified : s->notified_end) = w;
        s->notified_end = &w->next;
    }
    if (s != running) {
        wake(c, s);
    }
}

void client_waiter_set_starved(struct client_waiter *w)
{
    w->starved = true;
    w->sleeper->starved = true;
}

void client_waiter_acknowledge(struct client_waiter *w)
{
    struct client_waiter **at = &w->sleeper->notified;
    w->starved = false;
    if (!w->notified) {
        return;
    }
    while (*at != w) {
        at = &(*at)->next;
    }
    *at = w->next;
    if (w->next == NULL) {
        w->sleeper->notified_end = at;
    }
    w->notified = false;
}

void client_mux_notify_changed(struct ringkeep_client *c)
{
    for (struct client_sleeper *s = c->mux.sleepers; s != NULL; s = s->next) {
        if (s->starved) {
            wake(c, s);
        }
    }
}

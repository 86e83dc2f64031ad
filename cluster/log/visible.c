/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until an index is visible in this member's store. The replica may answer synchronously, or
 * never during shutdown; this file ensures that the caller gets exactly one callback, from the
 * loop. Loop thread. */
#include <stdlib.h>

#include "cluster/log/internal.h"

struct later {
    struct cluster *c;
    struct later *next;       /* in the queue of deferred callbacks */
    LIST_ENTRY(later) listed; /* in the list of waits inside the replica */
    replica_index_cb cb;      /* NULL once visible_stop has notified the caller */
    void *arg;
    enum err error;
    uint64_t index;
    bool inside; /* visible_wait has not returned yet */
};

static void end(struct later *l)
{
    struct cluster *c = l->c;
    if (l->cb != NULL) {
        l->cb(l->arg, l->error, l->index);
    }
    free(l);
    cluster_release(c);
}

static void on_timer(uv_timer_t *timer)
{
    struct cluster *c = timer->data;
    struct visible *v = &c->log->visible;
    struct later *at = v->reported;
    v->reported = NULL;
    v->reported_end = &v->reported;
    while (at != NULL) {
        struct later *next = at->next;
        end(at);
        at = next;
    }
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct later *l = arg;
    struct visible *v = &l->c->log->visible;
    l->error = e;
    l->index = index;
    if (!l->inside) {
        /* The replica reports the index to on_applied only after its waiters, whose
         * cluster_refresh must already see it. */
        l->c->stale = true;
        LIST_REMOVE(l, listed);
        end(l);
        return;
    }
    *v->reported_end = l;
    v->reported_end = &l->next;
    (void)uv_timer_start(&v->timer, on_timer, 0, 0);
}

enum err visible_wait(
    struct cluster *c, uint64_t index, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    if (c->stopped || c->replica == NULL) {
        if (c->stopped) {
            return ERR_CANCELLED;
        }
        return ERR_WRONG_STATE;
    }
    struct later *l = calloc(1, sizeof *l);
    if (l == NULL) {
        return ERR_NOMEM;
    }
    *l = (struct later){ .c = c, .cb = cb, .arg = arg, .inside = true, .error = ERR_COUNT };
    cluster_hold(c);
    const enum err e = replica_wait_visible(c->replica, index, timeout_ms, on_visible, l);
    if (e != ERR_OK) {
        free(l);
        cluster_release(c);
        return e;
    }
    if (l->error == ERR_COUNT) {
        l->inside = false;
        LIST_INSERT_HEAD(&c->log->visible.waiting, l, listed);
    }
    return ERR_OK;
}

void visible_init(struct cluster *c)
{
    struct visible *v = &c->log->visible;
    v->reported_end = &v->reported;
    cluster_timer_open(c, &v->timer);
}

/* Cancels all waits. They stay allocated, because the replica may still call on_visible. */
void visible_stop(struct cluster *c)
{
    struct visible *v = &c->log->visible;
    on_timer(&v->timer);
    for (struct later *l = LIST_FIRST(&v->waiting); l != NULL; l = LIST_NEXT(l, listed)) {
        replica_index_cb cb = l->cb;
        l->cb = NULL;
        if (cb != NULL) {
            cb(l->arg, ERR_CANCELLED, 0);
        }
    }
    cluster_timer_close(&v->timer);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the loop thread's metrics to the scraping thread. The loop thread never waits for a
 * scrape: if a copy is in progress, it skips that update. */
#include "appliance/monitoring/internal.h"

#include <stdlib.h>

#define REPORT_MS 1000u

static void on_timer(uv_timer_t *timer)
{
    struct monitoring *w = timer->data;
    load_sample(w->a->counts, clock_wall_s(w->a->clock));
    monitoring_report(w->a, &w->next);
    if (pthread_mutex_trylock(&w->lock) == 0) {
        w->reported = w->next;
        (void)pthread_mutex_unlock(&w->lock);
    }
}

enum err monitoring_open(struct appliance *a, struct monitoring **out)
{
    struct monitoring *w = calloc(1, sizeof *w);
    if (w == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = counts_open(a->settings->monitoring_keyrings, &a->counts);
    if (e != ERR_OK) {
        free(w);
        return e;
    }
    w->a = a;
    w->timer.data = w;
    (void)pthread_mutex_init(&w->lock, NULL);
    (void)uv_timer_init(a->loop, &w->timer); /* init and start cannot fail for a new timer */
    (void)uv_timer_start(&w->timer, on_timer, 0, REPORT_MS);
    *out = w;
    return ERR_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct monitoring *w = handle->data;
    (void)pthread_mutex_destroy(&w->lock);
    free(w);
}

void monitoring_close(struct monitoring *w)
{
    if (w != NULL) {
        counts_close(w->a->counts);
        w->a->counts = NULL;
        uv_close((uv_handle_t *)&w->timer, on_closed);
    }
}

void monitoring_last_report(struct monitoring *w, struct monitoring_reported *out)
{
    (void)pthread_mutex_lock(&w->lock);
    *out = w->reported;
    (void)pthread_mutex_unlock(&w->lock);
}

void monitoring_take_snapshot(struct monitoring *w, struct monitoring_snapshot *out)
{
    monitoring_last_report(w, &out->reported);
    monitoring_collect(w, &out->seen);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Holds new requests until another thread has read the store. On a frozen volume only that thread
 * blocks, so the HTTP thread can refuse the requests and still answer /live and /ready. */
#include "appliance/web/internal.h"
#include "base/stall.h"

#define STALLED_WAIT_MS 1000u

/* A busy machine gets more time than a stalled disk. */
bool web_is_overdue(uint64_t waited_ms)
{
    return waited_ms >= (stall_now() == STALL_NONE ? LIMIT_LIVE_MS : STALLED_WAIT_MS);
}

static void refuse(const struct web *w, struct http_request *r, const char *why)
{
    if (w->rest != NULL) {
        web_refuse(NULL, r, 503, why);
    } else {
        http_reply(r, &(struct http_response){
                          .status = 503, .type = "text/plain", .body = bytes_of_text(why) });
    }
}

static void read_store(uv_work_t *work)
{
    const struct web *w = work->data;
    STORE_VIEW_SCOPED *view = NULL;
    (void)!store_view_open(w->a->store, &view); /* each request reports an error itself */
}

static void on_read(uv_work_t *work, int status)
{
    struct web_probe *p = &((struct web *)work->data)->probe;
    (void)status;
    p->passing = true;
    for (unsigned i = 0; i < p->count; i++) {
        http_repeat_head(p->held[i]);
    }
    p->count = 0;
    p->passing = p->running = false;
}

bool web_probe_passes(struct web *w, struct http_request *r)
{
    struct web_probe *p = &w->probe;
    const uint64_t now_ms = clock_mono_ms(w->a->clock);
    if (!p->enabled || p->passing) {
        return true;
    }
    if (!p->running) {
        p->running = true;
        p->began_ms = now_ms;
        p->work.data = w;
        (void)uv_queue_work(&w->loop, &p->work, read_store, on_read); /* cannot fail */
    }
    if (web_is_overdue(now_ms - p->began_ms)) {
        refuse(w, r, WEB_STALLED);
    } else if (p->count == WEB_PROBE_HELD) {
        refuse(w, r, "too many requests are waiting for the disk: try again");
    } else {
        http_hold(r);
        p->held[p->count++] = r;
    }
    return false;
}

void web_probe_expire(struct web *w, uint64_t now_ms)
{
    struct web_probe *p = &w->probe;
    const char *why = WEB_STALLED;
    if (now_ms == UINT64_MAX) {
        why = "the listener is closing: try again";
    }
    while (p->count > 0 && web_is_overdue(now_ms - p->began_ms)) {
        refuse(w, p->held[--p->count], why);
    }
}

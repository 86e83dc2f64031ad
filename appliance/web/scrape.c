/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the metrics on a thread of their own, so that a stalled disk cannot silence /live and
 * /ready. Even a read of the store blocks on a frozen volume, because it writes to lock.mdb. */
#include "appliance/web/internal.h"
#include "base/executor_thread.h"

#define POLL_MS 1u

/* Both HTTP threads serve /metrics, and a collection updates their struct monitoring. */
static pthread_mutex_t collecting = PTHREAD_MUTEX_INITIALIZER;

static void *collect(void *arg)
{
    struct web *w = arg;
    struct web_scrape *s = &w->scrape;
    buf_drop(&s->text);
    (void)pthread_mutex_lock(&collecting);
    monitoring_take_snapshot(w->monitoring, &s->snapshot);
    s->result = monitoring_text(w->monitoring, &s->snapshot, &s->text);
    (void)pthread_mutex_unlock(&collecting);
    return NULL;
}

static bool await_end(pthread_t thread)
{
    const uint64_t began_ms = clock_mono_ms(clock_system());
    while (pthread_tryjoin_np(thread, NULL) != 0) {
        if (web_is_overdue(clock_mono_ms(clock_system()) - began_ms)) {
            return false;
        }
        uv_sleep(POLL_MS);
    }
    return true;
}

enum err web_scrape(struct web *w, struct buf *out)
{
    struct web_scrape *s = &w->scrape;
    REQUIRE(!s->running || pthread_tryjoin_np(s->thread, NULL) == 0, ERR_TIMEOUT);
    s->running = thread_start(&s->thread, collect, w) == 0;
    REQUIRE(s->running, ERR_NOMEM);
    REQUIRE(await_end(s->thread), ERR_TIMEOUT);
    s->running = false;
    TRY(s->result);
    *out = s->text;
    s->text = (struct buf){ 0 };
    return ERR_OK;
}

void web_scrape_close(struct web *w)
{
    if (w->scrape.running) {
        (void)pthread_join(w->scrape.thread, NULL);
    }
    buf_drop(&w->scrape.text);
}

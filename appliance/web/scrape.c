/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the metrics on a thread of their own, so that a stalled disk cannot silence /live and
 * /ready. Even a read of the store blocks on a frozen volume, because it writes to lock.mdb. */
#include "appliance/limits.h"
#include "appliance/web/internal.h"
#include "base/executor_thread.h"
#include "base/stall.h"

#define POLL_MS 1u
#define STALLED_WAIT_MS 1000u

static void *collect(void *arg)
{
    struct web *w = arg;
    struct web_scrape *s = &w->scrape;
    buf_drop(&s->text);
    monitoring_take_snapshot(w->monitoring, &s->snapshot);
    s->result = monitoring_text(w->monitoring, &s->snapshot, &s->text);
    return NULL;
}

/* A busy machine gets more time than a stalled disk. */
static bool await_end(pthread_t thread)
{
    const uint64_t began_ms = clock_mono_ms(clock_system());
    while (pthread_tryjoin_np(thread, NULL) != 0) {
        const uint64_t limit_ms = stall_now() == STALL_NONE ? LIMIT_LIVE_MS : STALLED_WAIT_MS;
        if (clock_mono_ms(clock_system()) - began_ms >= limit_ms) {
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

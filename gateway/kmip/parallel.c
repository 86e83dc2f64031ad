/* SPDX-License-Identifier: Apache-2.0 */
/* The caller works too, so the steps are taken even if no thread can start. */
#include "gateway/kmip/parallel.h"

#include <stdatomic.h>

#include "base/executor_thread.h"

#define STEPS_PER_THREAD 16u /* fewer do not repay its start */

struct work {
    struct kmip_call *call; /* only the first failure writes its text and reason */
    const struct kmip_call *model;
    kmip_step *step;
    void *arg;
    size_t count;
    _Atomic size_t next;
    _Atomic bool failed;
    enum err error;
};

static void *take_steps(void *arg)
{
    struct work *w = arg;
    struct kmip_call c = *w->model;
    enum err e = ERR_OK;
    c.current = c.outcomes;
    c.current->reason = KMIP_SUCCESS;
    for (size_t i = w->next++; e == ERR_OK && !w->failed && i < w->count; i = w->next++) {
        e = w->step(&c, w->arg, i);
    }
    if (e != ERR_OK && !atomic_exchange(&w->failed, true)) {
        kmip_explain_error(&c, e); /* the library's text belongs to this thread */
        kmip_explain(w->call, c.current->reason, "%s", c.text);
        w->error = e;
    }
    return NULL;
}

enum err kmip_parallel(struct kmip_call *c, size_t count, kmip_step *step, void *arg)
{
    const struct kmip_call model = *c;
    struct work w = { .call = c, .model = &model, .step = step, .arg = arg, .count = count };
    pthread_t threads[LIMIT_KMIP_READERS - 1];
    size_t started = 0;
    while (started + 1 < LIMIT_KMIP_READERS && started + 1 < count / STEPS_PER_THREAD &&
           thread_start(&threads[started], take_steps, &w) == 0) {
        started++;
    }
    (void)take_steps(&w);
    while (started > 0) {
        (void)pthread_join(threads[--started], NULL);
    }
    return w.error;
}

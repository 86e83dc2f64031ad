/* SPDX-License-Identifier: Apache-2.0 */
/* The event loop assigns jobs to threads, so each thread touches only its own struct worker. */
#include "gateway/common/pool.h"

#include <stdlib.h>

#include "base/mailbox.h"
#include "client/base/text.h"
#include "gateway/common/capacity.h"
#include "gateway/limits.h"

struct job {
    struct job *next;
    uint64_t share;
    executor_work_cb work;
    executor_done_cb done;
    void *arg;
};

struct worker {
    struct message finished; /* must be the first member */
    struct gateway_pool *pool;
    struct job *job; /* NULL while idle */
    uv_sem_t start;
    uv_thread_t thread;
};

struct gateway_pool {
    struct mailbox mailbox;
    struct worker workers[LIMIT_GATEWAY_THREADS];
    struct job *waiting; /* oldest first */
    unsigned pending;
};

static void run_worker(void *arg)
{
    struct worker *w = arg;
    for (;;) {
        uv_sem_wait(&w->start);
        client_text_clear(); /* do not leak the previous job's error text */
        w->job->work(w->job->arg);
        mailbox_put(&w->pool->mailbox, &w->finished);
    }
}

static unsigned running(const struct gateway_pool *p, uint64_t share)
{
    unsigned count = 0;
    for (const struct worker *w = p->workers; w < p->workers + LIMIT_GATEWAY_THREADS; w++) {
        if (w->job != NULL && w->job->share == share) {
            count++;
        }
    }
    return count;
}

static struct job *take_next(struct gateway_pool *p)
{
    struct job **best = NULL;
    unsigned fewest = LIMIT_GATEWAY_THREADS / 2;
    for (struct job **at = &p->waiting; *at != NULL && fewest > 0; at = &(*at)->next) {
        const unsigned count = running(p, (*at)->share);
        if (count < fewest) {
            fewest = count;
            best = at;
        }
    }
    if (best == NULL) {
        return NULL;
    }
    struct job *job = *best;
    *best = job->next;
    return job;
}

static void dispatch(struct gateway_pool *p)
{
    for (struct worker *w = p->workers; w < p->workers + LIMIT_GATEWAY_THREADS; w++) {
        if (w->job == NULL) {
            w->job = take_next(p);
            if (w->job == NULL) {
                return;
            }
            uv_sem_post(&w->start);
        }
    }
}

static void on_finished(struct message *message)
{
    struct worker *w = (struct worker *)message;
    struct job *job = w->job;
    w->job = NULL;
    w->pool->pending--;
    dispatch(w->pool);
    job->done(job->arg);
    free(job);
}

enum err gateway_pool_open(uv_loop_t *loop, struct gateway_pool **out)
{
    struct gateway_pool *p = calloc(1, sizeof(*p));
    *out = p;
    if (p == NULL) {
        return ERR_NOMEM;
    }
    TRY(mailbox_open(&p->mailbox, loop));
    for (struct worker *w = p->workers; w < p->workers + LIMIT_GATEWAY_THREADS; w++) {
        w->pool = p;
        w->finished.open = on_finished;
        if (uv_sem_init(&w->start, 0) != 0 || uv_thread_create(&w->thread, run_worker, w) != 0) {
            return ERR_NOMEM;
        }
    }
    return ERR_OK;
}

enum err gateway_pool_post(
    struct gateway_pool *p, uint64_t share, executor_work_cb work, executor_done_cb done, void *arg)
{
    struct job **end = &p->waiting;
    unsigned own = 0;
    for (; *end != NULL; end = &(*end)->next) {
        if ((*end)->share == share) {
            own++;
        }
    }
    if (p->pending + own >= LIMIT_GATEWAY_JOBS) { /* a share gets half of the unused capacity */
        (void)gateway_limit_reached(GATEWAY_WAITING, LIMIT_GATEWAY_JOBS);
        return ERR_BUSY;
    }
    struct job *job = malloc(sizeof(*job));
    if (job == NULL) {
        return ERR_NOMEM;
    }
    *job = (struct job){ NULL, share, work, done, arg };
    *end = job;
    p->pending++;
    dispatch(p);
    return ERR_OK;
}

unsigned gateway_pool_pending(const struct gateway_pool *p)
{
    if (p == NULL) {
        return 0;
    }
    return p->pending;
}

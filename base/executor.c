/* SPDX-License-Identifier: Apache-2.0 */
/* The threaded executor. Jobs reach a single thread through a
 * bounded queue, and completions return to the loop thread through a mailbox.
 *
 * post may be called on the loop thread or inside a job, and complete only inside a job. A job's
 * node also carries its completion, so finishing a job never allocates. The lock covers only list
 * operations, never a callback. */
#include "base/executor_thread.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/mailbox.h"

struct item {
    struct message message; /* carries the completion; must be the first field */
    struct item *next;
    executor_work_cb work;
    executor_done_cb done;
    void *arg;
};

struct list {
    struct item *first;
    struct item **end;
};

struct executor_thread {
    struct executor executor;
    struct mailbox finished;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct list jobs; /* owned, under lock */
    unsigned waiting; /* jobs in the list */
    unsigned limit;
    bool stopping;
    enum stall_source watched;
};

static void list_init(struct list *l)
{
    l->first = NULL;
    l->end = &l->first;
}

static void push(struct list *l, struct item *i)
{
    i->next = NULL;
    *l->end = i;
    l->end = &i->next;
}

static struct item *pop(struct list *l)
{
    struct item *i = l->first;
    if (i != NULL) {
        l->first = i->next;
        if (l->first == NULL) {
            l->end = &l->first;
        }
    }
    return i;
}

/* Frees a finished job and runs its completion, on the loop thread. */
static void run_completion(struct message *l)
{
    struct item *i = (struct item *)(void *)l;
    executor_done_cb done = i->done;
    void *arg = i->arg;
    free(i);
    done(arg);
}

static struct item *new_item(executor_work_cb work, executor_done_cb done, void *arg)
{
    struct item *i = malloc(sizeof(*i));
    if (i != NULL) {
        *i =
            (struct item){ .message.open = run_completion, .work = work, .done = done, .arg = arg };
    }
    return i;
}

static enum err post_job(void *impl, executor_work_cb work, executor_done_cb done, void *arg)
{
    struct executor_thread *x = impl;
    assert(work != NULL);
    struct item *i = new_item(work, done, arg);
    if (i == NULL) {
        return ERR_NOMEM;
    }
    enum err e = ERR_OK;
    pthread_mutex_lock(&x->lock);
    if (x->stopping) {
        e = ERR_CANCELLED;
    } else if (x->waiting >= x->limit) {
        e = ERR_BUSY;
    } else {
        push(&x->jobs, i);
        x->waiting++;
        pthread_cond_signal(&x->wake);
    }
    pthread_mutex_unlock(&x->lock);
    if (e != ERR_OK) {
        free(i);
    }
    return e;
}

static void complete_now(void *impl, executor_done_cb done, void *arg)
{
    struct executor_thread *x = impl;
    assert(done != NULL);
    struct item *i = new_item(NULL, done, arg);
    if (i == NULL) {
        abort(); /* otherwise the owner would wait for this completion forever */
    }
    mailbox_put(&x->finished, &i->message);
}

static void run_job(const struct executor_thread *x, const struct item *i)
{
    if (x->watched == STALL_NONE) {
        i->work(i->arg);
        return;
    }
    stall_begin(x->watched);
    i->work(i->arg);
    stall_end(x->watched);
}

static void *run_jobs(void *arg)
{
    struct executor_thread *x = arg;
    for (;;) {
        pthread_mutex_lock(&x->lock);
        while (x->jobs.first == NULL && !x->stopping) {
            pthread_cond_wait(&x->wake, &x->lock);
        }
        struct item *i = pop(&x->jobs);
        if (i != NULL) {
            x->waiting--;
        }
        pthread_mutex_unlock(&x->lock);
        if (i == NULL) {
            return NULL; /* stopping, and nothing is left */
        }
        run_job(x, i);
        if (i->done != NULL) {
            mailbox_put(&x->finished, &i->message);
        } else {
            free(i);
        }
    }
}

static void on_closed(void *arg)
{
    struct executor_thread *x = arg;
    pthread_cond_destroy(&x->wake);
    pthread_mutex_destroy(&x->lock);
    free(x);
}

int thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(thread, NULL, run, arg);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}

enum err executor_thread_open(uv_loop_t *loop, unsigned limit, struct executor_thread **out)
{
    assert(limit > 0);
    struct executor_thread *x = calloc(1, sizeof(*x));
    if (x == NULL) {
        return ERR_NOMEM;
    }
    x->executor = (struct executor){ post_job, complete_now, x };
    x->limit = limit;
    list_init(&x->jobs);
    const enum err e = mailbox_open(&x->finished, loop);
    if (e != ERR_OK) {
        free(x);
        return e;
    }
    pthread_mutex_init(&x->lock, NULL);
    pthread_cond_init(&x->wake, NULL);
    if (thread_start(&x->thread, run_jobs, x) != 0) {
        mailbox_close(&x->finished, on_closed, x);
        return ERR_NOMEM;
    }
    (void)pthread_setname_np(x->thread, "executor");
    *out = x;
    return ERR_OK;
}

const struct executor *executor_thread_executor(struct executor_thread *x)
{
    return &x->executor;
}

void executor_thread_watch(struct executor_thread *x, enum stall_source source)
{
    x->watched = source;
}

void executor_thread_close(struct executor_thread *x)
{
    if (x == NULL) {
        return;
    }
    pthread_mutex_lock(&x->lock);
    assert(!x->stopping);
    x->stopping = true;
    pthread_cond_signal(&x->wake);
    pthread_mutex_unlock(&x->lock);
    pthread_join(x->thread, NULL);
    mailbox_empty(&x->finished);
    mailbox_close(&x->finished, on_closed, x);
}

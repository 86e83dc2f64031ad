/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the cluster's loop on its own thread, and passes its core requests and notifications to the
 * callers' loop. */
#include "cluster/consensus_thread.h"

#include <assert.h>
#include <stdlib.h>

#include "base/executor_thread.h"
#include "base/syserr.h"

/* -- messages between the loops -- */

void outside_notify(struct cluster *c, struct message *l)
{
    struct outside *o = c->outside;
    l->next = NULL;
    *o->outbox_end = l;
    o->outbox_end = &l->next;
}

/* Publishes before sending, so that a caller never sees a snapshot older than its answer. */
static void flush_outbox(struct cluster *c)
{
    struct outside *o = c->outside;
    struct message *l = o->outbox;
    known_publish(c, o->publish_full);
    o->publish_full = false;
    o->outbox = NULL;
    o->outbox_end = &o->outbox;
    while (l != NULL) {
        struct message *next = l->next;
        mailbox_put(&o->out, l);
        l = next;
    }
}

/* Runs just before the cluster's loop polls for I/O. */
static void on_prepare(uv_prepare_t *prepare)
{
    flush_outbox(prepare->data);
}

struct sync_call {
    struct message message;
    struct cluster *c;
    void (*work)(void *arg);
    void *arg;
    uv_sem_t done;
};

static void run_sync_call(struct message *l)
{
    struct sync_call *v = (struct sync_call *)(void *)l;
    v->work(v->arg);
    v->c->outside->publish_full = true;
    flush_outbox(v->c);
    uv_sem_post(&v->done);
}

void outside_run(struct cluster *c, void (*work)(void *arg), void *arg)
{
    struct sync_call v = { .message.open = run_sync_call, .c = c, .work = work, .arg = arg };
    if (uv_sem_init(&v.done, 0) != 0) {
        abort(); /* sem_init cannot fail for an initial count of 0 */
    }
    mailbox_put(&c->outside->in, &v.message);
    uv_sem_wait(&v.done);
    uv_sem_destroy(&v.done);
}

/* -- notifications -- */

static void deliver_notification(struct message *l)
{
    struct notification *n = (struct notification *)(void *)l;
    atomic_store(&n->pending, false);
    n->report(n->c);
}

static void notify(struct notification *n)
{
    if (!atomic_exchange(&n->pending, true)) {
        outside_notify(n->c, &n->message);
    }
}

static void report_change(struct cluster *c)
{
    const struct cluster_options *o = &c->outside->caller_options;
    if (o->on_change != NULL) {
        o->on_change(o->arg);
    }
}

static void report_authorized(struct cluster *c)
{
    const struct cluster_options *o = &c->outside->caller_options;
    if (o->on_authorized != NULL) {
        o->on_authorized(o->arg);
    }
}

static void report_applied(struct cluster *c)
{
    const struct cluster_options *o = &c->outside->caller_options;
    if (o->on_applied != NULL) {
        o->on_applied(o->arg, atomic_load(&c->outside->applied));
    }
}

static void on_change(void *arg)
{
    struct cluster *c = arg;
    c->outside->publish_full = true;
    notify(&c->outside->on_change);
}

static void on_authorized(void *arg)
{
    struct cluster *c = arg;
    notify(&c->outside->on_authorized);
}

static void on_applied(void *arg, uint64_t index)
{
    struct cluster *c = arg;
    atomic_store(&c->outside->applied, index);
    notify(&c->outside->on_applied);
}

/* fatal and stay_down end the process, so they call the owner directly from any thread. */
static void fatal(void *arg, const char *reason)
{
    const struct cluster_options *o = &((struct cluster *)arg)->outside->caller_options;
    o->fatal(o->arg, reason);
}

static void stay_down(void *arg, const char *reason)
{
    const struct cluster_options *o = &((struct cluster *)arg)->outside->caller_options;
    o->stay_down(o->arg, reason);
}

/* -- proxy for the core -- */

struct proxied_request {
    struct message message;
    struct cluster *c;
    unsigned command, count;
    uint64_t handle, number;
    struct bytes section[CORE_SECTIONS];
    struct buf data; /* storage that section[] points into */
    enum err error;
    cluster_core_cb cb;
    void *arg;
};

static enum err copy_sections(struct proxied_request *q,
                              const struct bytes *sections,
                              unsigned count)
{
    size_t at = 0;
    buf_clear(&q->data);
    for (unsigned i = 0; i < count; i++) {
        TRY(buf_append(&q->data, sections[i], CORE_SECTIONS * (size_t)LIMIT_RING_LARGE));
    }
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        const size_t size = i < count ? sections[i].size : 0;
        q->section[i] = bytes_of(size > 0 ? q->data.data + at : NULL, size);
        at += size;
    }
    return ERR_OK;
}

static void deliver_answer(struct message *l)
{
    struct proxied_request *q = (struct proxied_request *)(void *)l;
    q->cb(q->arg, q->error, q->number, q->section);
    buf_drop(&q->data);
    free(q);
}

/* Passes the core's answer to the cluster's loop, or delivers it here if that loop has stopped. */
static void on_answer(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct proxied_request *q = arg;
    const enum err copied = copy_sections(q, sections, CORE_SECTIONS);
    if (e == ERR_OK) {
        q->error = copied;
    } else {
        q->error = e;
    }
    q->number = number;
    q->message.open = deliver_answer;
    if (q->c->outside->running) {
        mailbox_put(&q->c->outside->in, &q->message);
    } else {
        deliver_answer(&q->message);
    }
}

static void send_to_core(struct message *l)
{
    static const struct bytes nothing[CORE_SECTIONS];
    struct proxied_request *q = (struct proxied_request *)(void *)l;
    const struct cluster_core *core = q->c->outside->caller_options.core;
    const enum err e =
        core->ask(core->impl, q->command, q->handle, q->number, q->section, q->count, on_answer, q);
    if (e != ERR_OK) {
        on_answer(q, e, 0, nothing);
    }
}

static enum err ask(void *impl,
                    unsigned command,
                    uint64_t handle,
                    uint64_t number,
                    const struct bytes *sections,
                    unsigned count,
                    cluster_core_cb cb,
                    void *arg)
{
    assert(count <= CORE_SECTIONS);
    struct proxied_request *q = calloc(1, sizeof *q);
    if (q == NULL) {
        return ERR_NOMEM;
    }
    *q = (struct proxied_request){ .message.open = send_to_core,
                                   .c = impl,
                                   .command = command,
                                   .count = count,
                                   .handle = handle,
                                   .number = number,
                                   .cb = cb,
                                   .arg = arg };
    const enum err e = copy_sections(q, sections, count);
    if (e != ERR_OK) {
        buf_drop(&q->data);
        free(q);
        return e;
    }
    outside_notify(impl, &q->message);
    return ERR_OK;
}

static bool authorized(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->authorized);
}

/* Reports the core's last sampled health. A slow iteration of the callers' loop does not count
 * against it, but after OUTSIDE_STALL_MS without one the member is evidently not serving. */
static bool healthy(void *impl)
{
    struct cluster *c = impl;
    struct outside *o = c->outside;
    const uint64_t sampled_ms = atomic_load(&o->sampled_ms), now_ms = cluster_now_ms(c);
    return atomic_load(&o->healthy) && now_ms < sampled_ms + OUTSIDE_STALL_MS;
}

static uint64_t policies(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->policies);
}

static uint32_t abilities(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->abilities);
}

static uint32_t audit_classes(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->audit_classes);
}

static uint32_t audit_blocks(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->audit_blocks);
}

static uint32_t service(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->service);
}

static uint32_t restarting(void *impl)
{
    return atomic_load(&((struct cluster *)impl)->outside->restarting);
}

static void sample_core(struct cluster *c)
{
    struct outside *o = c->outside;
    const struct cluster_core *core = o->caller_options.core;
    const bool is_authorized = core->authorized(core->impl);
    atomic_store(&o->service, core->service != NULL ? core->service(core->impl) : 0);
    atomic_store(&o->authorized, is_authorized);
    atomic_store(&o->healthy, core->healthy != NULL ? core->healthy(core->impl) : is_authorized);
    atomic_store(&o->policies, core->policies != NULL ? core->policies(core->impl) : 0);
    atomic_store(&o->abilities, core->abilities != NULL ? core->abilities(core->impl) : UINT32_MAX);
    atomic_store(&o->audit_classes,
                 core->audit_classes != NULL ? core->audit_classes(core->impl) : 0);
    atomic_store(&o->audit_blocks, core->audit_blocks != NULL ? core->audit_blocks(core->impl) : 0);
    atomic_store(&o->restarting, core->restarting != NULL ? core->restarting(core->impl) : 0);
    atomic_store(&o->sampled_ms, cluster_now_ms(c));
}

/* Samples after I/O, so that answers delayed by a long iteration do not make the core look late. */
static void on_check(uv_check_t *check)
{
    sample_core(check->data);
}

static void on_wakeup(uv_timer_t *timer)
{
    (void)timer; /* only wakes the loop, so that on_check runs */
}

/* -- starting and stopping -- */

static void init_notification(struct cluster *c,
                              struct notification *n,
                              void (*report)(struct cluster *c))
{
    *n = (struct notification){ .message.open = deliver_notification, .c = c, .report = report };
}

static void install_proxies(struct cluster *c)
{
    struct outside *o = c->outside;
    o->caller_options = c->o;
    o->core = (struct cluster_core){ ask,       authorized,    c,          policies,     healthy,
                                     abilities, audit_classes, restarting, audit_blocks, service };
    c->o.core = &o->core;
    c->o.fatal = fatal;
    c->o.stay_down = o->caller_options.stay_down != NULL ? stay_down : NULL;
    c->o.on_change = on_change;
    c->o.on_authorized = on_authorized;
    c->o.on_applied = on_applied;
    c->o.arg = c;
    init_notification(c, &o->on_change, report_change);
    init_notification(c, &o->on_authorized, report_authorized);
    init_notification(c, &o->on_applied, report_applied);
    init_notification(c, &o->renew, leasing_renew);
}

enum err outside_open(struct cluster *c)
{
    uv_loop_t *callers = c->o.callers;
    struct outside *o = calloc(1, sizeof *o);
    if (o == NULL) {
        return ERR_NOMEM;
    }
    c->outside = o;
    o->outbox_end = &o->outbox;
    pthread_mutex_init(&o->known.lock, NULL);
    install_proxies(c);
    TRY(mailbox_open(&o->in, c->o.loop));
    TRY(mailbox_open(&o->out, callers));
    int code = uv_prepare_init(c->o.loop, &o->prepare);
    if (code == 0) {
        code = uv_check_init(callers, &o->check);
    }
    if (code == 0) {
        code = uv_timer_init(callers, &o->wakeup);
    }
    if (code != 0) {
        return syserr_code(code, "set up the cluster's event loop");
    }
    o->prepare.data = o->check.data = c;
    (void)uv_prepare_start(&o->prepare, on_prepare);
    (void)uv_check_start(&o->check, on_check);
    (void)uv_timer_start(&o->wakeup, on_wakeup, CLUSTER_TICK_MS, CLUSTER_TICK_MS);
    sample_core(c);
    return ERR_OK;
}

static void *run(void *arg)
{
    struct cluster *c = arg;
    outside_enter(c);
    (void)pthread_setname_np(pthread_self(), "consensus");
    (void)uv_run(c->o.loop, UV_RUN_DEFAULT);
    outside_enter(NULL);
    return NULL;
}

enum err outside_start(struct cluster *c)
{
    struct outside *o = c->outside;
    known_publish(c, true);
    o->running = true;
    if (thread_start(&o->thread, run, c) != 0) {
        o->running = false;
        return ERR_NOMEM;
    }
    return ERR_OK;
}

struct stop_args {
    struct cluster *c;
    void (*stop)(struct cluster *c);
};

static void stop_here(void *arg)
{
    const struct stop_args *args = arg;
    struct cluster *c = args->c;
    cluster_hold(c); /* never released: callers may use it until the process exits */
    args->stop(c);
    uv_close((uv_handle_t *)&c->outside->prepare, NULL);
    mailbox_close(&c->outside->in, NULL, NULL);
    uv_stop(c->o.loop);
}

void outside_stop(struct cluster *c, void (*stop)(struct cluster *c))
{
    struct outside *o = c->outside;
    struct stop_args args = { c, stop };
    outside_run(c, stop_here, &args);
    (void)pthread_join(o->thread, NULL);
    o->running = false;
    mailbox_empty(&o->out);
    uv_close((uv_handle_t *)&o->check, NULL);
    uv_close((uv_handle_t *)&o->wakeup, NULL);
    mailbox_close(&o->out, NULL, NULL);
}

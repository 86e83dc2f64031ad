/* SPDX-License-Identifier: Apache-2.0 */
/* Assigns calls to module processes in batches, and reads what the processes send. */
#include "hsm-sim/core/worker/module_pool.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/module_internal.h"
#include "hsm-sim/core/worker/module_launch.h"

#define VALIDATOR (LIMIT_MODULE_PROCESSES - 1) /* the slot kept for `module load` */
#define DIED "its process ended: it was killed, ran out of memory or broke a rule of the sandbox"

static void move(struct module_calls *from, struct module_calls *to, struct module_call *c)
{
    TAILQ_REMOVE(from, c, link);
    TAILQ_INSERT_TAIL(to, c, link);
}

static void move_all(struct module_calls *from, struct module_calls *to)
{
    TAILQ_CONCAT(to, from, link);
}

static void fail(struct module_pool *pool,
                 struct module_calls *from,
                 struct module_call *c,
                 const char *why)
{
    c->result = (struct module_message){ .kind = MODULE_FAILED, .data = bytes_of_text(why) };
    move(from, &pool->ready, c);
}

/* -- processes -- */

static void stop(struct module_pool *pool, struct module_process *p)
{
    if (p->fd >= 0) {
        (void)close(p->fd);
        module_kill(pool->launcher, (unsigned)(p - pool->process));
        pool->running--;
    }
    p->fd = -1;
    p->loading = false;
    p->began_ms = 0;
}

/* Stops a failed process. A single call fails; several are each retried alone to find the cause. */
static void abandon(struct module_pool *pool, struct module_process *p, const char *why)
{
    struct module_call *c = TAILQ_FIRST(&p->batch);
    if (c != NULL) {
        c->cost_ns += module_now_ns(pool) - p->sent_ns;
        if (TAILQ_NEXT(c, link) == NULL) {
            fail(pool, &p->batch, c, why);
        }
    }
    for (c = TAILQ_FIRST(&p->batch); c != NULL; c = TAILQ_NEXT(c, link)) {
        c->alone = true;
    }
    move_all(&p->batch, &pool->waiting);
    stop(pool, p);
}

static bool send_packet(struct module_pool *pool, struct module_process *p)
{
    p->sent_ns = module_now_ns(pool);
    const ssize_t sent =
        send(p->fd, pool->packet.data, pool->packet.size, MSG_DONTWAIT | MSG_NOSIGNAL);
    module_packet_wipe(&pool->packet);
    return sent > 0;
}

static bool start(struct module_pool *pool,
                  struct module_process *p,
                  const struct module_manifest *m,
                  struct bytes code)
{
    const struct module_message load = { .kind = MODULE_LOAD,
                                         .number = get_u32(m->fuel),
                                         .wide = (uint64_t)get_u32(m->memory_mib) *
                                                 MODULE_PAGES_PER_MIB,
                                         .data = code };
    stop(pool, p);
    p->fd = module_launch(pool->launcher, (unsigned)(p - pool->process));
    if (p->fd < 0) {
        return false;
    }
    pool->running++;
    p->loading = true;
    p->began_ms = clock_mono_ms(pool->worker->clock);
    module_packet_put(&pool->packet, &load);
    if (!send_packet(pool, p)) {
        stop(pool, p);
    }
    return p->fd >= 0;
}

/* Returns false if nothing has arrived. The packet is empty if the process has ended. */
static bool receive_packet(struct module_pool *pool,
                           const struct module_process *p,
                           struct bytes *out)
{
    const ssize_t size = recv(p->fd, pool->packet.data, sizeof pool->packet.data, MSG_DONTWAIT);
    pool->packet.size = size > 0 ? (size_t)size : 0;
    *out = bytes_of(pool->packet.data, pool->packet.size);
    return size >= 0 || (errno != EAGAIN && errno != EINTR);
}

enum err module_pool_validate(struct module_pool *pool,
                              const struct module_file *file,
                              struct buf *why)
{
    struct module_process *p = &pool->process[VALIDATOR];
    struct module_message m;
    struct bytes rest;
    if (!start(pool, p, &file->entry.manifest, file->code)) {
        return ERR_MODULE_PROCESS;
    }
    struct pollfd wait = { p->fd, POLLIN, 0 };
    enum err e = ERR_TIMEOUT;
    if (poll(&wait, 1, LIMIT_MODULE_MS) > 0 && receive_packet(pool, p, &rest)) {
        const bool answered = module_message_next(&rest, &m);
        if (answered && m.kind == MODULE_DONE) {
            e = ERR_OK;
        } else {
            e = module_text_append(why, answered && m.data.size > 0 ? m.data : bytes_of_text(DIED));
        }
    }
    module_packet_wipe(&pool->packet);
    stop(pool, p);
    return e;
}

/* -- sending calls -- */

static bool same_tenant(const struct module_tenant *a, const struct module_tenant *b)
{
    return bytes_equal(bytes_of(a, sizeof *a), bytes_of(b, sizeof *b));
}

/* Picks an idle process for the call's module, or else the least recently used idle slot. Returns
 * NULL if the client already has a process, or if all are busy. */
static struct module_process *choose(struct module_pool *pool, const struct module_call *c)
{
    struct module_process *own = NULL, *oldest = NULL;
    for (struct module_process *p = pool->process; p < pool->process + VALIDATOR; p++) {
        const struct module_call *first = TAILQ_FIRST(&p->batch);
        if (first != NULL && first->client == c->client) {
            return NULL;
        }
        if (first == NULL) {
            if (own == NULL && p->fd >= 0 && same_tenant(&p->tenant, &c->tenant)) {
                own = p;
            }
            if (oldest == NULL || p->began_ms < oldest->began_ms) {
                oldest = p;
            }
        }
    }
    return own != NULL ? own : oldest;
}

static void start_for(struct module_pool *pool, struct module_process *p, struct module_call *c)
{
    BUF_SCOPED code = { 0 };
    const uint64_t began_ns = module_now_ns(pool);
    c->error = module_code_fetch(pool->worker, &c->tenant.manifest, &code);
    if (c->error == ERR_MODULE_RETRY) {
        c->denial = module_code_tag(&c->tenant.manifest);
    } else {
        c->denial = 0;
    }
    if (c->error == ERR_OK) {
        p->tenant = c->tenant;
        if (start(pool, p, &c->tenant.manifest, buf_bytes(&code))) {
            c->error = ERR_OK;
        } else {
            c->error = ERR_MODULE_PROCESS;
        }
    }
    c->cost_ns += module_now_ns(pool) - began_ns;
    move(&pool->waiting, c->error == ERR_OK ? &p->batch : &pool->ready, c);
}

/* Sends `first` and the later calls of its client to the same module. */
static void send_batch(struct module_pool *pool,
                       struct module_process *p,
                       struct module_call *first)
{
    unsigned left = first->alone ? 1 : LIMIT_MODULE_BATCH;
    for (struct module_call *c = first, *next = NULL;
         c != NULL && left > 0 && module_packet_has_space(&pool->packet); c = next) {
        next = TAILQ_NEXT(c, link);
        if (c == first ||
            (!c->alone && c->client == first->client && same_tenant(&c->tenant, &p->tenant))) {
            const struct module_message m = module_call_message(c);
            module_packet_put(&pool->packet, &m);
            move(&pool->waiting, &p->batch, c);
            c->requests = 0;
            left--;
        }
    }
    p->began_ms = clock_mono_ms(pool->worker->clock);
    if (!send_packet(pool, p)) { /* the process died while idle, so no call is to blame */
        move_all(&p->batch, &pool->waiting);
        stop(pool, p);
    }
}

static void dispatch(struct module_pool *pool, uint64_t now_ms)
{
    const struct module_call *skipped = NULL;
    struct module_call *c = NULL;
    while ((c = skipped == NULL ? TAILQ_FIRST(&pool->waiting) : TAILQ_NEXT(skipped, link)) !=
           NULL) {
        struct module_process *p = NULL;
        if (skipped == NULL || skipped->client != c->client) {
            p = choose(pool, c);
        }
        if (now_ms >= c->deadline_ms) {
            c->error = ERR_BUSY;
            move(&pool->waiting, &pool->ready, c);
        } else if (p == NULL) {
            skipped = c;
        } else if (p->fd >= 0 && same_tenant(&p->tenant, &c->tenant)) {
            send_batch(pool, p, c);
        } else {
            start_for(pool, p, c);
        }
    }
}

/* -- reading results -- */

static void keep_result(struct module_call *c, struct bytes encoded)
{
    const enum err e = buf_append(&c->kept, encoded, MODULE_MESSAGE_MAX);
    struct bytes copy = buf_bytes(&c->kept);
    if (e != ERR_OK || !module_message_next(&copy, &c->result)) {
        c->error = ERR_NOMEM;
    }
}

static bool answer_request(struct module_pool *pool,
                           struct module_process *p,
                           struct module_call *c,
                           const struct module_message *m)
{
    if (p->loading || ++c->requests > LIMIT_MODULE_REQUESTS) {
        return false;
    }
    const struct module_message answer = module_call_serve(pool, c, m);
    module_packet_wipe(&pool->packet);
    module_packet_put(&pool->packet, &answer);
    bytes_wipe(pool->output, answer.data.size);
    c->cost_ns += module_now_ns(pool) - p->sent_ns;
    return send_packet(pool, p);
}

/* Handles a packet of results and requests. Returns false if the process must be stopped. */
static bool take_packet(struct module_pool *pool, struct module_process *p, struct bytes rest)
{
    struct module_call *c = NULL;
    do {
        const uint8_t *from = rest.data;
        struct module_message m;
        c = TAILQ_FIRST(&p->batch);
        if (c == NULL || !module_message_next(&rest, &m) || m.kind < MODULE_DONE) {
            return false;
        }
        if (m.kind >= MODULE_SIGN) {
            return rest.size == 0 && answer_request(pool, p, c, &m);
        }
        if (p->loading && m.kind != MODULE_DONE) {
            return false;
        }
        if (!p->loading) {
            keep_result(c, bytes_of(from, (size_t)(rest.data - from)));
            move(&p->batch, &pool->ready, c);
        }
    } while (rest.size > 0);
    c->cost_ns += module_now_ns(pool) - p->sent_ns; /* the entire batch has one client */
    if (p->loading) { /* queue this call first, so that no other evicts its new process */
        move_all(&pool->waiting, &p->batch);
    }
    move_all(&p->batch, &pool->waiting);
    p->loading = false;
    return true;
}

static void poll_process(struct module_pool *pool, struct module_process *p, uint64_t now_ms)
{
    struct bytes packet;
    if (TAILQ_EMPTY(&p->batch)) {
        if (p->fd >= 0 && now_ms >= p->began_ms + LIMIT_MODULE_IDLE_MS) {
            stop(pool, p);
        }
        return;
    }
    if (receive_packet(pool, p, &packet) && !take_packet(pool, p, packet)) {
        abandon(pool, p, DIED);
    } else if (!TAILQ_EMPTY(&p->batch) && now_ms >= p->began_ms + LIMIT_MODULE_MS) {
        abandon(pool, p, "it exceeded the time limit");
    }
    module_packet_wipe(&pool->packet);
}

bool module_pool_step(struct module_pool *pool)
{
    if (pool == NULL || pool->calls + pool->running == 0) {
        return false;
    }
    const uint64_t now_ms = clock_mono_ms(pool->worker->clock);
    for (unsigned i = 0; i < VALIDATOR; i++) {
        poll_process(pool, &pool->process[i], now_ms);
    }
    dispatch(pool, now_ms);
    module_calls_finish(pool);
    return !TAILQ_EMPTY(&pool->ready);
}

bool module_pool_took(struct module_pool *pool, unsigned slot)
{
    if (pool == NULL || pool->taken == NULL) {
        return false;
    }
    pool->taken->slot = slot;
    TAILQ_INSERT_TAIL(&pool->waiting, pool->taken, link);
    pool->taken = NULL;
    return true;
}

bool module_pool_has_calls(const struct module_pool *pool)
{
    return pool != NULL && pool->calls > 0;
}

unsigned module_pool_fds(const struct module_pool *pool, struct pollfd out[LIMIT_MODULE_PROCESSES])
{
    unsigned count = 0;
    for (unsigned i = 0; module_pool_has_calls(pool) && i < VALIDATOR; i++) {
        if (!TAILQ_EMPTY(&pool->process[i].batch)) {
            out[count++] = (struct pollfd){ pool->process[i].fd, POLLIN, 0 };
        }
    }
    return count;
}

enum err module_pool_open(struct worker *w,
                          int launcher,
                          struct module_replies replies,
                          struct module_pool **out)
{
    struct module_pool *pool = calloc(1, sizeof *pool);
    if (pool == NULL) {
        return ERR_NOMEM;
    }
    pool->worker = w;
    pool->launcher = launcher;
    pool->replies = replies;
    TAILQ_INIT(&pool->waiting);
    TAILQ_INIT(&pool->ready);
    for (unsigned i = 0; i < LIMIT_MODULE_PROCESSES; i++) {
        pool->process[i].fd = -1;
        TAILQ_INIT(&pool->process[i].batch);
    }
    *out = w->modules = pool;
    return ERR_OK;
}

void module_pool_close(struct module_pool *pool)
{
    if (pool == NULL) {
        return;
    }
    for (unsigned i = 0; i < LIMIT_MODULE_PROCESSES; i++) {
        abandon(pool, &pool->process[i], DIED);
    }
    TAILQ_CONCAT(&pool->ready, &pool->waiting, link);
    for (struct module_call *c = TAILQ_FIRST(&pool->ready), *next = NULL; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        module_call_free(pool, c);
    }
    pool->worker->modules = NULL;
    free(pool);
}

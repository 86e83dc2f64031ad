/* SPDX-License-Identifier: Apache-2.0 */
/* The main loop of a worker process. The daemon may change the ring at any moment, so each request
 * is copied completely into private memory before it is examined, and each reply is built in
 * private memory and then copied in.
 *
 * A worker withholds a recorded signature until the key manager has synced its record. Meanwhile
 * it serves other calls, and collects up to 128 records for the next sync, which all workers
 * share. If it has more, or a module signs, it waits for the disk. */
#include "hsm-sim/core/worker/loop.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/codec.h"
#include "base/crypt/crypt.h"
#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/core/audit/uses.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/module_pool.h"
#include "hsm-sim/core/worker/gather.h"
#include "hsm-sim/core/worker/linger.h"
#include "hsm-sim/core/worker/pending.h"
#include "hsm-sim/core/worker/worker.h"
#include "hsm-sim/core/worker/generator.h"
#include "proto/inputs.h"

#define ASK_MS LIMIT_REQUEST_MS
#define RELAY_MS LIMIT_ADMIN_MS
#define OWN_FDS 3u /* polled when idle: ring, key manager and generator */
#define CPU_READ_NS 500000u
#define HEAD CORE_FRAME_HEAD

/* A request that is parked until the generator thread has finished its RSA key. */
struct parked {
    unsigned slot;
    size_t size;           /* 0 if no request is parked */
    struct secret request; /* the encoded request; LIMIT_RING_LARGE bytes */
    struct stc_exchange exchange;
};

struct worker_loop {
    const struct clock *clock;
    struct ring *ring;
    int keymgr; /* socket to the key manager; owned */
    struct worker *worker;
    struct worker_generator *generator;
    struct parked parked;
    struct multibuf *multibuf;   /* NULL if batching is unavailable */
    uint64_t unbatched_until_ns; /* no batching until then, after a worker's crash */
    struct gather *gather;
    struct module_pool *modules;
    uint64_t modules_due_ns; /* when modules next run while the ring is busy */
    struct lingering linger;
    uint64_t sequence;
    struct pending_table pending;
    /* One report of signatures is at the key manager while the next one fills. */
    struct audit_signings signings;
    uint64_t filling, syncing;    /* their sequence numbers, or 0 */
    uint64_t began_ns;            /* start of the current request's time (see lap) */
    uint32_t share_ns;            /* each request's share of its batch's computation */
    uint64_t deferred_ns;         /* start time of the oldest reply whose wakeup is deferred */
    uint64_t cpu_ns, cpu_read_ns; /* CPU time so far, and when it was read */
    bool keymgr_gone;
    atomic_bool stop;
    struct secret reply, frame; /* buffers for ring replies and key manager frames */
};

/* -- replies into the ring -- */

static void reply_error(struct worker_loop *l, unsigned slot, enum err e)
{
    uint8_t bytes[CORE_REPLY_HEAD];
    struct core_reply reply = { .error = e };
    enum err ignored;
    core_reply_encode(&reply, bytes);
    ignored = ring_reply(l->ring, slot, bytes_of(bytes, sizeof bytes));
    assert(ignored != ERR_TOO_LARGE);
}

static void reply_bytes(struct worker_loop *l, unsigned slot, struct bytes encoded)
{
    if (ring_reply(l->ring, slot, encoded) == ERR_TOO_LARGE) {
        reply_error(l, slot, ERR_TOO_LARGE);
    }
}

static void reply_sealed(struct worker_loop *l,
                         unsigned slot,
                         const struct stc_exchange *x,
                         const struct core_reply *reply)
{
    struct bytes encoded = { 0 };
    const enum err e = worker_stc_seal(l->worker, x, reply, &encoded);
    if (e == ERR_OK) {
        reply_bytes(l, slot, encoded);
    } else {
        reply_error(l, slot, e);
    }
}

/* -- the key manager -- */

static enum err send_frame(struct worker_loop *l,
                           uint64_t sequence,
                           uint32_t flags,
                           const struct core_request *request)
{
    size_t size = HEAD + core_request_size(request);
    uint8_t *at = l->frame.data;
    ssize_t n;
    enum err e = ERR_OK;
    if (size > LIMIT_KEYMGR_FRAME) {
        return ERR_TOO_LARGE;
    }
    struct byte_writer w = writer_of(at, HEAD);
    write_u64(&w, sequence);
    write_u32(&w, flags);
    core_request_encode(request, at + HEAD);
    n = send(l->keymgr, at, size, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n < 0) {
        bool full = errno == EAGAIN || errno == ENOBUFS || errno == EINTR;
        l->keymgr_gone = l->keymgr_gone || !full;
        if (full) {
            e = ERR_BUSY;
        } else {
            e = ERR_UNREACHABLE;
        }
    }
    bytes_wipe(at, size);
    return e;
}

/* Receives the key manager's next frame into l->frame. ERR_NOTFOUND if none is waiting. */
static enum err receive_frame(struct worker_loop *l, uint64_t *sequence, struct bytes *body)
{
    ssize_t n = recv(l->keymgr, l->frame.data, l->frame.size, MSG_DONTWAIT);
    if (n < 0) {
        bool later = errno == EAGAIN || errno == EINTR;
        l->keymgr_gone = l->keymgr_gone || !later;
        if (later) {
            return ERR_NOTFOUND;
        }
        return ERR_UNREACHABLE;
    }
    if (n == 0) {
        l->keymgr_gone = true;
        return ERR_UNREACHABLE;
    }
    if ((size_t)n < HEAD + CORE_REPLY_HEAD) {
        return ERR_PROTOCOL;
    }
    *sequence = get_u64(l->frame.data);
    *body = bytes_of(l->frame.data + HEAD, (size_t)n - HEAD);
    return ERR_OK;
}

/* Answers a pending request, given the key manager's reply. */
static void complete(struct worker_loop *l, struct pending *p, struct bytes body)
{
    struct core_reply reply;
    enum err e = core_reply_decode(body, &reply);
    if (e == ERR_OK && reply.error == ERR_OK && p->withheld.size > 0) {
        body = buf_bytes(&p->withheld);
        e = core_reply_decode(body, &reply);
        ring_report_cost(l->ring, p->cost_ns);
    }
    if (e != ERR_OK) {
        reply_error(l, p->slot, ERR_PROTOCOL);
    } else if (p->exchange.head.sequence != 0) {
        reply_sealed(l, p->slot, &p->exchange, &reply);
    } else {
        reply_bytes(l, p->slot, body);
    }
    pending_end(&l->pending, p);
}

/* Completes the requests that wait for this reply, if there are any. */
static void deliver(struct worker_loop *l, uint64_t sequence, struct bytes body)
{
    struct pending *p;
    ring_defer(l->ring);
    while ((p = pending_find(&l->pending, sequence)) != NULL) {
        complete(l, p, body);
    }
    ring_kick(l->ring);
}

/* Reads the key manager's replies, up to the one for `wanted` (0: all). */
static enum err drain_keymgr(struct worker_loop *l, uint64_t wanted, struct bytes *answer)
{
    for (;;) {
        uint64_t sequence = 0;
        struct bytes body;
        enum err e = receive_frame(l, &sequence, &body);
        if (e == ERR_PROTOCOL) {
            continue;
        }
        TRY(e);
        if (wanted != 0 && sequence == wanted) {
            *answer = body;
            return ERR_OK;
        }
        deliver(l, sequence, body);
        bytes_wipe(l->frame.data, HEAD + body.size);
    }
}

static uint64_t next_sequence(struct worker_loop *l)
{
    l->sequence++;
    l->sequence += l->sequence == 0;
    return l->sequence;
}

static enum err wait_keymgr(struct worker_loop *l, uint64_t deadline_ms)
{
    struct pollfd p = { .fd = l->keymgr, .events = POLLIN };
    uint64_t now = clock_mono_ms(l->clock);
    if (now >= deadline_ms) {
        return ERR_TIMEOUT;
    }
    (void)poll(&p, 1, (int)(deadline_ms - now));
    return ERR_OK;
}

/* Implements keymgr_link.ask. While it waits, it delivers the replies to relayed operations. */
static enum err loop_ask(void *impl,
                         const struct core_request *request,
                         bool internal,
                         uint8_t *scratch,
                         size_t scratch_size,
                         struct core_reply *reply)
{
    struct worker_loop *l = impl;
    uint64_t sequence = next_sequence(l);
    uint64_t deadline_ms = clock_mono_ms(l->clock) + ASK_MS;
    struct bytes body = { 0 };
    ring_kick(l->ring); /* announce deferred replies before blocking */
    enum err e = send_frame(l, sequence, internal ? CORE_FRAME_INTERNAL : 0, request);
    while (e == ERR_OK) {
        e = drain_keymgr(l, sequence, &body);
        if (e != ERR_NOTFOUND) {
            break;
        }
        e = wait_keymgr(l, deadline_ms);
    }
    TRY(e);
    if (body.size > scratch_size) {
        bytes_wipe(l->frame.data, HEAD + body.size);
        return ERR_TOO_LARGE;
    }
    memcpy(scratch, body.data, body.size);
    bytes_wipe(l->frame.data, HEAD + body.size);
    return core_reply_decode(bytes_of(scratch, body.size), reply);
}

/* Sets a request aside until the key manager answers `sequence`. If the table is full, refuses the
 * request and returns NULL. */
static struct pending *pending_begin(struct worker_loop *l,
                                     unsigned slot,
                                     const struct core_request *request,
                                     uint64_t sequence)
{
    struct pending *entry = pending_add(&l->pending, request);
    if (entry == NULL) {
        reply_error(l, slot, ERR_BUSY);
        return NULL;
    }
    entry->slot = slot;
    entry->sequence = sequence;
    entry->deadline_ms = clock_mono_ms(l->clock) + RELAY_MS;
    ring_mark(l->ring, slot, RING_SET_ASIDE);
    return entry;
}

static void pending_fail(struct worker_loop *l, struct pending *p, enum err e)
{
    reply_error(l, p->slot, e);
    pending_end(&l->pending, p);
}

static void relay(struct worker_loop *l, unsigned slot, const struct core_request *request)
{
    struct pending *p = pending_begin(l, slot, request, next_sequence(l));
    if (p == NULL) {
        return;
    }
    const enum err e =
        send_frame(l, p->sequence, request->exchange != NULL ? CORE_FRAME_INTERNAL : 0, request);
    if (e != ERR_OK) {
        pending_fail(l, p, e);
    }
}

/* Keeps a reply until the report that is now filling is on disk. */
static void withhold(struct worker_loop *l,
                     unsigned slot,
                     const struct core_request *request,
                     struct bytes reply,
                     uint32_t cost_ns)
{
    if (l->filling == 0) {
        l->filling = next_sequence(l);
    }
    struct pending *p = pending_begin(l, slot, request, l->filling);
    if (p == NULL) {
        return;
    }
    p->cost_ns = cost_ns;
    const enum err e = buf_append(&p->withheld, reply, LIMIT_RING_LARGE);
    if (e != ERR_OK) {
        pending_fail(l, p, e);
    }
}

/* Does not wait for the reply, so that a sync delays no other key. */
static void report_signatures(struct worker_loop *l)
{
    if (l->filling == 0 || pending_find(&l->pending, l->syncing) != NULL) {
        return;
    }
    const struct core_request q = worker_signings_report(&l->signings);
    const enum err e = send_frame(l, l->filling, CORE_FRAME_INTERNAL, &q);
    struct pending *p;
    while (e != ERR_OK && (p = pending_find(&l->pending, l->filling)) != NULL) {
        pending_fail(l, p, e);
    }
    l->syncing = l->filling;
    l->signings.count = 0;
    l->filling = 0;
}

static void expire_pending(struct worker_loop *l)
{
    uint64_t now = clock_mono_ms(l->clock);
    for (unsigned i = 0; i < PENDING && l->pending.count > 0; i++) {
        if (l->pending.entry[i].used && l->pending.entry[i].deadline_ms <= now) {
            pending_fail(l, &l->pending.entry[i], ERR_TIMEOUT);
        }
    }
}

/* -- the ring ---------------------------------------------------------------------------- */

/* Returns the time spent since the last call, and restarts the timer. Time lost to other processes
 * must not count, or calls would seem too expensive to batch. CPU time is slow to read, so it only
 * caps the elapsed time. */
static uint32_t lap(struct worker_loop *l)
{
    const uint64_t now = l->clock->mono_ns(l->clock->impl);
    uint64_t took = now - l->began_ns;
    l->began_ns = now;
    if (now - l->cpu_read_ns >= CPU_READ_NS) {
        const uint64_t cpu = clock_thread_cpu_ns();
        if (cpu - l->cpu_ns < took) {
            took = cpu - l->cpu_ns;
        }
        l->cpu_ns = cpu;
        l->cpu_read_ns = now;
    }
    if (took > UINT32_MAX) {
        return UINT32_MAX;
    }
    return (uint32_t)took;
}

/* Whether the request is quick enough for its reply to share a wakeup with later ones. A wakeup
 * costs both sides about a tenth of a signature. */
static bool is_short(const struct core_request *request)
{
    if (inputs_count(request) >= LIMIT_RING_DEFERRED) {
        return false;
    }
    return request->command == CORE_SIGN || request->command == CORE_VERIFY ||
           request->command == CORE_ENCRYPT || request->command == CORE_DECRYPT ||
           request->command == CORE_DERIVE || request->command == CORE_MODULE_CALL;
}

static void defer(struct worker_loop *l)
{
    if (ring_deferred(l->ring) == 0) {
        l->deferred_ns = l->began_ns;
    }
    ring_defer(l->ring);
}

static void kick_if_due(struct worker_loop *l)
{
    const unsigned deferred = ring_deferred(l->ring);
    uint64_t max_us = LIMIT_RING_DEFER_US;
    if (deferred < LIMIT_RING_DEFERRED) {
        max_us = UINT64_C(1000) * LIMIT_RING_DEFER_MS;
    }
    if (deferred > 0 && l->began_ns - l->deferred_ns >= 1000 * max_us) {
        ring_kick(l->ring);
    }
}

/* Parks a request until its key has been generated or validated. */
static void park(struct worker_loop *l, unsigned slot, const struct core_request *request)
{
    assert(l->parked.size == 0 && core_request_size(request) <= l->parked.request.size);
    core_request_encode(request, l->parked.request.data);
    if (request->exchange != NULL) {
        l->parked.exchange = *request->exchange;
    }
    l->parked.slot = slot;
    l->parked.size = core_request_size(request);
    ring_mark(l->ring, slot, RING_SET_ASIDE);
}

/* Runs one request and replies, unless it must wait for the generator, a batch, a module or the
 * audit log. */
static void work(struct worker_loop *l, unsigned slot, const struct core_request *request)
{
    struct core_reply reply;
    uint8_t *at = l->reply.data;
    size_t size;
    const unsigned collected = l->signings.count;
    ring_mark(l->ring, slot, RING_EXECUTING);
    worker_collect_signatures(l->worker, request->command == CORE_SIGN ? &l->signings : NULL);
    worker_answer(l->worker, request, at + CORE_REPLY_HEAD, l->reply.size - CORE_REPLY_HEAD,
                  &reply);
    worker_collect_signatures(l->worker, NULL);
    if (worker_generator_began(l->generator)) {
        park(l, slot, request);
        return;
    }
    if (worker_multibuf_waits(l->worker) || module_pool_took(l->modules, slot)) {
        ring_mark(l->ring, slot, RING_SET_ASIDE);
        return;
    }
    size = core_reply_size(&reply);
    /* The sections are already in order after the header, so only the header is written. */
    core_reply_encode_head(&reply, at);
    const uint32_t cost_ns = lap(l) + l->share_ns;
    if (l->signings.count > collected) {
        withhold(l, slot, request, bytes_of(at, size), cost_ns);
    } else if (request->exchange != NULL) {
        ring_report_cost(l->ring, cost_ns);
        reply_sealed(l, slot, request->exchange, &reply);
    } else {
        ring_report_cost(l->ring, cost_ns);
        reply_bytes(l, slot, bytes_of(at, size));
    }
    bytes_wipe(at, size);
}

/* Reruns the parked request once its key is ready, with all checks: the login may have ended. */
static void resume_parked(struct worker_loop *l)
{
    struct core_request request;
    if (l->parked.size == 0 || !worker_generator_done(l->generator)) {
        return;
    }
    const struct bytes frame = bytes_of(l->parked.request.data, l->parked.size);
    const enum err e = core_request_decode(frame, &request);
    assert(e == ERR_OK); /* this worker encoded it */
    l->parked.size = 0;
    worker_generator_claim(l->generator);
    if (l->parked.exchange.head.sequence != 0) {
        request.exchange = &l->parked.exchange;
    } else {
        request.exchange = NULL;
    }
    work(l, l->parked.slot, &request);
    bytes_wipe(&l->parked.exchange, sizeof l->parked.exchange);
    bytes_wipe(l->parked.request.data, frame.size);
    worker_generator_forget(l->generator);
}

/* Runs or relays a request. False means a protocol error by the daemon, which ends the worker. */
static bool handle(struct worker_loop *l, const struct held *h)
{
    const struct core_request *request = &h->request;
    const struct core_command_row *row;
    if (h->decoded == ERR_PROTOCOL) {
        return false;
    }
    if (h->decoded != ERR_OK) {
        reply_error(l, h->slot, h->decoded);
        return true;
    }
    row = core_command_find(request->command);
    if (row->runs == CORE_RUNS_INTERNAL) {
        return false;
    }
    if (row->runs == CORE_RUNS_KEYMGR) {
        relay(l, h->slot, request);
    } else if (is_short(request)) {
        defer(l);
        work(l, h->slot, request);
        kick_if_due(l);
    } else {
        ring_kick(l->ring);
        work(l, h->slot, request);
    }
    return true;
}

/* Computes the batch, and divides its cost equally among its requests. */
static void compute_batch(struct worker_loop *l, unsigned count)
{
    if (count > 0) {
        worker_multibuf_compute(l->worker);
        l->share_ns = lap(l) / count;
    }
}

/* Runs each request up to its arithmetic, computes the batch, and reruns each with its result. */
static void handle_batch(struct worker_loop *l,
                         struct held *const held[MULTIBUF_WIDTH],
                         unsigned count)
{
    bool waits[MULTIBUF_WIDTH];
    unsigned waiting = 0;
    defer(l);
    for (unsigned i = 0; i < count; i++) {
        worker_multibuf_begin(l->worker, i, &held[i]->request);
        work(l, held[i]->slot, &held[i]->request);
        waits[i] = worker_multibuf_waits(l->worker);
        if (waits[i]) {
            waiting++;
        }
    }
    compute_batch(l, waiting);
    for (unsigned i = 0; i < count; i++) {
        worker_multibuf_resume(l->worker, i);
        if (waits[i]) {
            work(l, held[i]->slot, &held[i]->request);
        }
        worker_multibuf_end(l->worker);
    }
    l->share_ns = 0;
    kick_if_due(l);
}

/* Delivers any replies to relayed operations, without waiting. */
static enum err poll_keymgr(struct worker_loop *l)
{
    struct bytes ignored;
    enum err e = ERR_OK;
    if (l->pending.count > 0) {
        e = drain_keymgr(l, 0, &ignored);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static void reply_of_module(void *arg,
                            unsigned slot,
                            const struct core_request *request,
                            const struct core_reply *reply,
                            uint32_t cost_ns)
{
    struct worker_loop *l = arg;
    defer(l);
    ring_report_cost(l->ring, cost_ns);
    if (request->exchange != NULL) {
        reply_sealed(l, slot, request->exchange, reply);
        return;
    }
    const size_t size = core_reply_size(reply);
    core_reply_encode(reply, l->reply.data);
    reply_bytes(l, slot, bytes_of(l->reply.data, size));
    bytes_wipe(l->reply.data, size);
}

enum err worker_loop_use_modules(struct worker_loop *l, int launcher)
{
    return module_pool_open(l->worker, launcher, (struct module_replies){ reply_of_module, l },
                            &l->modules);
}

/* Runs modules for one round, using at most half of a busy worker's time. True if work remains. */
static bool serve_modules(struct worker_loop *l)
{
    const uint64_t min_ns = UINT64_C(1000) * LIMIT_MODULE_PAUSE_US;
    const bool more = module_pool_step(l->modules);
    const uint64_t took_ns = lap(l);
    l->modules_due_ns = l->began_ns + (took_ns > min_ns ? took_ns : min_ns);
    kick_if_due(l);
    return more;
}

static enum err take_all(struct worker_loop *l)
{
    while (!atomic_load(&l->stop)) {
        struct held *held[MULTIBUF_WIDTH];
        bool good = true;
        const bool unbatched = l->multibuf == NULL || l->began_ns < l->unbatched_until_ns;
        worker_use_multibuf(l->worker, unbatched ? NULL : l->multibuf);
        gather_ahead(l->gather, unbatched ? 1 : GATHER_MAX);
        TRY(gather_fill(l->gather, l->ring));
        const unsigned count = gather_next(l->gather, held);
        linger_note_login(&l->linger, held[0]->request.handle);
        linger_count(&l->linger, count * inputs_count(&held[0]->request), l->began_ns);
        if (count > 1) {
            handle_batch(l, held, count);
        } else {
            good = handle(l, held[0]);
        }
        gather_done(held, count);
        if (!good) {
            return ERR_PROTOCOL;
        }
        TRY(poll_keymgr(l));
        report_signatures(l);
        if (!module_pool_has_calls(l->modules)) {
            l->modules_due_ns = 0;
        } else if (l->modules_due_ns == 0) { /* let the first batch fill */
            l->modules_due_ns = l->began_ns + UINT64_C(1000) * LIMIT_MODULE_PAUSE_US;
        } else if (l->began_ns >= l->modules_due_ns) {
            (void)serve_modules(l);
        }
        resume_parked(l);
        worker_tick(l->worker, l->began_ns);
    }
    return ERR_NOTFOUND;
}

/* Serves requests and modules until idle, then sends any deferred wakeup. */
static enum err drain_ring(struct worker_loop *l)
{
    enum err e = take_all(l);
    while (e == ERR_NOTFOUND && serve_modules(l)) {
        e = poll_keymgr(l);
        report_signatures(l);
        if (e == ERR_OK) {
            e = take_all(l);
        }
    }
    report_signatures(l);
    l->modules_due_ns = 0;
    ring_kick(l->ring);
    return e;
}

/* Spins briefly on the ring, unless a key manager or module reply is due, which it would miss. */
static void stay_awake(struct worker_loop *l)
{
    bool stays = linger_begin(&l->linger, l->clock->mono_ns(l->clock->impl)) &&
                 l->pending.count == 0 && !module_pool_has_calls(l->modules);
    ring_report_contention(l->ring, linger_is_contended(&l->linger, l->began_ns));
    while (stays && !ring_has_batch(l->ring)) {
        (void)sched_yield();
        stays = linger_on(&l->linger, l->clock->mono_ns(l->clock->impl));
    }
}

/* Sleeps until there is work or a timeout. True if the key manager may have sent something. */
static bool wait_for_work(struct worker_loop *l)
{
    struct pollfd p[OWN_FDS + LIMIT_MODULE_PROCESSES] = {
        { .fd = ring_wake_fd(l->ring), .events = POLLIN },
        { .fd = l->keymgr, .events = POLLIN },
        { .fd = worker_generator_fd(l->generator), .events = POLLIN }
    };
    int n;
    if (!ring_sleep_begin(l->ring)) {
        return false;
    }
    n = poll(p, OWN_FDS + module_pool_fds(l->modules, p + OWN_FDS), (int)LIMIT_RING_WAIT_MS);
    ring_sleep_end(l->ring, n == 0);
    return n < 0 || p[1].revents != 0;
}

bool worker_loop_use_multibuf(struct worker_loop *l, int library)
{
    if (multibuf_open(library, &l->multibuf) != ERR_OK) {
        return false;
    }
    (void)multibuf_selftest(l->multibuf, MULTIBUF_KINDS);
    return true;
}

int worker_loop_run(struct worker_loop *l)
{
    ring_worker_start(l->ring);
    ring_report_multibuf(l->ring, l->multibuf != NULL ? MULTIBUF_WIDTH : 1);
    (void)lap(l);
    if (ring_follows_crash(l->ring)) {
        l->unbatched_until_ns = l->began_ns + UINT64_C(1000000) * LIMIT_QUARANTINE_MS;
    }
    while (!atomic_load(&l->stop)) {
        struct bytes ignored;
        if (drain_ring(l) != ERR_NOTFOUND) {
            return HSM_RESTART;
        }
        stay_awake(l);
        const bool keymgr_readable = wait_for_work(l);
        if ((keymgr_readable && drain_keymgr(l, 0, &ignored) != ERR_NOTFOUND) || l->keymgr_gone) {
            return HSM_RESTART;
        }
        (void)lap(l); /* idle time is not charged to a request */
        resume_parked(l);
        worker_tick(l->worker, l->began_ns);
        expire_pending(l);
    }
    return HSM_STOP;
}

void worker_loop_stop(struct worker_loop *l)
{
    atomic_store(&l->stop, true);
}

/* -- opening and closing -- */

static enum err open_parts(struct worker_loop *l, const struct clock *clock, const int ring_fds[3])
{
    const struct keymgr_link link = { .ask = loop_ask, .impl = l };
    TRY(ring_attach(ring_fds, true, &l->ring));
    TRY(gather_open(&l->gather));
    TRY(secret_alloc(&l->reply, LIMIT_RING_LARGE));
    TRY(secret_alloc(&l->frame, LIMIT_KEYMGR_FRAME));
    TRY(secret_alloc(&l->parked.request, LIMIT_RING_LARGE));
    TRY(crypt_init());
    TRY(crypt_random(&l->sequence, sizeof l->sequence));
    TRY(worker_generator_open(clock, &l->generator));
    TRY(worker_open(clock, &link, &l->worker));
    worker_use_generator(l->worker, l->generator);
    gather_use_worker(l->gather, l->worker);
    return ERR_OK;
}

enum err worker_loop_open(const struct clock *clock,
                          const int ring_fds[3],
                          int keymgr_fd,
                          struct worker_loop **out)
{
    struct worker_loop *l = calloc(1, sizeof *l);
    enum err e;
    if (l == NULL) {
        for (unsigned i = 0; i < 3; i++) {
            close(ring_fds[i]);
        }
        close(keymgr_fd);
        return ERR_NOMEM;
    }
    l->clock = clock;
    l->keymgr = keymgr_fd;
    e = open_parts(l, clock, ring_fds);
    if (e != ERR_OK) {
        worker_loop_close(l);
        return e;
    }
    *out = l;
    return ERR_OK;
}

void worker_loop_close(struct worker_loop *l)
{
    if (l == NULL) {
        return;
    }
    pending_end_all(&l->pending);
    module_pool_close(l->modules);
    worker_generator_close(l->generator);
    worker_close(l->worker);
    multibuf_close(l->multibuf);
    gather_close(l->gather);
    ring_detach(l->ring);
    close(l->keymgr);
    secret_drop(&l->reply);
    secret_drop(&l->frame);
    secret_drop(&l->parked.request);
    free(l);
}

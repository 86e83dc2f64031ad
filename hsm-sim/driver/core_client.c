/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's client of the core, over ring buffers. Everything runs on the thread of one libuv
 * loop. struct core_rings owns the rings and every unanswered call. The core's executables never
 * link this file, because it uses libuv.
 *
 * A call is either in the fair queue (base/fair_queue.h) or in one worker's queue. Worker queues
 * are kept short, so that fair scheduling decides who is served. A call that times out in a
 * worker's queue loses its callback, but keeps its slot until the worker is done with it. */
#include "hsm-sim/driver/core_client.h"

#include <assert.h>
#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "base/clock.h"
#include "base/syserr.h"
#include "hsm-sim/driver/core_deaths.h"
#include "hsm-sim/driver/core_rings.h"
#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/limits.h"
#include "proto/inputs.h"
#include "proto/slow.h"

#define HEAVY_NS (UINT32_C(1000000) * LIMIT_CORE_HEAVY_MS)
#define MIDDLE_NS (UINT32_C(1000) * LIMIT_CORE_MIDDLE_US)
#define BACKGROUND_NS 1000u /* nominal cost that spreads background calls over the workers */

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static uint64_t now_ns(void)
{
    const struct clock *clock = clock_system();
    return clock->mono_ns(clock->impl);
}

/* -- calls -------------------------------------------------------------------------- */

static struct bytes request_of(const struct call *c)
{
    return bytes_of(c->request, c->size);
}

static void call_finish(struct call *c, enum err e, const struct core_reply *reply)
{
    core_reply_cb cb = c->cb;
    void *arg = c->arg;
    bytes_wipe(c->request, c->size);
    free(c);
    if (cb != NULL) {
        cb(arg, e, reply);
    }
}

/* Picks a call's queue. Slow key generation runs in the background; other calls are classified by
 * cost and size, so that long ones can be kept from occupying every worker. */
static enum fair_queue_kind kind_of(const struct core_request *request, const struct call *c)
{
    if (slow_request(request)) {
        return FAIR_QUEUE_SLOW;
    }
    if (c->queued.cost_ns >= HEAVY_NS) {
        return FAIR_QUEUE_HEAVY;
    }
    if (c->is_large) {
        return FAIR_QUEUE_LARGE;
    }
    if (c->queued.cost_ns >= MIDDLE_NS) {
        return FAIR_QUEUE_MIDDLE;
    }
    return FAIR_QUEUE_SMALL;
}

static bool may_share_batch(const struct core_request *r)
{
    if (inputs_are_in(r)) {
        return false;
    }
    return r->command == CORE_SIGN || r->command == CORE_VERIFY || r->command == CORE_DERIVE ||
           r->command == CORE_GENERATE_PAIR || r->command == CORE_GENERATE_KEY ||
           r->command == CORE_DECRYPT;
}

static enum err call_make(struct core_rings *r,
                          const struct core_request *request,
                          struct call **out)
{
    const struct core_command_row *row = NULL;
    size_t size = core_request_size(request);
    struct call *c;
    TRY(core_request_check(request, &row));
    c = malloc(sizeof *c + size);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    *c = (struct call){ .size = size,
                        .share = request->share,
                        .own = request->share == FAIR_QUEUE_OWN };
    c->repeats = core_deaths_may_repeat(request);
    c->reply_size = core_costs_reply_size(row, request);
    c->is_large = c->size > LIMIT_RING_SMALL || c->reply_size > LIMIT_RING_SMALL;
    c->in_worker = row->runs == CORE_RUNS_WORKER;
    c->class = core_costs_class(request);
    if (c->in_worker) {
        c->queued.cost_ns = core_costs_expect(&r->costs, c->class);
    } else {
        c->queued.cost_ns = CORE_COSTS_RELAY_NS;
    }
    if (request->command == CORE_GENERATE_PAIR && request->mechanism == CKM_RSA_PKCS_KEY_PAIR_GEN) {
        c->queued.cost_ns = HEAVY_NS; /* RSA key generation time is unpredictable */
    }
    c->queued.kind = kind_of(request, c);
    if (c->queued.kind == FAIR_QUEUE_SLOW) {
        c->queued.cost_ns = BACKGROUND_NS;
    }
    if (request->command ==
        CORE_MODULE_CALL) { /* modules run in their own processes and do not block the worker */
        c->queued.kind = c->is_large ? FAIR_QUEUE_MODULE_LARGE : FAIR_QUEUE_MODULE;
        c->queued.cost_ns = BACKGROUND_NS;
    }
    c->batchable = may_share_batch(request);
    c->inputs = inputs_count(request);
    core_request_encode(request, c->request);
    *out = c;
    return ERR_OK;
}

/* -- worker queues -- */

static void channel_collect(struct channel *l);

static void on_kick(uv_idle_t *kick)
{
    struct core_rings *r = kick->data;
    struct channel *polled = core_channel_to_poll(r);
    for (unsigned i = 0; i < r->channels; i++) {
        ring_kick(r->channel[i].ring);
    }
    (void)uv_idle_stop(kick);
    if (polled != NULL) {
        core_poll(&r->poll, polled->ring);
        channel_collect(polled);
    }
}

/* A combined request is judged like each of its calls, whatever slot it needs. */
static bool is_short(const struct call *c)
{
    if (c->inputs > 1) {
        return c->queued.kind < FAIR_QUEUE_HEAVY && c->queued.cost_ns / c->inputs < MIDDLE_NS;
    }
    return c->queued.kind == FAIR_QUEUE_SMALL;
}

/* Puts a call into a worker's ring. The wakeup is deferred to the end of the loop iteration,
 * because the worker would otherwise fall asleep again between calls. */
static enum err channel_submit(struct channel *l, struct call *c)
{
    unsigned slot = 0;
    ring_defer(l->ring);
    TRY(ring_submit_sized(l->ring, request_of(c), c->reply_size, &slot));
    (void)uv_idle_start(&l->owner->kick, on_kick);
    assert(slot < SLOTS && l->call[slot] == NULL);
    l->call[slot] = c;
    c->order = ++l->owner->order;
    l->in_flight++;
    l->inputs += c->inputs;
    if (c->queued.kind >= FAIR_QUEUE_MODULE) {
        l->modules++;
    }
    if (c->is_large) {
        l->large++;
    }
    l->load_ns += c->queued.cost_ns;
    if (c->batchable) {
        l->alike[c->class]++;
    }
    l->owner->working[c->queued.kind]++;
    c->interactive = fair_queue_shared(l->owner->fair_queue) && is_short(c) && c->in_worker &&
                     !c->own && !core_call_is_backlogged(c);
    if (c->interactive) {
        core_reserve_begin(&l->owner->reserve, c->share);
    }
    return ERR_OK;
}

static void on_release(uv_timer_t *timer)
{
    struct core_rings *r = timer->data;
    channel_collect(&r->channel[0]);
}

/* Returns true if the last worker is reserved for interactive clients, and schedules a retry. */
static bool waits_for_reservation(struct core_rings *r, const struct call *c)
{
    const bool waits = fair_queue_shared(r->fair_queue) && core_call_is_backlogged(c) &&
                       core_reserve_holds(&r->reserve, c->share, r->channels,
                                          fair_queue_waiting_clients(r->fair_queue), now_ns());
    if (waits && !r->closing) {
        (void)uv_timer_start(&r->release, on_release, LIMIT_CORE_PAUSE_US / 1000, 0);
    }
    return waits;
}

/* Submits to the least loaded worker that has a free slot. */
static enum err submit_somewhere(struct core_rings *r, struct call *c)
{
    uint32_t tried = waits_for_reservation(r, c) ? (1u << r->channels) / 2 : 0;
    if (core_kind_is_held_back(r, c->queued.kind)) {
        return ERR_BUSY;
    }
    for (unsigned n = 0; n < r->channels; n++) {
        unsigned best = LIMIT_WORKERS;
        for (unsigned i = 0; i < r->channels; i++) {
            const struct channel *l = &r->channel[i];
            const bool usable = (tried & 1u << i) == 0 && core_channel_takes(l, c);
            if (usable && (best == LIMIT_WORKERS || l->load_ns < r->channel[best].load_ns)) {
                best = i;
            }
        }
        if (best == LIMIT_WORKERS) {
            return ERR_BUSY;
        }
        tried |= 1u << best;
        if (channel_submit(&r->channel[best], c) == ERR_OK) {
            return ERR_OK;
        }
    }
    return ERR_BUSY;
}

/* Refuses a call that was quarantined while it was queued. Returns true if it was dequeued. */
static bool refuse_if_quarantined(struct core_rings *r, struct call *c)
{
    const bool blamed = c->quarantines_seen != r->stats.quarantined &&
                        core_blamed_has(&r->blamed, request_of(c), now_ms());
    c->quarantines_seen = r->stats.quarantined;
    if (blamed) {
        fair_queue_take(r->fair_queue, &c->queued);
        fair_queue_end(r->fair_queue, &c->queued, c->queued.cost_ns);
        c->queued.next = r->refused;
        r->refused = &c->queued;
    }
    return blamed;
}

/* Completes the refused calls. This runs callbacks, so it must not be called inside core_call. */
static void finish_refused(struct core_rings *r, enum err e)
{
    while (r->refused != NULL) {
        struct call *c = (struct call *)r->refused;
        r->refused = c->queued.next;
        call_finish(c, e, NULL);
    }
}

/* Moves queued calls to workers. A kind of call that finds no slot does not block other kinds. */
static void pump(struct core_rings *r)
{
    unsigned kinds = (1u << FAIR_QUEUE_KINDS) - 1;
    struct fair_queue_call *next;
    while ((next = fair_queue_next(r->fair_queue, kinds)) != NULL) {
        if (refuse_if_quarantined(r, (struct call *)next)) {
            continue;
        }
        if (next->kind < FAIR_QUEUE_HEAVY && ((struct call *)next)->in_worker) {
            next->cost_ns = core_costs_expect(
                &r->costs, ((struct call *)next)->class); /* the estimate may have improved */
        }
        if (submit_somewhere(r, (struct call *)next) == ERR_OK) {
            fair_queue_take(r->fair_queue, next);
        } else {
            kinds &= ~(1u << next->kind);
        }
    }
}

/* Removes a call from its slot and accounts for its cost. cost_ns is 0 if none was reported. */
static struct call *channel_release(struct channel *l, unsigned slot, uint32_t cost_ns)
{
    struct core_rings *r = l->owner;
    struct call *c = l->call[slot];
    assert(c != NULL && l->in_flight > 0 && l->load_ns >= c->queued.cost_ns);
    l->call[slot] = NULL;
    l->in_flight--;
    l->inputs -= c->inputs;
    if (c->queued.kind >= FAIR_QUEUE_MODULE) {
        l->modules--;
    }
    if (c->is_large) {
        l->large--;
    }
    l->load_ns -= c->queued.cost_ns;
    if (c->batchable) {
        l->alike[c->class]--;
    }
    r->working[c->queued.kind]--;
    if (c->interactive) {
        core_reserve_end(&r->reserve, now_ns());
    }
    if (cost_ns > 0 && c->in_worker && c->queued.kind < FAIR_QUEUE_MODULE) {
        core_costs_learn(&r->costs, c->class, cost_ns);
    }
    fair_queue_end(r->fair_queue, &c->queued, cost_ns > 0 ? cost_ns : c->queued.cost_ns);
    return c;
}

/* Returns true if the call could have caused a crash. Key manager requests without data, such as
 * STATUS, are exempt: they carry no client input, and are constantly repeated unchanged. */
static bool may_be_poison(const struct call *c)
{
    return c->in_worker || c->size > CORE_REQUEST_HEAD;
}

/* Ranks how likely the worker was executing the call: 2 for an ordinary operation, 1 for background
 * key generation, and 0 for a call that it only relays. */
static unsigned suspicion(const struct call *c)
{
    if (!c->in_worker) {
        return 0;
    }
    if (c->queued.kind == FAIR_QUEUE_SLOW) {
        return 1u;
    }
    return 2u;
}

/* Guesses which call caused a death: the oldest unanswered one with the highest suspicion. If the
 * key manager died, only its calls are considered. */
static struct call *channel_suspect(const struct channel *l, enum ring_end end)
{
    const bool by_keymgr = core_deaths_by_keymgr(end);
    struct call *suspect = NULL;
    for (unsigned i = 0; i < SLOTS; i++) {
        struct call *c = l->call[i];
        if (c == NULL || !may_be_poison(c) || (by_keymgr && c->in_worker)) {
            continue;
        }
        if (suspect == NULL || suspicion(c) > suspicion(suspect) ||
            (suspicion(c) == suspicion(suspect) && c->order < suspect->order)) {
            suspect = c;
        }
    }
    return suspect;
}

static void channel_fail(struct channel *l, enum err e)
{
    struct call *failed[SLOTS];
    unsigned count = 0;
    for (unsigned i = 0; i < SLOTS; i++) {
        if (l->call[i] != NULL) {
            failed[count++] = channel_release(l, i, 0);
        }
    }
    for (unsigned i = 0; i < count; i++) {
        call_finish(failed[i], e, NULL);
    }
}

static enum core_progress progress_of(const struct call *c,
                                      const struct call *suspect,
                                      enum ring_end end)
{
    if (core_deaths_by_keymgr(end)) {
        if (c->in_worker) {
            return CORE_NOT_BEGUN;
        }
        return CORE_EXECUTING;
    }
    if (c == suspect) { /* killing a worker does not interrupt a call that it has relayed */
        if (c->in_worker || core_deaths_by_crash(end)) {
            return CORE_EXECUTING;
        }
        return CORE_IN_BACKGROUND;
    }
    const bool in_order = suspect != NULL && suspicion(suspect) == 2;
    if (in_order && c->order > suspect->order) {
        return CORE_NOT_BEGUN;
    }
    return CORE_IN_BACKGROUND;
}

/* Puts the call back into the fair queue. */
static enum err call_requeue(struct core_rings *r, struct call *c, bool tried)
{
    if (c->cb == NULL) {
        return ERR_TIMEOUT; /* the caller has already timed out */
    }
    c->tried = c->tried || tried;
    return fair_queue_put(r->fair_queue, c->share, &c->queued);
}

/* Requeues a dead worker's call and returns ERR_OK, or returns the error for its caller. */
static enum err call_apply_fate(struct core_rings *r, struct call *c, enum core_fate fate)
{
    static const enum err reported[] = { [CORE_FATE_UNKNOWN] = ERR_TIMEOUT,
                                         [CORE_FATE_ELSEWHERE] = ERR_UNREACHABLE,
                                         [CORE_FATE_BLAMED] = ERR_WORKER_DIED };
    const bool again = fate == CORE_FATE_AGAIN || fate == CORE_FATE_ONCE_MORE;
    if (again) {
        return call_requeue(r, c, fate == CORE_FATE_ONCE_MORE);
    }
    return reported[fate];
}

/* Blamed calls are quarantined. So is a suspect that ran past its timeout, even if the worker was
 * killed externally, because it may have hung the worker. */
static bool must_quarantine(const struct call *c, const struct call *suspect, enum core_fate fate)
{
    const bool blamed = fate == CORE_FATE_BLAMED && (c == suspect || c->tried);
    return may_be_poison(c) && (blamed || (c == suspect && c->cb == NULL));
}

/* Returns the call that the worker marked as executing, or the only one it set aside. Any call in a
 * batch may be the cause, so none is blamed: the next worker retries them one by one. */
static struct call *channel_marked(const struct channel *l)
{
    struct call *aside = NULL;
    unsigned count = 0;
    for (unsigned i = 0; i < SLOTS; i++) {
        struct call *c = l->call[i];
        enum ring_mark mark = RING_NOT_BEGUN;
        if (c != NULL) {
            mark = ring_marked(l->ring, i);
        }
        if (mark == RING_EXECUTING) {
            return c;
        }
        if (mark == RING_SET_ASIDE && c->in_worker) {
            aside = c;
            count++;
        }
    }
    return count == 1 ? aside : NULL;
}

/* Retries or fails a dead worker's calls. Callbacks run last, because they may submit new calls. */
static void channel_died(struct channel *l, enum ring_end end)
{
    struct core_rings *r = l->owner;
    const bool marked = ring_worker_multibuf(l->ring) > 0 && !core_deaths_by_keymgr(end);
    const struct call *suspect;
    if (marked) {
        suspect = channel_marked(l);
    } else {
        suspect = channel_suspect(l, end);
    }
    struct call *failed[SLOTS];
    enum core_fate fate[SLOTS];
    enum err error[SLOTS];
    unsigned count = 0;
    for (unsigned i = 0; i < SLOTS; i++) {
        struct call *c = l->call[i];
        if (c == NULL) {
            continue;
        }
        enum core_progress progress;
        if (marked) {
            progress = core_deaths_progress(ring_marked(l->ring, i), c == suspect);
        } else {
            progress = progress_of(c, suspect, end);
        }
        fate[count] = core_deaths_evaluate(end, progress, c->repeats, c->tried);
        if (must_quarantine(c, suspect, fate[count])) {
            core_blamed_add(&r->blamed, request_of(c), now_ms());
            r->stats.quarantined++;
        }
        failed[count++] = channel_release(l, i, 0);
    }
    for (unsigned i = 0; i < count; i++) {
        error[i] = call_apply_fate(r, failed[i], fate[i]);
    }
    for (unsigned i = 0; i < count; i++) {
        if (error[i] != ERR_OK) {
            call_finish(failed[i], error[i], NULL);
        }
    }
}

/* Stops using a worker that violated the protocol, and ignores its further replies. */
static void channel_break(struct channel *l)
{
    l->broken = true;
    channel_fail(l, ERR_WORKER_DIED);
}

static void channel_drain(struct channel *l)
{
    struct core_rings *r = l->owner;
    while (!l->broken && !r->closing) {
        struct core_reply reply = { 0 };
        unsigned slot = 0;
        enum err e = ring_complete(l->ring, &slot, &r->reply);
        if (e == ERR_NOTFOUND) {
            return;
        }
        if (e != ERR_OK || l->call[slot] == NULL ||
            core_reply_decode(buf_bytes(&r->reply), &reply) != ERR_OK) {
            channel_break(l);
            return;
        }
        call_finish(channel_release(l, slot, ring_last_cost(l->ring)), reply.error, &reply);
    }
}

static void channel_check(struct channel *l)
{
    struct core_rings *r = l->owner;
    const uint32_t before = ring_worker_epoch(l->ring);
    const enum ring_end end =
        ring_worker_end(l->ring); /* read before draining, so that no finished reply is missed */
    channel_drain(l);
    if (r->closing || end == RING_END_NONE) {
        return;
    }
    if (!l->ended) {
        l->ended = true;
        r->stats.worker_deaths += before != 0;
        channel_died(l, end);
    }
    if (r->closing || !ring_worker_changed(l->ring)) {
        return;
    }
    l->broken = l->ended = false;
    if (before != 0 && r->on_restart != NULL && !r->closing) {
        r->on_restart(r->restart_arg);
    }
}

static void channel_collect(struct channel *l)
{
    channel_check(l);
    pump(l->owner);
    finish_refused(l->owner, ERR_QUARANTINED);
}

static void on_event(uv_poll_t *poll, int status, int events)
{
    struct channel *l = poll->data;
    (void)status;
    (void)events;
    ring_clear_event(l->ring);
    channel_collect(l);
}

/* -- time ---------------------------------------------------------------------------------- */

/* Fails the expired queued calls. All are unlinked first, because callbacks may submit more. */
static void finish_waiting(struct core_rings *r, uint64_t until_ms, enum err e)
{
    struct fair_queue_call *next = fair_queue_expire(r->fair_queue, until_ms);
    while (next != NULL) {
        struct call *c = (struct call *)next;
        next = next->next;
        call_finish(c, e, NULL);
    }
}

static void channel_expire(struct channel *l, uint64_t now)
{
    for (unsigned i = 0; i < SLOTS; i++) {
        struct call *c = l->call[i];
        if (c != NULL && c->cb != NULL && c->queued.deadline_ms <= now) {
            core_reply_cb cb = c->cb;
            c->cb = NULL;
            cb(c->arg, ERR_TIMEOUT, NULL);
        }
    }
}

static bool is_idle(const struct core_rings *r)
{
    unsigned busy = fair_queue_waiting(r->fair_queue);
    for (unsigned i = 0; i < r->channels; i++) {
        busy += r->channel[i].in_flight;
    }
    return busy == 0;
}

static void on_timer(uv_timer_t *timer)
{
    struct core_rings *r = timer->data;
    uint64_t now = now_ms();
    for (unsigned i = 0; i < r->channels && !r->closing; i++) {
        (void)ring_find_lost(r->channel[i].ring);
        channel_check(&r->channel[i]);
        channel_expire(&r->channel[i], now);
    }
    if (r->closing) {
        return;
    }
    finish_waiting(r, now, ERR_TIMEOUT);
    if (r->closing) {
        return;
    }
    pump(r);
    finish_refused(r, ERR_QUARANTINED);
    if (r->closing) {
        return;
    }
    fair_queue_sweep(r->fair_queue, is_idle(r));
    if (is_idle(r)) {
        (void)uv_timer_stop(&r->timer);
    }
}

/* -- the struct core interface -- */

static enum err rings_call(void *impl,
                           const struct core_request *request,
                           unsigned timeout_ms,
                           core_reply_cb cb,
                           void *arg)
{
    struct core_rings *r = impl;
    struct call *c = NULL;
    uint64_t now = now_ms();
    enum err e;
    assert(cb != NULL);
    if (r->closing) {
        return ERR_CANCELLED;
    }
    TRY(call_make(r, request, &c));
    if (core_blamed_has(&r->blamed, request_of(c), now)) {
        call_finish(c, ERR_QUARANTINED, NULL);
        return ERR_QUARANTINED;
    }
    c->queued.deadline_ms = now + timeout_ms;
    e = fair_queue_put(r->fair_queue, request->share, &c->queued);
    if (e != ERR_OK) {
        call_finish(c, e, NULL);
        return e;
    }
    c->cb = cb;
    c->arg = arg;
    c->quarantines_seen = r->stats.quarantined;
    pump(r);
    r->stats.calls++;
    if (!uv_is_active((const uv_handle_t *)&r->timer)) {
        (void)uv_timer_start(&r->timer, on_timer, LIMIT_RING_WAIT_MS, LIMIT_RING_WAIT_MS);
    }
    return ERR_OK;
}

static void rings_free(struct core_rings *r)
{
    for (unsigned i = 0; i < r->channels; i++) {
        ring_detach(r->channel[i].ring);
    }
    fair_queue_close(r->fair_queue);
    buf_drop(&r->reply);
    free(r);
}

static void on_closed(uv_handle_t *handle)
{
    struct core_rings *r;
    if (handle->type != UV_POLL) {
        r = handle->data;
    } else {
        r = ((struct channel *)handle->data)->owner;
    }
    if (--r->open_handles == 0) {
        rings_free(r);
    }
}

static enum err channel_open(struct core_rings *r,
                             struct channel *l,
                             struct uv_loop_s *loop,
                             const int fds[3])
{
    l->owner = r;
    TRY(ring_attach(fds, false, &l->ring));
    r->channels++;
    int code = uv_poll_init(loop, &l->poll, ring_event_fd(l->ring));
    if (code != 0) {
        return syserr_code(code, "poll a worker's ring (descriptor %d)", fds[2]);
    }
    l->poll.data = l;
    r->open_handles++;
    code = uv_poll_start(&l->poll, UV_READABLE, on_event);
    REQUIRE(code == 0, syserr_code(code, "poll a worker's ring (descriptor %d)", fds[2]));
    return ERR_OK;
}

/* Closes the descriptors of any rings that were not opened. */
static enum err channels_open(struct core_rings *r,
                              struct uv_loop_s *loop,
                              const int *fds,
                              unsigned workers)
{
    enum err e = ERR_OK;
    for (unsigned i = 0; i < workers; i++) {
        if (e == ERR_OK) {
            e = channel_open(r, &r->channel[i], loop, fds + (size_t)3 * i);
            continue;
        }
        for (unsigned k = 0; k < 3; k++) {
            close(fds[3u * i + k]);
        }
    }
    return e;
}

enum err core_rings_open(struct uv_loop_s *loop,
                         const int *fds,
                         unsigned workers,
                         struct core_rings **out)
{
    struct core_rings *r = calloc(1, sizeof *r);
    uint8_t *buffer;
    enum err e;
    assert(workers > 0 && workers <= LIMIT_WORKERS);
    const struct fair_queue_bounds bounds = { LIMIT_CORE_WAITING, LIMIT_KEYGEN_WAITING };
    if (r == NULL || fair_queue_open(&bounds, &r->fair_queue) != ERR_OK) {
        free(r);
        return ERR_NOMEM;
    }
    r->core.call = rings_call;
    r->core.impl = r;
    r->stats.workers = workers;
    (void)uv_timer_init(loop, &r->timer);
    (void)uv_idle_init(loop, &r->kick);
    (void)uv_timer_init(loop, &r->release);
    r->timer.data = r->release.data = r->kick.data = r;
    r->open_handles = 3;
    e = channels_open(r, loop, fds, workers);
    if (e == ERR_OK) {
        e = buf_reserve(&r->reply, LIMIT_RING_LARGE, LIMIT_RING_LARGE, &buffer);
    }
    if (e != ERR_OK) {
        core_rings_close(r);
        return e;
    }
    *out = r;
    return ERR_OK;
}

const struct core *core_rings_core(struct core_rings *c)
{
    return &c->core;
}

/* Pending callbacks get ERR_CANCELLED. The memory is freed once the loop has closed the handles. */
void core_rings_close(struct core_rings *c)
{
    if (c == NULL) {
        return;
    }
    assert(!c->closing);
    c->closing = true;
    for (unsigned i = 0; i < c->channels; i++) {
        channel_fail(&c->channel[i], ERR_CANCELLED);
        if (c->channel[i].poll.data != NULL) {
            uv_close((uv_handle_t *)&c->channel[i].poll, on_closed);
        }
    }
    finish_waiting(c, UINT64_MAX, ERR_CANCELLED);
    finish_refused(c, ERR_CANCELLED);
    uv_close((uv_handle_t *)&c->timer, on_closed);
    uv_close((uv_handle_t *)&c->release, on_closed);
    uv_close((uv_handle_t *)&c->kick, on_closed);
}

struct core_rings_stats core_rings_stats(const struct core_rings *c)
{
    struct core_rings_stats s = c->stats;
    s.in_flight = fair_queue_waiting(c->fair_queue);
    for (unsigned i = 0; i < c->channels; i++) {
        s.in_flight += c->channel[i].in_flight;
        s.lost_wakeups += ring_lost_wakeups(c->channel[i].ring);
        const unsigned multibuf = ring_worker_multibuf(c->channel[i].ring);
        if (multibuf > s.multibuf) {
            s.multibuf = multibuf;
        }
    }
    return s;
}

void core_rings_on_restart(struct core_rings *c, void (*cb)(void *arg), void *arg)
{
    c->on_restart = cb;
    c->restart_arg = arg;
}

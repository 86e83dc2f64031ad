/* SPDX-License-Identifier: Apache-2.0 */
/* Feeds a mount's queue from the loop. The cluster sees the gateway as one client, so tokens must
 * get their fair shares here: only a few milliseconds of work are in flight, and the token that has
 * used the least goes next. Everything that is ready leaves in one write before the loop sleeps. */
#include "base/clock.h"
#include "client/batch.h"
#include "gateway/limits.h"
#include "gateway/transit/batch.h"
#include "proto/key/pkcs11_numbers.h"

#define GROUP LIMIT_MULTIBUF
#define TURN_NS 1600000u
#define DERIVE_US 20u
#define RANDOM_US 5u

struct scheduler {
    struct gateway_mount *mount;
    struct fair_queue *queue;
    struct batch *current;     /* the batch being served */
    size_t turn_left;          /* items left in its current turn */
    size_t waiting, in_flight; /* numbers of items; each has at most one call in the queue */
    uint64_t in_flight_ns;
    uv_prepare_t prepare;
    uv_timer_t timer;
    uv_poll_t poll;
    bool watching, must_poll;
};

/* Estimates an item's cost from docs/reference/performance.md. Only the ratios matter. */
static uint32_t estimate_ns(const struct batch *b)
{
    const size_t bits = b->key->bits;
    size_t us = 10;
    switch (b->use == USE_HMAC ? CKK_GENERIC_SECRET : b->key->named->key_type) {
        case CKK_RSA:
            if (b->use == USE_VERIFY || b->use == USE_ENCRYPT) {
                us = 40;
            } else {
                us = bits * bits / 1024 * bits / 90000;
            }
            break;
        case CKK_EC:
            if (strcmp(b->key->named->type, "ecdsa-p256") != 0) {
                us = 200;
            } else if (b->use == USE_SIGN) {
                us = 15;
            } else {
                us = 50;
            }
            break;
        case CKK_EC_EDWARDS: us = 100; break;
        case CKK_ML_DSA: us = 1000; break;
        default: break;
    }
    if (batch_derives(b)) {
        us += named_has(b->key->named, KEY_CONVERGENT) ? (size_t)2 * DERIVE_US + us : DERIVE_US;
    }
    if (b->data_key_size > 0) {
        us += RANDOM_US;
    }
    const size_t ns = 1000 * us + 2 * b->call->request->body_size / b->count;
    return (uint32_t)(b->use == USE_REWRAP ? 2 * ns : ns);
}

static void finish_items(struct batch *b, size_t count)
{
    b->finished += count;
    if (b->finished == b->count) {
        batch_conclude(b);
    }
}

static void on_result(void *arg, const struct ringkeep_result *result);

static enum err submit_step(struct ringkeep_queue *q, struct item *item, const struct step *step)
{
    switch (step->kind) {
        case STEP_RANDOM: return client_queue_random(q, step->random_size, on_result, item);
        case STEP_DERIVE:
            return (enum err)ringkeep_queue_derive(q, step->derivation, on_result, item);
        case STEP_OPERATE: return (enum err)ringkeep_queue_operate(q, &step->use, on_result, item);
        case STEP_FOLLOW: break;
    }
    return ERR_OK;
}

static void submit(struct scheduler *s, struct item *item)
{
    struct step step;
    while (step_next(item, &step)) {
        const enum err e = submit_step(s->mount->queue, item, &step);
        if (e == ERR_OK) {
            s->in_flight++;
            s->in_flight_ns += item->batch->cost_ns;
            return;
        }
        step_complete(item, e, bytes_of(NULL, 0));
    }
    finish_items(item->batch, 1);
}

static void resume(struct item *item, const struct ringkeep_result *result)
{
    struct batch *b = item->batch;
    struct scheduler *s = b->call->served->scheduler;
    const enum err e = (enum err)result->error;
    s->in_flight--;
    s->in_flight_ns -= b->cost_ns;
    if (e == ERR_CANCELLED) { /* see client_supervise */
        b->returned = true;
        step_cancel(item);
        finish_items(b, 1);
        return;
    }
    step_complete(item, e, bytes_of(result->data, result->size));
    if (e != ERR_OK && e == b->unavailable && (b->data_key_size > 0 || batch_derives(b))) {
        call_conclude(b->call, e, ringkeep_last_text()); /* only this callback has the details */
    }
    submit(s, item);
}

static void on_result(void *arg, const struct ringkeep_result *result)
{
    struct item *next = arg;
    if (result->object_count > 0) {
        (void)step_keep_key(next, result->objects);
    }
    while (next != NULL) { /* the last item may free the batch */
        struct item *item = next;
        next = item->follower;
        item->follower = NULL;
        resume(item, result);
    }
}

/* Fails the batch with `e`, and skips its items that have not started. */
static void abandon(struct scheduler *s, struct batch *b, enum err e)
{
    const size_t rest = b->count - b->started;
    b->unavailable = e;
    b->started = b->count;
    s->waiting -= rest;
    finish_items(b, rest);
}

static enum err await_turn(struct scheduler *s, struct batch *b)
{
    const size_t rest = b->count - b->started, max_items = TURN_NS / b->cost_ns + 1;
    b->turn.cost_ns = (uint32_t)(rest < max_items ? rest : max_items) * b->cost_ns;
    b->turn.deadline_ms = clock_mono_ms(clock_system()) + LIMIT_CALL_MS;
    return fair_queue_put(s->queue, b->call->waiter.share, &b->turn);
}

static void start_one(struct scheduler *s)
{
    if (s->turn_left == 0) {
        struct fair_queue_call *turn = fair_queue_next(s->queue, 1u << FAIR_QUEUE_SMALL);
        fair_queue_take(s->queue, turn);
        fair_queue_end(s->queue, turn, turn->cost_ns);
        s->current = (struct batch *)turn;
        s->turn_left = turn->cost_ns / s->current->cost_ns;
    }
    struct batch *b = s->current;
    struct item *item = &b->items[b->started++];
    s->waiting--;
    if (--s->turn_left == 0 && b->started < b->count && await_turn(s, b) != ERR_OK) {
        abandon(s, b, ERR_BUSY);
    }
    submit(s, item);
}

/* Starts items in groups of GROUP, because a partial group costs a core as much as a full one. */
static void start_groups(struct scheduler *s)
{
    uint64_t window_ns = LIMIT_GATEWAY_ALONE_NS;
    if (fair_queue_shared(s->queue)) {
        window_ns = LIMIT_GATEWAY_SHARED_NS;
    }
    while (s->waiting > 0 && (s->in_flight_ns < window_ns || s->in_flight <= GROUP) &&
           s->in_flight + GROUP <= LIMIT_GATEWAY_DEPTH) {
        for (unsigned i = 0; i < GROUP && s->waiting > 0; i++) {
            start_one(s);
        }
        s->must_poll = true;
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct scheduler *s = timer->data;
    start_groups(s);
    s->must_poll = true;
    if (s->in_flight == 0) {
        (void)uv_timer_stop(timer);
        (void)uv_poll_stop(&s->poll);
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct scheduler *s = poll->data;
    (void)status;
    (void)events;
    s->must_poll = true;
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct scheduler *s = prepare->data;
    start_groups(s);
    /* The second round sends the items that could start after the first round's results. */
    for (unsigned round = 0; round < 2 && s->must_poll; round++) {
        s->must_poll = false;
        (void)ringkeep_queue_poll(s->mount->queue, 0);
        start_groups(s);
    }
    if (s->must_poll) { /* continue at once, but read new requests first */
        (void)uv_timer_start(&s->timer, on_timer, 0, LIMIT_HEDGE_MS);
    }
}

enum err scheduler_add(struct scheduler *s, struct batch *b)
{
    if (!s->watching &&
        uv_poll_init(s->timer.loop, &s->poll, ringkeep_queue_fd(s->mount->queue)) != 0) {
        return ERR_NOMEM;
    }
    s->watching = true;
    s->poll.data = s;
    if (uv_is_active((uv_handle_t *)&s->poll) == 0) {
        (void)uv_poll_start(&s->poll, UV_READABLE, on_readable);
        (void)uv_timer_start(&s->timer, on_timer, LIMIT_HEDGE_MS, LIMIT_HEDGE_MS);
    }
    b->cost_ns = estimate_ns(b);
    TRY(await_turn(s, b));
    s->waiting += b->count;
    return ERR_OK;
}

void scheduler_sweep(struct scheduler *s)
{
    struct fair_queue_call *late = fair_queue_expire(s->queue, clock_mono_ms(clock_system()));
    while (late != NULL) {
        struct batch *b = (struct batch *)late;
        late = late->next;
        abandon(s, b, ERR_TIMEOUT);
    }
    fair_queue_sweep(s->queue, false);
}

enum err scheduler_open(uv_loop_t *loop, struct gateway_mount *m, struct scheduler **out)
{
    /* call_charge has already limited each token's requests. */
    static const struct fair_queue_bounds bounds = { .waiting = LIMIT_GATEWAY_REQUESTS *
                                                                LIMIT_GATEWAY_CONNECTIONS };
    struct scheduler *s = calloc(1, sizeof(*s));
    *out = s;
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->mount = m;
    TRY(fair_queue_open(&bounds, &s->queue));
    (void)uv_timer_init(loop, &s->timer);
    (void)uv_prepare_init(loop, &s->prepare);
    s->timer.data = s->prepare.data = s;
    (void)uv_prepare_start(&s->prepare, on_prepare);
    return ERR_OK;
}

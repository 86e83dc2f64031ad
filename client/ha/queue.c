/* SPDX-License-Identifier: Apache-2.0 */
/* A queue on a virtual slot. Key operations and calls for random bytes pass through a real queue at
 * one member, and move when it stops answering. Creations, and operations that this member cannot
 * serve, run synchronously within the poll, unless the client is supervised (client/open.h). */
#include <stdlib.h>

#include "client/ha/group.h"
#include "client/base/limits.h"
#include "client/batch.h"

#define OUTPUT_MAX ((size_t)2 * LIMIT_DATA)

struct entry {
    struct ha_queue *queue;
    struct entry *next;
    enum virtual_op op;
    union {
        struct ringkeep_use use;
        struct ringkeep_keygen_params generate;
        struct ringkeep_derivation derive;
        size_t random_size;
    } with;
    unsigned moves;
    bool synchronous;
    ringkeep_done_cb cb;
    void *arg;
};

struct ha_queue {
    struct ha_group *group;
    struct ha_member *member;
    struct ringkeep_queue *real; /* the queue at `member`, or NULL */
    unsigned depth, pending, finished;
    int notifier;
    bool watched, closing;
    uint64_t silent_ms, polled_ms;
    struct entry *free, *waiting, **last;
    struct entry entries[];
};

static void finish(struct entry *x, const struct ringkeep_result *result)
{
    struct ha_queue *q = x->queue;
    x->next = q->free;
    q->free = x;
    q->pending--;
    q->finished++;
    x->cb(x->arg, result);
}

static void defer(struct entry *x)
{
    x->next = NULL;
    *x->queue->last = x;
    x->queue->last = &x->next;
}

/* Marks a derived key's blob as that of the queue's member, so that no other member is sent it. */
static void finish_derivation(struct entry *x, const struct ringkeep_object *made)
{
    BUF_SCOPED blob = { 0 };
    struct ringkeep_object o = *made;
    const enum err e = ha_blob_add(&blob, x->queue->member->bit, bytes_of(o.blob, o.blob_size));
    o.blob = blob.data;
    o.blob_size = blob.size;
    finish(x, &(struct ringkeep_result){
                  .error = (int)e, .objects = &o, .object_count = e == ERR_OK ? 1 : 0 });
}

static void on_done(void *arg, const struct ringkeep_result *result)
{
    struct entry *x = arg;
    struct ha_queue *q = x->queue;
    const enum err e = (enum err)result->error;
    q->silent_ms = 0;
    if (e == ERR_CANCELLED || ha_may_succeed_elsewhere(e) || ha_failed(q->group, q->member, e)) {
        x->synchronous = ha_may_succeed_elsewhere(e) || ++x->moves >= q->group->count;
        defer(x);
        return;
    }
    if (x->op == VIRTUAL_OPERATE) {
        q->member->uses++;
    }
    if (x->op == VIRTUAL_DERIVE && e == ERR_OK) {
        finish_derivation(x, result->objects);
    } else {
        finish(x, result);
    }
}

static bool member_serves(const struct ha_queue *q,
                          const struct ringkeep_key *key,
                          struct ringkeep_key *own)
{
    return (ha_avoid(q->group, key) & q->member->bit) == 0 && ha_key_at(key, q->member->bit, own);
}

static bool pass_on(struct entry *x)
{
    const struct ha_queue *q = x->queue;
    if (x->synchronous || q->real == NULL) {
        return false;
    }
    if (x->op == VIRTUAL_RANDOM) {
        return client_queue_random(q->real, x->with.random_size, on_done, x) == ERR_OK;
    }
    if (x->op == VIRTUAL_DERIVE) {
        struct ringkeep_derivation with = x->with.derive;
        return member_serves(q, &x->with.derive.base, &with.base) &&
               ringkeep_queue_derive(q->real, &with, on_done, x) == ERR_OK;
    }
    struct ringkeep_use use = x->with.use;
    return member_serves(q, &x->with.use.key, &use.key) &&
           ringkeep_queue_operate(q->real, &use, on_done, x) == ERR_OK;
}

static void run_now(struct entry *x)
{
    HA_OBJECTS_SCOPED made = { 0 };
    BUF_SCOPED output = { 0 };
    uint8_t *at = NULL;
    size_t size = x->op == VIRTUAL_OPERATE ? OUTPUT_MAX : 0;
    enum err e = ERR_OK;
    if (x->op == VIRTUAL_RANDOM) {
        size = x->with.random_size;
    }
    if (size > 0) {
        e = buf_reserve(&output, size, size, &at);
    }
    struct virtual_call call = { .op = x->op, .cb = ha_objects_keep, .arg = &made };
    if (x->op == VIRTUAL_OPERATE) {
        call.key = &x->with.use.key;
        call.use.with = &x->with.use;
        call.use.out = at;
        call.use.size = &size;
    } else if (x->op == VIRTUAL_RANDOM) {
        call.random.out = at;
        call.random.size = size;
    } else if (x->op == VIRTUAL_DERIVE) {
        call.key = &x->with.derive.base;
        call.token = x->with.derive.token;
        call.derive = &x->with.derive;
    } else {
        call.token = x->with.generate.token;
        call.generate = &x->with.generate;
    }
    if (e == ERR_OK) {
        e = ha_call(x->queue->group, &call);
    }
    output.size = e == ERR_OK ? size : 0;
    finish(x, &(struct ringkeep_result){ (int)(e == ERR_OK ? made.error : e), at, output.size,
                                         made.object, made.count });
}

static void leave_member(struct ha_queue *q)
{
    if (q->real != NULL) {
        ringkeep_queue_close(q->real);
        q->member->busy--;
        q->real = NULL;
    }
}

static bool is_as_good(const struct ha_group *g,
                       const struct ha_member *m,
                       const struct ha_member *best)
{
    const unsigned stale = g->lasting > 0 ? g->stale : 0;
    return m->error == 0 && m->standby == best->standby && m->permissive == best->permissive &&
           ((stale & m->bit) == 0 || (stale & best->bit) != 0);
}

static void choose_member(struct ha_queue *q)
{
    struct ha_member *best = ha_choose(q->group, 0, HA_BALANCED);
    if (q->real != NULL && best != NULL && is_as_good(q->group, q->member, best) &&
        ha_choose(q->group, ~q->member->bit, HA_IN_ORDER) != NULL) {
        return;
    }
    leave_member(q);
    if (best == NULL || best->error != 0) {
        return;
    }
    GROUP_TIMEOUT(LIMIT_HA_SILENCE_MS);
    best->error = ringkeep_queue_open(best->client, best->id, q->depth, 0, &q->real);
    q->member = best;
    q->silent_ms = 0;
    if (q->real != NULL) {
        best->busy++;
    }
    if (q->watched) {
        ha_queue_watch(q);
    }
}

static void start_waiting(struct ha_queue *q)
{
    struct entry *next = q->waiting;
    q->waiting = NULL;
    q->last = &q->waiting;
    while (next != NULL) {
        struct entry *x = next;
        next = x->next;
        if (!q->closing && pass_on(x)) {
            continue;
        }
        if (q->closing || q->group->root->supervised) {
            finish(x, &(struct ringkeep_result){ .error = ERR_CANCELLED });
        } else {
            run_now(x);
        }
    }
}

unsigned ha_queue_poll(struct ha_queue *q, unsigned timeout_ms)
{
    q->finished = 0;
    ha_maintain(q->group);
    choose_member(q);
    start_waiting(q);
    if (q->real == NULL) {
        return q->finished;
    }
    /* Cap the elapsed time, so that an application that polls rarely causes no failover. */
    const uint64_t now = client_now_ms(), passed = now - q->polled_ms;
    q->polled_ms = now;
    if (ringkeep_queue_pending(q->real) > 0) {
        q->silent_ms += passed < LIMIT_HEDGE_LAST_MS ? passed : LIMIT_HEDGE_LAST_MS;
    }
    (void)ringkeep_queue_poll(q->real, q->finished > 0 ? 0 : timeout_ms);
    if (q->silent_ms >= LIMIT_HA_SILENCE_MS) {
        (void)ha_failed(q->group, q->member, ERR_TIMEOUT);
    }
    return q->finished;
}

enum err ha_queue_submit(struct ha_queue *q,
                         const struct virtual_call *call,
                         ringkeep_done_cb cb,
                         void *arg)
{
    struct entry *x = q->free;
    if (q->closing || x == NULL) {
        if (q->closing) {
            return ERR_CANCELLED;
        }
        return ERR_BUSY;
    }
    q->free = x->next;
    q->pending++;
    *x = (struct entry){ .queue = q, .op = call->op, .synchronous = true, .cb = cb, .arg = arg };
    if (call->op == VIRTUAL_OPERATE) {
        x->with.use = *call->use.with;
        x->synchronous = ha_is_slow(call);
    } else if (call->op == VIRTUAL_RANDOM) {
        x->with.random_size = call->random.size;
        x->synchronous = false;
    } else if (call->op == VIRTUAL_DERIVE) {
        x->with.derive = *call->derive;
        x->synchronous = !q->group->root->supervised || call->derive->token;
    } else {
        x->with.generate = *call->generate;
    }
    if (!pass_on(x)) {
        defer(x);
    }
    return ERR_OK;
}

unsigned ha_queue_pending(const struct ha_queue *q)
{
    return q->pending;
}

void ha_queue_watch(struct ha_queue *q)
{
    q->watched = true;
    if (q->real != NULL) {
        os_notifier_add(q->notifier, ringkeep_queue_fd(q->real));
    }
}

enum err ha_queue_open(struct ha_group *g, unsigned depth, int notifier, struct ha_queue **out)
{
    struct ha_queue *q = calloc(1, sizeof *q + depth * sizeof q->entries[0]);
    if (q == NULL) {
        return ERR_NOMEM;
    }
    q->group = g;
    q->depth = depth;
    q->notifier = notifier;
    q->last = &q->waiting;
    for (unsigned i = 0; i < depth; i++) {
        q->entries[i].next = q->free;
        q->free = &q->entries[i];
    }
    *out = q;
    return ERR_OK;
}

void ha_queue_close(struct ha_queue *q)
{
    q->closing = true;
    leave_member(q);
    start_waiting(q);
    free(q);
}

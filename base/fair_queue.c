/* SPDX-License-Identifier: Apache-2.0 */
/* Fair queuing by cost. Each client accumulates the cost of its calls, and the client with the
 * lowest total goes next. A client that was idle restarts near the others' totals with a small
 * credit, so it cannot save up time. Each kind of call has a heap of the clients that have such a
 * call waiting. */
#include "base/fair_queue.h"

#include <assert.h>
#include <stdlib.h>

#include "base/limits.h"

#define BUCKETS 1024u
#define CREDIT_NS (UINT64_C(1000000) * LIMIT_FAIR_QUEUE_CREDIT_MS)

struct fair_queue_client {
    struct fair_queue_client *chain;
    uint64_t share;
    uint64_t served_ns; /* total cost served */
    uint64_t slow_turn; /* sequence number of its last SLOW call */
    struct fair_queue_call *first[FAIR_QUEUE_KINDS], **last[FAIR_QUEUE_KINDS];
    size_t position[FAIR_QUEUE_KINDS]; /* position in each heap, from 1; 0 if absent */
    unsigned waiting, slow_waiting, working, working_of[FAIR_QUEUE_KINDS];
    bool recently_active; /* it had a call since the last sweep */
};

struct heap {
    struct fair_queue_client **at; /* min-heap with space for all clients */
    size_t count;
};

struct fair_queue {
    struct fair_queue_bounds bounds;
    struct fair_queue_client *bucket[BUCKETS];
    struct heap heap[FAIR_QUEUE_KINDS];
    size_t clients, capacity;
    bool own;                 /* one of the clients is the member itself */
    unsigned waiting;         /* number of waiting calls */
    unsigned busy, slow_busy; /* clients with waiting calls, and with slow ones */
    uint64_t now_ns;          /* virtual time: the highest served_ns at the start of a call */
    uint64_t slow_turn;
};

/* -- heaps ---------------------------------------------------------------------------- */

static bool goes_before(enum fair_queue_kind kind,
                        const struct fair_queue_client *a,
                        const struct fair_queue_client *b)
{
    if (a->share == FAIR_QUEUE_OWN || b->share == FAIR_QUEUE_OWN) {
        return a->share == FAIR_QUEUE_OWN;
    }
    const bool module = kind == FAIR_QUEUE_MODULE || kind == FAIR_QUEUE_MODULE_LARGE;
    if (module && a->working_of[kind] != b->working_of[kind]) {
        return a->working_of[kind] < b->working_of[kind];
    }
    if (kind == FAIR_QUEUE_SLOW) {
        return a->slow_turn < b->slow_turn;
    }
    return a->served_ns < b->served_ns;
}

static void heap_set(struct fair_queue *t,
                     enum fair_queue_kind kind,
                     size_t position,
                     struct fair_queue_client *c)
{
    t->heap[kind].at[position - 1] = c;
    c->position[kind] = position;
}

static void heap_up(struct fair_queue *t, enum fair_queue_kind kind, struct fair_queue_client *c)
{
    size_t position = c->position[kind];
    while (position > 1 && goes_before(kind, c, t->heap[kind].at[position / 2 - 1])) {
        heap_set(t, kind, position, t->heap[kind].at[position / 2 - 1]);
        position /= 2;
    }
    heap_set(t, kind, position, c);
}

static void heap_down(struct fair_queue *t, enum fair_queue_kind kind, struct fair_queue_client *c)
{
    const struct heap *h = &t->heap[kind];
    size_t position = c->position[kind];
    for (;;) {
        size_t child = 2 * position;
        if (child < h->count && goes_before(kind, h->at[child], h->at[child - 1])) {
            child++;
        }
        if (child > h->count || !goes_before(kind, h->at[child - 1], c)) {
            break;
        }
        heap_set(t, kind, position, h->at[child - 1]);
        position = child;
    }
    heap_set(t, kind, position, c);
}

static void heap_add(struct fair_queue *t, enum fair_queue_kind kind, struct fair_queue_client *c)
{
    heap_set(t, kind, ++t->heap[kind].count, c);
    heap_up(t, kind, c);
}

static void heap_remove(struct fair_queue *t,
                        enum fair_queue_kind kind,
                        struct fair_queue_client *c)
{
    struct heap *h = &t->heap[kind];
    const size_t position = c->position[kind];
    struct fair_queue_client *last = h->at[--h->count];
    c->position[kind] = 0;
    if (last != c) {
        heap_set(t, kind, position, last);
        heap_up(t, kind, last);
        heap_down(t, kind, last);
    }
}

/* Restores the heap order after the client's priority has changed. */
static void reorder(struct fair_queue *t, struct fair_queue_client *c)
{
    for (unsigned kind = 0; kind < FAIR_QUEUE_KINDS; kind++) {
        if (c->position[kind] != 0) {
            heap_up(t, kind, c);
            heap_down(t, kind, c);
        }
    }
}

/* -- clients -------------------------------------------------------------------------- */

static struct fair_queue_client **find(struct fair_queue *t, uint64_t share)
{
    struct fair_queue_client **at = &t->bucket[share % BUCKETS];
    while (*at != NULL && (*at)->share != share) {
        at = &(*at)->chain;
    }
    return at;
}

/* Grows the heaps in advance, so that inserting never allocates. */
static enum err make_space(struct fair_queue *t)
{
    if (t->clients < t->capacity) {
        return ERR_OK;
    }
    const size_t capacity = t->capacity == 0 ? 64 : 2 * t->capacity;
    for (unsigned kind = 0; kind < FAIR_QUEUE_KINDS; kind++) {
        struct fair_queue_client **more = realloc(t->heap[kind].at, capacity * sizeof *more);
        if (more == NULL) {
            return ERR_NOMEM;
        }
        t->heap[kind].at = more;
    }
    t->capacity = capacity;
    return ERR_OK;
}

static enum err take_client(struct fair_queue *t, uint64_t share, struct fair_queue_client **out)
{
    struct fair_queue_client **at = find(t, share);
    if (*at == NULL) {
        TRY(make_space(t));
        struct fair_queue_client *c = calloc(1, sizeof *c);
        if (c == NULL) {
            return ERR_NOMEM;
        }
        c->share = share;
        for (unsigned kind = 0; kind < FAIR_QUEUE_KINDS; kind++) {
            c->last[kind] = &c->first[kind];
        }
        *at = c;
        t->clients++;
        t->own = t->own || share == FAIR_QUEUE_OWN;
    }
    *out = *at;
    return ERR_OK;
}

static bool is_idle(const struct fair_queue_client *c)
{
    return c->waiting == 0 && c->working == 0;
}

void fair_queue_sweep(struct fair_queue *t, bool all)
{
    for (unsigned i = 0; i < BUCKETS; i++) {
        struct fair_queue_client **at = &t->bucket[i];
        while (*at != NULL) {
            struct fair_queue_client *c = *at;
            const bool recently_active = c->recently_active;
            c->recently_active = false;
            if (is_idle(c) && c->share != FAIR_QUEUE_OWN &&
                (all || (!recently_active && c->served_ns + CREDIT_NS <= t->now_ns))) {
                *at = c->chain;
                free(c);
                t->clients--;
            } else {
                at = &c->chain;
            }
        }
    }
}

bool fair_queue_shared(const struct fair_queue *t)
{
    return t->clients > (t->own ? 2u : 1u);
}

/* -- calls ------------------------------------------------------------------------------ */

enum err fair_queue_open(const struct fair_queue_bounds *bounds, struct fair_queue **out)
{
    struct fair_queue *t = calloc(1, sizeof *t);
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->bounds = *bounds;
    *out = t;
    return ERR_OK;
}

void fair_queue_close(struct fair_queue *t)
{
    if (t == NULL) {
        return;
    }
    assert(t->waiting == 0);
    for (unsigned i = 0; i < BUCKETS; i++) {
        while (t->bucket[i] != NULL) {
            struct fair_queue_client *c = t->bucket[i];
            t->bucket[i] = c->chain;
            free(c);
        }
    }
    for (unsigned kind = 0; kind < FAIR_QUEUE_KINDS; kind++) {
        free(t->heap[kind].at);
    }
    free(t);
}

/* A single client may fill the queue. Each of n waiting clients may fill 1/n of it. */
static bool has_its_share(const struct fair_queue *t,
                          const struct fair_queue_client *c,
                          enum fair_queue_kind kind)
{
    const bool own = c->share == FAIR_QUEUE_OWN;
    const unsigned sharing = own ? 1 : t->busy + (c->waiting == 0 ? 1 : 0);
    unsigned slow_sharing = 1;
    if (!own) {
        slow_sharing = t->slow_busy + (c->slow_waiting == 0 ? 1 : 0);
    }
    return (c->waiting > 0 && c->waiting >= t->bounds.waiting / sharing) ||
           (kind == FAIR_QUEUE_SLOW && c->slow_waiting > 0 &&
            c->slow_waiting >= t->bounds.slow / slow_sharing);
}

static void note_wait(struct fair_queue *t, struct fair_queue_client *c, enum fair_queue_kind kind)
{
    t->waiting++;
    if (c->waiting++ == 0 && c->share != FAIR_QUEUE_OWN) {
        t->busy++;
    }
    if (kind == FAIR_QUEUE_SLOW) {
        if (c->slow_waiting++ == 0 && c->share != FAIR_QUEUE_OWN) {
            t->slow_busy++;
        }
    }
}

/* Accounts for a call of this kind that left the queue, because it started or timed out. */
static void end_wait(struct fair_queue *t, struct fair_queue_client *c, enum fair_queue_kind kind)
{
    if (c->first[kind] == NULL) {
        c->last[kind] = &c->first[kind];
        heap_remove(t, kind, c);
    }
    t->waiting--;
    if (--c->waiting == 0 && c->share != FAIR_QUEUE_OWN) {
        t->busy--;
    }
    if (kind == FAIR_QUEUE_SLOW) {
        if (--c->slow_waiting == 0 && c->share != FAIR_QUEUE_OWN) {
            t->slow_busy--;
        }
    }
}

enum err fair_queue_put(struct fair_queue *t, uint64_t share, struct fair_queue_call *call)
{
    struct fair_queue_client *c = NULL;
    const enum fair_queue_kind kind = call->kind;
    TRY(take_client(t, share, &c));
    if (has_its_share(t, c, kind)) {
        return ERR_BUSY;
    }
    if (c->waiting == 0 && c->served_ns + CREDIT_NS < t->now_ns) {
        c->served_ns = t->now_ns - CREDIT_NS;
    }
    c->recently_active = true;
    call->client = c;
    call->next = NULL;
    *c->last[kind] = call;
    c->last[kind] = &call->next;
    if (c->position[kind] == 0) {
        heap_add(t, kind, c);
    }
    note_wait(t, c, kind);
    return ERR_OK;
}

struct fair_queue_call *fair_queue_next(const struct fair_queue *t, unsigned kinds)
{
    const struct fair_queue_client *best = NULL;
    struct fair_queue_call *call = NULL;
    for (unsigned kind = 0; kind < FAIR_QUEUE_KINDS; kind++) {
        const struct heap *h = &t->heap[kind];
        if ((kinds >> kind & 1) != 0 && h->count > 0 &&
            (best == NULL || goes_before(FAIR_QUEUE_SMALL, h->at[0], best))) {
            best = h->at[0];
            call = best->first[kind];
        }
    }
    return call;
}

void fair_queue_take(struct fair_queue *t, struct fair_queue_call *call)
{
    struct fair_queue_client *c = call->client;
    assert(c->first[call->kind] == call);
    c->first[call->kind] = call->next;
    call->next = NULL;
    end_wait(t, c, call->kind);
    c->working++;
    c->working_of[call->kind]++;
    if (call->kind == FAIR_QUEUE_SLOW) {
        c->slow_turn = ++t->slow_turn;
    }
    if (c->share != FAIR_QUEUE_OWN) {
        if (c->served_ns > t->now_ns) {
            t->now_ns = c->served_ns;
        }
        c->served_ns += call->cost_ns;
    }
    reorder(t, c);
}

void fair_queue_end(struct fair_queue *t, struct fair_queue_call *call, uint32_t cost_ns)
{
    struct fair_queue_client *c = call->client;
    assert(c->working > 0);
    c->working--;
    c->working_of[call->kind]--;
    if (c->share != FAIR_QUEUE_OWN) {
        c->served_ns += cost_ns;
        c->served_ns -= call->cost_ns < c->served_ns ? call->cost_ns : c->served_ns;
        reorder(t, c);
    }
}

static void expire(struct fair_queue *t,
                   struct fair_queue_client *c,
                   enum fair_queue_kind kind,
                   uint64_t now_ms,
                   struct fair_queue_call ***end)
{
    struct fair_queue_call **at = &c->first[kind];
    while (*at != NULL) {
        struct fair_queue_call *call = *at;
        if (call->deadline_ms > now_ms) {
            at = &call->next;
            continue;
        }
        *at = call->next;
        call->next = NULL;
        **end = call;
        *end = &call->next;
        if (*at == NULL) {
            c->last[kind] = at;
        }
        end_wait(t, c, kind);
    }
}

struct fair_queue_call *fair_queue_expire(struct fair_queue *t, uint64_t now_ms)
{
    struct fair_queue_call *expired = NULL, **end = &expired;
    for (unsigned i = 0; i < BUCKETS && t->waiting > 0; i++) {
        for (struct fair_queue_client *c = t->bucket[i]; c != NULL; c = c->chain) {
            for (unsigned kind = 0; kind < FAIR_QUEUE_KINDS; kind++) {
                expire(t, c, kind, now_ms, &end);
            }
        }
    }
    return expired;
}

unsigned fair_queue_working(const struct fair_queue_call *call)
{
    return call->client->working_of[call->kind];
}

unsigned fair_queue_waiting(const struct fair_queue *t)
{
    return t->waiting;
}

unsigned fair_queue_outstanding(const struct fair_queue_call *call)
{
    return call->client->waiting + call->client->working;
}

unsigned fair_queue_waiting_clients(const struct fair_queue *t)
{
    return t->busy;
}

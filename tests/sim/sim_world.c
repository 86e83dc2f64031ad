/* SPDX-License-Identifier: Apache-2.0 */
/* Virtual time, randomness, the event queue and libraft's heaps. */
#include "tests/sim/sim.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define ARENA ((size_t)64 << 20)
#define MAGIC 0xa110cu
#define FREED 0xf4eeu
#define EVENTS 65536u
#define HUGE ((size_t)2 << 20) /* size of a huge page: one page fault instead of 512 */

struct sim sim;

/* -- randomness -- */

static uint64_t next_random(void)
{
    uint64_t z = (sim.random += 0x9e3779b97f4a7c15u);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

uint64_t sim_random_between(uint64_t low, uint64_t high)
{
    return low + next_random() % (high - low + 1);
}

bool sim_with_probability(unsigned permille)
{
    return next_random() % 1000 < permille;
}

void sim_count(enum sim_fault fault)
{
    sim.result->faults[fault]++;
}

bool sim_strikes(enum sim_fault fault, unsigned permille)
{
    if (sim.quiet || sim.healed || (sim.mix >> fault & 1u) == 0 ||
        !sim_with_probability(permille)) {
        return false;
    }
    sim_count(fault);
    return true;
}

static void mix_trace(uint64_t value)
{
    sim.trace = (sim.trace ^ value) * 0xff51afd7ed558ccdu;
    sim.trace ^= sim.trace >> 32;
}

/* -- verdict ------------------------------------------------------------------------ */

void sim_violation(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(sim.result->verdict, sizeof(sim.result->verdict), format, arguments);
    va_end(arguments);
    sim.result->failed = true;
    sim.result->trace = sim.trace;
    sim.result->virtual_us = sim.now;
    sim_trace("VIOLATION: %s", sim.result->verdict);
    _exit(1);
}

void sim_trace(const char *format, ...)
{
    va_list arguments;
    if (!sim.verbose) {
        return;
    }
    va_start(arguments, format);
    (void)printf("%10.6f m%u ", (double)sim.now / SIM_S, sim.cur != NULL ? sim.cur->slot : 99);
    (void)vprintf(format, arguments);
    (void)printf("\n");
    va_end(arguments);
}

/* Maps zeroed memory, in huge pages if possible: page faults would take a fifth of a seed's
 * time. */
static uint8_t *map_pages(size_t size)
{
    uint8_t *at = mmap(NULL, size + HUGE, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert(at != MAP_FAILED);
    at += HUGE - (uintptr_t)at % HUGE;
    (void)madvise(at, size, MADV_HUGEPAGE);
    return at;
}

void *sim_alloc(size_t size)
{
    static uint8_t *at;
    static size_t left;
    size = (size + 15) & ~(size_t)15;
    if (size > left) {
        left = (size + HUGE - 1) / HUGE * HUGE;
        at = map_pages(left);
    }
    void *p = at;
    at += size;
    left -= size;
    return p;
}

/* -- events ---------------------------------------------------------------------------- */

struct event {
    uint64_t at, number;
    struct sim_member *member;
    unsigned life;
    char kind;
    sim_event_cb run;
    void *arg;
};

static struct {
    struct event heap[EVENTS];
    unsigned count;
    uint64_t numbers;
} queue;

static bool is_before(const struct event *a, const struct event *b)
{
    return a->at != b->at ? a->at < b->at : a->number < b->number;
}

static void push(struct event e)
{
    if (queue.count == EVENTS) {
        sim_violation("the queue of events is full: something is not bounded");
    }
    unsigned i = queue.count++;
    for (; i > 0 && is_before(&e, &queue.heap[(i - 1) / 2]); i = (i - 1) / 2) {
        queue.heap[i] = queue.heap[(i - 1) / 2];
    }
    queue.heap[i] = e;
}

static struct event pop(void)
{
    const struct event top = queue.heap[0];
    const struct event e = queue.heap[--queue.count];
    unsigned i = 0;
    for (unsigned c; (c = 2 * i + 1) < queue.count; i = c) {
        if (c + 1 < queue.count && is_before(&queue.heap[c + 1], &queue.heap[c])) {
            c++;
        }
        if (!is_before(&queue.heap[c], &e)) {
            break;
        }
        queue.heap[i] = queue.heap[c];
    }
    queue.heap[i] = e;
    return top;
}

void sim_after(uint64_t delay, char kind, struct sim_member *m, sim_event_cb run, void *arg)
{
    push((struct event){ sim.now + delay, queue.numbers++, m, m != NULL ? m->life : 0, kind, run,
                         arg });
}

bool sim_enter(struct sim_member *m, void (*call)(struct sim_member *m, void *arg), void *arg)
{
    sim.cur = m;
    if (setjmp(sim.step) == 0) {
        call(m, arg);
        sim_oracle_step(m);
        sim.cur = NULL;
        return true;
    }
    sim.cur = NULL;
    return false;
}

static void mix_event(const struct event *e)
{
    mix_trace(sim.now * 256 + (uint8_t)e->kind);
    if (e->member != NULL) {
        mix_trace(e->member->slot);
    }
    if (e->member != NULL && e->member->up && e->member->replica != NULL) {
        const struct raft *r = sim_raft(e->member);
        mix_trace(r->current_term * 4 + r->state);
        mix_trace(r->commit_index);
        mix_trace(e->member->disk.last);
    }
}

/* Runs an event, or drops it if its member has crashed. If paused, requeues it and returns
 * false. */
static bool dispatch(struct event *e)
{
    struct sim_member *m = e->member;
    if (m == NULL) {
        e->run(NULL, e->arg);
        return true;
    }
    if (!m->up || m->life != e->life) {
        return true;
    }
    if (m->paused_until > sim.now) {
        e->at = m->paused_until;
        push(*e);
        return false;
    }
    if (m->paused_until != sim.now) { /* a resumed member continues its old loop iteration */
        m->turn_ms = sim_boot_us(m) / SIM_MS;
    }
    (void)sim_enter(m, e->run, e->arg);
    return true;
}

void sim_run(uint64_t end, bool (*done)(void))
{
    while (queue.count > 0 && queue.heap[0].at < end) {
        struct event e = pop();
        sim.now = e.at;
        if (!dispatch(&e)) {
            continue;
        }
        sim.result->events++;
        mix_event(&e);
        if (done != NULL && done()) {
            return;
        }
    }
    sim.now = end;
}

/* -- libraft's heap: one arena per member, which a restart empties -- */

struct block {
    unsigned order, magic;
    uint64_t unused;
};

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    struct sim_member *m = sim.cur;
    assert(m != NULL);
    unsigned order = 5;
    while (((size_t)1 << order) < size + sizeof(struct block)) {
        order++;
    }
    struct block *b = m->arena_free[order];
    if (b != NULL) {
        memcpy(&m->arena_free[order], b + 1, sizeof m->arena_free[order]);
    } else {
        if (m->arena_top + ((size_t)1 << order) > ARENA) {
            sim_violation("libraft holds more than %zu bytes", ARENA);
        }
        b = (struct block *)(void *)(m->arena + m->arena_top);
        m->arena_top += (size_t)1 << order;
    }
    *b = (struct block){ order, MAGIC, 0 };
    /* A fixed fill pattern exposes reads of uninitialized memory, reproducibly. */
    return memset(b + 1, 0xa5, size);
}

static void heap_free(void *data, void *p)
{
    (void)data;
    struct sim_member *m = sim.cur;
    if (p == NULL) {
        return;
    }
    struct block *b = (struct block *)p - 1;
    if ((uint8_t *)p < m->arena || (uint8_t *)p >= m->arena + ARENA) {
        sim_violation("libraft frees memory of another member");
    }
    if (b->magic != MAGIC) {
        sim_violation("libraft frees twice");
    }
    b->magic = FREED;
    memcpy(p, &m->arena_free[b->order], sizeof(void *));
    m->arena_free[b->order] = b;
}

static void *heap_calloc(void *data, size_t n, size_t size)
{
    return memset(heap_malloc(data, n * size), 0, n * size);
}

static void *heap_realloc(void *data, void *p, size_t size)
{
    void *q = heap_malloc(data, size);
    if (p != NULL) {
        const size_t old = ((size_t)1 << ((struct block *)p - 1)->order) - sizeof(struct block);
        memcpy(q, p, old < size ? old : size);
        heap_free(data, p);
    }
    return q;
}

static void *heap_aligned(void *data, size_t alignment, size_t size)
{
    (void)alignment;
    return heap_malloc(data, size);
}

static void heap_aligned_free(void *data, size_t alignment, void *p)
{
    (void)alignment;
    heap_free(data, p);
}

void sim_heap_init(void)
{
    static struct raft_heap heap = { NULL,         heap_malloc,  heap_free,        heap_calloc,
                                     heap_realloc, heap_aligned, heap_aligned_free };
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        sim.member[i].arena = map_pages(ARENA);
    }
    raft_heap_set(&heap);
#ifdef RINGKEEP_ASAN
    /* An arena would hide overflows and uses of freed memory. A restart now leaks instead, until
     * the seed's process ends. */
    raft_heap_set_default();
#endif
}

void sim_heap_reset(struct sim_member *m)
{
    m->arena_top = 0;
    memset(m->arena_free, 0, sizeof(m->arena_free));
}

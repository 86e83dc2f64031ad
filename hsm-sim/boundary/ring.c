/* SPDX-License-Identifier: Apache-2.0 */
/* The shared-memory ring buffer between one daemon thread and one worker.
 *
 * Each queue entry is one machine word: the slot number, and the daemon and worker epochs that the
 * writer knew. Entries from another epoch of either side are skipped, so a reused slot never gets a
 * dead worker's reply, and a dead daemon's request is never answered. Each side keeps what it must
 * rely on in private memory (struct ring), and validates all shared values.
 *
 * Wakeups: a side that is about to sleep sets its flag, issues a full memory barrier and checks
 * again. The producer stores the work, issues a full barrier and clears the flag. At least one of
 * them sees the other's write. All waits are bounded nevertheless. */
#include "hsm-sim/boundary/ring.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/syserr.h"
#include "hsm-sim/boundary/ring_layout.h"
#include "hsm-sim/limits.h"
#include "proto/core.h"

#define SEALS (F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL)

/* -- slots: the only code that touches their bytes --------------------------- */

static size_t slot_capacity(unsigned slot)
{
    if (slot < LIMIT_RING_SMALL_SLOTS) {
        return LIMIT_RING_SMALL;
    }
    return LIMIT_RING_LARGE;
}

static uint8_t *slot_at(struct ring *r, unsigned slot)
{
    assert(slot < SLOTS);
    if (slot < LIMIT_RING_SMALL_SLOTS) {
        return r->shared->small[slot].bytes;
    }
    return r->shared->large[slot - LIMIT_RING_SMALL_SLOTS].bytes;
}

static void ring_slot_copy_in(struct ring *r, unsigned slot, struct bytes from)
{
    assert(from.size <= slot_capacity(slot));
    memcpy(slot_at(r, slot), from.data, from.size);
    atomic_store_explicit(&r->shared->size[slot], (uint32_t)from.size, memory_order_relaxed);
}

/* The barrier keeps the compiler from reading the slot again instead of the copy. */
static void ring_slot_copy_out(struct ring *r, unsigned slot, uint8_t *to, size_t size)
{
    assert(size <= slot_capacity(slot));
    memcpy(to, slot_at(r, slot), size);
    __asm__ volatile("" : : "r"(to) : "memory");
}

/* Reads a slot's size only once, because the other side may change it. Returns 0 if invalid. */
static size_t slot_size(struct ring *r, unsigned slot, size_t min_size)
{
    uint32_t size = atomic_load_explicit(&r->shared->size[slot], memory_order_relaxed);
    if (size >= min_size && size <= slot_capacity(slot)) {
        return size;
    }
    return 0;
}

/* -- queues ------------------------------------------------------------------- */

/* Returns ERR_NOTFOUND if the queue is empty, or ERR_PROTOCOL if its tail index is invalid. */
static enum err queue_pop(struct ring_queue *q, uint32_t *head, uint64_t *entry)
{
    uint32_t waiting = atomic_load_explicit(&q->tail, memory_order_acquire) - *head;
    if (waiting == 0) {
        return ERR_NOTFOUND;
    }
    if (waiting > QUEUE) {
        return ERR_PROTOCOL;
    }
    *entry = atomic_load_explicit(&q->entry[*head & QUEUE_MASK], memory_order_relaxed);
    *head += 1;
    atomic_store_explicit(&q->head, *head, memory_order_relaxed);
    return ERR_OK;
}

static bool queue_empty(struct ring_queue *q, uint32_t head)
{
    return atomic_load_explicit(&q->tail, memory_order_acquire) == head;
}

/* Prefetches the next entry's slot, which another processor wrote. Assumes that it has the same
 * size as the last one. */
static void prefetch_next(struct ring *r, struct ring_queue *q, size_t size)
{
    const unsigned slot =
        atomic_load_explicit(&q->entry[r->head & QUEUE_MASK], memory_order_relaxed) & 0xffffu;
    if (slot < SLOTS && size <= LIMIT_RING_SMALL && !queue_empty(q, r->head)) {
        for (size_t at = 0; at < size; at += LINE) {
            __builtin_prefetch(slot_at(r, slot) + at);
        }
    }
}

static void wake(_Atomic uint32_t *flag, int fd)
{
    atomic_thread_fence(memory_order_seq_cst);
    if (atomic_load_explicit(flag, memory_order_relaxed) != 0 &&
        atomic_exchange_explicit(flag, 0, memory_order_seq_cst) != 0) {
        uint64_t one = 1;
        ssize_t n = write(fd, &one, sizeof one); /* EAGAIN means a wakeup is already pending */
        (void)n;
    }
}

static void drain_event(int fd)
{
    uint64_t count;
    ssize_t n = read(fd, &count, sizeof count);
    (void)n;
}

/* -- both sides ----------------------------------------------------------------- */

static void wake_other(struct ring *r)
{
    if (r->worker) {
        wake(&r->shared->daemon_sleeps, r->wake_daemon);
    } else {
        wake(&r->shared->worker_sleeps, r->wake_worker);
    }
}

static _Atomic uint32_t *own_defers(struct ring *r)
{
    if (r->worker) {
        return &r->shared->worker_defers;
    }
    return &r->shared->daemon_defers;
}

/* Queues an entry for the other side, and wakes it unless wakeups are deferred. */
static void publish(struct ring *r, uint64_t entry)
{
    if (r->deferring && r->deferred++ == 0) {
        atomic_store_explicit(own_defers(r), 1, memory_order_relaxed);
    }
    queue_push(r->worker ? &r->shared->completion : &r->shared->submission, &r->tail, entry);
    if (!r->deferring) {
        wake_other(r);
    }
}

void ring_defer(struct ring *r)
{
    r->deferring = true;
}

void ring_kick(struct ring *r)
{
    r->deferring = false;
    if (r->deferred > 0) {
        r->deferred = 0;
        wake_other(r);
        atomic_store_explicit(own_defers(r), 0, memory_order_release);
    }
}

unsigned ring_deferred(const struct ring *r)
{
    return r->deferred;
}

enum err ring_create(int fds[3])
{
    int memory = memfd_create("ringkeep-ring", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    int to_worker = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    int to_daemon = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    bool good = memory >= 0 && to_worker >= 0 && to_daemon >= 0 &&
                ftruncate(memory, sizeof(struct ring_shared)) == 0 &&
                fcntl(memory, F_ADD_SEALS, SEALS) == 0;
    if (!good) {
        const int code = errno;
        int all[3] = { memory, to_worker, to_daemon };
        for (unsigned i = 0; i < 3; i++) {
            if (all[i] >= 0) {
                close(all[i]);
            }
        }
        return syserr_code(code, "create a worker's ring");
    }
    fds[0] = memory;
    fds[1] = to_worker;
    fds[2] = to_daemon;
    return ERR_OK;
}

/* Maps only the ring's header, and only briefly, so that the launcher never sees a request. */
void ring_report_end(const int fds[3], enum ring_end how)
{
    const uint64_t one = 1;
    struct ring_shared *head = mmap(NULL, HEAD_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fds[0], 0);
    if (head == MAP_FAILED) {
        return; /* the daemon still notices when the next worker starts, but not the cause */
    }
    const uint64_t epoch = atomic_load(&head->worker_epoch);
    atomic_store(&head->worker_end, epoch << 32 | (uint64_t)how);
    (void)munmap(head, HEAD_SIZE);
    const ssize_t n = write(fds[2], &one, sizeof one);
    (void)n;
}

static void free_all_slots(struct ring *r)
{
    memset(r->busy, 0, sizeof r->busy);
    for (unsigned i = 0; i < LIMIT_RING_SMALL_SLOTS; i++) {
        r->free_small[i] = (uint16_t)(LIMIT_RING_SMALL_SLOTS - 1u - i);
    }
    for (unsigned i = 0; i < LIMIT_RING_LARGE_SLOTS; i++) {
        r->free_large[i] = (uint16_t)(SLOTS - 1u - i);
    }
    r->n_small = LIMIT_RING_SMALL_SLOTS;
    r->n_large = LIMIT_RING_LARGE_SLOTS;
}

static bool memfd_is_valid(int fd)
{
    struct stat st;
    int seals = -1;
    if (fstat(fd, &st) == 0) {
        seals = fcntl(fd, F_GET_SEALS);
    }
    if (seals < 0) {
        (void)syserr("inspect a worker's ring (descriptor %d)", fd);
        return false;
    }
    if (st.st_size != (off_t)sizeof(struct ring_shared) || (seals & SEALS) != SEALS) {
        (void)syserr_code(0, "use descriptor %d as a worker's ring: wrong size or seals", fd);
        return false;
    }
    return true;
}

static struct ring_shared *map_shared(int fd)
{
    void *at;
    if (!memfd_is_valid(fd)) {
        return NULL;
    }
    at = mmap(NULL, sizeof(struct ring_shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED) {
        (void)syserr("map a worker's ring (descriptor %d)", fd);
        return NULL;
    }
    (void)madvise(at, sizeof(struct ring_shared), MADV_DONTDUMP);
    return at;
}

/* Starts a new daemon epoch, which invalidates the requests of the previous daemon. */
static void daemon_start(struct ring *r)
{
    struct ring_shared *s = r->shared;
    free_all_slots(r);
    r->daemon_epoch = atomic_fetch_add(&s->daemon_epoch, 1) + 1;
    r->worker_epoch = atomic_load(&s->worker_epoch);
    r->tail = atomic_load(&s->submission.tail);
    r->head = atomic_load(&s->completion.tail);
    atomic_store(&s->completion.head, r->head);
    atomic_store(&s->daemon_defers, 0);
    atomic_store(&s->daemon_sleeps, 1);
}

enum err ring_attach(const int fds[3], bool worker, struct ring **out)
{
    struct ring *r = calloc(1, sizeof *r);
    struct ring_shared *shared = map_shared(fds[0]);
    close(fds[0]);
    if (r == NULL || shared == NULL) {
        if (shared != NULL) {
            munmap(shared, sizeof *shared);
        }
        free(r);
        close(fds[1]);
        close(fds[2]);
        if (r == NULL) {
            return ERR_NOMEM;
        }
        return ERR_IO;
    }
    r->shared = shared;
    r->wake_worker = fds[1];
    r->wake_daemon = fds[2];
    r->worker = worker;
    if (!worker) {
        daemon_start(r);
    }
    *out = r;
    return ERR_OK;
}

void ring_detach(struct ring *r)
{
    if (r == NULL) {
        return;
    }
    munmap(r->shared, sizeof *r->shared);
    close(r->wake_worker);
    close(r->wake_daemon);
    free(r);
}

uint64_t ring_lost_wakeups(const struct ring *r)
{
    if (r->worker) {
        return r->lost;
    }
    return r->lost + atomic_load_explicit(&r->shared->worker_lost, memory_order_relaxed);
}

/* -- daemon ----------------------------------------------------------------------- */

static void slot_release(struct ring *r, unsigned slot)
{
    r->busy[slot] = false;
    if (slot < LIMIT_RING_SMALL_SLOTS) {
        r->free_small[r->n_small++] = (uint16_t)slot;
    } else {
        r->free_large[r->n_large++] = (uint16_t)slot;
    }
}

enum err ring_submit_sized(struct ring *r, struct bytes request, size_t reply_size, unsigned *slot)
{
    size_t need = request.size > reply_size ? request.size : reply_size;
    bool large = need > LIMIT_RING_SMALL;
    unsigned taken;
    assert(!r->worker && request.size > 0);
    if (need > LIMIT_RING_LARGE) {
        return ERR_TOO_LARGE;
    }
    if (r->worker_epoch == 0 || (large ? r->n_large : r->n_small) == 0) {
        return ERR_BUSY;
    }
    taken = large ? r->free_large[--r->n_large] : r->free_small[--r->n_small];
    r->busy[taken] = true;
    ring_slot_copy_in(r, taken, request);
    atomic_store_explicit(&r->shared->cost[taken], 0, memory_order_relaxed);
    atomic_store_explicit(&r->shared->mark[taken], RING_NOT_BEGUN, memory_order_relaxed);
    publish(r, entry_make(r, taken, r->daemon_epoch));
    *slot = taken;
    return ERR_OK;
}

/* Pops the next completion of the current epochs. If the queue is empty, this sets daemon_sleeps
 * and checks once more, so that no wakeup is lost. */
static enum err next_completion(struct ring *r, unsigned *slot)
{
    for (unsigned i = 0; i <= QUEUE; i++) {
        struct ring_queue *q = &r->shared->completion;
        uint64_t entry = 0;
        enum err e = queue_pop(q, &r->head, &entry);
        if (e == ERR_NOTFOUND) {
            atomic_store_explicit(&r->shared->daemon_sleeps, 1, memory_order_relaxed);
            atomic_thread_fence(memory_order_seq_cst);
            e = queue_pop(q, &r->head, &entry);
        }
        TRY(e);
        *slot = (unsigned)(entry & 0xffffu);
        if (*slot >= SLOTS) {
            return ERR_PROTOCOL;
        }
        if (entry == entry_make(r, *slot, r->daemon_epoch)) {
            REQUIRE(r->busy[*slot], ERR_PROTOCOL);
            return ERR_OK;
        }
    }
    return ERR_PROTOCOL;
}

enum err ring_complete(struct ring *r, unsigned *slot, struct buf *reply)
{
    uint8_t *to;
    unsigned done = 0;
    size_t size;
    assert(!r->worker);
    buf_clear(reply);
    TRY(next_completion(r, &done));
    size = slot_size(r, done, CORE_REPLY_HEAD);
    if (size == 0) {
        return ERR_PROTOCOL;
    }
    TRY(buf_reserve(reply, size, LIMIT_RING_LARGE, &to));
    ring_slot_copy_out(r, done, to, size);
    prefetch_next(r, &r->shared->completion, size);
    r->cost = atomic_load_explicit(&r->shared->cost[done], memory_order_relaxed);
    reply->size = size;
    slot_release(r, done);
    *slot = done;
    return ERR_OK;
}

bool ring_worker_awake(const struct ring *r)
{
    return atomic_load_explicit(&r->shared->worker_sleeps, memory_order_relaxed) == 0;
}

bool ring_worker_contended(const struct ring *r)
{
    return atomic_load_explicit(&r->shared->contended, memory_order_relaxed) != 0;
}

/* A worker that does not take the request at once is not running, perhaps because it needs this
 * processor. */
bool ring_poll(struct ring *r, const struct clock *clock)
{
    struct ring_shared *s = r->shared;
    const uint64_t began_ns = clock->mono_ns(clock->impl);
    atomic_store_explicit(&s->daemon_sleeps, 0, memory_order_relaxed);
    while (queue_empty(&s->completion, r->head) ||
           atomic_load_explicit(&s->worker_defers, memory_order_relaxed) != 0) {
        const bool taken =
            atomic_load_explicit(&s->submission.head, memory_order_relaxed) == r->tail;
        if (clock->mono_ns(clock->impl) - began_ns >=
            UINT64_C(1000) * (taken ? LIMIT_RING_POLL_US : LIMIT_RING_TAKE_US)) {
            return taken;
        }
    }
    return true;
}

uint32_t ring_last_cost(const struct ring *r)
{
    return r->cost;
}

enum ring_mark ring_marked(const struct ring *r, unsigned slot)
{
    const uint8_t mark = atomic_load_explicit(&r->shared->mark[slot], memory_order_relaxed);
    assert(!r->worker && slot < SLOTS);
    if (mark > RING_SET_ASIDE) {
        return RING_NOT_BEGUN;
    }
    return (enum ring_mark)mark;
}

unsigned ring_worker_multibuf(const struct ring *r)
{
    const uint32_t multibuf = atomic_load_explicit(&r->shared->multibuf, memory_order_relaxed);
    return multibuf <= SLOTS ? multibuf : 0;
}

enum ring_end ring_worker_end(const struct ring *r)
{
    const uint32_t now = atomic_load_explicit(&r->shared->worker_epoch, memory_order_acquire);
    const uint64_t end = atomic_load_explicit(&r->shared->worker_end, memory_order_acquire);
    const uint32_t how = (uint32_t)end;
    assert(!r->worker);
    if (end >> 32 == r->worker_epoch && how > RING_END_UNREPORTED &&
        how <= RING_END_KEYMGR_OTHERWISE) {
        return (enum ring_end)how;
    }
    if (now == r->worker_epoch) {
        return RING_END_NONE;
    }
    return RING_END_UNREPORTED;
}

bool ring_worker_changed(struct ring *r)
{
    uint32_t now = atomic_load_explicit(&r->shared->worker_epoch, memory_order_acquire);
    assert(!r->worker);
    if (now == r->worker_epoch) {
        return false;
    }
    r->worker_epoch = now;
    free_all_slots(r);
    /* Request a wakeup for the new worker's first reply. */
    atomic_store(&r->shared->daemon_sleeps, 1);
    return true;
}

uint32_t ring_worker_epoch(const struct ring *r)
{
    return r->worker_epoch;
}

int ring_event_fd(const struct ring *r)
{
    return r->wake_daemon;
}

void ring_clear_event(struct ring *r)
{
    drain_event(r->wake_daemon);
}

bool ring_find_lost(struct ring *r)
{
    struct pollfd p = { .fd = r->wake_daemon, .events = POLLIN };
    bool sleeps = atomic_load(&r->shared->daemon_sleeps) != 0;
    bool wakeup_deferred = atomic_load(&r->shared->worker_defers) != 0;
    if (!sleeps || wakeup_deferred || queue_empty(&r->shared->completion, r->head) ||
        poll(&p, 1, 0) != 0) {
        return false;
    }
    r->lost++;
    return true;
}

/* -- worker ------------------------------------------------------------------------- */

void ring_worker_start(struct ring *r)
{
    struct ring_shared *s = r->shared;
    uint64_t one = 1;
    ssize_t n;
    assert(r->worker);
    memset(r->busy, 0, sizeof r->busy);
    r->head = atomic_load(&s->submission.tail);
    atomic_store(&s->submission.head, r->head);
    r->tail = atomic_load(&s->completion.tail);
    atomic_store(&s->worker_sleeps, 0);
    atomic_store(&s->worker_defers, 0);
    atomic_store(&s->contended, 0);
    atomic_store(&s->multibuf, 0);
    const uint64_t end =
        atomic_load(&s->worker_end); /* may be from an older worker, so check its epoch */
    r->worker_epoch = atomic_load(&s->worker_epoch) + 1;
    r->follows_crash = end >> 32 == r->worker_epoch - 1 && (uint32_t)end == RING_END_CRASH;
    r->worker_epoch += r->worker_epoch == 0; /* skip 0, which means that no worker has started */
    atomic_store(&s->worker_epoch, r->worker_epoch);
    n = write(r->wake_daemon, &one, sizeof one);
    (void)n;
}

enum err ring_take(struct ring *r, uint8_t *buffer, size_t *size, unsigned *slot)
{
    assert(r->worker);
    for (unsigned i = 0; i <= QUEUE; i++) {
        uint64_t entry = 0;
        unsigned taken;
        uint16_t from;
        TRY(queue_pop(&r->shared->submission, &r->head, &entry));
        taken = (unsigned)(entry & 0xffffu);
        from = (uint16_t)(entry >> 16);
        if (taken >= SLOTS) {
            return ERR_PROTOCOL;
        }
        if (entry != entry_make(r, taken, from)) {
            continue; /* addressed to a previous worker */
        }
        if (r->busy[taken] && r->busy_for[taken] == from) {
            return ERR_PROTOCOL;
        }
        *size = slot_size(r, taken, CORE_REQUEST_HEAD);
        if (*size == 0) {
            return ERR_PROTOCOL;
        }
        ring_slot_copy_out(r, taken, buffer, *size);
        prefetch_next(r, &r->shared->submission, *size);
        r->busy[taken] = true;
        r->busy_for[taken] = from;
        *slot = taken | (unsigned)from << TOKEN_SHIFT;
        return ERR_OK;
    }
    return ERR_PROTOCOL;
}

enum err ring_reply(struct ring *r, unsigned slot, struct bytes reply)
{
    unsigned taken = slot & ((1u << TOKEN_SHIFT) - 1u);
    uint16_t request_epoch = (uint16_t)(slot >> TOKEN_SHIFT);
    uint32_t daemon_epoch = atomic_load_explicit(&r->shared->daemon_epoch, memory_order_acquire);
    assert(r->worker && taken < SLOTS && reply.size >= CORE_REPLY_HEAD);
    if (!r->busy[taken] || r->busy_for[taken] != request_epoch ||
        (uint16_t)daemon_epoch != request_epoch) {
        return ERR_NOTFOUND;
    }
    if (reply.size > slot_capacity(taken)) {
        return ERR_TOO_LARGE;
    }
    r->busy[taken] = false;
    ring_slot_copy_in(r, taken, reply);
    atomic_store_explicit(&r->shared->cost[taken], r->cost, memory_order_relaxed);
    r->cost = 0;
    publish(r, entry_make(r, taken, request_epoch));
    return ERR_OK;
}

void ring_mark(struct ring *r, unsigned slot, enum ring_mark mark)
{
    const unsigned taken = slot & ((1u << TOKEN_SHIFT) - 1u);
    assert(r->worker && taken < SLOTS);
    atomic_store_explicit(&r->shared->mark[taken], (uint8_t)mark, memory_order_relaxed);
}

bool ring_follows_crash(const struct ring *r)
{
    return r->follows_crash;
}

void ring_report_multibuf(struct ring *r, unsigned multibuf)
{
    atomic_store(&r->shared->multibuf, multibuf);
}

void ring_report_contention(struct ring *r, bool contended)
{
    if (atomic_load_explicit(&r->shared->contended, memory_order_relaxed) != contended) {
        atomic_store_explicit(&r->shared->contended, contended, memory_order_relaxed);
    }
}

void ring_report_cost(struct ring *r, uint32_t ns)
{
    assert(r->worker);
    r->cost = ns;
}

bool ring_has_requests(struct ring *r)
{
    return !queue_empty(&r->shared->submission, r->head);
}

bool ring_has_batch(struct ring *r)
{
    return ring_has_requests(r) &&
           atomic_load_explicit(&r->shared->daemon_defers, memory_order_relaxed) == 0;
}

bool ring_sleep_begin(struct ring *r)
{
    atomic_store_explicit(&r->shared->worker_sleeps, 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_seq_cst);
    if (ring_has_requests(r)) {
        atomic_store_explicit(&r->shared->worker_sleeps, 0, memory_order_relaxed);
        return false;
    }
    return true;
}

int ring_wake_fd(const struct ring *r)
{
    return r->wake_worker;
}

/* Counts a lost wakeup if the wait timed out with requests pending and worker_sleeps still set. */
void ring_sleep_end(struct ring *r, bool timed_out)
{
    const bool unreported =
        timed_out && ring_has_requests(r) && atomic_load(&r->shared->daemon_defers) == 0;
    const bool flag_set = atomic_exchange(&r->shared->worker_sleeps, 0) != 0;
    if (unreported && flag_set) {
        r->lost++;
        atomic_store_explicit(&r->shared->worker_lost, r->lost, memory_order_relaxed);
    }
    drain_event(r->wake_worker);
}

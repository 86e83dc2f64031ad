/* SPDX-License-Identifier: Apache-2.0 */
/* Drives and damages a ring for tests. */
#include "tests/lib/ring_hooks.h"

#include <poll.h>
#include <sys/eventfd.h>

#include "hsm-sim/boundary/ring_layout.h"

enum err ring_submit(struct ring *r, struct bytes request, unsigned *slot)
{
    return ring_submit_sized(r, request, 0, slot);
}

void ring_wait(struct ring *r)
{
    struct pollfd p = { .fd = r->wake_worker, .events = POLLIN };
    if (!ring_sleep_begin(r)) {
        return;
    }
    ring_sleep_end(r, poll(&p, 1, (int)LIMIT_RING_WAIT_MS) == 0);
}

uint8_t *ring_test_slots(struct ring *r, size_t *size)
{
    *size = sizeof r->shared->small + sizeof r->shared->large;
    return r->shared->small[0].bytes;
}

void ring_test_break_entry(struct ring *r, uint64_t entry)
{
    struct ring_queue *q = r->worker ? &r->shared->completion : &r->shared->submission;
    atomic_store(&q->entry[(r->tail - 1u) & QUEUE_MASK], entry);
}

void ring_test_break_size(struct ring *r, unsigned slot, uint32_t size)
{
    atomic_store(&r->shared->size[slot & 0xffffu], size);
}

void ring_test_forge_completion(struct ring *r, unsigned slot)
{
    uint32_t daemon_epoch = atomic_load(&r->shared->daemon_epoch);
    queue_push(&r->shared->completion, &r->tail, entry_make(r, slot, daemon_epoch));
    (void)eventfd_write(r->wake_daemon, 1);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the ring buffer between daemon and worker within one process, and core_client on top of
 * it. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <uv.h>

#include "base/syserr.h"
#include "hsm-sim/driver/core_client.h"
#include "hsm-sim/limits.h"
#include "tests/lib/ring_hooks.h"

#define SMALL (CORE_REQUEST_HEAD + 4u)
#define TIMEOUT .timeout = 60

static struct ring *listener, *worker;
static int fds[3];
static uint8_t buffer[LIMIT_RING_LARGE];
static struct buf reply;

static struct ring *attach(bool as_worker)
{
    struct ring *r = NULL;
    int mine[3];
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3);
    }
    cr_assert_eq(ring_attach(mine, as_worker, &r), ERR_OK);
    return r;
}

static void open_ring(void)
{
    cr_assert_eq(ring_create(fds), ERR_OK);
    listener = attach(false);
    worker = attach(true);
    ring_worker_start(worker);
    cr_assert(ring_worker_changed(listener));
}

static void close_ring(void)
{
    ring_detach(listener);
    ring_detach(worker);
    for (unsigned i = 0; i < 3; i++) {
        close(fds[i]);
    }
    buf_drop(&reply);
}

static struct bytes filled(size_t size, uint8_t with)
{
    static uint8_t bytes[LIMIT_RING_LARGE + 1];
    memset(bytes, with, size);
    return bytes_of(bytes, size);
}

TestSuite(hsm_ring, .init = open_ring, .fini = close_ring, TIMEOUT);

Test(hsm_ring, request_and_reply_pass)
{
    size_t size = 0;
    unsigned slot = 0, token = 0, done = 99;
    cr_assert_eq(ring_submit(listener, filled(500, 3), &slot), ERR_OK);
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    cr_expect_eq(size, 500);
    cr_expect_eq(buffer[499], 3);
    cr_expect_eq(ring_take(worker, buffer, &size, &token), ERR_NOTFOUND);
    cr_assert_eq(ring_reply(worker, token, filled(64, 9)), ERR_OK);
    cr_assert_eq(ring_complete(listener, &done, &reply), ERR_OK);
    cr_expect_eq(done, slot);
    cr_expect_eq(reply.size, 64);
    cr_expect_eq(reply.data[63], 9);
    cr_expect_eq(ring_complete(listener, &done, &reply), ERR_NOTFOUND);
}

Test(hsm_ring, request_and_reply_sizes_select_a_small_or_large_slot)
{
    unsigned slot = 0;
    cr_expect_eq(ring_submit(listener, filled(LIMIT_RING_SMALL, 1), &slot), ERR_OK);
    cr_expect_lt(slot, LIMIT_RING_SMALL_SLOTS);
    cr_expect_eq(ring_submit(listener, filled(LIMIT_RING_SMALL + 1, 1), &slot), ERR_OK);
    cr_expect_geq(slot, LIMIT_RING_SMALL_SLOTS);
    cr_expect_eq(ring_submit_sized(listener, filled(SMALL, 1), LIMIT_RING_SMALL + 1, &slot),
                 ERR_OK);
    cr_expect_geq(slot, LIMIT_RING_SMALL_SLOTS);
    cr_expect_eq(ring_submit(listener, filled(LIMIT_RING_LARGE, 1), &slot), ERR_OK);
    cr_expect_eq(ring_submit(listener, filled(LIMIT_RING_LARGE + 1, 1), &slot), ERR_TOO_LARGE);
}

Test(hsm_ring, a_full_ring_is_busy_until_calls_complete)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    for (unsigned i = 0; i < LIMIT_RING_SMALL_SLOTS; i++) {
        cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    }
    cr_expect_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_BUSY);
    for (unsigned i = 0; i < LIMIT_RING_LARGE_SLOTS; i++) {
        cr_assert_eq(ring_submit(listener, filled(5000, 1), &slot), ERR_OK);
    }
    cr_expect_eq(ring_submit(listener, filled(5000, 1), &slot), ERR_BUSY);
    for (unsigned i = 0; i < LIMIT_RING_SMALL_SLOTS + LIMIT_RING_LARGE_SLOTS; i++) {
        cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
        cr_assert_eq(ring_reply(worker, token, filled(SMALL, 2)), ERR_OK);
        cr_assert_eq(ring_complete(listener, &slot, &reply), ERR_OK);
    }
    cr_expect_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
}

Test(hsm_ring, indexes_wrap)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    for (unsigned i = 0; i < 5000; i++) {
        cr_assert_eq(ring_submit(listener, filled(CORE_REQUEST_HEAD + i % 3900, (uint8_t)i), &slot),
                     ERR_OK);
        cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
        cr_assert_eq(size, CORE_REQUEST_HEAD + i % 3900);
        cr_assert_eq(buffer[size - 1], (uint8_t)i);
        cr_assert_eq(ring_reply(worker, token, bytes_of(buffer, size)), ERR_OK);
        cr_assert_eq(ring_complete(listener, &slot, &reply), ERR_OK);
        cr_assert_eq(reply.data[size - 1], (uint8_t)i);
    }
}

Test(hsm_ring, reply_that_does_not_fit_is_reported)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    cr_expect_eq(ring_reply(worker, token, filled(LIMIT_RING_SMALL + 1, 1)), ERR_TOO_LARGE);
    cr_expect_eq(ring_reply(worker, token, filled(64, 1)), ERR_OK);
    cr_expect_eq(ring_reply(worker, token, filled(64, 1)), ERR_NOTFOUND);
}

Test(hsm_ring, broken_entry_or_size_ends_the_worker)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    static const uint32_t wrong[] = { 0, 95, LIMIT_RING_SMALL + 1, UINT32_MAX };
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
        ring_test_break_size(listener, slot, wrong[i]);
        cr_expect_eq(ring_take(worker, buffer, &size, &token), ERR_PROTOCOL);
    }
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    ring_test_break_entry(listener, 0xffff);
    cr_expect_eq(ring_take(worker, buffer, &size, &token), ERR_PROTOCOL);
}

Test(hsm_ring, same_slot_twice_ends_the_worker)
{
    unsigned slot = 0, other = 0, token = 0;
    size_t size = 0;
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &other), ERR_OK);
    /* Forge an entry for the first slot. The worker's and the daemon's epochs are both 1. */
    ring_test_break_entry(listener, 1ull << 32 | 1u << 16 | slot);
    cr_expect_eq(ring_take(worker, buffer, &size, &token), ERR_PROTOCOL);
}

Test(hsm_ring, completion_that_nobody_asked_for_is_refused)
{
    unsigned slot = 0;
    ring_test_forge_completion(worker, 5);
    cr_expect_eq(ring_complete(listener, &slot, &reply), ERR_PROTOCOL);
}

Test(hsm_ring, new_worker_is_noticed_once_and_all_slots_are_free)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    for (unsigned i = 0; i < LIMIT_RING_SMALL_SLOTS; i++) {
        cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    }
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    struct ring *second = attach(true);
    ring_worker_start(second);
    cr_expect(ring_worker_changed(listener));
    cr_expect_not(ring_worker_changed(listener));
    cr_expect_eq(ring_take(second, buffer, &size, &token), ERR_NOTFOUND);
    cr_expect_eq(ring_submit(listener, filled(SMALL, 7), &slot), ERR_OK);
    cr_assert_eq(ring_take(second, buffer, &size, &token), ERR_OK);
    cr_expect_eq(buffer[0], 7);
    ring_detach(second);
}

/* The daemon submits a request before it notices that the worker was replaced. */
Test(hsm_ring, a_new_worker_skips_requests_meant_for_its_predecessor)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    struct ring *second = attach(true);
    ring_worker_start(second);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_expect_eq(ring_take(second, buffer, &size, &token), ERR_NOTFOUND);
    cr_expect(ring_worker_changed(listener));
    ring_detach(second);
}

Test(hsm_ring, a_late_reply_from_a_replaced_worker_is_ignored)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    struct ring *second = attach(true);
    ring_worker_start(second);
    cr_expect(ring_worker_changed(listener));
    cr_expect_eq(ring_reply(worker, token, filled(64, 1)), ERR_OK);
    cr_expect_eq(ring_complete(listener, &slot, &reply), ERR_NOTFOUND);
    ring_detach(second);
}

Test(hsm_ring, new_daemon_does_not_get_the_old_ones_replies)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    ring_detach(listener);
    listener = attach(false);
    cr_expect_eq(ring_reply(worker, token, filled(64, 1)), ERR_NOTFOUND);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 2), &slot), ERR_OK);
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    cr_expect_eq(ring_reply(worker, token, filled(64, 4)), ERR_OK);
    cr_assert_eq(ring_complete(listener, &slot, &reply), ERR_OK);
    cr_expect_eq(reply.data[0], 4);
}

Test(hsm_ring, memory_cannot_change_its_size)
{
    cr_expect_eq(ftruncate(fds[0], 4096), -1);
    cr_expect_eq(ftruncate(fds[0], 1 << 24), -1);
    cr_expect_eq(fcntl(fds[0], F_ADD_SEALS, F_SEAL_WRITE), -1);
}

Test(hsm_ring, unsealed_or_small_memory_is_not_attached)
{
    struct ring *r = NULL;
    int bad[3] = { memfd_create("bad", MFD_CLOEXEC), dup(fds[1]), dup(fds[2]) };
    cr_assert_eq(ftruncate(bad[0], 1 << 22), 0);
    cr_expect_eq(ring_attach(bad, true, &r), ERR_IO);
}

static bool readable(int fd)
{
    struct pollfd p = { .fd = fd, .events = POLLIN };
    return poll(&p, 1, 0) == 1;
}

Test(hsm_ring, only_a_sleeping_side_is_woken)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_expect_not(readable(ring_wake_fd(worker)), "an awake worker is not woken");
    cr_expect_not(ring_sleep_begin(worker), "work is there");
    cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
    cr_expect(ring_sleep_begin(worker));
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_expect(readable(ring_wake_fd(worker)));
    ring_sleep_end(worker, false);
    cr_expect_not(readable(ring_wake_fd(worker)));
    ring_clear_event(listener);
    cr_assert_eq(ring_complete(listener, &slot, &reply), ERR_NOTFOUND);
    cr_assert_eq(ring_reply(worker, token, filled(64, 1)), ERR_OK);
    cr_expect(readable(ring_event_fd(listener)));
    cr_expect_eq(ring_lost_wakeups(listener), 0);
}

Test(hsm_ring, a_poll_ends_by_itself_and_loses_no_wake_up)
{
    unsigned slot = 0, token = 0;
    size_t size = 0;
    for (unsigned late = 0; late < 2; late++) {
        ring_clear_event(listener);
        cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
        cr_expect_not(ring_poll(listener, clock_system()));
        cr_assert_eq(ring_take(worker, buffer, &size, &token), ERR_OK);
        cr_expect(ring_poll(listener, clock_system()));
        cr_assert(late == 0 || ring_complete(listener, &slot, &reply) == ERR_NOTFOUND);
        cr_assert_eq(ring_reply(worker, token, filled(64, 1)), ERR_OK);
        cr_expect_eq(readable(ring_event_fd(listener)), late == 1);
        cr_expect_eq(ring_complete(listener, &slot, &reply), ERR_OK);
    }
}

Test(hsm_ring, a_deferred_batch_becomes_ready_at_ring_kick)
{
    unsigned slot = 0;
    ring_defer(listener);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_expect(ring_has_requests(worker));
    cr_expect_not(ring_has_batch(worker));
    ring_kick(listener);
    cr_expect(ring_has_batch(worker));
}

Test(hsm_ring, deferred_replies_share_one_wakeup)
{
    unsigned slot = 0, token[3] = { 0 }, done = 0;
    size_t size = 0;
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
        cr_assert_eq(ring_take(worker, buffer, &size, &token[i]), ERR_OK);
    }
    ring_clear_event(listener);
    cr_expect_eq(ring_complete(listener, &done, &reply), ERR_NOTFOUND);
    ring_defer(worker);
    cr_assert_eq(ring_reply(worker, token[0], filled(64, 2)), ERR_OK);
    cr_assert_eq(ring_reply(worker, token[1], filled(64, 2)), ERR_OK);
    cr_expect_eq(ring_deferred(worker), 2);
    cr_expect_not(readable(ring_event_fd(listener)));
    cr_expect_not(ring_find_lost(listener), "a wake-up that is still to come is not lost");
    ring_kick(worker);
    cr_expect(readable(ring_event_fd(listener)));
    cr_expect_eq(ring_deferred(worker), 0);
    ring_clear_event(listener);
    cr_expect_eq(ring_complete(listener, &done, &reply), ERR_OK);
    cr_expect_eq(ring_complete(listener, &done, &reply), ERR_OK);
    cr_expect_eq(ring_complete(listener, &done, &reply), ERR_NOTFOUND);
    cr_assert_eq(ring_reply(worker, token[2], filled(64, 2)), ERR_OK);
    cr_expect(readable(ring_event_fd(listener)), "after a kick replies wake again");
}

Test(hsm_ring, deferred_requests_share_one_wakeup_that_is_not_counted_as_lost)
{
    unsigned slot = 0;
    cr_assert(ring_sleep_begin(worker));
    ring_defer(listener);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    cr_expect(ring_has_requests(worker));
    cr_expect_not(readable(ring_wake_fd(worker)));
    ring_kick(listener);
    cr_expect(readable(ring_wake_fd(worker)));
    ring_sleep_end(worker, false);

    size_t size = 0;
    while (ring_take(worker, buffer, &size, &slot) == ERR_OK) {
    }
    cr_assert(ring_sleep_begin(worker));
    ring_defer(listener);
    cr_assert_eq(ring_submit(listener, filled(SMALL, 1), &slot), ERR_OK);
    ring_sleep_end(worker, true);
    cr_expect_eq(ring_lost_wakeups(worker), 0);
}

Test(hsm_ring, waiting_on_an_empty_ring_times_out)
{
    for (unsigned i = 0; i < 3; i++) {
        ring_wait(worker);
    }
    cr_expect_eq(ring_lost_wakeups(worker), 0);
}

/* -- core_client ------------------------------------------------------------------- */

struct seen {
    unsigned count;
    enum err last;
    uint64_t number;
};

static void on_reply(void *arg, enum err e, const struct core_reply *r)
{
    struct seen *s = arg;
    s->count++;
    s->last = e;
    s->number = r != NULL ? r->number : 0;
}

struct client {
    uv_loop_t loop;
    struct core_rings *rings;
    struct ring *worker;
    int fds[3];
};

static void client_open(struct client *c, bool with_worker)
{
    int mine[3];
    cr_assert_eq(uv_loop_init(&c->loop), 0);
    cr_assert_eq(ring_create(c->fds), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = fcntl(c->fds[i], F_DUPFD_CLOEXEC, 3);
    }
    cr_assert_eq(core_rings_open(&c->loop, mine, 1, &c->rings), ERR_OK);
    c->worker = NULL;
    if (with_worker) {
        for (unsigned i = 0; i < 3; i++) {
            mine[i] = fcntl(c->fds[i], F_DUPFD_CLOEXEC, 3);
        }
        cr_assert_eq(ring_attach(mine, true, &c->worker), ERR_OK);
        ring_worker_start(c->worker);
    }
}

static void client_close(struct client *c)
{
    core_rings_close(c->rings);
    cr_expect_eq(uv_run(&c->loop, UV_RUN_DEFAULT), 0);
    cr_expect_eq(uv_loop_close(&c->loop), 0);
    ring_detach(c->worker);
    for (unsigned i = 0; i < 3; i++) {
        close(c->fds[i]);
    }
}

static unsigned work(struct ring *r, unsigned max_calls)
{
    unsigned done = 0, token = 0;
    size_t size = 0;
    while (done < max_calls && ring_take(r, buffer, &size, &token) == ERR_OK) {
        uint8_t out[CORE_REPLY_HEAD];
        struct core_request request;
        struct core_reply answer = { 0 };
        cr_assert_eq(core_request_decode(bytes_of(buffer, size), &request), ERR_OK);
        answer.number = request.number + 1;
        core_reply_encode(&answer, out);
        cr_assert_eq(ring_reply(r, token, bytes_of(out, sizeof out)), ERR_OK);
        done++;
    }
    return done;
}

static void run_loop(struct client *c)
{
    (void)uv_run(&c->loop, UV_RUN_NOWAIT);
}

Test(hsm_client, call_waits_for_the_first_worker_and_is_answered, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    struct core_request r = { .command = CORE_VERIFY, .number = 41 };
    client_open(&c, false);
    cr_assert_eq(core_call(core_rings_core(c.rings), &r, 5000, on_reply, &seen), ERR_OK);
    cr_expect_eq(core_rings_stats(c.rings).in_flight, 1);
    int mine[3];
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = fcntl(c.fds[i], F_DUPFD_CLOEXEC, 3);
    }
    cr_assert_eq(ring_attach(mine, true, &c.worker), ERR_OK);
    ring_worker_start(c.worker);
    run_loop(&c);
    cr_expect_eq(work(c.worker, 9), 1);
    cr_expect_eq(seen.count, 0);
    run_loop(&c);
    cr_expect_eq(seen.count, 1);
    cr_expect_eq(seen.last, ERR_OK);
    cr_expect_eq(seen.number, 42);
    cr_expect_eq(core_rings_stats(c.rings).worker_deaths, 0);
    client_close(&c);
}

Test(hsm_client, more_calls_than_slots_are_all_answered, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    struct core_request r = { .command = CORE_VERIFY };
    client_open(&c, true);
    run_loop(&c);
    for (unsigned i = 0; i < 3000; i++) {
        cr_assert_eq(core_call(core_rings_core(c.rings), &r, 50000, on_reply, &seen), ERR_OK);
    }
    while (seen.count < 3000) {
        cr_assert_gt(work(c.worker, 100), 0);
        run_loop(&c);
    }
    cr_expect_eq(core_rings_stats(c.rings).in_flight, 0);
    client_close(&c);
}

Test(hsm_client, queue_is_bounded, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    struct core_request r = { .command = CORE_VERIFY };
    enum err e = ERR_OK;
    unsigned taken = 0;
    client_open(&c, false);
    while (e == ERR_OK && taken < 100000) {
        e = core_call(core_rings_core(c.rings), &r, 50000, on_reply, &seen);
        taken += e == ERR_OK;
    }
    cr_expect_eq(e, ERR_BUSY);
    cr_expect_eq(taken, LIMIT_CORE_WAITING);
    client_close(&c);
    cr_expect_eq(seen.count, taken);
    cr_expect_eq(seen.last, ERR_CANCELLED);
}

Test(hsm_client, time_out_is_reported_once_and_the_slot_comes_back, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    struct core_request r = { .command = CORE_VERIFY };
    client_open(&c, true);
    run_loop(&c);
    cr_assert_eq(core_call(core_rings_core(c.rings), &r, 10, on_reply, &seen), ERR_OK);
    while (seen.count == 0) {
        (void)uv_run(&c.loop, UV_RUN_ONCE);
    }
    cr_expect_eq(seen.last, ERR_TIMEOUT);
    cr_expect_eq(work(c.worker, 9), 1);
    run_loop(&c);
    cr_expect_eq(seen.count, 1);
    cr_expect_eq(core_rings_stats(c.rings).in_flight, 0);
    client_close(&c);
}

static void on_restart(void *arg)
{
    ++*(unsigned *)arg;
}

Test(hsm_client, a_worker_crash_is_blamed_only_on_the_oldest_worker_request, TIMEOUT)
{
    struct client c;
    struct seen poison = { 0 }, later = { 0 }, relayed = { 0 };
    unsigned restarts = 0;
    uint8_t bytes[8] = { 6 };
    struct core_request status = { .command = CORE_STATUS };
    struct core_request bad = { .command = CORE_VERIFY, .handle = 1 };
    struct core_request good = { .command = CORE_VERIFY, .handle = 1, .number = 5 };
    bad.section[2] = bytes_of(bytes, sizeof bytes);
    client_open(&c, true);
    core_rings_on_restart(c.rings, on_restart, &restarts);
    run_loop(&c);
    cr_assert_eq(core_call(core_rings_core(c.rings), &status, 5000, on_reply, &relayed), ERR_OK);
    cr_assert_eq(core_call(core_rings_core(c.rings), &bad, 5000, on_reply, &poison), ERR_OK);
    cr_assert_eq(core_call(core_rings_core(c.rings), &good, 5000, on_reply, &later), ERR_OK);
    ring_worker_start(c.worker); /* simulates a replacement worker */
    run_loop(&c);
    cr_expect_eq(poison.last, ERR_WORKER_DIED);
    cr_expect_eq(later.count + relayed.count, 0, "the others go to the next worker");
    cr_expect_eq(work(c.worker, 9), 2);
    run_loop(&c);
    cr_expect_eq(later.last, ERR_OK);
    cr_expect_eq(relayed.last, ERR_OK);
    cr_expect_eq(restarts, 1);
    cr_expect_eq(core_rings_stats(c.rings).worker_deaths, 1);
    cr_expect_eq(core_rings_stats(c.rings).quarantined, 1);
    bad.handle = 2; /* a retry differs in handle and request id */
    memset(bad.request_id, 1, sizeof bad.request_id);
    cr_expect_eq(core_call(core_rings_core(c.rings), &bad, 5000, on_reply, &poison),
                 ERR_QUARANTINED);
    cr_expect_eq(core_call(core_rings_core(c.rings), &good, 5000, on_reply, &later), ERR_OK);
    cr_expect_eq(work(c.worker, 9), 1);
    run_loop(&c);
    cr_expect_eq(later.last, ERR_OK);
    cr_expect_eq(poison.count, 1);
    client_close(&c);
}

/* If CORE_STATUS were quarantined after a crash, the daemon would consider its core unavailable for
 * a minute. */
Test(hsm_client, a_status_request_is_never_quarantined, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    struct core_request status = { .command = CORE_STATUS };
    client_open(&c, true);
    run_loop(&c);
    cr_assert_eq(core_call(core_rings_core(c.rings), &status, 5000, on_reply, &seen), ERR_OK);
    ring_worker_start(c.worker); /* simulates a replacement worker */
    run_loop(&c);
    cr_expect_eq(seen.count, 0, "it is asked once more");
    ring_worker_start(c.worker);
    run_loop(&c);
    cr_expect_eq(seen.last, ERR_WORKER_DIED);
    cr_expect_eq(core_rings_stats(c.rings).quarantined, 0);
    cr_expect_eq(core_call(core_rings_core(c.rings), &status, 5000, on_reply, &seen), ERR_OK);
    cr_expect_eq(work(c.worker, 9), 1);
    run_loop(&c);
    cr_expect_eq(seen.last, ERR_OK);
    client_close(&c);
}

Test(hsm_client, worker_that_breaks_the_protocol_is_not_asked_again, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    struct core_request r = { .command = CORE_VERIFY };
    client_open(&c, true);
    run_loop(&c);
    cr_assert_eq(core_call(core_rings_core(c.rings), &r, 50, on_reply, &seen), ERR_OK);
    ring_test_forge_completion(c.worker, 200);
    (void)uv_run(&c.loop, UV_RUN_ONCE);
    cr_expect_eq(seen.last, ERR_WORKER_DIED);
    cr_assert_eq(core_call(core_rings_core(c.rings), &r, 5000, on_reply, &seen), ERR_OK);
    run_loop(&c);
    cr_expect_eq(seen.count, 1);
    ring_worker_start(c.worker);
    run_loop(&c);
    cr_expect_eq(work(c.worker, 9), 1);
    run_loop(&c);
    cr_expect_eq(seen.count, 2);
    cr_expect_eq(seen.last, ERR_OK);
    client_close(&c);
}

Test(hsm_client, internal_unknown_and_oversized_calls_are_refused, TIMEOUT)
{
    struct client c;
    struct seen seen = { 0 };
    static uint8_t big[LIMIT_LABEL + 1];
    struct core_request keys = { .command = CORE_KEYS }, label = { .command = CORE_CA_CREATE },
                        none = { .command = 63 };
    label.section[0] = bytes_of(big, sizeof big);
    client_open(&c, true);
    cr_expect_eq(core_call(core_rings_core(c.rings), &keys, 1, on_reply, &seen), ERR_USAGE);
    cr_expect_eq(core_call(core_rings_core(c.rings), &none, 1, on_reply, &seen), ERR_USAGE);
    cr_expect_eq(core_call(core_rings_core(c.rings), &label, 1, on_reply, &seen), ERR_TOO_LARGE);
    client_close(&c);
    cr_expect_eq(seen.count, 0);
}

Test(hsm_ring, a_failed_ring_attach_reports_its_cause, TIMEOUT)
{
    struct ring *r = NULL;
    const int closed[3] = { -1, -1, -1 };
    cr_expect_eq(ring_attach(closed, false, &r), ERR_IO);
    cr_expect_str_eq(syserr_text(ERR_IO),
                     "cannot inspect a worker's ring (descriptor -1): Bad file descriptor");
    const int empty[3] = { memfd_create("empty", MFD_CLOEXEC), -1, -1 };
    cr_expect_eq(ring_attach(empty, false, &r), ERR_IO);
    cr_expect_not_null(strstr(syserr_text(ERR_IO), "wrong size or seals"));
}

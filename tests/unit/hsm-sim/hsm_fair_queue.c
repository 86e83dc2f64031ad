/* SPDX-License-Identifier: Apache-2.0 */
/* Tests fair scheduling of clients' calls on the daemon's side of the ring buffers. Fake workers
 * report the cost of each call. The tests check order and total cost, not elapsed time. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/clock.h"
#include "hsm-sim/driver/core_client.h"
#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/limits.h"
#include "proto/key/template.h"

#include <p11-kit/pkcs11.h>

#define TIMEOUT .timeout = 60
#define MS UINT32_C(1000000)
#define CLIENTS 8u

enum { RSA = 1, EC = 2 }; /* mechanisms of the fake worker */

static uint8_t buffer[LIMIT_RING_LARGE];

struct bed {
    uv_loop_t loop;
    struct core_rings *rings;
    struct ring *worker[2];
    unsigned workers;
    uint64_t served_ns[CLIENTS]; /* worker time spent on each client */
    unsigned served[CLIENTS], answered[CLIENTS];
    unsigned order[64], ordered; /* clients of the first calls served, in order */
};

static struct bed *bed; /* the running test's fixture */

static struct ring *attach(const int fds[3])
{
    struct ring *r = NULL;
    int mine[3];
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3);
    }
    cr_assert_eq(ring_attach(mine, true, &r), ERR_OK);
    return r;
}

static void run_loop(void)
{
    (void)uv_run(&bed->loop, UV_RUN_NOWAIT);
}

static void open_bed(struct bed *b, unsigned workers)
{
    int fds[6];
    memset(b, 0, sizeof *b);
    bed = b;
    b->workers = workers;
    cr_assert_eq(uv_loop_init(&b->loop), 0);
    for (unsigned i = 0; i < workers; i++) {
        cr_assert_eq(ring_create(fds + (size_t)3 * i), ERR_OK);
        b->worker[i] = attach(fds + (size_t)3 * i);
    }
    cr_assert_eq(core_rings_open(&b->loop, fds, workers, &b->rings), ERR_OK);
    for (unsigned i = 0; i < workers; i++) {
        ring_worker_start(b->worker[i]);
    }
    run_loop();
}

static void close_bed(struct bed *b)
{
    core_rings_close(b->rings);
    cr_expect_eq(uv_run(&b->loop, UV_RUN_DEFAULT), 0);
    cr_expect_eq(uv_loop_close(&b->loop), 0);
    for (unsigned i = 0; i < b->workers; i++) {
        ring_detach(b->worker[i]);
    }
}

static void on_reply(void *arg, enum err e, const struct core_reply *reply)
{
    const unsigned client = (unsigned)(uintptr_t)arg;
    (void)e, (void)reply;
    bed->answered[client]++;
}

/* Submits a call, with the client's number as the handle. Client 0 is the daemon itself. */
static enum err call(unsigned client, unsigned command, uint64_t mechanism, struct bytes first)
{
    const struct core_request r = { .command = command,
                                    .handle = client,
                                    .mechanism = mechanism,
                                    .section = { first },
                                    .share = client };
    return core_call(core_rings_core(bed->rings), &r, 600000, on_reply, (void *)(uintptr_t)client);
}

static void sign(unsigned client, uint64_t mechanism, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        cr_assert_eq(call(client, CORE_SIGN, mechanism, bytes_of(NULL, 0)), ERR_OK);
    }
}

/* Makes a worker answer its next call and report the given cost. Returns false if it has no
 * call. */
static bool work(unsigned worker, uint32_t rsa_ns, uint32_t ec_ns)
{
    unsigned token = 0;
    size_t size = 0;
    uint8_t out[CORE_REPLY_HEAD];
    struct core_request r;
    const struct core_reply answer = { 0 };
    if (ring_take(bed->worker[worker], buffer, &size, &token) != ERR_OK) {
        return false;
    }
    cr_assert_eq(core_request_decode(bytes_of(buffer, size), &r), ERR_OK);
    const uint32_t cost = r.mechanism == RSA || r.command == CORE_GENERATE_PAIR ? rsa_ns : ec_ns;
    bed->served_ns[r.handle] += cost;
    bed->served[r.handle]++;
    if (bed->ordered < sizeof bed->order / sizeof bed->order[0]) {
        bed->order[bed->ordered++] = (unsigned)r.handle;
    }
    core_reply_encode(&answer, out);
    ring_report_cost(bed->worker[worker], cost);
    cr_assert_eq(ring_reply(bed->worker[worker], token, bytes_of(out, sizeof out)), ERR_OK);
    return true;
}

/* Keeps `deep` calls of each client in flight until the worker has spent `until_ns` in total. */
static void keep_busy(const uint64_t *mechanism, unsigned clients, unsigned deep, uint64_t until_ns)
{
    uint64_t all = 0;
    for (unsigned c = 1; c <= clients; c++) {
        sign(c, mechanism[c], deep);
    }
    while (all < until_ns) {
        unsigned before[CLIENTS];
        memcpy(before, bed->answered, sizeof before);
        (void)work(0, 5 * MS, MS / 40);
        run_loop();
        all = 0;
        for (unsigned c = 1; c <= clients; c++) {
            sign(c, mechanism[c], bed->answered[c] - before[c]);
            all += bed->served_ns[c];
        }
    }
}

/* Scheduling must share time and not calls, because one RSA call can cost as much as 200 P-256
 * calls. */
Test(hsm_fair_queue, clients_with_slow_and_fast_calls_get_similar_worker_time, TIMEOUT)
{
    struct bed b;
    const uint64_t mechanism[CLIENTS] = { 0, RSA, EC };
    open_bed(&b, 1);
    keep_busy(mechanism, 2, 180, UINT64_C(4000) * MS);
    cr_expect_gt(b.served_ns[2], UINT64_C(1600) * MS, "of 4 s the quick calls had %u ms",
                 (unsigned)(b.served_ns[2] / MS));
    cr_expect_gt(b.served_ns[1], UINT64_C(1600) * MS, "of 4 s the slow calls had %u ms",
                 (unsigned)(b.served_ns[1] / MS));
    close_bed(&b);
}

Test(hsm_fair_queue, five_clients_share_worker_time_evenly_whatever_their_mechanisms, TIMEOUT)
{
    struct bed b;
    const uint64_t mechanism[CLIENTS] = { 0, RSA, EC, RSA, EC, RSA };
    open_bed(&b, 1);
    keep_busy(mechanism, 5, 64, UINT64_C(5000) * MS);
    for (unsigned c = 1; c <= 5; c++) {
        cr_expect_gt(b.served_ns[c], UINT64_C(800) * MS, "client %u had %u ms of 5 s", c,
                     (unsigned)(b.served_ns[c] / MS));
    }
    close_bed(&b);
}

/* Calls in the ring cannot be reordered, so most must wait in the daemon's queue. */
Test(hsm_fair_queue, a_new_client_overtakes_the_backlog_of_another, TIMEOUT)
{
    struct bed b;
    open_bed(&b, 1);
    sign(1, RSA, 1);
    cr_assert(work(0, 5 * MS, 1)); /* the daemon learns the cost */
    run_loop();
    sign(1, RSA, 100);
    sign(2, EC, 1);
    while (b.served[2] == 0) {
        cr_assert(work(0, 5 * MS, 1));
        run_loop();
    }
    cr_expect_leq(b.served[1], 2, "%u were before it", b.served[1]);
    close_bed(&b);
}

Test(hsm_fair_queue, an_administrative_call_overtakes_queued_client_calls, TIMEOUT)
{
    struct bed b;
    open_bed(&b, 1);
    sign(1, RSA, 1000);
    sign(2, EC, 1000);
    cr_assert_eq(call(0, CORE_STATUS, 0, bytes_of(NULL, 0)), ERR_OK);
    while (b.served[0] == 0) {
        cr_assert(work(0, MS, MS));
        run_loop();
    }
    cr_expect_leq(b.served[1] + b.served[2], 2, "%u were before it", b.served[1] + b.served[2]);
    close_bed(&b);
}

/* All 64 calls must reach the two workers without another iteration of the daemon's loop. */
Test(hsm_fair_queue, one_client_alone_fills_the_rings, TIMEOUT)
{
    struct bed b;
    unsigned in_ring = 0;
    open_bed(&b, 2);
    sign(1, EC, 1);
    cr_assert(work(0, 1, MS / 40) || work(1, 1, MS / 40));
    run_loop();
    sign(1, EC, 64);
    while (work(0, 1, MS / 40) || work(1, 1, MS / 40)) {
        in_ring++;
    }
    cr_expect_eq(in_ring, 64);
    close_bed(&b);
}

/* Submits 20 calls each for client 1 and client `other`, which may also be 1. Returns how many
 * enter the worker's ring at once. */
static unsigned count_in_ring(unsigned multibuf, uint32_t cost_ns, unsigned other)
{
    struct bed b;
    unsigned in_ring = 0;
    open_bed(&b, 1);
    ring_report_multibuf(b.worker[0], multibuf);
    sign(1, RSA, 1);
    cr_assert(work(0, cost_ns, 1));
    run_loop();
    sign(1, RSA, 20);
    sign(other, RSA, 20);
    while (work(0, cost_ns, 1)) {
        in_ring++;
    }
    while (b.answered[1] + b.answered[2] < 41) {
        run_loop();
        (void)work(0, cost_ns, 1);
    }
    close_bed(&b);
    return in_ring;
}

/* A multi-buffer worker must receive a full batch even of slow calls, since a batch costs little
 * more than one call. */
Test(hsm_fair_queue, a_multibuffer_worker_receives_a_full_batch, TIMEOUT)
{
    cr_expect_leq(count_in_ring(1, 5 * MS, 2), 2);
    cr_expect_eq(count_in_ring(8, 5 * MS, 2), 8);
}

/* Otherwise the worker would start a partly empty batch before the daemon refills its ring. */
Test(hsm_fair_queue, a_lone_client_also_queues_the_next_batch_if_calls_are_short, TIMEOUT)
{
    cr_expect_eq(count_in_ring(8, MS / 10 * 9, 1), 16);
    cr_expect_eq(count_in_ring(1, MS / 10 * 9, 1), 2, "1 ms of work");
    cr_expect_eq(count_in_ring(8, 5 * MS, 1), 8, "whoever comes next would wait too long");
}

static void rsa_template(struct buf *out, uint64_t bits)
{
    cr_assert_eq(template_put_u64(out, CKA_MODULUS_BITS, bits), ERR_OK);
}

/* One client's RSA key generation must not occupy every worker while other clients are active. */
Test(hsm_fair_queue, slow_key_generation_leaves_one_worker_free, TIMEOUT)
{
    struct bed b;
    BUF_SCOPED list = { 0 };
    rsa_template(&list, 2048);
    open_bed(&b, 2);
    sign(2, EC, 1);
    while (b.answered[2] == 0) {
        (void)(work(0, 1, MS / 40) || work(1, 1, MS / 40));
        run_loop();
    }
    for (unsigned i = 0; i < 6; i++) {
        cr_assert_eq(call(1, CORE_GENERATE_PAIR, CKM_RSA_PKCS_KEY_PAIR_GEN, buf_bytes(&list)),
                     ERR_OK);
    }
    const unsigned first = work(0, 80 * MS, 1), second = work(1, 80 * MS, 1);
    cr_expect_eq(first + second, 1, "one worker is free");
    while (b.answered[1] < 6) { /* finish the remaining key generations */
        (void)work(0, 80 * MS, 1);
        (void)work(1, 80 * MS, 1);
        run_loop();
    }
    close_bed(&b);
}

/* These replace base/clock.c. Once a test sets stepped_ns, time advances by a microsecond per
 * reading, so a busy machine causes no pause between calls. */
static uint64_t stepped_ns;

static uint64_t read_ns(clockid_t id)
{
    struct timespec now = { 0 };
    (void)clock_gettime(id, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static uint64_t read_mono(void *impl)
{
    (void)impl;
    return stepped_ns != 0 ? (stepped_ns += 1000) : read_ns(CLOCK_MONOTONIC);
}

uint64_t clock_thread_cpu_ns(void)
{
    return read_ns(CLOCK_THREAD_CPUTIME_ID);
}

const struct clock *clock_system(void)
{
    static const struct clock replacement = { .mono_ns = read_mono, .boot_ns = read_mono };
    return &replacement;
}

/* Counts the slow calls that the second worker serves among 1,000 short calls of another client. */
static unsigned count_between(void)
{
    struct bed b;
    unsigned between = 0;
    stepped_ns = read_ns(CLOCK_MONOTONIC);
    open_bed(&b, 2);
    sign(1, RSA, 1);
    sign(2, EC, 1);
    while (b.answered[1] + b.answered[2] < 2) { /* the daemon learns both costs */
        (void)work(0, MS / 2, MS / 40);
        (void)work(1, MS / 2, MS / 40);
        run_loop();
    }
    sign(2, EC, 1);
    sign(1, RSA, 100);
    for (unsigned i = 0; i < 1000; i++) {
        sign(2, EC, 1);
        const unsigned before = b.served[1];
        while (work(1, MS / 2, MS / 40)) {
            run_loop();
        }
        between += b.served[1] - before;
        if (i % 20 == 0) { /* the first worker keeps serving the slow calls */
            (void)work(0, MS / 2, MS / 40);
        }
        run_loop();
    }
    while (work(0, MS / 2, MS / 40) || work(1, MS / 2, MS / 40)) {
        run_loop();
    }
    close_bed(&b);
    return between;
}

/* If slow calls filled the gaps between another client's short calls, each short call would wait
 * for a slow one. */
Test(hsm_fair_queue, rsa_leaves_a_worker_to_short_calls_that_follow_each_other, TIMEOUT)
{
    const unsigned between = count_between();
    cr_expect_lt(between, 10, "%u long calls came between 1,000 short ones", between);
}

/* One client's queued key generations must not cause ERR_BUSY for the others. */
Test(hsm_fair_queue, large_key_generations_alternate_between_clients, TIMEOUT)
{
    struct bed b;
    BUF_SCOPED list = { 0 };
    enum err e = ERR_OK;
    rsa_template(&list, 4096);
    open_bed(&b, 1);
    while (e == ERR_OK) {
        e = call(1, CORE_GENERATE_PAIR, CKM_RSA_PKCS_KEY_PAIR_GEN, buf_bytes(&list));
    }
    cr_expect_eq(e, ERR_BUSY);
    cr_expect_eq(call(2, CORE_GENERATE_PAIR, CKM_RSA_PKCS_KEY_PAIR_GEN, buf_bytes(&list)), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert(work(0, 1, 1));
        cr_assert_not(work(0, 1, 1), "one at a time");
        run_loop();
    }
    cr_expect_eq(b.served[2], 1, "it had its turn among the first three");
    close_bed(&b);
}

Test(hsm_fair_queue, the_full_queue_of_one_client_does_not_lock_out_another, TIMEOUT)
{
    struct bed b;
    unsigned of_one = 0, of_two = 0;
    open_bed(&b, 1);
    while (call(1, CORE_SIGN, RSA, bytes_of(NULL, 0)) == ERR_OK) {
        of_one++;
    }
    while (call(2, CORE_SIGN, EC, bytes_of(NULL, 0)) == ERR_OK) {
        of_two++;
    }
    cr_expect_geq(of_one, LIMIT_CORE_WAITING);
    cr_expect_geq(of_two, LIMIT_CORE_WAITING / 2);
    cr_expect_leq(of_two, LIMIT_CORE_WAITING / 2 + 1);
    close_bed(&b);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests workers that die while clients wait: which client is blamed, and which are only delayed.
 * The test simulates the launcher and the workers of two ring buffers. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "appliance/task/poison.h"
#include "hsm-sim/driver/core_client.h"
#include "hsm-sim/driver/core_deaths.h"

#define TIMEOUT .timeout = 60
#define WORKERS 2u
#define CLIENTS 5u

struct test_client {
    uint8_t id[32];
    unsigned answered, died, refused, others; /* number of calls by outcome */
};

static uv_loop_t loop;
static struct core_rings *rings;
static struct ring *worker[WORKERS];
static int fds[WORKERS][3];
static struct poison poison;
static struct test_client clients[CLIENTS];
static uint8_t buffer[LIMIT_RING_LARGE];

static void copy_fds(unsigned i, int *out)
{
    for (unsigned k = 0; k < 3; k++) {
        out[k] = fcntl(fds[i][k], F_DUPFD_CLOEXEC, 3);
    }
}

static void run_loop(void)
{
    for (unsigned i = 0; i < 4; i++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
}

static void begin(void)
{
    int daemons[3 * WORKERS], mine[3];
    cr_assert_eq(uv_loop_init(&loop), 0);
    for (unsigned i = 0; i < WORKERS; i++) {
        cr_assert_eq(ring_create(fds[i]), ERR_OK);
        copy_fds(i, &daemons[3u * i]);
    }
    cr_assert_eq(core_rings_open(&loop, daemons, WORKERS, &rings), ERR_OK);
    for (unsigned i = 0; i < WORKERS; i++) {
        copy_fds(i, mine);
        cr_assert_eq(ring_attach(mine, true, &worker[i]), ERR_OK);
        ring_worker_start(worker[i]);
    }
    for (unsigned i = 0; i < CLIENTS; i++) {
        memset(clients[i].id, (int)i + 1, sizeof clients[i].id);
    }
    run_loop();
}

static void finish(void)
{
    core_rings_close(rings);
    cr_expect_eq(uv_run(&loop, UV_RUN_DEFAULT), 0);
    cr_expect_eq(uv_loop_close(&loop), 0);
    for (unsigned i = 0; i < WORKERS; i++) {
        ring_detach(worker[i]);
        for (unsigned k = 0; k < 3; k++) {
            close(fds[i][k]);
        }
    }
}

/* Counts the outcome, and charges a worker's death to the client as appliance/request/request.c
 * does. */
static void on_reply(void *arg, enum err e, const struct core_reply *reply)
{
    struct test_client *p = arg;
    (void)reply;
    p->answered += e == ERR_OK;
    p->died += e == ERR_WORKER_DIED;
    p->others += e != ERR_OK && e != ERR_WORKER_DIED;
    if (e == ERR_WORKER_DIED) {
        poison_note(&poison, p->id, core_rings_stats(rings).worker_deaths, 1000);
    }
}

static void ask(struct test_client *p, unsigned command, uint64_t number)
{
    uint8_t data[8];
    struct core_request r = { .command = command, .share = p->id[0] };
    put_u64(data, number);
    r.section[2] = bytes_of(data, command == CORE_LOGIN ? 0 : sizeof data);
    r.section[0] = bytes_of(data, command == CORE_LOGIN ? sizeof data : 0);
    const enum err e = core_call(core_rings_core(rings), &r, 20000, on_reply, p);
    cr_assert(e == ERR_OK || e == ERR_QUARANTINED);
    p->refused += e == ERR_QUARANTINED;
}

/* Makes a worker answer its requests. Returns true, without answering, on reaching the request
 * `number` (0 matches none). */
static bool work_until(unsigned index, uint64_t number)
{
    unsigned token = 0;
    size_t size = 0;
    while (ring_take(worker[index], buffer, &size, &token) == ERR_OK) {
        uint8_t out[CORE_REPLY_HEAD];
        const struct core_reply answer = { 0 };
        struct core_request r;
        cr_assert_eq(core_request_decode(bytes_of(buffer, size), &r), ERR_OK);
        const struct bytes data = r.section[r.section[2].size == 8 ? 2 : 0];
        if (number != 0 && data.size == 8 && get_u64(data.data) == number) {
            return true;
        }
        core_reply_encode(&answer, out);
        cr_assert_eq(ring_reply(worker[index], token, bytes_of(out, sizeof out)), ERR_OK);
    }
    return false;
}

static void work_all(void)
{
    for (unsigned round = 0; round < 1000 && core_rings_stats(rings).in_flight > 0; round++) {
        for (unsigned i = 0; i < WORKERS; i++) {
            (void)work_until(i, 0);
        }
        run_loop();
    }
}

static void end_worker(unsigned index, enum ring_end how)
{
    ring_report_end(fds[index], how);
    run_loop();
}

/* Kills and restarts every worker that takes the request `number`. Returns how many died. */
static unsigned end_by(uint64_t number, enum ring_end how)
{
    unsigned ended = 0;
    for (unsigned round = 0; round < 20; round++) {
        for (unsigned i = 0; i < WORKERS; i++) {
            if (work_until(i, number)) {
                end_worker(i, how);
                ring_worker_start(worker[i]);
                ended++;
            }
        }
        run_loop();
    }
    return ended;
}

/* A kill from outside, as by the OOM killer, must not be blamed on the clients that were busy. */
Test(hsm_deaths, workers_killed_from_outside_only_delay_calls, TIMEOUT)
{
    uint64_t number = 0;
    begin();
    for (unsigned kill = 0; kill < 5; kill++) {
        for (unsigned i = 0; i < 10 * CLIENTS; i++) {
            ask(&clients[i % CLIENTS], CORE_VERIFY, ++number);
        }
        unsigned token = 0;
        size_t size = 0;
        cr_assert_eq(ring_take(worker[kill % WORKERS], buffer, &size, &token), ERR_OK);
        end_worker(kill % WORKERS, RING_END_OTHERWISE);
        (void)work_until((kill + 1) % WORKERS,
                         0); /* the other worker takes over before the restart */
        run_loop();
        ring_worker_start(worker[kill % WORKERS]);
        work_all();
    }
    for (unsigned i = 0; i < CLIENTS; i++) {
        cr_expect_eq(clients[i].answered, 50);
        cr_expect_eq(clients[i].died + clients[i].refused + clients[i].others, 0);
        cr_expect_not(poison_paused(&poison, clients[i].id, 1000));
    }
    cr_expect_eq(core_rings_stats(rings).worker_deaths, 5);
    cr_expect_eq(core_rings_stats(rings).quarantined, 0);
    finish();
}

Test(hsm_deaths, a_fatal_request_kills_one_worker_and_three_such_pause_the_client, TIMEOUT)
{
    begin();
    for (uint64_t bad = 1; bad <= POISON_DEATHS; bad++) {
        cr_expect_not(poison_paused(&poison, clients[0].id, 1000));
        for (unsigned i = 0; i < 10 * CLIENTS; i++) {
            ask(&clients[i % CLIENTS], CORE_VERIFY, i == 10 ? bad : 1000 * bad + i);
        }
        cr_expect_eq(end_by(bad, RING_END_CRASH), 1);
        work_all();
        cr_expect_eq(clients[0].died, bad);
        ask(&clients[1], CORE_VERIFY, bad);
        cr_expect_eq(clients[1].refused, bad, "whoever asks it");
    }
    cr_expect(poison_paused(&poison, clients[0].id, 1000));
    for (unsigned i = 1; i < CLIENTS; i++) {
        cr_expect_eq(clients[i].answered, 30);
        cr_expect_eq(clients[i].died + clients[i].others, 0);
        cr_expect_not(poison_paused(&poison, clients[i].id, 1000));
    }
    finish();
}

/* Queued copies of the fatal request would otherwise crash one worker after another. */
Test(hsm_deaths, queued_copies_of_a_fatal_request_are_refused, TIMEOUT)
{
    begin();
    for (unsigned i = 0; i < 300; i++) {
        ask(&clients[0], CORE_VERIFY, 7);
        ask(&clients[1], CORE_VERIFY, 1000 + i);
    }
    cr_expect_leq(end_by(7, RING_END_CRASH), WORKERS, "each may have one in hand");
    work_all();
    cr_expect_eq(clients[0].died + clients[0].others, 300);
    cr_expect_eq(clients[1].answered, 300);
    finish();
}

/* An example is a request that exhausts memory, so that the kernel kills its worker. */
Test(hsm_deaths, a_request_whose_workers_are_killed_each_time_is_tried_twice, TIMEOUT)
{
    begin();
    ask(&clients[0], CORE_VERIFY, 7);
    ask(&clients[1], CORE_VERIFY, 8);
    cr_expect_eq(end_by(7, RING_END_OTHERWISE), 2);
    cr_expect_eq(clients[0].died, 1);
    cr_expect_eq(clients[1].answered, 1);
    ask(&clients[0], CORE_VERIFY, 7);
    cr_expect_eq(clients[0].refused, 1);
    finish();
}

Test(hsm_deaths, a_login_is_not_retried_and_is_blamed_for_a_key_manager_crash, TIMEOUT)
{
    begin();
    ask(&clients[0], CORE_LOGIN, 7);
    cr_expect_eq(end_by(7, RING_END_OTHERWISE), 1);
    cr_expect_eq(clients[0].others, 1, "the keeper may have done it: no answer came");
    ask(&clients[0], CORE_LOGIN, 8);
    ask(&clients[1], CORE_VERIFY, 9);
    for (unsigned i = 0; i < WORKERS; i++) {
        end_worker(i, RING_END_KEYMGR_CRASH);
    }
    cr_expect_eq(clients[0].died, 1);
    cr_expect_eq(clients[1].others, 1, "it goes elsewhere");
    cr_expect_eq(clients[1].died, 0);
    finish();
}

Test(hsm_deaths, requests_that_use_or_attempt_a_key_authorization_are_not_retried, TIMEOUT)
{
    static const uint8_t authorization[16] = { 1 };
    struct core_request sign = { .command = CORE_SIGN }, guess = { .command = CORE_KEY_AUTH };
    cr_expect(core_deaths_may_repeat(&sign));
    sign.section[4] = bytes_of(authorization, sizeof authorization);
    cr_expect_not(core_deaths_may_repeat(&sign));
    cr_expect_not(core_deaths_may_repeat(&guess));
    cr_expect_eq(core_deaths_evaluate(RING_END_OTHERWISE, CORE_EXECUTING, false, false),
                 CORE_FATE_BLAMED);
}

/* -- workers that mark the request in progress -- */

/* Completes one call, because the daemon sends calls of unknown cost to a worker one at a time. */
static void learn_cost(void)
{
    const struct core_reply answer = { 0 };
    uint8_t reply[CORE_REPLY_HEAD];
    unsigned token = 0;
    size_t size = 0;
    ask(&clients[4], CORE_VERIFY, 100);
    cr_assert_eq(ring_take(worker[0], buffer, &size, &token), ERR_OK);
    core_reply_encode(&answer, reply);
    ring_report_cost(worker[0], 1000);
    cr_assert_eq(ring_reply(worker[0], token, bytes_of(reply, sizeof reply)), ERR_OK);
    run_loop();
}

/* Crashes and restarts a worker that holds eight requests. The first two are marked as set aside
 * for a batch, the third with `third`, and the rest as not begun. */
static void hold_eight(enum ring_mark third)
{
    begin();
    ring_report_end(fds[1], RING_END_OTHERWISE); /* so that worker 0 gets all requests */
    run_loop();
    ring_report_multibuf(worker[0], 8);
    learn_cost();
    for (unsigned i = 0; i < 8; i++) {
        ask(&clients[i % CLIENTS], CORE_VERIFY, i + 1);
    }
    for (unsigned i = 0; i < 8; i++) {
        unsigned token = 0;
        size_t size = 0;
        cr_assert_eq(ring_take(worker[0], buffer, &size, &token), ERR_OK);
        ring_mark(worker[0], token, i < 2 ? RING_SET_ASIDE : i == 2 ? third : RING_NOT_BEGUN);
    }
    end_worker(0, RING_END_CRASH);
    ring_worker_start(worker[0]);
    cr_expect(ring_follows_crash(worker[0]));
    run_loop();
    work_all();
}

Test(hsm_deaths, a_crash_is_blamed_on_the_running_request_and_not_the_oldest, TIMEOUT)
{
    hold_eight(RING_EXECUTING);
    cr_expect_eq(clients[2].died, 1);
    cr_expect_eq(core_rings_stats(rings).quarantined, 1);
    cr_expect_eq(
        clients[0].answered + clients[1].answered + clients[3].answered + clients[4].answered, 7);
    cr_expect_eq(clients[2].answered, 1);
    finish();
}

Test(hsm_deaths, a_first_crash_in_a_batch_is_blamed_on_no_request, TIMEOUT)
{
    hold_eight(RING_SET_ASIDE);
    for (unsigned i = 0; i < CLIENTS; i++) {
        cr_expect_eq(clients[i].died + clients[i].refused + clients[i].others, 0);
        cr_expect_eq(clients[i].answered, i == 3 ? 1 : 2);
    }
    cr_expect_eq(core_rings_stats(rings).quarantined, 0);
    finish();
}

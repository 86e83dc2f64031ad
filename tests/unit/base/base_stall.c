/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the stall timer, whose ticks the tests supply. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <time.h>

#include "base/stall.h"

#define LATE_TICKS (LIMIT_DISK_LATE_MS / STALL_TICK_MS)

static sem_t begun, released;

static void *wait_for_the_disk(void *arg)
{
    stall_begin(STALL_STORE);
    (void)sem_post(&begun);
    (void)sem_wait(&released);
    stall_end(STALL_STORE);
    return arg;
}

Test(stall, waiting_work_stalls_until_it_ends)
{
    pthread_t thread;
    cr_assert(sem_init(&begun, 0, 0) == 0 && sem_init(&released, 0, 0) == 0);
    cr_assert_eq(pthread_create(&thread, NULL, wait_for_the_disk, NULL), 0);
    (void)sem_wait(&begun);
    for (unsigned i = 0; i < LATE_TICKS; i++) {
        stall_tick();
        cr_assert_eq(stall_now(), STALL_NONE);
    }
    stall_tick();
    stall_tick(); /* one tick may have seen the thread start */
    cr_expect_eq(stall_now(), STALL_STORE);
    (void)sem_post(&released);
    (void)pthread_join(thread, NULL);
    stall_tick();
    cr_expect_eq(stall_now(), STALL_NONE);
}

static uint64_t processor_ms(void)
{
    struct timespec t = { 0 };
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000u + (uint64_t)t.tv_nsec / 1000000u;
}

Test(stall, neither_computing_nor_new_work_is_a_stall)
{
    stall_begin(STALL_STORE);
    for (unsigned i = 0; i < 2 * LATE_TICKS; i++) {
        const uint64_t until_ms = processor_ms() + 5;
        while (processor_ms() < until_ms) {
        }
        stall_tick();
    }
    cr_expect_eq(stall_now(), STALL_NONE);
    for (unsigned i = 0; i < 2 * LATE_TICKS; i++) {
        stall_begin(STALL_STORE);
        stall_tick();
    }
    cr_expect_eq(stall_now(), STALL_NONE);
}

Test(stall, a_late_log_counts_at_once)
{
    stall_report(STALL_LOG, true);
    stall_tick();
    cr_expect_eq(stall_now(), STALL_LOG);
    stall_report(STALL_LOG, false);
    stall_tick();
    cr_expect_eq(stall_now(), STALL_NONE);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Measures pauses in signing. THREADS threads sign continuously with one P-256 key through one
 * client, and another thread keeps queued calls in flight. Prints "ready", then one line for each
 * line on stdin: the longest call, calls and errors since the previous line, and the total calls,
 * hedged requests and retries. The input "members" instead prints each member's requests since the
 * last such query.
 *
 *   steer_gaps CONF KEYRING PIN_FILE THREADS */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#include "base/clock.h"
#include "base/err.h"
#include "client/link/internal.h"
#include "tests/lib/fixture/client.h"

#define THREADS_MAX 64u
#define QUEUE_DEPTH 8u
#define PAUSE_US 2000 /* about 4,000 calls a second, which leaves processor time free */

static struct client_fixture fixture;
static uint8_t key_id[16];
static atomic_ulong longest_ms, calls, errors;
static atomic_int last_error;
static atomic_bool over;

static void note(uint64_t took_ms)
{
    unsigned long old = atomic_load(&longest_ms);
    while (took_ms > old && !atomic_compare_exchange_weak(&longest_ms, &old, took_ms)) {
    }
}

static void count_call(uint64_t began_ms, int e)
{
    note(clock_mono_ms(clock_system()) - began_ms);
    (void)atomic_fetch_add(&calls, 1);
    if (e != ERR_OK) {
        (void)atomic_fetch_add(&errors, 1);
        atomic_store(&last_error, e);
    }
}

static void *work(void *arg)
{
    (void)arg;
    while (!atomic_load(&over)) {
        const uint64_t before = clock_mono_ms(clock_system());
        count_call(before, client_fixture_sign(&fixture, key_id));
        (void)usleep(PAUSE_US);
    }
    return NULL;
}

static void on_signed(void *arg, const struct ringkeep_result *result)
{
    uint64_t *began_ms = arg;
    count_call(*began_ms, result->error);
    *began_ms = 0;
}

static void *work_by_queue(void *arg)
{
    static const uint8_t hash[32] = { 4, 5, 6 };
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key = { .object_id = key_id },
                                      .mechanism = CKM_ECDSA,
                                      .data = hash,
                                      .data_size = sizeof hash };
    uint64_t began_ms[QUEUE_DEPTH] = { 0 };
    struct ringkeep_queue *q = NULL;
    (void)arg;
    int e = ringkeep_queue_open(fixture.client, fixture.keyring_id, QUEUE_DEPTH, 0, &q);
    while (e == ERR_OK && !atomic_load(&over)) {
        for (unsigned i = 0; i < QUEUE_DEPTH && e == ERR_OK; i++) {
            if (began_ms[i] == 0) {
                began_ms[i] = clock_mono_ms(clock_system());
                e = ringkeep_queue_operate(q, &use, on_signed, &began_ms[i]);
                began_ms[i] = e == ERR_OK ? began_ms[i] : 0;
            }
        }
        (void)ringkeep_queue_poll(q, 100);
        (void)usleep(PAUSE_US);
        e = e == ERR_BUSY ? ERR_OK : e;
    }
    if (e != ERR_OK) {
        count_call(clock_mono_ms(clock_system()), e);
    }
    ringkeep_queue_close(q);
    return NULL;
}

static void report_figures(void)
{
    struct ringkeep_counters n;
    ringkeep_counters(fixture.client, &n);
    const int e = atomic_exchange(&last_error, ERR_OK);
    printf("longest_ms=%lu calls=%lu errors=%lu connections=%llu resumed=%llu total=%llu "
           "hedges=%llu retries=%llu last=%s\n",
           atomic_exchange(&longest_ms, 0), atomic_exchange(&calls, 0), atomic_exchange(&errors, 0),
           (unsigned long long)n.connections, (unsigned long long)n.resumed,
           (unsigned long long)n.calls, (unsigned long long)n.hedges, (unsigned long long)n.retries,
           e == ERR_OK ? "ok" : err_name((enum err)e));
    (void)fflush(stdout);
}

/* Prints each member's requests since the last call, and whether it is down or outside the
 * group. */
static void report_members(void)
{
    static uint64_t before[64];
    struct ringkeep_member members[64];
    char affinity[65];
    size_t count = 0;
    (void)ringkeep_members(fixture.client, members, 64, &count, affinity);
    printf("affinity=%s", affinity);
    for (size_t i = 0; i < count && i < 64; i++) {
        const struct ringkeep_member *m = &members[i];
        printf(" %s=%llu%s%s", m->name, (unsigned long long)(m->requests - before[i]),
               m->down ? ",down" : "", m->preferred ? "" : ",outside");
        before[i] = m->requests;
    }
    printf("\n");
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    pthread_t thread[THREADS_MAX + 1];
    char line[64];
    const unsigned count = argc == 5 ? (unsigned)strtoul(argv[4], NULL, 10) : 0;
    if (count == 0 || count > THREADS_MAX) {
        return 2;
    }
    int error = client_fixture_open(&fixture, argv[1], argv[2], argv[3]);
    error = error != ERR_OK ? error : client_fixture_make_p256(&fixture, key_id);
    printf("%s\n", error == ERR_OK ? "ready" : ringkeep_error_text(error));
    (void)fflush(stdout);
    if (error != ERR_OK) {
        return 1;
    }
    for (unsigned i = 0; i <= count; i++) {
        (void)pthread_create(&thread[i], NULL, i == 0 ? work_by_queue : work, NULL);
    }
    while (fgets(line, sizeof line, stdin) != NULL) {
        if (strcmp(line, "members\n") == 0) {
            report_members();
        } else {
            report_figures();
        }
    }
    atomic_store(&over, true);
    for (unsigned i = 0; i <= count; i++) {
        (void)pthread_join(thread[i], NULL);
    }
    ringkeep_close(fixture.client);
    return 0;
}

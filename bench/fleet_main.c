/* SPDX-License-Identifier: Apache-2.0 */
/* Many clients, each with its own identity and one call at a time, for bench/fleet.sh. Every line
 * of LIST names a client's configuration and its keyring.
 *
 *   ringkeep-bench-fleet LIST PIN_FILE SIGNERS SECONDS DAEMON_PIDS CORE_PIDS [PROCESSES]
 *
 * The first SIGNERS clients sign with P-256. One event loop drives them all, because a thread for
 * each would measure this machine's scheduler. The program prints their "figure" line and "memory
 * KIB", the growth of the members' anonymous memory. The next PROCESSES clients then connect and
 * log in at the same moment, and a second figure covers the time until the last one has ended,
 * which "restart SECONDS" gives. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bytes.h"
#include "bench/bench.h"
#include "proto/key/pkcs11_numbers.h"

#define CLIENTS_MAX 4000u
#define WARM_US 1e6
#define EVENTS 64
#define POLL_MS 20
#define NICENESS 19
#define OVERDUE_US 200000.0 /* a call of this age is polled, so that its timers run */

struct host {
    char conf[1024], keyring[64];
    struct ringkeep_client *client;
    struct ringkeep_queue *queue;
    uint8_t keyring_id[ID_SIZE], key_id[ID_SIZE], digest[32], signature[64];
    struct bench_public public;
    double began_us;
    pthread_t thread;
};

static struct host hosts[CLIENTS_MAX];
static unsigned signers;
static const char *pin_file;
static struct bench_pids pids;
static int poller;
static bool stopping;
static struct bench_figure *figure; /* NULL between measurements */

static void read_hosts(const char *path, unsigned count)
{
    FILE *list = fopen(path, "re");
    for (unsigned i = 0; i < count; i++) {
        if (list == NULL || fscanf(list, "%1023s %63s", hosts[i].conf, hosts[i].keyring) != 2) {
            bench_fail("%s does not list %u clients", path, count);
        }
    }
    (void)fclose(list);
}

static void open_client(struct host *h)
{
    const char *text = "";
    if (ringkeep_open(h->conf, &h->client, &text) != RINGKEEP_OK) {
        bench_fail("%s: %s", h->conf, text);
    }
}

/* -- the clients that sign -- */

static bool take_object(void *arg, const struct ringkeep_object *o)
{
    struct host *h = arg;
    if (o->is_private) {
        memcpy(h->key_id, o->object_id, ID_SIZE);
        return true;
    }
    return bench_public_read(o->attributes, o->attributes_size, &h->public);
}

static void make_key(struct host *h)
{
    static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    struct ringkeep_data private = { 0 }, public = { 0 };
    bench_must(ringkeep_put_flag(&private, CKA_SIGN, true), "a template");
    bench_must(ringkeep_put(&public, CKA_EC_PARAMS, p256, sizeof p256), "a template");
    bench_must(ringkeep_generate(h->client, h->keyring_id, CKM_EC_KEY_PAIR_GEN, private.data,
                                 private.size, public.data, public.size, true, take_object, h),
               "making a key pair");
    ringkeep_data_free(&private);
    ringkeep_data_free(&public);
}

static void *set_up(void *arg)
{
    struct host *h = arg;
    struct epoll_event event = { .events = EPOLLIN, .data.ptr = h };
    open_client(h);
    bench_log_in(h->client, h->keyring, pin_file, h->keyring_id);
    make_key(h);
    bench_must(ringkeep_queue_open(h->client, h->keyring_id, 1, 0, &h->queue), "a queue");
    if (epoll_ctl(poller, EPOLL_CTL_ADD, ringkeep_queue_fd(h->queue), &event) != 0) {
        bench_fail("cannot watch a queue");
    }
    return NULL;
}

static void *finish(void *arg)
{
    struct host *h = arg;
    while (ringkeep_queue_pending(h->queue) > 0) {
        (void)ringkeep_queue_poll(h->queue, POLL_MS);
    }
    if (!bench_verify_ec(&h->public, h->digest, h->signature, sizeof h->signature)) {
        bench_fail("OpenSSL rejects a signature of %s", h->keyring);
    }
    ringkeep_queue_close(h->queue);
    ringkeep_close(h->client);
    return NULL;
}

/* These steps mostly wait, so each client gets a thread for them. */
static void for_all_signers(void *(*step)(void *arg))
{
    for (struct host *h = hosts; h < hosts + signers; h++) {
        if (pthread_create(&h->thread, NULL, step, h) != 0) {
            bench_fail("cannot start %u threads", signers);
        }
    }
    for (struct host *h = hosts; h < hosts + signers; h++) {
        (void)pthread_join(h->thread, NULL);
    }
}

static void submit(struct host *h);

static void on_signed(void *arg, const struct ringkeep_result *result)
{
    struct host *h = arg;
    bench_must(result->error, h->keyring);
    if (result->size != sizeof h->signature) {
        bench_fail("a signature of %s has %zu bytes", h->keyring, result->size);
    }
    memcpy(h->signature, result->data, sizeof h->signature);
    if (figure != NULL) {
        bench_figure_note(figure, bench_now_us() - h->began_us, true);
    }
    if (!stopping) {
        submit(h);
    }
}

static void submit(struct host *h)
{
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key.object_id = h->key_id,
                                      .mechanism = CKM_ECDSA,
                                      .data = h->digest,
                                      .data_size = sizeof h->digest };
    h->digest[0]++;
    h->began_us = bench_now_us();
    bench_must(ringkeep_queue_operate(h->queue, &use, on_signed, h), h->keyring);
}

static void serve_once(void)
{
    static double swept_us;
    struct epoll_event events[EVENTS];
    const int count = epoll_wait(poller, events, EVENTS, POLL_MS);
    for (int i = 0; i < count; i++) {
        (void)ringkeep_queue_poll(((struct host *)events[i].data.ptr)->queue, 0);
    }
    const double now_us = bench_now_us();
    if (now_us - swept_us < 1000 * POLL_MS) {
        return;
    }
    swept_us = now_us;
    for (struct host *h = hosts; h < hosts + signers; h++) {
        if (now_us - h->began_us > OVERDUE_US) {
            (void)ringkeep_queue_poll(h->queue, 0);
        }
    }
}

static void serve_for(double us)
{
    const double until_us = bench_now_us() + us;
    while (bench_now_us() < until_us) {
        serve_once();
    }
}

/* -- the processes that log in -- */

static bool ignore_object(void *arg, const struct ringkeep_object *o)
{
    (void)arg, (void)o;
    return true;
}

/* The process reads its configuration at once, and then closes `ready`. It connects when `start`
 * closes. */
static _Noreturn void log_in(struct host *h, int ready, int start)
{
    char nothing;
    open_client(h);
    (void)close(ready);
    (void)!read(start, &nothing, 1);
    bench_log_in(h->client, h->keyring, pin_file, h->keyring_id);
    bench_must(ringkeep_find(h->client, h->keyring_id, ignore_object, NULL), "a search");
    _exit(0);
}

/* A fleet has machines of its own. Here its processes form one session, to which Linux gives as
 * much processor time as to a member, or else have a low priority. */
static _Noreturn void run_fleet(unsigned count, int ready, int start)
{
    unsigned succeeded = 0;
    int status = -1;
    (void)setsid();
    (void)!nice(NICENESS);
    for (unsigned i = 0; i < count; i++) {
        if (fork() == 0) {
            log_in(&hosts[signers + i], ready, start);
        }
    }
    (void)close(ready);
    while (wait(&status) > 0) {
        succeeded += status == 0;
    }
    if (succeeded < count) {
        bench_fail("%u of %u logins failed", count - succeeded, count);
    }
    _exit(0);
}

/* Returns the descriptor whose closing lets the processes log in. */
static int start_fleet(unsigned count)
{
    int ready[2], start[2];
    char nothing;
    const pid_t pid = pipe(ready) == 0 && pipe(start) == 0 ? fork() : -1;
    if (pid < 0) {
        bench_fail("cannot start a process");
    }
    if (pid == 0) {
        (void)close(start[1]);
        run_fleet(count, ready[1], start[0]);
    }
    (void)close(ready[1]);
    (void)!read(ready[0], &nothing, 1);
    return start[1];
}

static void await_fleet(void)
{
    int status = -1;
    while (waitpid(-1, &status, WNOHANG) == 0) {
        serve_for(1000 * POLL_MS);
    }
    if (status != 0) {
        bench_fail("the fleet did not restart");
    }
}

/* -- measuring -- */

static void begin(struct bench_figure *f, const char *name)
{
    bench_figure_begin(f, name);
    bench_cpu_read(&pids, &f->cpu);
    figure = f;
    f->seconds = bench_now_us() / 1e6;
}

static void end(struct bench_figure *f)
{
    struct bench_cpu cpu;
    figure = NULL;
    f->seconds = bench_now_us() / 1e6 - f->seconds;
    bench_cpu_read(&pids, &cpu);
    f->cpu = (struct bench_cpu){ cpu.client_us - f->cpu.client_us, cpu.daemon_us - f->cpu.daemon_us,
                                 cpu.core_us - f->cpu.core_us };
    bench_figure_print(f);
    (void)fflush(stdout);
}

static unsigned number_of(const char *text, unsigned limit)
{
    const unsigned long number = strtoul(text, NULL, 10);
    if (number == 0 || number > limit) {
        bench_fail("'%s' is no number from 1 to %u", text, limit);
    }
    return (unsigned)number;
}

int main(int count, char **arguments)
{
    struct bench_figure f;
    if (count != 7 && count != 8) {
        bench_fail("see the head of bench/fleet_main.c");
    }
    signers = number_of(arguments[3], CLIENTS_MAX);
    const unsigned processes = count == 8 ? number_of(arguments[7], CLIENTS_MAX - signers) : 0;
    const unsigned seconds = number_of(arguments[4], 600);
    pin_file = arguments[2];
    read_hosts(arguments[1], signers + processes);
    bench_pids_read(arguments[5], pids.daemon, &pids.daemons);
    bench_pids_read(arguments[6], pids.core, &pids.cores);
    const int start = start_fleet(processes);
    const long before_kib = bench_memory_kib(&pids);
    poller = epoll_create1(EPOLL_CLOEXEC);
    for_all_signers(set_up);
    for (struct host *h = hosts; h < hosts + signers; h++) {
        submit(h);
        (void)ringkeep_queue_poll(h->queue, 0);
    }
    serve_for(WARM_US);
    begin(&f, "signing");
    serve_for(1e6 * seconds);
    end(&f);
    printf("memory %ld\n", bench_memory_kib(&pids) - before_kib);
    if (processes > 0) {
        begin(&f, "restart");
        (void)close(start);
        await_fleet();
        end(&f);
        printf("restart %.2f\n", f.seconds);
    }
    stopping = true;
    for_all_signers(finish);
    return 0;
}

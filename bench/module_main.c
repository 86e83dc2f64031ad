/* SPDX-License-Identifier: Apache-2.0 */
/* Signs 100 bytes with a P-256 key, through a module or directly, with DEPTH calls in flight.
 * Prints a "figure" line for bench/module.sh. One signature in 1024 is verified with OpenSSL. */
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "bench/bench.h"
#include "client/include/ringkeep_module.h"
#include "proto/key/template.h"

enum {
    CONF = 1,
    KEYRING,
    PIN_FILE,
    KEY,
    MODULE,
    LETTER,
    SECONDS,
    DEPTH,
    DAEMONS,
    CORES,
    ARGUMENTS
};

static struct {
    struct ringkeep_client *client;
    struct ringkeep_queue *queue;
    const char *module; /* "-" to sign without a module */
    uint8_t keyring[ID_SIZE], key[ID_SIZE], input[100], digest[DIGEST_SIZE];
    struct bench_public public_key;
    struct bench_figure figure;
    double until_us, sent_us[BENCH_DEPTH_MAX];
} b;

static bool take_key(void *arg, const struct ringkeep_object *o)
{
    (void)arg;
    if (o->is_private) {
        memcpy(b.key, o->object_id, ID_SIZE);
    }
    return o->is_private || bench_public_read(o->attributes, o->attributes_size, &b.public_key);
}

static void on_done(void *arg, const struct ringkeep_result *result);

static void submit(double *sent_us)
{
    const struct ringkeep_module_request request = { .module = b.module,
                                                     .input = b.input,
                                                     .input_size = sizeof b.input,
                                                     .key_ids = b.key,
                                                     .key_count = 1 };
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key.object_id = b.key,
                                      .mechanism = CKM_ECDSA_SHA256,
                                      .data = b.input,
                                      .data_size = sizeof b.input };
    *sent_us = bench_now_us();
    bench_must(b.module[0] == '-' ? ringkeep_queue_operate(b.queue, &use, on_done, sent_us)
                                  : ringkeep_queue_module_call(b.queue, &request, on_done, sent_us),
               "submitting");
}

static void on_done(void *arg, const struct ringkeep_result *result)
{
    const double now_us = bench_now_us();
    if (now_us >= b.until_us) {
        return;
    }
    if (result->error == 0 && b.figure.ops % 1024 == 0 &&
        !bench_verify_ec(&b.public_key, b.digest, result->data, result->size)) {
        bench_fail("OpenSSL rejects a signature");
    }
    bench_figure_note(&b.figure, now_us - *(double *)arg, result->error == 0);
    submit(arg);
}

static void measure(double seconds, unsigned depth, const struct bench_pids *pids)
{
    struct bench_cpu before, *cpu = &b.figure.cpu;
    bench_figure_begin(&b.figure, b.module);
    bench_cpu_read(pids, &before);
    b.until_us = bench_now_us() + seconds * 1e6;
    for (unsigned i = 0; i < depth; i++) {
        submit(&b.sent_us[i]);
    }
    while (bench_now_us() < b.until_us) {
        (void)ringkeep_queue_poll(b.queue, 10);
    }
    bench_cpu_read(pids, cpu);
    cpu->client_us -= before.client_us;
    cpu->daemon_us -= before.daemon_us;
    cpu->core_us -= before.core_us;
    b.figure.seconds = seconds;
    bench_figure_print(&b.figure);
}

int main(int argc, char **argv)
{
    BUF_SCOPED label = { 0 };
    const struct bytes input = bytes_of(b.input, sizeof b.input);
    const char *text =
        "usage: CONF KEYRING PIN_FILE KEY MODULE|- LETTER SECONDS DEPTH DAEMON_PIDS CORE_PIDS";
    struct bench_pids pids = { 0 };
    if (argc != ARGUMENTS || ringkeep_open(argv[CONF], &b.client, &text) != RINGKEEP_OK) {
        bench_fail("%s", text);
    }
    const unsigned depth = (unsigned)strtoul(argv[DEPTH], NULL, 10);
    b.module = argv[MODULE];
    memset(b.input, argv[LETTER][0], sizeof b.input);
    digest_sha256(&input, 1, b.digest);
    bench_pids_read(argv[DAEMONS], pids.daemon, &pids.daemons);
    bench_pids_read(argv[CORES], pids.core, &pids.cores);
    bench_log_in(b.client, argv[KEYRING], argv[PIN_FILE], b.keyring);
    bench_must(template_put(&label, CKA_LABEL, bytes_of_text(argv[KEY])), "label");
    bench_must(ringkeep_find_matching(b.client, b.keyring, label.data, label.size, take_key, NULL),
               "finding the key");
    bench_must(ringkeep_queue_open(b.client, b.keyring, depth, 0, &b.queue), "queue");
    measure(strtod(argv[SECONDS], NULL), depth, &pids);
    ringkeep_queue_close(b.queue);
    ringkeep_close(b.client);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The driver of bench/sks_blobs.sh.
 *   sign  CONF KEYRING PIN_FILE COUNT SECONDS  P-256 signatures from COUNT blobs and one stored key
 *   clone CONF KEYRING PIN_FILE COUNT TARGET   cloning COUNT key pairs, and creating them */
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "bench/bench.h"
#include "client/include/ringkeep_blobs.h"

#define DEPTH 64u
#define ROUNDS 3u
#define CHECKED 16u /* keys whose signatures OpenSSL verifies */

static const uint8_t digest[32] = { 1 };
static struct {
    struct ringkeep_client *client;
    struct ringkeep_queue *queue;
    uint8_t keyring[ID_SIZE];
    struct ringkeep_key *keys;
    size_t count, done, next;
    struct bench_public public[CHECKED];
} b;

static void *copy_of(const void *data, size_t size)
{
    void *copy = malloc(size);
    if (copy == NULL) {
        bench_fail("out of memory");
    }
    return memcpy(copy, data, size);
}

/* Keeps both objects of a stored pair, or the private key of a session pair. */
static void on_pair(void *arg, const struct ringkeep_result *r)
{
    (void)arg;
    bench_must(r->error, "generating a key");
    const struct ringkeep_object *o = r->objects;
    if (o[0].blob_size == 0) {
        b.keys[b.count++].object_id = copy_of(o[0].object_id, ID_SIZE);
        b.keys[b.count++].object_id = copy_of(o[1].object_id, ID_SIZE);
        return;
    }
    if (b.count < CHECKED &&
        !bench_public_read(o[1].attributes, o[1].attributes_size, &b.public[b.count])) {
        bench_fail("a pair has no public key");
    }
    b.keys[b.count].blob = copy_of(o[0].blob, o[0].blob_size);
    b.keys[b.count++].blob_size = o[0].blob_size;
}

static void generate(size_t count, bool token)
{
    static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    struct ringkeep_data private = { 0 }, public = { 0 };
    bench_must(ringkeep_put_flag(&private, CKA_TOKEN, token), "template");
    bench_must(ringkeep_put_flag(&public, CKA_TOKEN, token), "template");
    bench_must(ringkeep_put(&public, CKA_EC_PARAMS, p256, sizeof p256), "template");
    const struct ringkeep_keygen_params with = { CKM_EC_KEY_PAIR_GEN, private.data, private.size,
                                                 public.data,         public.size,  token };
    while (count > 0 || ringkeep_queue_pending(b.queue) > 0) {
        for (; count > 0 && ringkeep_queue_pending(b.queue) < DEPTH; count--) {
            bench_must(ringkeep_queue_generate(b.queue, &with, on_pair, NULL), "generating a key");
        }
        (void)ringkeep_queue_poll(b.queue, 1000);
    }
    ringkeep_data_free(&private);
    ringkeep_data_free(&public);
}

static struct ringkeep_use use_of(const struct ringkeep_key *key)
{
    return (struct ringkeep_use){ .operation = RINGKEEP_SIGN,
                                  .key = *key,
                                  .mechanism = CKM_ECDSA,
                                  .data = digest,
                                  .data_size = sizeof digest };
}

static void extract(size_t i)
{
    uint8_t out[4096];
    size_t size = sizeof out;
    const struct ringkeep_extraction with = { .objects = &b.keys[i], .count = 1 };
    bench_must(ringkeep_extract(b.client, b.keyring, &with, out, &size), "extracting");
    free((void *)(uintptr_t)b.keys[i].blob);
    b.keys[i] = (struct ringkeep_key){ .blob = copy_of(out, size), .blob_size = size };
    if (i < CHECKED) {
        const struct ringkeep_use use = use_of(&b.keys[i]);
        bench_must(ringkeep_operate_with(b.client, b.keyring, &use, out, &size), "signing");
        if (!bench_verify_ec(&b.public[i], digest, out, size)) {
            bench_fail("the signature of blob %zu is wrong", i);
        }
    }
}

static void on_signed(void *arg, const struct ringkeep_result *r)
{
    (void)arg;
    bench_must(r->error, "signing");
    b.done++;
}

/* Runs until the time is up and every key has signed. */
static double signing_rate(const struct ringkeep_key *keys, size_t count, double seconds)
{
    const double start = bench_now_us();
    b.done = b.next = 0;
    do {
        const bool more = b.next < count || bench_now_us() - start < seconds * 1e6;
        while (more && ringkeep_queue_pending(b.queue) < DEPTH) {
            const struct ringkeep_use use = use_of(&keys[b.next++ % count]);
            bench_must(ringkeep_queue_operate(b.queue, &use, on_signed, NULL), "signing");
        }
        (void)ringkeep_queue_poll(b.queue, 1000);
    } while (b.done < b.next || b.next < count || bench_now_us() - start < seconds * 1e6);
    return (double)b.done * 1e6 / (bench_now_us() - start);
}

static void measure_signing(size_t count, double seconds)
{
    double stored = 0, blobs = 0;
    generate(count, false);
    for (size_t i = 0; i < count; i++) {
        extract(i);
    }
    generate(1, true);
    for (unsigned i = 0; i < ROUNDS; i++) {
        stored += signing_rate(&b.keys[count], 1, seconds) / ROUNDS;
        blobs += signing_rate(b.keys, count, seconds) / ROUNDS;
    }
    printf("bench blob_p256_sign ratio=%.3f ops=%.0f base=%.0f blobs=%zu blob_bytes=%zu\n",
           blobs / stored, blobs, stored, count, b.keys[0].blob_size);
}

static bool on_cloned(void *arg, const struct ringkeep_object *o)
{
    (void)arg;
    if (memcmp(o->object_id, b.keys[b.done++].object_id, ID_SIZE) != 0) {
        bench_fail("a copy has another id");
    }
    return true;
}

static void measure_cloning(size_t count, const uint8_t target[ID_SIZE])
{
    const struct ringkeep_keyring from = { b.client, b.keyring }, to = { b.client, target };
    const double start = bench_now_us();
    generate(count, true);
    const double created = bench_now_us();
    bench_must(ringkeep_clone(&from, &to, b.keys, b.count, on_cloned, NULL), "cloning");
    const double cloning = bench_now_us() - created;
    printf("bench clone_p256_pairs time_ratio=%.3f objects=%zu clone_s=%.2f create_s=%.2f\n",
           cloning / (created - start), b.done, cloning / 1e6, (created - start) / 1e6);
}

int main(int argc, char **argv)
{
    const char *text = "out of memory";
    const size_t count = argc == 7 ? strtoul(argv[5], NULL, 10) : 0;
    uint8_t target[ID_SIZE] = { 0 };
    if (count == 0) {
        bench_fail("usage: %s sign|clone CONF KEYRING PIN_FILE COUNT SECONDS|TARGET", argv[0]);
    }
    b.keys = calloc(count + 1, 2 * sizeof *b.keys);
    if (b.keys == NULL || ringkeep_open(argv[2], &b.client, &text) != RINGKEEP_OK) {
        bench_fail("%s", text);
    }
    bench_log_in(b.client, argv[3], argv[4], b.keyring);
    bench_must(ringkeep_queue_open(b.client, b.keyring, DEPTH, 0, &b.queue), "queue");
    if (strcmp(argv[1], "clone") == 0) {
        bench_log_in(b.client, argv[6], argv[4], target);
        measure_cloning(count, target);
    } else {
        measure_signing(count, strtod(argv[6], NULL));
    }
    ringkeep_queue_close(b.queue);
    ringkeep_close(b.client);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a compromised daemon: a thread flips bytes in the ring buffer's slots while requests
 * pass through it to the worker. Every request that the worker accepts must give the correct
 * result.
 *
 *     ring_flip [operations]
 *     ring_flip SECONDS control
 *
 * Prints "N operations, 0 accepted wrong", or exits 1. `control` proves that the flipping is
 * effective. It reads the slots in place, which a core must never do, verifying a ciphertext and
 * then decrypting it until a wrong plaintext is accepted. (A single AES-GCM pass rereads a byte too
 * quickly to be hit reliably.) */
#include <openssl/evp.h>
#include <p11-kit/pkcs11.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/key/mechanism.h"
#include "tests/lib/fixture/worker.h"
#include "tests/lib/ring_hooks.h"

#define USUAL_OPERATIONS 200000u
#define CONTROL_SECONDS 120u
#define DATA 1024u
#define CONTROL_DATA 16384u
#define CONTROL_REST 32768u

static struct worker_fixture fixture;
static struct ring *listener, *worker;
static uint8_t *slots;
static atomic_size_t target, reach; /* offset and size of the range in which bits flip */
static atomic_uint rest;            /* maximum spin steps between two flips */
static atomic_bool stop;
static uint64_t accepted, refused, wrong;

static void must(bool good, const char *what)
{
    if (!good) {
        (void)fprintf(stderr, "ring_flip: %s\n", what);
        exit(2);
    }
}

static void spend(unsigned steps)
{
    for (unsigned i = 0; i < steps; i++) {
        __asm__ volatile("" ::: "memory");
    }
}

static void *flip(void *arg)
{
    volatile uint8_t *bytes = slots;
    uint32_t randomness = 1;
    (void)arg;
    while (!atomic_load_explicit(&stop, memory_order_relaxed)) {
        size_t from = atomic_load_explicit(&target, memory_order_relaxed);
        size_t size = atomic_load_explicit(&reach, memory_order_relaxed);
        randomness = randomness * 1664525u + 1013904223u;
        size_t at = from + (randomness >> 8) % size;
        uint8_t bit = (uint8_t)(1u << (randomness >> 29));
        bytes[at] ^= bit;
        spend((randomness >> 4) % 64);
        bytes[at] ^= bit;
        spend((randomness >> 4) % (atomic_load_explicit(&rest, memory_order_relaxed) + 1));
    }
    return NULL;
}

static void open_ring(void)
{
    int fds[3], mine[3];
    must(ring_create(fds) == ERR_OK, "ring_create");
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = dup(fds[i]);
    }
    must(ring_attach(fds, false, &listener) == ERR_OK, "daemon's side");
    must(ring_attach(mine, true, &worker) == ERR_OK, "worker's side");
    ring_worker_start(worker);
    must(ring_worker_changed(listener), "the worker is seen");
    size_t size = 0;
    slots = ring_test_slots(listener, &size);
}

/* -- through the worker --------------------------------------------------------------- */

struct task {
    struct core_request request;
    struct bytes want;
    uint8_t frame[8192];
    size_t size;
};

static void encode(struct task *t)
{
    t->size = core_request_size(&t->request);
    must(t->size <= LIMIT_RING_SMALL, "fits a small slot");
    core_request_encode(&t->request, t->frame);
}

static void evaluate(const struct task *t)
{
    if (fixture.reply.error != ERR_OK) {
        refused++;
        return;
    }
    accepted++;
    wrong += !bytes_equal(fixture.reply.section[0], t->want);
}

static void pass(const struct task *t, struct buf *reply)
{
    static uint8_t private[LIMIT_RING_LARGE];
    struct core_request request;
    uint8_t head[CORE_REPLY_HEAD];
    struct core_reply empty = { 0 };
    unsigned slot = 0, token = 0;
    size_t size = 0;
    must(ring_submit(listener, bytes_of(t->frame, t->size), &slot) == ERR_OK, "submit");
    atomic_store_explicit(&target, (size_t)slot * LIMIT_RING_SMALL, memory_order_relaxed);
    must(ring_take(worker, private, &size, &token) == ERR_OK, "take");
    if (core_request_decode(bytes_of(private, size), &request) == ERR_OK) {
        worker_answer(fixture.worker, &request, fixture.out, sizeof fixture.out, &fixture.reply);
        evaluate(t);
    } else {
        refused++;
    }
    core_reply_encode(&empty, head);
    must(ring_reply(worker, token, bytes_of(head, sizeof head)) == ERR_OK, "reply");
    must(ring_complete(listener, &slot, reply) == ERR_OK, "complete");
}

static void run(uint64_t operations)
{
    static uint8_t iv[12] = { 1 }, aad[20] = { 2 }, plain[DATA];
    static struct task task[2];
    struct buf blob = { 0 }, list = { 0 }, template = { 0 }, parameter = { 0 }, reply = { 0 };
    const struct mechanism_gcm p = { 128, { iv, sizeof iv }, { aad, sizeof aad } };
    memset(plain, 0x5a, sizeof plain);
    must(template_put_u64(&template, CKA_VALUE_LEN, 32) == ERR_OK, "template");
    must(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &template, &blob, &list) == ERR_OK,
         "key");
    must(mechanism_gcm_append(&parameter, &p) == ERR_OK, "parameter");
    must(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &blob, buf_bytes(&parameter),
                                bytes_of(plain, DATA), bytes_of(NULL, 0)) == ERR_OK,
         "encrypt");
    struct buf cipher = worker_fixture_take(&fixture, 0);
    worker_fixture_request(&fixture, CORE_DECRYPT, FIXTURE_USER);
    fixture.request.mechanism = CKM_AES_GCM;
    fixture.request.section[0] = buf_bytes(&blob);
    fixture.request.section[1] = buf_bytes(&parameter);
    fixture.request.section[2] = buf_bytes(&cipher);
    task[0].request = fixture.request;
    task[0].want = bytes_of(plain, DATA);
    worker_fixture_request(&fixture, CORE_ATTRIBUTES, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&blob);
    task[1].request = fixture.request;
    task[1].want = buf_bytes(&list);
    for (unsigned i = 0; i < 2; i++) {
        encode(&task[i]);
    }
    for (uint64_t i = 0; i < operations; i++) {
        const struct task *t = &task[i & 1];
        atomic_store_explicit(&reach, t->size, memory_order_relaxed);
        pass(t, &reply);
    }
    struct buf *all[] = { &blob, &list, &template, &parameter, &reply, &cipher };
    for (unsigned i = 0; i < 6; i++) {
        buf_drop(all[i]);
    }
}

/* -- the positive control, which reads the slots without copying -- */

static EVP_CIPHER_CTX *ctx;
static const uint8_t key[32] = { 3 }, iv[12] = { 4 }, plain[CONTROL_DATA];
static uint8_t cipher[CONTROL_DATA + 16];

/* Must run before the flipping thread starts. Undoing a flip after the ciphertext was copied over
 * it would corrupt the ciphertext permanently. */
static void control_begin(void)
{
    int n = 0;
    ctx = EVP_CIPHER_CTX_new();
    must(EVP_EncryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key, iv) == 1 &&
             EVP_EncryptUpdate(ctx, cipher, &n, plain, CONTROL_DATA) == 1 &&
             EVP_EncryptFinal_ex(ctx, cipher + CONTROL_DATA, &n) == 1 &&
             EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, 16, cipher + CONTROL_DATA) == 1,
         "encrypt");
    memcpy(slots, cipher, CONTROL_DATA);
    atomic_store(&reach, CONTROL_DATA);
    atomic_store(&rest, CONTROL_REST);
}

static bool decrypt_from_slot(uint8_t *out)
{
    int n = 0;
    must(EVP_DecryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key, iv) == 1 &&
             EVP_DecryptUpdate(ctx, out, &n, slots, CONTROL_DATA) == 1 &&
             EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, 16, cipher + CONTROL_DATA) == 1,
         "decrypt");
    return EVP_DecryptFinal_ex(ctx, out + n, &n) == 1;
}

/* Verifies the ciphertext, then reads it again to decrypt it, until a wrong plaintext is accepted
 * or time runs out. Returns the number of operations. */
static uint64_t control(uint64_t seconds)
{
    static uint8_t out[CONTROL_DATA];
    const uint64_t until = clock_mono_ms(clock_system()) + seconds * 1000;
    uint64_t i = 0;
    while (wrong == 0 && (i % 1024 != 0 || clock_mono_ms(clock_system()) < until)) {
        i++;
        if (!decrypt_from_slot(out)) {
            refused++;
            continue;
        }
        accepted++;
        (void)decrypt_from_slot(out);
        wrong += memcmp(out, plain, CONTROL_DATA) != 0;
    }
    EVP_CIPHER_CTX_free(ctx);
    return i;
}

int main(int argc, char **argv)
{
    bool is_control = argc > 2 && strcmp(argv[2], "control") == 0;
    uint64_t operations = argc > 1 ? strtoull(argv[1], NULL, 10) : USUAL_OPERATIONS;
    pthread_t thread;
    worker_fixture_open(&fixture);
    open_ring();
    atomic_store(&reach, DATA);
    if (is_control) {
        control_begin();
    }
    must(pthread_create(&thread, NULL, flip, NULL) == 0, "thread");
    if (is_control) {
        operations = control(operations != 0 ? operations : CONTROL_SECONDS);
    } else {
        run(operations);
    }
    atomic_store(&stop, true);
    must(pthread_join(thread, NULL) == 0, "join");
    ring_detach(listener);
    ring_detach(worker);
    worker_fixture_close(&fixture);
    (void)fprintf(stderr, "%llu accepted, %llu refused\n", (unsigned long long)accepted,
                  (unsigned long long)refused);
    printf("%llu operations, %llu accepted wrong\n", (unsigned long long)operations,
           (unsigned long long)wrong);
    return is_control ? wrong == 0 : wrong != 0 || refused == 0 || accepted == 0;
}

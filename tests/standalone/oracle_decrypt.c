/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the worker's DECRYPT operation is not an RSA padding oracle (attacks 33, 35).
 *
 *     oracle_decrypt [samples]
 *
 * With PKCS#1 v1.5, a corrupted ciphertext yields ERR_OK and a deterministic, ordinary-looking
 * message, logs nothing, and takes as long as a valid one. With OAEP, it yields a single error code
 * and no data, and takes as long as any other kind of invalid ciphertext. The times are
 * also compared in multi-buffer batches. */
#define OPENSSL_API_COMPAT 10101
#include <math.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hsm-sim/core/fastkey/fastkey.h"
#include "hsm-sim/core/mechanism/selftest_key.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/timing.h"
#include "tests/lib/fixture/multibuf.h"
#include "tests/lib/fixture/worker.h"

#define K 256u
#define HASH 32u
#define MIN_PADDING 8u
#define MAX_MESSAGE (K - 3u - MIN_PADDING)
#define LEAK 3000000.0 /* the planted leak spins LEAK / sqrt(samples) steps */
#define MAX_CONTROL_SAMPLES 5000u
#define CHECK_AGAIN 16u /* one ciphertext in this many is decrypted twice */

static const struct bytes none;
static const struct key_info key = {
    .class = SEAL_CLASS_PRIVATE,
    .type = SEAL_KEY_RSA,
    .bits = 2048,
    .usage = SEAL_DECRYPT,
    .material = { selftest_rsa, sizeof selftest_rsa },
};
static struct worker_fixture fixture;
static struct rsa_st *rsa;
static struct multibuf *multibuf; /* NULL unless requests are batched */
static EVP_MD *sha256;
static struct buf blob, parameter;
static uint8_t em[K], unmasked[K], cipher[K];
static unsigned kind;  /* 0 for a valid input, else its kind of corruption */
static size_t message; /* size of the plaintext in the block */
static unsigned leak, made;
static uint64_t *heads; /* first 8 bytes of each corrupted ciphertext's result */
static size_t head_count, mauled, size_sum, seen_right, again;

static void must(bool good, const char *what)
{
    if (!good) {
        printf("not ok row_33_35: %s (kind %u)\n", what, kind);
        exit(1);
    }
}

/* Limits the samples of a positive control, whose planted leak is easy to detect. */
static size_t control_samples(size_t samples)
{
    return samples > MAX_CONTROL_SAMPLES ? MAX_CONTROL_SAMPLES : samples;
}

static unsigned random_below(unsigned below)
{
    uint32_t n = 0;
    must(crypt_random((uint8_t *)&n, sizeof n) == ERR_OK, "random");
    return n % below;
}

/* Encrypts the padded block `em` into `cipher`. */
static void seal_em(void)
{
    must(fastkey_rsa_public(rsa, em, cipher) == ERR_OK, "em is below n");
}

static enum err decrypt_once(uint64_t mechanism, struct bytes p)
{
    return worker_fixture_operate(&fixture, CORE_DECRYPT, mechanism, &blob, p, bytes_of(cipher, K),
                                  none);
}

/* A batch holds the same ciphertext eight times, which would amplify a leak. */
static enum err decrypt(uint64_t mechanism, struct bytes p)
{
    enum err e = ERR_OK;
    struct bytes result;
    if (multibuf == NULL) {
        return decrypt_once(mechanism, p);
    }
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        worker_multibuf_begin(fixture.worker, i, &fixture.request);
        must(decrypt_once(mechanism, p) == ERR_BUSY, "recorded for the batch");
    }
    worker_multibuf_compute(fixture.worker);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        must(multibuf_job_result(multibuf_job_at(multibuf, i), MULTIBUF_DECRYPT, &result),
             "computed in the batch");
        worker_multibuf_resume(fixture.worker, i);
        e = decrypt_once(mechanism, p);
        worker_multibuf_end(fixture.worker);
    }
    return e;
}

/* -- PKCS#1 v1.5 -------------------------------------------------------------------------- */

static void maul_type2(void)
{
    switch (kind) {
        case 1: em[0] = 1; break;
        case 2: em[1] = (uint8_t)(3 + random_below(253)); break;
        case 3: em[2 + random_below(MIN_PADDING)] = 0; break;
        case 4: em[K - 1 - message] |= 1; break;
        default: /* a random block, as from a flipped ciphertext bit */
            (void)!crypt_random(em, K);
            em[0] = (uint8_t)(1 + random_below(0x7f));
    }
}

/* Makes a valid (class 0) or corrupted ciphertext. Sizes are uniform, like synthetic messages'. */
static void prepare_type2(unsigned class)
{
    (void)!crypt_random(em, K);
    message = random_below(MAX_MESSAGE + 1);
    for (unsigned i = 0; i < K; i++) {
        em[i] |= 1; /* no zero bytes, even in the message */
    }
    em[0] = 0;
    em[1] = 2;
    em[K - 1 - message] = 0;
    kind = class == 0 ? 0 : 1 + made++ % 5;
    if (kind != 0) {
        maul_type2();
    }
    seal_em();
}

static void run_type2(void)
{
    must(decrypt(CKM_RSA_PKCS, none) == ERR_OK, "PKCS#1 tells that a block was wrong");
}

static void run_leaky(void)
{
    run_type2();
    timing_spin(kind != 0 ? leak : 0);
}

static void note_mauled(struct bytes got)
{
    mauled++;
    size_sum += got.size;
    if (got.size >= sizeof *heads) {
        memcpy(&heads[head_count++], got.data, sizeof *heads);
    }
}

static void evaluate_type2(void)
{
    static uint8_t first[K];
    const struct bytes got = fixture.reply.section[0];
    must(got.size <= MAX_MESSAGE && fixture.reply.number == 0, "a size or number that tells");
    if (kind == 0) {
        must(bytes_equal(got, bytes_of(em + K - message, message)), "a right one is decrypted");
        seen_right++;
    } else {
        note_mauled(got);
    }
    if (random_below(CHECK_AGAIN) == 0) {
        const size_t size = got.size;
        memcpy(first, got.data, size);
        run_type2();
        must(bytes_equal(fixture.reply.section[0], bytes_of(first, size)), "another answer");
        again++;
    }
}

static int ascending(const void *a, const void *b)
{
    return memcmp(a, b, sizeof *heads);
}

/* Checks that the synthetic messages all differ, and that their mean size is within six sigma. */
static int evaluate_answers(void)
{
    const double mean = (double)size_sum / (double)mauled, middle = MAX_MESSAGE / 2.0;
    const double slack = 6 * 71.0;
    bool good = mauled > 0 && head_count > mauled * 9 / 10 && again > 0;
    qsort(heads, head_count, sizeof *heads, ascending);
    for (size_t i = 1; i < head_count; i++) {
        good = good && heads[i] != heads[i - 1];
    }
    good = good && (mean - middle) * (mean - middle) < slack * slack / (double)mauled;
    printf(
        "# %zu mauled gave ERR_OK and %.1f bytes on average, %zu right ones; %zu decrypted twice\n",
        mauled, mean, seen_right, again);
    (void)fflush(stdout);
    printf("%s row_33_every_corrupted_pkcs1_ciphertext_gives_a_distinct_message\n",
           good ? "ok" : "not ok");
    return good ? 0 : 1;
}

/* Checks that nothing is logged during a measurement. A final refusal proves that logging works. */
static int measure_in_silence(const struct timing_case *c, size_t samples)
{
    const int log = memfd_create("log", 0), screen = dup(STDERR_FILENO);
    struct stat logged = { 0 }, refused = { 0 };
    must(log >= 0 && dup2(log, STDERR_FILENO) >= 0, "a log");
    int failed = timing_check(c, samples);
    must(fstat(log, &logged) == 0, "the log");
    must(worker_fixture_operate(&fixture, CORE_SIGN, CKM_RSA_PKCS, &blob, none, bytes_of(em, 32),
                                none) != ERR_OK,
         "a key that may not sign");
    must(fstat(log, &refused) == 0 && refused.st_size > 0, "a refusal is logged");
    must(dup2(screen, STDERR_FILENO) >= 0 && close(screen) == 0 && close(log) == 0, "the screen");
    printf("%s row_33_a_corrupted_ciphertext_is_not_logged\n",
           logged.st_size == 0 ? "ok" : "not ok");
    return failed | (logged.st_size != 0);
}

static int row_33(size_t samples)
{
    const struct timing_case even = {
        "row_33_pkcs1_decryption_has_no_timing_leak",
        prepare_type2,
        run_type2,
        evaluate_type2,
        false,
    };
    const struct timing_case leaky = {
        "row_33_the_measure_sees_a_planted_leak", prepare_type2, run_leaky, evaluate_type2, true,
    };
    heads = calloc(TIMING_ALL_SAMPLES(samples), sizeof *heads);
    must(heads != NULL, "memory allocation");
    int failed = measure_in_silence(&even, samples);
    failed |= evaluate_answers();
    head_count = 0;
    failed |= timing_check(&leaky, control_samples(samples));
    free(heads);
    return failed;
}

/* -- OAEP --------------------------------------------------------------------------------- */

/* Masks the seed and DB in `em` (RFC 8017 7.1.1), and sets the first byte. */
static void mask_oaep(uint8_t first)
{
    uint8_t mask[K];
    uint8_t *seed = em + 1, *db = em + 1 + HASH;
    const long size = K - 1 - HASH;
    em[0] = first;
    must(PKCS1_MGF1(mask, size, seed, HASH, sha256) == 0, "MGF1");
    for (long i = 0; i < size; i++) {
        db[i] ^= mask[i];
    }
    must(PKCS1_MGF1(mask, HASH, db, size, sha256) == 0, "MGF1");
    for (unsigned i = 0; i < HASH; i++) {
        seed[i] ^= mask[i];
    }
}

/* Class 1 is wrong only in its first byte, which is what Manger's attack probes. Class 0 has a
 * correct first byte and another error. Class 2 is valid. */
static void prepare_oaep(unsigned class)
{
    uint8_t *db = em + 1 + HASH;
    (void)!crypt_random(em, K);
    must(EVP_Digest("", 0, db, NULL, sha256, NULL) == 1, "the label's hash");
    message = random_below(K - 2 * HASH - 2 + 1);
    memset(db + HASH, 0, K - 1 - HASH - HASH - message);
    em[K - 1 - message] = 1;
    kind = class == 2 ? 0 : class == 1 ? 1 : 2 + made++ % 3;
    if (kind == 2) {
        db[random_below(HASH)] ^= (uint8_t)(1 + random_below(255)); /* wrong label hash */
    } else if (kind == 3) {
        em[K - 1 - message] = 2; /* wrong separator */
    } else if (kind == 4) {
        memset(db + HASH, 0, K - 1 - HASH - HASH); /* no separator */
    }
    memcpy(unmasked, em, K);
    mask_oaep(class == 1 ? (uint8_t)(1 + random_below(0x7f)) : 0);
    seal_em();
}

static void run_oaep(void)
{
    const enum err e = decrypt(CKM_RSA_PKCS_OAEP, buf_bytes(&parameter));
    must(e == (kind == 0 ? ERR_OK : ERR_DATA_INVALID), "OAEP tells more than one thing");
}

static void run_oaep_leaky(void)
{
    run_oaep();
    timing_spin(kind == 1 ? leak : 0);
}

static void evaluate_oaep(void)
{
    mauled++;
    must(fixture.reply.section[0].size == 0 && fixture.reply.number == 0, "bytes of a mauled one");
}

static int row_35(size_t samples)
{
    const struct mechanism_oaep wire = { CKM_SHA256, CKG_MGF1_SHA256, none };
    const struct timing_case even = { "row_35_oaep_decryption_has_no_timing_leak", prepare_oaep,
                                      run_oaep, evaluate_oaep, false };
    const struct timing_case leaky = { "row_35_the_measure_sees_a_planted_leak", prepare_oaep,
                                       run_oaep_leaky, evaluate_oaep, true };
    must(mechanism_oaep_append(&parameter, &wire) == ERR_OK, "parameter");
    mauled = 0;
    int failed = timing_check(&even, samples);
    printf("# %zu mauled, each with ERR_DATA_INVALID and no byte\n", mauled);
    printf("ok row_35_every_corrupted_oaep_ciphertext_gets_the_same_error\n");
    prepare_oaep(2);
    run_oaep();
    must(bytes_equal(fixture.reply.section[0], bytes_of(unmasked + K - message, message)),
         "a right one is decrypted");
    printf("ok row_35_a_right_oaep_ciphertext_is_decrypted\n");
    failed |= timing_check(&leaky, control_samples(samples));
    return failed;
}

static int in_batches(size_t samples)
{
    static const struct timing_case cases[] = {
        { "row_33_batched_pkcs1_decryption_has_no_timing_leak", prepare_type2, run_type2, NULL,
          false },
        { "row_35_batched_oaep_decryption_has_no_timing_leak", prepare_oaep, run_oaep,
          evaluate_oaep, false },
    };
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        printf("skip row_33_35_in_batches: no crypto-mb here, or not for this processor\n");
        return 0;
    }
    worker_use_multibuf(fixture.worker, multibuf);
    int failed = timing_check(&cases[0], samples);
    failed |= timing_check(&cases[1], samples);
    worker_use_multibuf(fixture.worker, NULL);
    multibuf_close(multibuf);
    return failed;
}

int main(int argc, char **argv)
{
    const size_t samples = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000;
    int failed;
#ifdef RINGKEEP_ASAN
    printf("skip oracle_decrypt: sanitizers have times of their own\n");
    return 0;
#endif
    worker_fixture_open(&fixture);
    sha256 = EVP_MD_fetch(NULL, "SHA2-256", NULL);
    must(sha256 != NULL && fastkey_rsa_open(&key, &rsa) == ERR_OK && samples > 0, "set up");
    blob = worker_fixture_seal(&fixture, &key);
    leak = (unsigned)(LEAK / sqrt((double)control_samples(samples)));
    failed = row_33(samples);
    failed |= row_35(samples);
    failed |= in_batches((samples + 3) / 4);
    buf_drop(&blob);
    buf_drop(&parameter);
    fastkey_rsa_close(&rsa);
    EVP_MD_free(sha256);
    worker_fixture_close(&fixture);
    return failed;
}

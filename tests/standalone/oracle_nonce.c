/* SPDX-License-Identifier: Apache-2.0 */
/* Tests ECDSA nonces (attacks 42, 43). The private key is known, so each signature reveals its
 * nonce: k = (h + r d) / s mod n.
 *
 *     oracle_nonce [signatures]
 *     oracle_nonce signer KEY       (internal: writes the first bytes of each r to stdout)
 *
 * Attack 42: r never repeats for identical or similar messages, across two forks with identical
 * state, or after the signer is killed and restarted. The first byte of k is uniform (chi-square).
 * Even with a stuck random generator, k differs by key and by message, because it is a hash of
 * both.
 *
 * Attack 43: signing time does not correlate with the size of k. */
#define OPENSSL_API_COMPAT 10101
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

#include <math.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/rand.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hsm-sim/core/fastkey/fastkey.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/multibuf.h"
#include "tests/lib/timing.h"
#include "tests/lib/fixture/worker.h"
#include "tests/lib/retried.h"

#define N 32u
#define R_KEPT 16u
#define FORKS 2u
#define KILLS 10u
#define BINS 256u
#define CHECKED 64u /* recovered nonces that are verified against r */
#define NOISE 3.16  /* tolerated correlation, in units of 1 / sqrt(signatures) */
#define CORRELATION 0.01
#define SPIN_PER_BIT 2000u /* about 0.5 us, like one step of a Montgomery ladder */
#define SPIN_ABOVE 240     /* only bits above this spin, which limits the leak's noise */

struct signature {
    uint8_t rs[2 * N], digest[N];
    double ns;
};

static const struct bytes none;
static struct worker_fixture fixture;
static struct buf blob;
static struct fastkey_ec *ec;
static struct multibuf *multibuf;             /* NULL if crypto-mb is unavailable */
static uint8_t material[FASTKEY_EC_MATERIAL]; /* private scalar, then public point */
static EC_GROUP *group;
static BN_CTX *ctx;
static BIGNUM *order, *d, *k, *r, *s, *h;
static uint8_t (*seen)[R_KEPT];
static size_t seen_count, seen_capacity;
static int failed;

static void must(bool good, const char *what)
{
    if (!good) {
        printf("not ok row_42_43: %s\n", what);
        exit(1);
    }
}

static void report(bool good, const char *name)
{
    printf("%s %s\n", good ? "ok" : "not ok", name);
    (void)fflush(stdout);
    failed |= !good;
}

/* Sets up the worker and a P-256 key: the hex scalar `given`, or a new key if that is NULL. */
static void open_all(const char *given)
{
    worker_fixture_open(&fixture);
    must(fastkey_ec_open(&ec) == ERR_OK, "ec");
    must(fastkey_ec_generate(ec, SEAL_CURVE_P256, material) == ERR_OK, "a key");
    if (given != NULL) {
        size_t size = 0;
        must(OPENSSL_hexstr2buf_ex(material, N, &size, given, '\0') == 1 && size == N, "the key");
        must(fastkey_ec_public(ec, SEAL_CURVE_P256, bytes_of(material, N), material + N) == ERR_OK,
             "its point");
    }
    const struct key_info info = { .class = SEAL_CLASS_PRIVATE,
                                   .type = SEAL_KEY_EC,
                                   .bits = SEAL_CURVE_P256,
                                   .usage = SEAL_SIGN,
                                   .material = bytes_of(material, N + 2 * N + 1) };
    blob = worker_fixture_seal(&fixture, &info);
    group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    ctx = BN_CTX_new();
    order = BN_new();
    k = BN_new();
    d = BN_bin2bn(material, N, NULL);
    must(group != NULL && EC_GROUP_get_order(group, order, ctx) == 1 && k != NULL && d != NULL,
         "numbers");
}

static void close_all(void)
{
    BIGNUM *all[] = { order, d, k, r, s, h };
    for (unsigned i = 0; i < sizeof all / sizeof all[0]; i++) {
        BN_free(all[i]);
    }
    BN_CTX_free(ctx);
    EC_GROUP_free(group);
    buf_drop(&blob);
    fastkey_ec_close(ec);
    worker_fixture_close(&fixture);
}

/* Half of the signatures use the same message, and the rest use messages that differ in few
 * bits. */
static uint32_t message_of(size_t i)
{
    return i % 2 == 0 ? 0 : (uint32_t)i;
}

static void sign(uint32_t message, struct signature *out)
{
    must(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, &blob, none,
                                bytes_of(&message, sizeof message), none) == ERR_OK &&
             fixture.reply.section[0].size == 2 * N,
         "sign");
    memcpy(out->rs, fixture.reply.section[0].data, 2 * N);
    must(EVP_Digest(&message, sizeof message, out->digest, NULL, EVP_sha256(), NULL) == 1, "hash");
}

/* Recovers a signature's nonce into k. The digest is as long as the order, so it is not
 * truncated. */
static void nonce_of(const struct signature *x)
{
    r = BN_bin2bn(x->rs, N, r);
    s = BN_bin2bn(x->rs + N, N, s);
    h = BN_bin2bn(x->digest, N, h);
    must(BN_mod_mul(k, r, d, order, ctx) == 1 && BN_mod_add(k, k, h, order, ctx) == 1 &&
             BN_mod_inverse(s, s, order, ctx) != NULL && BN_mod_mul(k, k, s, order, ctx) == 1,
         "the nonce");
}

/* Verifies a recovered nonce: the x coordinate of k G must equal r. */
static bool nonce_is_real(const struct signature *x)
{
    EC_POINT *p = EC_POINT_new(group);
    BIGNUM *at = BN_new();
    nonce_of(x);
    const bool good = EC_POINT_mul(group, p, k, NULL, NULL, ctx) == 1 &&
                      EC_POINT_get_affine_coordinates(group, p, at, NULL, ctx) == 1 &&
                      BN_nnmod(at, at, order, ctx) == 1 && BN_cmp(at, r) == 0;
    BN_free(at);
    EC_POINT_free(p);
    return good;
}

/* -- 42: all r differ ----------------------------------------------------------------------- */

static void keep_r(const uint8_t *of)
{
    must(seen_count < seen_capacity, "enough memory");
    memcpy(seen[seen_count++], of, R_KEPT);
}

static int by_bytes(const void *x, const void *y)
{
    return memcmp(x, y, R_KEPT);
}

static size_t repeated(void)
{
    size_t same = 0;
    qsort(seen, seen_count, R_KEPT, by_bytes);
    for (size_t i = 1; i < seen_count; i++) {
        same += memcmp(seen[i], seen[i - 1], R_KEPT) == 0;
    }
    return same;
}

static void write_signatures(int to, size_t count)
{
    struct signature x;
    for (size_t i = 0; i < count; i++) {
        sign(message_of(i), &x);
        if (write(to, x.rs, R_KEPT) != R_KEPT) {
            _exit(1);
        }
    }
}

/* Reads and stores up to `max_count` values of r from a pipe, and returns their number. */
static size_t read_signatures(int from, size_t max_count)
{
    uint8_t at[R_KEPT];
    size_t n = 0;
    while (n < max_count && read(from, at, sizeof at) == (ssize_t)sizeof at) {
        keep_r(at);
        n++;
    }
    return n;
}

/* Two processes that begin with the same memory sign the same messages at once. */
static void sign_in_forks(size_t count)
{
    int pipes[FORKS][2];
    pid_t child[FORKS];
    (void)fflush(stdout);
    for (unsigned i = 0; i < FORKS; i++) {
        must(pipe(pipes[i]) == 0, "pipe");
        child[i] = fork();
        if (child[i] == 0) {
            write_signatures(pipes[i][1], count);
            _exit(0);
        }
        (void)close(pipes[i][1]);
    }
    for (unsigned i = 0; i < FORKS; i++) {
        must(read_signatures(pipes[i][0], count) == count, "all of a fork");
        (void)close(pipes[i][0]);
        must(waitpid(child[i], NULL, 0) == child[i], "wait");
    }
}

/* Repeatedly starts a signer process with the same key, and kills it while it signs. */
static void sign_and_kill(size_t count)
{
    char hex[2 * N + 1];
    for (unsigned i = 0; i < N; i++) {
        (void)snprintf(hex + 2 * (size_t)i, 3, "%02x", material[i]);
    }
    for (unsigned i = 0; i < KILLS; i++) {
        int pipes[2];
        must(pipe(pipes) == 0, "pipe");
        const pid_t child = fork();
        if (child == 0) {
            (void)dup2(pipes[1], STDOUT_FILENO);
            (void)close(pipes[0]);
            (void)execl("/proc/self/exe", "oracle_nonce", "signer", hex, (char *)NULL);
            _exit(1);
        }
        (void)close(pipes[1]);
        must(read_signatures(pipes[0], count) == count, "all of a signer");
        must(kill(child, SIGKILL) == 0 && waitpid(child, NULL, 0) == child, "killed");
        (void)close(pipes[0]);
    }
}

static void all_r_differ(const struct signature *x, size_t count)
{
    const size_t part = count / KILLS;
    seen_capacity = count + FORKS * part + KILLS * part + 1;
    seen = calloc(seen_capacity, R_KEPT);
    must(seen != NULL, "enough memory");
    for (size_t i = 0; i < count; i++) {
        keep_r(x[i].rs);
    }
    sign_in_forks(part);
    sign_and_kill(part);
    printf("# %zu signatures: %zu here, %u forks of %zu, %u killed signers of %zu\n", seen_count,
           count, FORKS, part, KILLS, part);
    report(repeated() == 0, "row_42_no_two_ecdsa_signatures_share_their_r");
    keep_r(x[0].rs);
    report(repeated() == 1, "row_42_a_planted_repetition_is_found");
    free(seen);
}

/* -- 42: the first byte of k ----------------------------------------------------------------- */

/* Chi-square z-score of the nonces' first byte. A nonzero `every` zeroes one in that many. */
static double bias(const struct signature *x, size_t count, unsigned every)
{
    double expected = (double)count / BINS, chi = 0;
    size_t bins[BINS] = { 0 };
    for (size_t i = 0; i < count; i++) {
        uint8_t bytes[N];
        nonce_of(&x[i]);
        must(BN_bn2binpad(k, bytes, N) == (int)N, "bytes");
        bins[every != 0 && i % every == 0 ? 0 : bytes[0]]++;
    }
    for (unsigned i = 0; i < BINS; i++) {
        chi += ((double)bins[i] - expected) * ((double)bins[i] - expected) / expected;
    }
    return (chi - (BINS - 1)) / sqrt(2.0 * (BINS - 1));
}

static void first_byte_is_even(const struct signature *x, size_t count, const char *name)
{
    bool real = true;
    for (size_t i = 0; i < CHECKED; i++) {
        real = real && nonce_is_real(&x[i]);
    }
    report(real, "row_42_a_nonce_is_computed_from_its_signature");
    const double z = bias(x, count, 0), planted = bias(x, count, 50);
    printf("# first byte of k, %zu nonces: %.2f deviations; one in 50 small: %.1f\n", count, z,
           planted);
    report(fabs(z) < 5, name);
    report(planted > 5, "row_42_a_planted_bias_is_found");
}

/* -- 42: a broken generator -------------------------------------------------------------------- */

static int same_for_ever(unsigned char *out, int size)
{
    memset(out, 0x5a, (size_t)size);
    return 1;
}
static int always_ready(void)
{
    return 1;
}

/* Computes the nonce that OpenSSL derives with the stuck generator: the first 32 bytes of
 * SHA-512(counter 0 || key as 96 big-endian bytes || digest || 64 "random" bytes). */
static void expected_nonce(const uint8_t digest[N], uint8_t out[N])
{
    uint8_t in[1 + 96 + N + 64] = { 0 }, hash[64];
    memcpy(in + 1 + 96 - N, material, N);
    memcpy(in + 1 + 96, digest, N);
    memset(in + 1 + 96 + N, 0x5a, 64);
    must(EVP_Digest(in, sizeof in, hash, NULL, EVP_sha512(), NULL) == 1, "SHA-512");
    memcpy(out, hash, N);
}

static void broken_generator(size_t count)
{
    const RAND_METHOD broken = { NULL, same_for_ever, NULL, NULL, same_for_ever, always_ready };
    const RAND_METHOD *usual = RAND_get_rand_method();
    struct signature *x = calloc(count, sizeof *x), again = { 0 };
    bool documented = true;
    must(x != NULL && RAND_set_rand_method(&broken) == 1, "a broken generator");
    for (size_t i = 0; i < count; i++) {
        const uint32_t message = (uint32_t)i;
        must(EVP_Digest(&message, 4, x[i].digest, NULL, EVP_sha256(), NULL) == 1, "hash");
        must(fastkey_ec_sign(ec, SEAL_CURVE_P256, bytes_of(material, N), bytes_of(x[i].digest, N),
                             x[i].rs) == ERR_OK,
             "sign");
    }
    must(fastkey_ec_sign(ec, SEAL_CURVE_P256, bytes_of(material, N), bytes_of(x[0].digest, N),
                         again.rs) == ERR_OK,
         "sign");
    must(RAND_set_rand_method(usual) == 1, "the usual generator");
    for (size_t i = 0; i < count; i++) {
        uint8_t want[N], got[N];
        expected_nonce(x[i].digest, want);
        nonce_of(&x[i]);
        must(BN_bn2binpad(k, got, N) == (int)N, "bytes");
        documented = documented && memcmp(want, got, N) == 0;
    }
    printf("# %s\n", OpenSSL_version(OPENSSL_VERSION));
    report(documented, "row_42_nonces_are_a_hash_of_key_digest_and_random_bytes");
    seen_capacity = seen_count = 0;
    seen = calloc(count, R_KEPT);
    must(seen != NULL, "enough memory");
    seen_capacity = count;
    for (size_t i = 0; i < count; i++) {
        keep_r(x[i].rs);
    }
    report(repeated() == 0 && fabs(bias(x, count, 0)) < 5,
           "row_42_with_a_broken_generator_nonces_still_differ_by_message");
    report(memcmp(x[0].rs, again.rs, 2 * N) == 0,
           "row_42_with_a_broken_generator_one_message_gives_one_signature");
    free(seen);
    free(x);
}

/* -- 43: time and the size of k ------------------------------------------------------------------
 */

enum way { BY_COMMAND, BARE, IN_MULTIBUF };

/* Signs one digest eight times in a batch, and returns signature number `kept`. */
static void sign_in_multibuf(unsigned kept, struct signature *out)
{
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_EC,
                                  .bits = SEAL_CURVE_P256,
                                  .material = bytes_of(material, 3 * N + 1) };
    const struct multibuf_request q = { MULTIBUF_SIGN, &key, bytes_of(out->digest, N), none,
                                        false };
    uint8_t rs[MULTIBUF_WIDTH][2 * N];
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        multibuf_job_begin(multibuf_job_at(multibuf, i));
        must(multibuf_job_run(multibuf_job_at(multibuf, i), &q, rs[i]) == ERR_BUSY, "noted");
    }
    multibuf_compute(multibuf);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        must(multibuf_job_run(multibuf_job_at(multibuf, i), &q, rs[i]) == ERR_OK,
             "signed in a batch");
        multibuf_job_end(multibuf_job_at(multibuf, i));
    }
    memcpy(out->rs, rs[kept], 2 * N);
}

/* Correlates signing time with nonce length. A nonzero `spin` plants a leak for each bit. */
static double measure_correlation(struct signature *x, size_t count, enum way way, unsigned spin)
{
    double *bits = calloc(count, sizeof *bits), *ns = calloc(count, sizeof *ns);
    must(bits != NULL && ns != NULL, "enough memory");
    for (size_t i = 0; i < count; i++) {
        const uint32_t message = message_of(i);
        must(EVP_Digest(&message, 4, x[i].digest, NULL, EVP_sha256(), NULL) == 1, "hash");
        const double start = timing_now_ns();
        if (way == BY_COMMAND) {
            sign(message, &x[i]);
        } else if (way == IN_MULTIBUF) {
            sign_in_multibuf(i % MULTIBUF_WIDTH, &x[i]);
        } else {
            must(fastkey_ec_sign(ec, SEAL_CURVE_P256, bytes_of(material, N),
                                 bytes_of(x[i].digest, N), x[i].rs) == ERR_OK,
                 "sign");
        }
        ns[i] = timing_now_ns() - start;
        nonce_of(&x[i]);
        bits[i] = BN_num_bits(k);
        const double leak = timing_now_ns();
        timing_spin(bits[i] > SPIN_ABOVE ? spin * (unsigned)(bits[i] - SPIN_ABOVE) : 0);
        ns[i] += timing_now_ns() - leak;
    }
    const double c = timing_correlation(bits, ns, count);
    free(bits);
    free(ns);
    return c;
}

static void time_follows_nothing(struct signature *x, size_t count, enum way way, const char *name)
{
#ifdef RINGKEEP_ASAN
    (void)measure_correlation(x, count, way, 0);
    printf("skip %s: sanitizers have times of their own\n", name);
    return;
#endif
    const double noise = NOISE / sqrt((double)count),
                 bound = noise > CORRELATION ? noise : CORRELATION;
    double c = 1;
    for (unsigned i = 0; i < TIMING_ATTEMPTS && fabs(c) >= bound; i++) {
        retried_if(i > 0, "%s: the correlation was %.4f", name, c);
        c = measure_correlation(x, count, way, 0);
        printf("# %s: correlation %.4f over %zu (bound %.3f, noise %.4f)\n", name, c, count, bound,
               1 / sqrt((double)count));
    }
    report(fabs(c) < bound, name);
}

static void planted_leak_is_seen(struct signature *x, size_t count)
{
    const double bound = 2 * NOISE / sqrt((double)count);
    double c = 0;
    for (unsigned i = 0; i < TIMING_ATTEMPTS && (c <= bound || c <= CORRELATION); i++) {
        retried_if(i > 0, "the planted leak had a correlation of only %.4f", c);
        c = measure_correlation(x, count, BARE, SPIN_PER_BIT);
        printf("# planted leak: correlation %.4f\n", c);
    }
    report(c > bound && c > CORRELATION, "row_43_the_measure_sees_a_planted_leak");
}

static void the_same_in_multibuf(struct signature *x, size_t count)
{
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        printf("skip row_42_43_in_batches: no crypto-mb here, or not for this processor\n");
        return;
    }
    time_follows_nothing(x, count, IN_MULTIBUF,
                         "row_43_batch_signing_time_does_not_depend_on_the_nonce");
    first_byte_is_even(x, count, "row_42_the_top_bits_of_batched_nonces_are_uniform");
    multibuf_close(multibuf);
}

int main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "signer") == 0) {
        open_all(argv[2]);
        write_signatures(STDOUT_FILENO, SIZE_MAX); /* until it is killed */
        return 1;
    }
    const size_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : 20000;
    struct signature *x = calloc(count, sizeof *x);
    open_all(NULL);
    must(x != NULL && count >= CHECKED * KILLS, "at least 640 signatures");
    time_follows_nothing(x, count, BY_COMMAND, "row_43_signing_time_does_not_depend_on_the_nonce");
    all_r_differ(x, count);
    first_byte_is_even(x, count, "row_42_the_top_bits_of_nonces_are_uniform");
    time_follows_nothing(x, count, BARE, "row_43_raw_ecdsa_time_does_not_depend_on_the_nonce");
    the_same_in_multibuf(x, count);
    planted_leak_is_seen(x, count);
    broken_generator(count / 10);
    free(x);
    close_all();
    return failed;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Known-answer tests for each kind of multi-buffer batch, with edge-case keys, nonces and data:
 * one, two, the order minus one, and runs of zeros and ones. Each expected value is the SHA-256 of
 * the eight results, computed with plain big integers (tests/vectors/multibuf.py). */
#include <openssl/bn.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "base/crypt/scoped.h"
#include "base/log.h"
#include "hsm-sim/core/multibuf/internal.h"
#include "hsm-sim/core/fastkey/rsa_parts.h"

#define DIGEST_MAX 64u
#define RSA_MATERIAL (2u * MULTIBUF_RSA_BYTES + 8u + 5u * MULTIBUF_RSA_BYTES / 2u)

/* Data shared between the tests: later kinds use the keys and signatures of earlier ones. */
struct fixture {
    uint8_t rsa[2][RSA_MATERIAL];
    uint8_t pair[MULTIBUF_WIDTH][FASTKEY_EC_MATERIAL],
        signature[MULTIBUF_WIDTH][MULTIBUF_RSA_BYTES];
    uint8_t data[MULTIBUF_WIDTH][MULTIBUF_RSA_BYTES];
    struct key_info key[MULTIBUF_WIDTH];
};

/* Builds edge case i from a fill byte for each half and a last byte. The leading zero keeps the
 * number below every order and modulus. */
static void put_edge(unsigned i, size_t size, uint8_t *out)
{
    static const uint8_t edges[MULTIBUF_WIDTH][3] = { { 0, 0, 1 },       { 0, 0, 2 },
                                                      { 0, 0xff, 0xff }, { 0xff, 0, 0 },
                                                      { 0x55, 0xaa, 1 }, { 0, 0x80, 0 },
                                                      { 0x7f, 0xff, 3 }, { 0x11, 0x22, 4 } };
    const uint8_t *e = edges[i % MULTIBUF_WIDTH];
    memset(out, e[0], size / 2);
    memset(out + size / 2, e[1], size - size / 2);
    out[0] = 0;
    out[size - 1] = e[2];
}

/* -- keys ------------------------------------------------------------------------------------ */

/* Builds an RSA key from two primes just below a power of two. `swapped` exchanges p and q. */
static bool make_rsa(unsigned which, unsigned swapped, uint8_t *material)
{
    static const unsigned below[MULTIBUF_MODULI][2] = { { 105, 179 },
                                                        { 3453, 4977 },
                                                        { 1557, 2543 } };
    const int half = 128 + 64 * (int)which;
    const size_t h = (size_t)half;
    uint8_t *at[2] = { material + 4 * h + 8, material + 5 * h + 8 };
    BN_SCOPED *p = BN_new();
    BN_SCOPED *q = BN_new();
    BN_SCOPED *n = BN_new();
    BN_CTX *ctx = BN_CTX_new();
    memset(material, 0, RSA_MATERIAL);
    const bool good = p != NULL && q != NULL && n != NULL && ctx != NULL &&
                      BN_set_bit(p, 8 * half) == 1 && BN_set_bit(q, 8 * half) == 1 &&
                      BN_sub_word(p, below[which][swapped]) == 1 &&
                      BN_sub_word(q, below[which][!swapped]) == 1 && BN_mul(n, p, q, ctx) == 1 &&
                      BN_bn2binpad(n, material, 2 * half) > 0 && BN_bn2binpad(p, at[0], half) > 0 &&
                      BN_bn2binpad(q, at[1], half) > 0;
    BN_CTX_free(ctx);
    return good && mech_rsa_complete(material, 2 * h) == ERR_OK;
}

static size_t private_size(const struct multibuf_kind *k)
{
    if (k->type == SEAL_KEY_RSA) {
        return 0;
    }
    return seal_curve_private_size(k->bits);
}

/* -- one kind ---------------------------------------------------------------------------------- */

/* Builds test request i. ECDH skips the last key, order - 1, which job_ec_record would refuse. */
static void build_request(const struct multibuf_kind *k,
                          unsigned i,
                          struct fixture *r,
                          struct multibuf_request *q)
{
    const size_t n = private_size(k), modulus = k->bits / 8u;
    const uint8_t *key;
    if (k->type == SEAL_KEY_RSA) {
        key = r->rsa[i % 2];
    } else {
        key = r->pair[k->op == MULTIBUF_AGREE ? i % 7 : i];
    }
    size_t size = modulus;
    if (k->type != SEAL_KEY_RSA) {
        if (n < DIGEST_MAX) {
            size = n;
        } else {
            size = DIGEST_MAX;
        }
    }
    r->key[i] = (struct key_info){
        .class = SEAL_CLASS_PRIVATE, .type = k->type, .bits = k->bits, .material = { .data = key }
    };
    put_edge(5 * i + 2, size, r->data[i]);
    *q = (struct multibuf_request){ .op = k->op,
                                    .key = &r->key[i],
                                    .input = bytes_of(r->data[i], size),
                                    .signature = bytes_of(r->signature[i], modulus),
                                    .check = i % 2 == 0 };
    if (k->op == MULTIBUF_AGREE) {
        q->input = bytes_of(r->pair[(i + 1) % MULTIBUF_WIDTH] + n, seal_curve_public_size(k->bits));
    }
}

/* Replaces the job's random nonce or private key with a fixed edge case. */
static void set_generated(struct job *l, unsigned i)
{
    const struct multibuf_kind *k = l->kind;
    uint8_t edge[MULTIBUF_EC_BYTES];
    const size_t n = private_size(k);
    uint64_t *number = k->op == MULTIBUF_PAIR ? l->of.ec.scalar : l->of.ec.nonce;
    put_edge(k->op == MULTIBUF_PAIR ? i : 3 * i + 1, n, edge);
    multibuf_words(bytes_of(edge, n), number);
    if (i == MULTIBUF_WIDTH - 1) {
        memcpy(number, multibuf_ec_order(k->which), (n + 7) / 8 * 8);
        number[0]--;
    }
    multibuf_bytes(number, k->op == MULTIBUF_PAIR ? l->of.ec.out : edge, n);
}

/* Saves generated key pairs and signatures for the tests that follow. */
static void keep(const struct multibuf_kind *k, const struct job *l, unsigned i, struct fixture *r)
{
    if (k->op == MULTIBUF_PAIR) {
        memcpy(r->pair[i], l->out.data, l->out.size);
    } else if (k->op == MULTIBUF_SIGN) {
        memcpy(r->signature[i], l->out.data, l->out.size);
    }
}

static bool run(struct multibuf *all,
                const struct multibuf_kind *k,
                struct fixture *r,
                uint8_t answer[DIGEST_SIZE])
{
    struct job *job[MULTIBUF_WIDTH];
    struct bytes chunk[MULTIBUF_WIDTH][2];
    uint8_t good[MULTIBUF_WIDTH];
    bool noted = true;
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        struct multibuf_request q;
        job[i] = &all->job[i];
        build_request(k, i, r, &q);
        multibuf_job_begin(job[i]);
        noted = multibuf_job_run(job[i], &q, NULL) == ERR_BUSY && noted;
        if (noted && k->generate != NULL) {
            set_generated(job[i], i);
        }
    }
    if (noted) {
        k->compute(all, job);
    }
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        good[i] = job[i]->error == ERR_OK;
        chunk[i][0] = bytes_of(&good[i], 1);
        chunk[i][1] = job[i]->out;
        keep(k, job[i], i, r);
    }
    digest_sha256(chunk[0], (size_t)2 * MULTIBUF_WIDTH, answer);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        multibuf_job_end(job[i]);
    }
    return noted;
}

/* -- the answers ------------------------------------------------------------------------------- */

/* The expected hashes, in the order of multibuf_kinds. */
static const char *const answers[MULTIBUF_KINDS] = {
    "e11779a5a8e855c4ab88536e5011dc8cd37f1f39d68cd8232406dfffb4c1b512", /* P-256 pair */
    "782be2e06fe8ecd530c8904936a52f2d6781059c4a88e636b079f3124416e26c", /* signature */
    "04abc8821a06e5a30937967d11ad10221cb5ac3b5273e434f1284ee87129a061", /* verification */
    "dad62472604cae3d4847d6a346c8cee4fe7f9a9959cc61ffd2e0ec7cf6a2dd45", /* agreement */
    "6aed1c15cdd209b6f3ddd00c61e0fa2d8a788e0cb3afe12b9dcea109def4aa07", /* P-384 pair */
    "a2ab170fbab9c04f110f3d029558d65ff807c90f4f39bbce7ad734405c6afcc8", /* signature */
    "04abc8821a06e5a30937967d11ad10221cb5ac3b5273e434f1284ee87129a061", /* verification */
    "9e9570f56c1f35dd12b527e4b6a31b6cb8887ab2dd870b5b4725e9fdc0a0cc98", /* agreement */
    "06490d34d7b5c14a08be18d8d87daa114b56eb896a295235db71d0db8b406393", /* P-521 pair */
    "f2dfd960b40e7c3a08b18378a7d83284c76908790df5d739627e6ad3c39c47ee", /* signature */
    "04abc8821a06e5a30937967d11ad10221cb5ac3b5273e434f1284ee87129a061", /* verification */
    "4bef6aefba482fee119730df447b49f5b191a1bb6c46418386d5040d380f0a2d", /* agreement */
    "4a01fa260dc4f119f77980d7a566a53ee0e7052b15b6c52fc65bf0ae73e8d53f", /* RSA-2048 signature */
    "3d7a65480f98e7cd9b8920018fca567ffcfdb83b959fbb5d960f0f3c4e70d2e4", /* verification */
    "4a01fa260dc4f119f77980d7a566a53ee0e7052b15b6c52fc65bf0ae73e8d53f", /* decryption */
    "eec5e574b7c7214b54373e0cdf125888c0a2c0fcbafcf5b7b0013464fbe36c33", /* RSA-3072 signature */
    "b96c23cff53c1d08a89b5d4f3ecd1ec869b0767524a225beb066b63d373154d1", /* verification */
    "eec5e574b7c7214b54373e0cdf125888c0a2c0fcbafcf5b7b0013464fbe36c33", /* decryption */
    "c476792613466220147f2b0314fc14b6df5beceab5377b03243326131d6a75dd", /* RSA-4096 signature */
    "1be99966d4f21442f7810e3d3efabde3b0178e3b093e61dd504bc5db371869d5", /* verification */
    "c476792613466220147f2b0314fc14b6df5beceab5377b03243326131d6a75dd", /* decryption */
};

static bool passes(struct multibuf *all,
                   const struct multibuf_kind *k,
                   const char *answer,
                   struct fixture *r)
{
    uint8_t expected[DIGEST_SIZE], got[DIGEST_SIZE];
    const bool needs_keys = k->type == SEAL_KEY_RSA && k->op == MULTIBUF_SIGN;
    if (needs_keys && !(make_rsa(k->which, 0, r->rsa[0]) && make_rsa(k->which, 1, r->rsa[1]))) {
        return false;
    }
    return run(all, k, r, got) && hex_to(answer, expected, sizeof expected) == ERR_OK &&
           bytes_equal(bytes_of(expected, sizeof expected), bytes_of(got, sizeof got));
}

unsigned multibuf_selftest(struct multibuf *l, unsigned spoiled)
{
    SECRET_SCOPED memory = { 0 };
    size_t count;
    const struct multibuf_kind *kinds = multibuf_kinds(&count);
    unsigned failed = 0;
    l->failed = 0;
    if (secret_alloc(&memory, sizeof(struct fixture)) != ERR_OK) {
        l->failed = UINT32_MAX;
        return MULTIBUF_KINDS;
    }
    for (unsigned i = 0; i < MULTIBUF_KINDS; i++) {
        const char *answer = answers[i == spoiled ? (i + 1) % MULTIBUF_KINDS : i];
        if (!passes(l, &kinds[i], answer, (void *)memory.data)) {
            log_error("the multi-buffer self-test of %s failed; falling back to single operations",
                      kinds[i].name);
            l->failed |= UINT32_C(1) << i;
            failed++;
        }
    }
    return failed;
}

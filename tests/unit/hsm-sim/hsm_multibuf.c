/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a multi-buffer batch of eight gives the same results as OpenSSL does one at a time,
 * for edge cases and ordinary values. Inputs that a batch does not support are left to be computed
 * individually. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/mechanism/mechanism.h"
#include "tests/lib/fixture/multibuf.h"

#define ROUNDS 32u
#define OUT 1024u

static struct multibuf *multibuf;
static struct mech m;
static const struct bytes none;

static void begin(void)
{
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(mech_open(&m), ERR_OK);
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        cr_skip("no crypto-mb here, or not for this processor");
    }
}
static void end(void)
{
    multibuf_close(multibuf);
    mech_close(&m);
}
TestSuite(hsm_multibuf, .init = begin, .fini = end, .timeout = 300);

/* -- keys ---------------------------------------------------------------------------------- */

static const struct curve {
    unsigned number;
    size_t size;
    const char *order;
} curves[] = {
    { SEAL_CURVE_P256, 32, "ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551" },
    { SEAL_CURVE_P384, 48,
      "ffffffffffffffffffffffffffffffffffffffffffffffff"
      "c7634d81f4372ddf581a0db248b0a77aecec196accc52973" },
    { SEAL_CURVE_P521, 66,
      "01fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffa"
      "51868783bf2f966b7fcc0148f709a5d03bb5c9b8899c47aebb6fb71e91386409" },
};
#define CURVES_ (sizeof curves / sizeof curves[0])

/* Writes a number below `bound`. Kinds 0, 2, 4 and 6 give 1, 2, a single bit and a run of ones.
 * Kinds 1, 3, 5 and 7 give `bound` minus those values. Other kinds give a random number. */
static void number(unsigned kind, struct bytes bound, uint8_t *out)
{
    const int n = (int)bound.size;
    BIGNUM *top = BN_bin2bn(bound.data, n, NULL), *made = BN_new();
    cr_assert_eq(BN_priv_rand_range(made, top), 1);
    if (kind < 4) {
        cr_assert_eq(BN_set_word(made, kind / 2 + 1), 1);
    } else if (kind < 8) {
        cr_assert(BN_lshift(made, BN_value_one(), 4 * n) == 1 &&
                  BN_sub_word(made, kind / 2 % 2) == 1);
    }
    cr_assert_eq(kind < 8 && kind % 2 == 1 ? BN_sub(made, top, made) : 1, 1);
    cr_assert_eq(BN_bn2binpad(made, out, n), n);
    BN_free(top);
    BN_free(made);
}

struct pair {
    uint8_t material[FASTKEY_EC_MATERIAL];
    struct key_info key;
};

static void make_pair(const struct curve *c, unsigned kind, struct pair *out)
{
    uint8_t order[FASTKEY_EC_PRIVATE];
    cr_assert_eq(hex_to(c->order, order, c->size), ERR_OK);
    number(kind, bytes_of(order, c->size), out->material);
    cr_assert_eq(fastkey_ec_public(m.ec, c->number, bytes_of(out->material, c->size),
                                   out->material + c->size),
                 ERR_OK);
    out->key = (struct key_info){ .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_EC,
                                  .bits = (uint16_t)c->number,
                                  .material = bytes_of(out->material, 3 * c->size + 1) };
}

static struct bytes point_of(const struct curve *c, const struct pair *p)
{
    return bytes_of(p->material + c->size, 2 * c->size + 1);
}

/* -- batches of eight -- */

static uint8_t out[MULTIBUF_WIDTH][OUT];
static enum err error[MULTIBUF_WIDTH];

/* Runs a batch: submits each request, computes, and repeats each request to collect its result. */
static void run_batch(const struct multibuf_request *q, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        multibuf_job_begin(multibuf_job_at(multibuf, i));
        error[i] = multibuf_job_run(multibuf_job_at(multibuf, i), &q[i], out[i]);
    }
    multibuf_compute(multibuf);
    for (unsigned i = 0; i < count; i++) {
        error[i] = error[i] == ERR_BUSY
                       ? multibuf_job_run(multibuf_job_at(multibuf, i), &q[i], out[i])
                       : error[i];
        multibuf_job_end(multibuf_job_at(multibuf, i));
    }
}

static void sign_round(const struct curve *c, unsigned round)
{
    static struct pair pair[MULTIBUF_WIDTH];
    static uint8_t digest[MULTIBUF_WIDTH][64];
    uint8_t order[FASTKEY_EC_PRIVATE];
    const size_t size = c->size < 64 ? c->size : 64;
    struct multibuf_request q[MULTIBUF_WIDTH];
    cr_assert_eq(hex_to(c->order, order, c->size), ERR_OK);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        make_pair(c, (i + round) % 16, &pair[i]);
        number((i + round / 3) % 12, bytes_of(order + c->size - size, size), digest[i]);
        q[i] = (struct multibuf_request){ MULTIBUF_SIGN, &pair[i].key, bytes_of(digest[i], size),
                                          none, i % 2 == 0 };
    }
    run_batch(q, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_assert_eq(error[i], ERR_OK, "curve %u, round %u, lane %u", c->number, round, i);
        cr_assert_eq(fastkey_ec_verify(m.ec, c->number, point_of(c, &pair[i]), q[i].input,
                                       bytes_of(out[i], 2 * c->size)),
                     ERR_OK, "curve %u, round %u, lane %u", c->number, round, i);
    }
}

Test(hsm_multibuf, batched_ecdsa_signatures_verify_with_openssl)
{
    for (unsigned i = 0; i < CURVES_ * ROUNDS; i++) {
        sign_round(&curves[i / ROUNDS], i % ROUNDS);
    }
}

Test(hsm_multibuf, batched_ecdsa_never_repeats_a_nonce)
{
    static struct pair pair;
    static uint8_t seen[ROUNDS * MULTIBUF_WIDTH][32];
    const uint8_t digest[32] = { 5 };
    struct multibuf_request q[MULTIBUF_WIDTH];
    make_pair(&curves[0], 9, &pair);
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            q[i] = (struct multibuf_request){ MULTIBUF_SIGN, &pair.key, bytes_of(digest, 32), none,
                                              false };
        }
        run_batch(q, MULTIBUF_WIDTH);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) { /* equal nonces would give equal r */
            memcpy(seen[round * MULTIBUF_WIDTH + i], out[i], 32);
        }
    }
    for (unsigned i = 0; i < ROUNDS * MULTIBUF_WIDTH; i++) {
        for (unsigned k = 0; k < i; k++) {
            cr_assert_not(bytes_equal(bytes_of(seen[i], 32), bytes_of(seen[k], 32)));
        }
    }
}

Test(hsm_multibuf, a_batch_accepts_only_valid_ecdsa_signatures)
{
    static struct pair pair;
    static uint8_t signature[MULTIBUF_WIDTH][2 * FASTKEY_EC_PRIVATE];
    const uint8_t digest[32] = { 7 };
    for (unsigned turn = 0; turn < CURVES_ * ROUNDS; turn++) {
        const struct curve *c = &curves[turn / ROUNDS];
        const size_t n = c->size;
        struct multibuf_request q[MULTIBUF_WIDTH];
        make_pair(c, turn % 16, &pair);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            cr_assert_eq(fastkey_ec_sign(m.ec, c->number, bytes_of(pair.material, n),
                                         bytes_of(digest, 32), signature[i]),
                         ERR_OK);
            q[i] = (struct multibuf_request){ MULTIBUF_VERIFY, &pair.key, bytes_of(digest, 32),
                                              bytes_of(signature[i], 2 * n), false };
        }
        signature[1][turn % (2 * n)] ^= (uint8_t)(1u << turn % 8);
        memset(signature[2], 0, n);
        memset(signature[3] + n, 0, n);
        cr_assert_eq(hex_to(c->order, signature[4], n), ERR_OK);
        cr_assert_eq(hex_to(c->order, signature[5] + n, n), ERR_OK);
        memset(signature[6], 0xff, 2 * n);
        run_batch(q, MULTIBUF_WIDTH);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            cr_assert_eq(error[i], i % 7 == 0 ? ERR_OK : ERR_NOTFOUND, "curve %u, lane %u",
                         c->number, i);
        }
    }
}

/* Compares one batch of ECDH with OpenSSL. The batch must decline private keys just below the
 * order. */
static void agree_round(const struct curve *c, unsigned round)
{
    static struct pair mine[MULTIBUF_WIDTH], other[MULTIBUF_WIDTH];
    struct multibuf_request q[MULTIBUF_WIDTH];
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        make_pair(c, (i + round) % 16, &mine[i]);
        make_pair(c, (i + round / 4) % 16, &other[i]);
        q[i] = (struct multibuf_request){ MULTIBUF_AGREE, &mine[i].key, point_of(c, &other[i]),
                                          none, false };
    }
    run_batch(q, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        uint8_t z[FASTKEY_EC_PRIVATE];
        const unsigned kind = (i + round) % 16;
        cr_assert_eq(error[i], kind == 1 || kind == 3 ? ERR_NOTFOUND : ERR_OK);
        cr_assert_eq(
            fastkey_ec_derive(m.ec, c->number, bytes_of(mine[i].material, c->size), q[i].input, z),
            ERR_OK);
        cr_assert(error[i] != ERR_OK ||
                      bytes_equal(bytes_of(z, c->size), bytes_of(out[i], c->size)),
                  "curve %u, round %u, lane %u", c->number, round, i);
    }
}

Test(hsm_multibuf, batched_ecdh_matches_openssl)
{
    for (unsigned i = 0; i < CURVES_ * ROUNDS; i++) {
        agree_round(&curves[i / ROUNDS], i % ROUNDS);
    }
}

Test(hsm_multibuf, batched_key_pairs_are_consistent_and_distinct)
{
    for (unsigned c = 0; c < CURVES_; c++) {
        const size_t n = curves[c].size;
        const struct key_info key = { .type = SEAL_KEY_EC, .bits = (uint16_t)curves[c].number };
        const struct multibuf_request one = { .op = MULTIBUF_PAIR, .key = &key };
        const struct multibuf_request q[MULTIBUF_WIDTH] = {
            one, one, one, one, one, one, one, one
        };
        run_batch(q, MULTIBUF_WIDTH);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            uint8_t point[FASTKEY_EC_PUBLIC];
            cr_assert_eq(error[i], ERR_OK);
            cr_assert_eq(fastkey_ec_public(m.ec, curves[c].number, bytes_of(out[i], n), point),
                         ERR_OK);
            cr_expect(bytes_equal(bytes_of(point, 2 * n + 1), bytes_of(out[i] + n, 2 * n + 1)));
            cr_expect_not(
                bytes_equal(bytes_of(out[i], n), bytes_of(out[(i + 1) % MULTIBUF_WIDTH], n)));
        }
    }
}

/* -- RSA --------------------------------------------------------------------------------------- */

static bool always_continue(void *arg)
{
    (void)arg;
    return true;
}

/* Batched signatures must equal OpenSSL's and recover to their messages. Decryption uses the same
 * private-key operation, and is also tested with partial batches. */
Test(hsm_multibuf, batched_rsa_matches_openssl)
{
    static uint8_t material[FASTKEY_RSA_MATERIAL], message[MULTIBUF_WIDTH][256],
        signature[MULTIBUF_WIDTH][256], alone[256];
    const struct fastkey_progress progress = { always_continue, NULL };
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_RSA,
                                  .bits = 2048,
                                  .material = bytes_of(material, 2 * 256 + 8 + 5 * 128) };
    struct multibuf_request q[MULTIBUF_WIDTH];
    cr_assert_eq(fastkey_rsa_generate(2048, 65537, &progress, material), ERR_OK);
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            number((i + round) % 16, bytes_of(material, 256), message[i]);
            q[i] = (struct multibuf_request){ MULTIBUF_SIGN, &key, bytes_of(message[i], 256), none,
                                              true };
        }
        run_batch(q, MULTIBUF_WIDTH);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            cr_assert_eq(error[i], ERR_OK);
            cr_assert_eq(fastkey_rsa_private(m.blinding, &key, message[i], alone), ERR_OK);
            cr_assert(bytes_equal(bytes_of(alone, 256), bytes_of(out[i], 256)), "round %u, lane %u",
                      round, i);
            memcpy(signature[i], alone, 256);
            q[i] = (struct multibuf_request){ MULTIBUF_RECOVER, &key, none,
                                              bytes_of(signature[i], 256), false };
        }
        run_batch(q, MULTIBUF_WIDTH);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            cr_assert_eq(error[i], ERR_OK);
            cr_assert(bytes_equal(bytes_of(message[i], 256), bytes_of(out[i], 256)));
            q[i] = (struct multibuf_request){ MULTIBUF_DECRYPT, &key, bytes_of(message[i], 256),
                                              none, false };
        }
        const unsigned count = 3 + round % (MULTIBUF_WIDTH - 2);
        run_batch(q, count);
        for (unsigned i = 0; i < count; i++) {
            cr_assert_eq(error[i], ERR_OK);
            cr_assert(bytes_equal(bytes_of(signature[i], 256), bytes_of(out[i], 256)));
        }
    }
}

/* -- requests that are not batched -- */

Test(hsm_multibuf, unsupported_and_lone_requests_are_not_batched)
{
    static struct pair pair;
    static uint8_t rsa[2 * 256 + 8 + 5 * 128];
    const uint8_t digest[128] = { 1 };
    make_pair(&curves[0], 9, &pair);
    struct key_info other = pair.key, three = { .class = SEAL_CLASS_PRIVATE,
                                                .type = SEAL_KEY_RSA,
                                                .bits = 2048,
                                                .material = bytes_of(rsa, sizeof rsa) };
    other.bits = SEAL_CURVE_SECP256K1;
    memset(rsa, 0xff, 256);
    rsa[256 + 7] = 3; /* public exponent */
    const struct multibuf_request lone = { MULTIBUF_SIGN, &pair.key, bytes_of(digest, 32), none,
                                           false };
    const struct multibuf_request others[] = {
        { MULTIBUF_SIGN, &other, bytes_of(digest, 32), none, false },
        { MULTIBUF_SIGN, &three, bytes_of(digest, 128), none, true },
        { MULTIBUF_RECOVER, &three, none, bytes_of(rsa, 256), false },
        lone,
    };
    run_batch(others, 4);
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(error[i], ERR_NOTFOUND, "%u", i);
    }
    cr_expect_eq(multibuf_job_run(NULL, &lone, out[0]), ERR_NOTFOUND);
}

Test(hsm_multibuf, the_self_test_notices_each_wrong_answer)
{
    cr_expect_eq(multibuf_selftest(multibuf, MULTIBUF_KINDS), 0);
    for (unsigned i = 0; i < MULTIBUF_KINDS; i++) {
        cr_expect_eq(multibuf_selftest(multibuf, i), 1, "kind %u", i);
    }
}

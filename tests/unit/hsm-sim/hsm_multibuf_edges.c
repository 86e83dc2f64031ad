/* SPDX-License-Identifier: Apache-2.0 */
/* Every multi-buffer operation against OpenSSL's big-number and curve code, at the values where
 * carries and special cases occur: around 0, the prime, the order and each limb boundary, also in
 * the library's Montgomery form. A result counts only if the batch itself gave it (ERR_OK from
 * multibuf_job_run); each test requires that for all but a stated few of its inputs. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/multibuf/internal.h"
#include "hsm-sim/core/mechanism/mechanism.h"
#include "tests/lib/fixture/multibuf.h"

#define LIMB 52    /* bits per limb in crypto-mb */
#define NEAR 20    /* largest distance of edge values from 0 and the modulus */
#define EDGES 400u /* maximum number of edge values per modulus */
#define OK(call) cr_assert_eq((call), 1)

static struct multibuf *multibuf;
static BN_CTX *ctx;
static const struct bytes none;

static void begin(void)
{
    cr_assert_eq(crypt_init(), ERR_OK);
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        cr_skip("no crypto-mb here, or the processor lacks AVX-512 IFMA");
    }
    ctx = BN_CTX_new();
    BN_CTX_start(ctx);
}
static void end(void)
{
    multibuf_close(multibuf);
    BN_CTX_free(ctx);
}
TestSuite(batch_edges, .init = begin, .fini = end, .timeout = 600);

/* -- edge values ------------------------------------------------------------------------------ */

struct edges {
    BIGNUM *value[EDGES];
    unsigned count;
};

static BIGNUM *fresh(void)
{
    BIGNUM *n = BN_CTX_get(ctx);
    cr_assert_not_null(n);
    return n;
}

/* Adds (2^bit + offset) mod m, or only the offset if bit is negative. */
static void add_edge(struct edges *e, const BIGNUM *m, int bit, int offset)
{
    BIGNUM *n = fresh();
    cr_assert_lt(e->count, EDGES);
    OK(bit < 0 ? 1 : BN_set_bit(n, bit));
    OK(offset < 0 ? BN_sub_word(n, (BN_ULONG)-offset) : BN_add_word(n, (BN_ULONG)offset));
    OK(BN_nnmod(n, n, m, ctx));
    e->value[e->count++] = n;
}

/* Collects the edge values modulo `m`, also in Montgomery form. Only every `step`th limb boundary
 * is used. */
static void make_edges(const BIGNUM *m, int step, struct edges *e)
{
    const int bits = BN_num_bits(m);
    e->count = 0;
    for (int offset = -NEAR; offset <= NEAR; offset++) {
        add_edge(e, m, -1, offset);
    }
    for (int bit = 1; bit < bits; bit++) {
        const bool boundary = bit % (LIMB * step) == 0 || bit % (64 * step) == 0 || bit == bits - 1;
        for (int offset = -1; offset <= 1 && boundary; offset++) {
            add_edge(e, m, bit, offset);
        }
    }
    BIGNUM *r = fresh();
    OK(BN_set_bit(r, (bits + LIMB - 1) / LIMB * LIMB));
    cr_assert_not_null(BN_mod_inverse(r, r, m, ctx));
    for (unsigned i = 0, plain = e->count; i < plain; i++) {
        add_edge(e, m, -1, 0);
        OK(BN_mod_mul(e->value[e->count - 1], e->value[i], r, m, ctx));
    }
}

static const BIGNUM *nonzero(const struct edges *e, unsigned i)
{
    return BN_is_zero(e->value[i % e->count]) ? BN_value_one() : e->value[i % e->count];
}

static void put(const BIGNUM *n, uint8_t *out, size_t size)
{
    cr_assert_eq(BN_bn2binpad(n, out, (int)size), (int)size);
}

/* -- batches ---------------------------------------------------------------------------------- */

struct item {
    uint8_t material[FASTKEY_RSA_MATERIAL], input[MULTIBUF_RSA_BYTES],
        signature[MULTIBUF_RSA_BYTES];
    uint8_t expected[MULTIBUF_RSA_BYTES];
    size_t expected_size;
    struct key_info key;
    struct multibuf_request question;
    const BIGNUM *generated; /* replaces the random nonce or private key */
    bool invalid;            /* the batch must not accept it */
};
static struct item items[MULTIBUF_WIDTH];
static unsigned queued, batched, declined;

static void run_batch(void)
{
    struct job *job[MULTIBUF_WIDTH];
    unsigned noted = 0;
    uint8_t out[FASTKEY_EC_MATERIAL + MULTIBUF_RSA_BYTES];
    for (unsigned i = 0; i < queued; i++) {
        struct job *l = multibuf_job_at(multibuf, i);
        multibuf_job_begin(l);
        if (multibuf_job_run(l, &items[i].question, out) != ERR_BUSY) {
            continue;
        }
        job[noted++] = l;
        if (items[i].generated != NULL) {
            const size_t size = seal_curve_private_size(l->kind->bits);
            put(items[i].generated, l->of.ec.out, size);
            multibuf_words(bytes_of(l->of.ec.out, size),
                           l->kind->op == MULTIBUF_PAIR ? l->of.ec.scalar : l->of.ec.nonce);
        }
    }
    for (unsigned i = noted; i < MULTIBUF_WIDTH && noted > 0; i++) {
        job[i] = job[0];
    }
    if (noted > 0) {
        job[0]->kind->compute(multibuf, job);
    }
    for (unsigned i = 0; i < queued; i++) {
        const struct job *l = multibuf_job_at(multibuf, i);
        const struct item *x = &items[i];
        const enum err e = multibuf_job_waits(l) ? l->error : ERR_NOTFOUND;
        cr_assert(e == ERR_NOTFOUND || (e == ERR_OK && !x->invalid), "%s: %s for input %u",
                  l->kind->name, err_name(e), batched + declined);
        cr_assert(e != ERR_OK || bytes_equal(l->out, bytes_of(x->expected, x->expected_size)),
                  "%s: wrong result for input %u", l->kind->name, batched + declined);
        batched += e == ERR_OK;
        declined += e != ERR_OK && !x->invalid;
        multibuf_job_end(multibuf_job_at(multibuf, i));
    }
    queued = 0;
}

static struct item *next_item(enum multibuf_op op, uint16_t type, unsigned bits)
{
    if (queued == MULTIBUF_WIDTH) {
        run_batch();
    }
    struct item *x = &items[queued++];
    *x = (struct item){ .key = {
                            .class = SEAL_CLASS_PRIVATE, .type = type, .bits = (uint16_t)bits } };
    x->key.material.data = x->material;
    x->question = (struct multibuf_request){ .op = op, .key = &x->key };
    return x;
}

/* Runs the last batch, and checks that at most `percent` of the valid inputs were left to
 * OpenSSL. */
static void finish(const char *what, unsigned percent)
{
    run_batch();
    cr_log_info("%s: %u results from the batch, %u left to OpenSSL", what, batched, declined);
    cr_assert_geq(batched, 60, "%s", what);
    cr_assert_leq(declined * 100, percent * (batched + declined), "%s: %u of %u left to OpenSSL",
                  what, declined, batched + declined);
    batched = declined = 0;
}

/* -- curves ----------------------------------------------------------------------------------- */

struct curve {
    const char *name;
    int nid;
    unsigned number;
    size_t size;
    EC_GROUP *group;
    const BIGNUM *order;
    EC_POINT *a, *b;
    struct edges scalars, coordinates;
};

static void each_curve(void (*test)(struct curve *c), unsigned percent)
{
    static struct curve curves[] = {
        { .name = "P-256", .nid = NID_X9_62_prime256v1, .number = SEAL_CURVE_P256, .size = 32 },
        { .name = "P-384", .nid = NID_secp384r1, .number = SEAL_CURVE_P384, .size = 48 },
        { .name = "P-521", .nid = NID_secp521r1, .number = SEAL_CURVE_P521, .size = 66 },
    };
    for (struct curve *c = curves; c < curves + 3; c++) {
        c->group = EC_GROUP_new_by_curve_name(c->nid);
        c->order = EC_GROUP_get0_order(c->group);
        c->a = EC_POINT_new(c->group);
        c->b = EC_POINT_new(c->group);
        make_edges(c->order, 1, &c->scalars);
        make_edges(EC_GROUP_get0_field(c->group), 1, &c->coordinates);
        test(c);
        finish(c->name, percent);
        EC_POINT_free(c->a);
        EC_POINT_free(c->b);
        EC_GROUP_free(c->group);
    }
}

static struct bytes put_point(const struct curve *c, const EC_POINT *p, uint8_t *out)
{
    const size_t size = 2 * c->size + 1;
    cr_assert_eq(EC_POINT_point2oct(c->group, p, POINT_CONVERSION_UNCOMPRESSED, out, size, ctx),
                 size);
    return bytes_of(out, size);
}

static BIGNUM *x_of(const struct curve *c, const EC_POINT *p)
{
    BIGNUM *x = fresh();
    OK(EC_POINT_get_affine_coordinates(c->group, p, x, NULL, ctx));
    return x;
}

/* Sets c->a to a point whose x is edge coordinate `i`. Returns false if no such point exists. */
static bool lift(const struct curve *c, unsigned i)
{
    return EC_POINT_set_compressed_coordinates(c->group, c->a, c->coordinates.value[i],
                                               (int)(i % 2), ctx) == 1;
}

static void add_agreement(const struct curve *c, const BIGNUM *key, const EC_POINT *peer)
{
    struct item *x = next_item(MULTIBUF_AGREE, SEAL_KEY_EC, c->number);
    put(key, x->material, c->size);
    x->question.input = put_point(c, peer, x->input);
    OK(EC_POINT_mul(c->group, c->b, NULL, peer, key, ctx));
    put(x_of(c, c->b), x->expected, x->expected_size = c->size);
}

static void agreements(struct curve *c)
{
    BIGNUM *inverse = fresh();
    for (unsigned i = 0; i < c->coordinates.count; i++) {
        const BIGNUM *key = nonzero(&c->scalars, 7 * i);
        if (lift(c, i)) { /* use the point as the peer's key, then as the result */
            add_agreement(c, key, c->a);
            cr_assert_not_null(BN_mod_inverse(inverse, key, c->order, ctx));
            OK(EC_POINT_mul(c->group, c->a, NULL, c->a, inverse, ctx));
            add_agreement(c, key, c->a);
        }
    }
    for (unsigned i = 0; i < c->scalars.count; i++) {
        add_agreement(c, nonzero(&c->scalars, i), EC_GROUP_get0_generator(c->group));
    }
}

/* Up to 20% may be declined, because the batch does not take private keys close to the order. */
Test(batch_edges, ecdh_matches_openssl_at_edge_values)
{
    each_curve(agreements, 20);
}

static void pairs(struct curve *c)
{
    for (unsigned i = 0; i < c->scalars.count; i++) {
        struct item *x = next_item(MULTIBUF_PAIR, SEAL_KEY_EC, c->number);
        x->generated = nonzero(&c->scalars, i);
        OK(EC_POINT_mul(c->group, c->a, x->generated, NULL, NULL, ctx));
        put(x->generated, x->expected, c->size);
        x->expected_size = c->size + put_point(c, c->a, x->expected + c->size).size;
    }
}

Test(batch_edges, key_pairs_match_openssl_at_edge_values)
{
    each_curve(pairs, 0);
}

/* A P-521 digest in a batch has at most 65 bytes. */
static size_t digest_size(const struct curve *c)
{
    return c->size == 66 ? 65 : c->size;
}

static void signatures(struct curve *c)
{
    const size_t size = digest_size(c);
    for (unsigned i = 0; i < c->scalars.count; i++) {
        struct item *x = next_item(MULTIBUF_SIGN, SEAL_KEY_EC, c->number);
        const BIGNUM *key = nonzero(&c->scalars, 5 * i + 3);
        BIGNUM *z = fresh(), *s = fresh(), *inverse = fresh();
        /* Coordinates reach above the order, and every ninth digest is all ones. */
        put(c->coordinates.value[3 * i % c->coordinates.count], x->input, c->size);
        memset(x->input, 0xff, i % 9 == 0 ? c->size : 0);
        x->question.input = bytes_of(x->input + c->size - size, size);
        cr_assert_not_null(BN_bin2bn(x->question.input.data, (int)size, z));
        put(key, x->material, c->size);
        x->generated = nonzero(&c->scalars, i);
        OK(EC_POINT_mul(c->group, c->a, x->generated, NULL, NULL, ctx));
        BIGNUM *r = x_of(c, c->a);
        cr_assert_not_null(BN_mod_inverse(inverse, x->generated, c->order, ctx));
        OK(BN_nnmod(r, r, c->order, ctx) && BN_mod_mul(s, r, key, c->order, ctx) &&
           BN_add(s, s, z) && BN_mod_mul(s, s, inverse, c->order, ctx));
        put(r, x->expected, c->size);
        put(s, x->expected + c->size, c->size);
        x->expected_size = 2 * c->size;
    }
}

/* The library declines a digest that is zero or not below the order. */
Test(batch_edges, ecdsa_signing_matches_openssl_at_edge_values)
{
    each_curve(signatures, 30);
}

/* Queues a signature whose verification computes u1 G + u2 Q, with Q in c->a, and a copy with one
 * bit of r flipped. If that sum is the point at infinity, neither is valid. */
static void add_verification(const struct curve *c, const BIGNUM *u1, const BIGNUM *u2)
{
    BIGNUM *s = fresh(), *z = fresh();
    OK(EC_POINT_mul(c->group, c->b, u1, c->a, u2, ctx));
    const bool infinite = EC_POINT_is_at_infinity(c->group, c->b) == 1;
    BIGNUM *r = infinite ? x_of(c, c->a) : x_of(c, c->b);
    cr_assert_not_null(BN_mod_inverse(s, u2, c->order, ctx));
    OK(BN_nnmod(r, r, c->order, ctx) && BN_mod_mul(s, s, r, c->order, ctx) &&
       BN_mod_mul(z, u1, s, c->order, ctx));
    for (unsigned changed = 0; changed < 2 && (size_t)BN_num_bytes(z) <= digest_size(c);
         changed++) {
        struct item *x = next_item(MULTIBUF_VERIFY, SEAL_KEY_EC, c->number);
        x->key.class = SEAL_CLASS_PUBLIC;
        x->invalid = infinite || changed == 1 || BN_is_zero(r);
        (void)put_point(c, c->a, x->material);
        put(z, x->input, digest_size(c));
        put(r, x->signature, c->size);
        put(s, x->signature + c->size, c->size);
        x->signature[c->size - 1] ^= (uint8_t)(changed << 6);
        x->question.input = bytes_of(x->input, digest_size(c));
        x->question.signature = bytes_of(x->signature, 2 * c->size);
    }
}

static void verifications(struct curve *c)
{
    BIGNUM *negative = fresh();
    for (unsigned i = 0; i < c->coordinates.count; i++) {
        if (lift(c, i)) { /* use the point as the public key, then as the point R */
            add_verification(c, c->scalars.value[3 * i % c->scalars.count],
                             nonzero(&c->scalars, i));
            OK(BN_sub(negative, c->order, nonzero(&c->scalars, i)) &&
               EC_POINT_mul(c->group, c->a, negative, c->a, BN_value_one(), ctx));
            add_verification(c, nonzero(&c->scalars, i), BN_value_one());
        }
    }
    OK(EC_POINT_copy(c->a, EC_GROUP_get0_generator(c->group)));
    for (unsigned i = 0; i < c->scalars.count; i += 5) { /* u1 G and u2 Q are equal, or cancel */
        const BIGNUM *u = nonzero(&c->scalars, i);
        OK(BN_sub(negative, c->order, u));
        add_verification(c, u, u);
        add_verification(c, negative, u);
    }
}

Test(batch_edges, ecdsa_verification_is_correct_at_edge_values)
{
    each_curve(verifications, 20);
}

/* -- RSA -------------------------------------------------------------------------------------- */

static void add_rsa(unsigned bits,
                    const uint8_t *material,
                    const BIGNUM *n,
                    const BIGNUM *signature,
                    enum multibuf_op op)
{
    struct item *x = next_item(op, SEAL_KEY_RSA, bits);
    BIGNUM *e = fresh(), *message = fresh();
    const size_t size = bits / 8;
    OK(BN_set_word(e, 65537) && BN_mod_exp(message, signature, e, n, ctx));
    memcpy(x->material, material, sizeof x->material);
    put(op != MULTIBUF_RECOVER ? message : signature, x->input, size);
    put(op != MULTIBUF_RECOVER ? signature : message, x->expected, x->expected_size = size);
    x->question.input = op != MULTIBUF_RECOVER ? bytes_of(x->input, size) : none;
    x->question.signature = op != MULTIBUF_RECOVER ? none : bytes_of(x->input, size);
}

/* The primes lie just below a power of two, so their limbs are nearly all ones. */
static void rsa(unsigned bits, unsigned below_p, unsigned below_q, enum multibuf_op op)
{
    static uint8_t material[FASTKEY_RSA_MATERIAL];
    static struct edges edges;
    const size_t size = bits / 8;
    BIGNUM *p = fresh(), *q = fresh(), *n = fresh();
    OK(BN_set_bit(p, (int)bits / 2) && BN_sub_word(p, below_p) && BN_set_bit(q, (int)bits / 2) &&
       BN_sub_word(q, below_q) && BN_mul(n, p, q, ctx));
    memset(material, 0, sizeof material);
    put(n, material, size);
    put(p, material + 2 * size + 8, size / 2);
    put(q, material + 2 * size + 8 + size / 2, size / 2);
    cr_assert_eq(mech_rsa_complete(material, size), ERR_OK);
    make_edges(n, 16, &edges);
    for (unsigned i = 0; i < edges.count; i++) {
        add_rsa(bits, material, n, edges.value[i], op);
    }
    add_rsa(bits, material, n, p, op);
    add_rsa(bits, material, n, q, op);
}

Test(batch_edges, rsa_matches_openssl_at_edge_values)
{
    static const unsigned below[][3] = { { 2048, 105, 179 },
                                         { 3072, 3453, 4977 },
                                         { 4096, 1557, 2543 } };
    static const enum multibuf_op ops[] = { MULTIBUF_SIGN, MULTIBUF_RECOVER, MULTIBUF_DECRYPT };
    static const char *const names[] = { "RSA signature", "RSA verification", "RSA decryption" };
    for (unsigned i = 0; i < 9; i++) {
        const unsigned *k = below[i / 3];
        const enum multibuf_op op = ops[i % 3];
        rsa(k[0], k[1], k[2], op);
        rsa(k[0], k[2], k[1], op);
        finish(names[i % 3], 0);
    }
}

/* -- what is never batched -------------------------------------------------------------------- */

Test(batch_edges, every_kind_is_tested_here_and_none_is_curve25519)
{
    size_t count = 0;
    const struct multibuf_kind *kinds = multibuf_kinds(&count);
    cr_expect_eq(count, 3 * 4 + 3 * 3, "a new kind needs its edge values in this file");
    for (size_t i = 0; i < count; i++) {
        cr_expect(kinds[i].type == SEAL_KEY_EC || kinds[i].type == SEAL_KEY_RSA, "%s",
                  kinds[i].name);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the core's key validation: RSA sizes, exponents, primes and moduli (attacks 9, 46), curve
 * names (38) and secret key sizes. Each refusal is paired with an accepted key. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <string.h>

#include "hsm-sim/core/fastkey/fastkey.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"
#include "tests/lib/vectors.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct buf blob[2], a[2];
static const struct bytes none;
static BN_CTX *ctx;

static void begin(void)
{
    worker_fixture_open(&fixture);
    ctx = BN_CTX_new();
}
static void end(void)
{
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_close(&fixture);
    BN_CTX_free(ctx);
}
TestSuite(hsm_key_checks, .init = begin, .fini = end, .timeout = 120);

/* -- RSA ------------------------------------------------------------------------------------ */

static uint8_t material[FASTKEY_RSA_MATERIAL];

/* Builds a complete RSA private key from p, q and e. Returns false if e has no inverse. */
static bool key_of(const BIGNUM *p, const BIGNUM *q, unsigned e, struct key_info *out)
{
    BIGNUM *n = BN_new(), *be = BN_new(), *d = BN_new(), *p1 = BN_dup(p), *q1 = BN_dup(q),
           *t = BN_new();
    uint8_t *at = material;
    bool good;
    cr_assert(BN_mul(n, p, q, ctx) && BN_set_word(be, e) && BN_sub_word(p1, 1) &&
              BN_sub_word(q1, 1));
    cr_assert(BN_gcd(t, p1, q1, ctx) && BN_mul(d, p1, q1, ctx) && BN_div(d, NULL, d, t, ctx));
    int k = BN_num_bytes(n), h = (k + 1) / 2;
    good = BN_mod_inverse(d, be, d, ctx) != NULL;
    if (good) {
        const BIGNUM *first[] = { n, be, d, p, q };
        const int size[] = { k, 8, k, h, h };
        for (unsigned i = 0; i < 5; i++) {
            cr_assert_eq(BN_bn2binpad(first[i], at, size[i]), size[i]);
            at += size[i];
        }
        cr_assert(BN_mod(t, d, p1, ctx) && BN_bn2binpad(t, at, h) == h);
        cr_assert(BN_mod(t, d, q1, ctx) && BN_bn2binpad(t, at + h, h) == h);
        if (BN_mod_inverse(t, q, p, ctx) == NULL) {
            BN_zero(t);
        }
        cr_assert_eq(BN_bn2binpad(t, at + 2 * h, h), h);
        *out = (struct key_info){ .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_RSA,
                                  .bits = (uint16_t)BN_num_bits(n),
                                  .material = bytes_of(material, (size_t)(at + 3 * h - material)) };
    }
    BN_free(n);
    BN_free(be);
    BN_free(d);
    BN_free(p1);
    BN_free(q1);
    BN_free(t);
    return good;
}

static BIGNUM *prime(int bits)
{
    BIGNUM *p = BN_new();
    cr_assert(BN_generate_prime_ex2(p, bits, 0, NULL, NULL, NULL, ctx));
    return p;
}

Test(hsm_key_checks, private_rsa_keys_that_are_weak_are_refused)
{
    struct key_info info;
    BIGNUM *p = prime(1024), *q = prime(1024), *near = BN_dup(p);
    cr_assert(key_of(p, q, 65537, &info));
    cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_OK);
    if (key_of(p, q, 3, &info)) {
        cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_ATTRIBUTE, "e = 3");
    }
    if (key_of(p, q, 257, &info)) {
        cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_ATTRIBUTE, "e = 257");
    }
    do {
        cr_assert(BN_add_word(near, 2));
    } while (BN_check_prime(near, ctx, NULL) != 1);
    cr_assert(key_of(p, near, 65537, &info));
    cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_ATTRIBUTE, "close primes (Fermat)");
    cr_assert(key_of(p, p, 65537, &info));
    cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_ATTRIBUTE, "equal primes");
    cr_assert(BN_sub_word(q, 1) && BN_is_odd(q) == 0 && BN_add_word(q, 2));
    if (key_of(p, q, 65537, &info)) {
        cr_expect_eq(fastkey_rsa_check(&info, NULL), ERR_ATTRIBUTE, "a factor that is no prime");
    }
    BN_free(p);
    BN_free(q);
    BN_free(near);
}

/* Returns a modulus with the ROCA fingerprint (CVE-2017-15361): a power of 65537 modulo the product
 * of many small primes. */
static BIGNUM *roca(void)
{
    static const unsigned small[] = { 3,   5,   7,   11,  13,  17,  19,  23,  29,  31,
                                      37,  41,  43,  47,  53,  59,  61,  67,  71,  73,
                                      79,  83,  89,  97,  101, 103, 107, 109, 113, 127,
                                      131, 137, 139, 149, 151, 157, 163, 167 };
    BIGNUM *m = BN_new(), *n = BN_new(), *g = BN_new(), *e = BN_new(), *k = BN_new();
    cr_assert(BN_one(m) && BN_set_word(g, 65537) && BN_set_word(e, 0x1234567));
    for (unsigned i = 0; i < sizeof small / sizeof small[0]; i++) {
        cr_assert(BN_mul_word(m, small[i]));
    }
    cr_assert(BN_mod_exp(g, g, e, m, ctx));
    for (bool again = true; again;) { /* until n has 2048 bits and no small factor */
        cr_assert(BN_rand(k, 2049 - BN_num_bits(m), BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY));
        cr_assert(BN_mul(n, k, m, ctx) && BN_add(n, n, g));
        again = !BN_is_odd(n) || BN_num_bits(n) != 2048;
        for (unsigned p = 169; p < 1000 && !again; p += 2) {
            again = BN_mod_word(n, p) == 0;
        }
    }
    BN_free(m);
    BN_free(g);
    BN_free(e);
    BN_free(k);
    return n;
}

static enum err create_rsa(struct bytes n, struct bytes e)
{
    BUF_SCOPED t = { 0 };
    cr_assert_eq(template_put_u64(&t, CKA_CLASS, CKO_PUBLIC_KEY), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_KEY_TYPE, CKK_RSA), ERR_OK);
    cr_assert_eq(template_put(&t, CKA_MODULUS, n), ERR_OK);
    cr_assert_eq(template_put(&t, CKA_PUBLIC_EXPONENT, e), ERR_OK);
    worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    return worker_fixture_answer(&fixture);
}

Test(hsm_key_checks, public_rsa_keys_with_absurd_numbers_are_refused)
{
    uint8_t n[1025];
    BIGNUM *p = prime(1024), *q = prime(1024), *bn = BN_new(), *odd = roca();
    const struct bytes e = bytes_of("\x01\x00\x01", 3);
    cr_assert(BN_mul(bn, p, q, ctx) && BN_bn2binpad(bn, n, 256) == 256);
    cr_expect_eq(create_rsa(bytes_of(n, 256), e), ERR_OK);
    cr_expect_eq(create_rsa(bytes_of(n, 256), bytes_of("\x03", 1)), ERR_OK,
                 "others may have made it so");
    cr_expect_eq(create_rsa(bytes_of(n, 256), bytes_of("\x01", 1)), ERR_ATTRIBUTE, "e = 1");
    cr_expect_eq(create_rsa(bytes_of(n, 256), bytes_of("\x01\x00\x00", 3)), ERR_ATTRIBUTE,
                 "even e");
    cr_expect_eq(create_rsa(bytes_of(n, 128), e), ERR_KEY_SIZE, "1024 bits");
    n[255] ^= 1;
    cr_expect_eq(create_rsa(bytes_of(n, 256), e), ERR_ATTRIBUTE, "even n");
    cr_assert_eq(BN_bn2binpad(odd, n, 256), 256);
    cr_expect_eq(create_rsa(bytes_of(n, 256), e), ERR_ATTRIBUTE, "ROCA");
    BN_zero(bn);
    cr_assert(BN_set_bit(bn, 2047) && BN_set_bit(bn, 0));
    while (BN_mod_word(bn, 7) != 0) {
        cr_assert(BN_add_word(bn, 2));
    }
    cr_assert_eq(BN_bn2binpad(bn, n, 256), 256);
    cr_expect_eq(create_rsa(bytes_of(n, 256), e), ERR_ATTRIBUTE, "a small factor");
    memset(n, 0xff, sizeof n);
    cr_expect_eq(create_rsa(bytes_of(n, 1025), e), ERR_ATTRIBUTE, "8200 bits");
    BN_free(p);
    BN_free(q);
    BN_free(bn);
    BN_free(odd);
}

Test(hsm_key_checks, rsa_of_8192_bits_is_imported_and_used)
{
    struct key_info info;
    static const char *const ends[] = { "q", NULL };
    static struct vectors v;
    uint8_t challenge[16] = { 9 };
    struct bytes in = bytes_of_text("a message");
    BUF_SCOPED t = { 0 };
    vectors_open(&v, "./tests/vectors/rsa-8192.txt");
    cr_assert(vectors_next(&v, ends));
    BIGNUM *p = BN_bin2bn(vectors_hex(&v, "p").data, 512, NULL);
    BIGNUM *q = BN_bin2bn(vectors_hex(&v, "q").data, 512, NULL);
    vectors_close(&v);
    cr_assert(key_of(p, q, 65537, &info));
    cr_assert_eq(info.bits, 8192);
    cr_assert_eq(template_put_u64(&t, CKA_CLASS, CKO_PRIVATE_KEY), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_KEY_TYPE, CKK_RSA), ERR_OK);
    cr_assert_eq(template_put_bool(&t, CKA_SIGN, true), ERR_OK);
    cr_assert_eq(template_put_bool(&t, CKA_DECRYPT, true), ERR_OK);
    BUF_SCOPED envelope =
        worker_fixture_envelope(&fixture, buf_bytes(&t), bytes_of(challenge, 16), info.material);
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = bytes_of(challenge, 16);
    fixture.request.section[2] = buf_bytes(&envelope);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    enum err e = worker_fixture_answer(&fixture);
    cr_assert_eq(e, ERR_OK, "%s", err_name(e));
    BUF_SCOPED own = worker_fixture_take(&fixture, 0);
    cr_assert_eq(create_rsa(bytes_of(material, 1024), bytes_of(material + 1024, 8)), ERR_OK);
    BUF_SCOPED pub = worker_fixture_take(&fixture, 0);
    cr_assert_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA512_RSA_PKCS, &own, none, in, none),
        ERR_OK);
    BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
    cr_expect_eq(sig.size, 1024);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_SHA512_RSA_PKCS, &pub, none, in,
                                        buf_bytes(&sig)),
                 ERR_OK);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_RSA_PKCS, &pub, none, in, none),
                 ERR_OK);
    BUF_SCOPED cipher = worker_fixture_take(&fixture, 0);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS, &own, none,
                                        buf_bytes(&cipher), none),
                 ERR_OK);
    cr_expect(bytes_equal(fixture.reply.section[0], in));
    BN_free(p);
    BN_free(q);
}

/* -- curves ----------------------------------------------------------------------------------- */

static enum err pair_of(uint64_t mechanism, struct bytes params)
{
    BUF_SCOPED t = { 0 };
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    cr_assert_eq(template_put(&t, CKA_EC_PARAMS, params), ERR_OK);
    return worker_fixture_pair(&fixture, mechanism, &t, NULL, blob, a);
}

Test(hsm_key_checks, every_curve_is_made_by_its_own_mechanism_alone)
{
    static const uint64_t mechanisms[] = { CKM_EC_KEY_PAIR_GEN, CKM_EC_EDWARDS_KEY_PAIR_GEN,
                                           CKM_EC_MONTGOMERY_KEY_PAIR_GEN };
    static const uint64_t types[] = { CKK_EC, CKK_EC_EDWARDS, CKK_EC_MONTGOMERY };
    size_t count = 0;
    const struct curve_row *rows = curve_rows(&count);
    cr_assert_eq(count, 11);
    for (size_t i = 0; i < count; i++) {
        for (unsigned m = 0; m < 3; m++) {
            enum err e = pair_of(mechanisms[m], worker_fixture_curve(rows[i].number));
            cr_expect_eq(e, types[m] == rows[i].key_type ? ERR_OK : ERR_CURVE, "%s %u %s",
                         rows[i].name, m, err_name(e));
        }
    }
}

/* Applications name the RFC 8410 curves in several ways. CKA_EC_PARAMS keeps the form that was
 * given. */
Test(hsm_key_checks, alternative_names_of_edwards_curves_are_accepted)
{
    static const struct {
        const char *der;
        size_t size;
        enum err want;
    } rows[] = { { "\x13\x0c"
                   "edwards25519",
                   14, ERR_OK },
                 { "\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01", 11, ERR_OK },
                 { "\x13\x0a"
                   "edwards448",
                   12, ERR_OK },
                 { "\x13\x0c"
                   "edwards25518",
                   14, ERR_CURVE },
                 { "\x13\x0a"
                   "curve25519",
                   12, ERR_CURVE },
                 { "\x06\x03\x2b\x65\x6e", 5, ERR_CURVE } };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes stored, params = bytes_of(rows[i].der, rows[i].size);
        cr_expect_eq(pair_of(CKM_EC_EDWARDS_KEY_PAIR_GEN, params), rows[i].want, "row %u", i);
        if (rows[i].want == ERR_OK) {
            cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_EC_PARAMS, &stored), ERR_OK);
            cr_expect(bytes_equal(stored, params));
            cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_EDDSA, &blob[1], none,
                                                bytes_of_text("x"), none),
                         ERR_OK);
            BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
            cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_EDDSA, &blob[0], none,
                                                bytes_of_text("x"), buf_bytes(&sig)),
                         ERR_OK);
        }
    }
}

/* Attack 38: a curve given by explicit parameters, as in CVE-2020-0601. */
Test(hsm_key_checks, explicit_curves_are_refused)
{
    uint8_t der[200] = { 0x30, 0x81, 197, 0x02, 0x01, 0x01, 0x30, 0x2c };
    cr_expect_eq(pair_of(CKM_EC_KEY_PAIR_GEN, bytes_of(der, sizeof der)), ERR_CURVE);
    cr_expect_eq(pair_of(CKM_EC_KEY_PAIR_GEN, bytes_of("\x05\x00", 2)), ERR_CURVE, "implicit");
    cr_expect_eq(pair_of(CKM_EC_KEY_PAIR_GEN, none), ERR_CURVE);
    cr_expect_eq(pair_of(CKM_EC_KEY_PAIR_GEN, worker_fixture_curve(SEAL_CURVE_P256)), ERR_OK);
}

/* -- FIPS ----------------------------------------------------------------------------------------
 */

Test(hsm_key_checks, fips_mode_refuses_unapproved_curves_and_mechanisms)
{
    fixture.keyring_policy.value[POLICY_NON_FIPS] = 0;
    cr_expect_eq(pair_of(CKM_EC_KEY_PAIR_GEN, worker_fixture_curve(SEAL_CURVE_SECP256K1)),
                 ERR_POLICY);
    cr_expect_eq(pair_of(CKM_EC_MONTGOMERY_KEY_PAIR_GEN, worker_fixture_curve(SEAL_CURVE_X25519)),
                 ERR_POLICY);
    cr_expect_eq(pair_of(CKM_EC_EDWARDS_KEY_PAIR_GEN, worker_fixture_curve(SEAL_CURVE_ED25519)),
                 ERR_OK);
    cr_expect_eq(pair_of(CKM_EC_KEY_PAIR_GEN, worker_fixture_curve(SEAL_CURVE_P256)), ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, &blob[1], none,
                                        bytes_of_text("x"), none),
                 ERR_OK);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_rsa_pair(&fixture, blob, a);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none,
                                        bytes_of_text("x"), none),
                 ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_RSA_PKCS, &blob[0], none,
                                        bytes_of_text("x"), none),
                 ERR_POLICY);
}

Test(hsm_key_checks, a_stored_key_encrypts_under_a_gcm_iv_of_zeros_only_with_the_policy)
{
    static const uint8_t key[32] = { 1 }, zeros[16];
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .usage = SEAL_ENCRYPT | SEAL_DECRYPT,
                                   .material = bytes_of(key, 32) };
    const struct bytes text = bytes_of_text("x");
    BUF_SCOPED sealed = worker_fixture_seal(&fixture, &info);
    for (size_t size = 12; size <= sizeof zeros; size += 4) {
        BUF_SCOPED p = { 0 };
        const struct mechanism_gcm gcm = { 128, bytes_of(zeros, size), none };
        cr_assert_eq(mechanism_gcm_append(&p, &gcm), ERR_OK);
        worker_fixture_policy(&fixture, POLICY_ZERO_GCM_IV, 1);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &sealed,
                                            buf_bytes(&p), text, none),
                     ERR_OK);
        BUF_SCOPED cipher = worker_fixture_take(&fixture, 0);
        worker_fixture_policy(&fixture, POLICY_ZERO_GCM_IV, 0);
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &sealed,
                                            buf_bytes(&p), text, none),
                     ERR_POLICY);
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_AES_GCM, &sealed,
                                            buf_bytes(&p), buf_bytes(&cipher), none),
                     ERR_OK);
    }
}

/* In FIPS mode or with POLICY_CORE_GCM_IV, GCM encryption refuses an IV from the caller. */
Test(hsm_key_checks, fips_mode_requires_a_core_generated_gcm_iv)
{
    static const uint8_t key[32] = { 1 }, iv[12] = { 2 };
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .usage = SEAL_ENCRYPT | SEAL_DECRYPT,
                                   .material = bytes_of(key, 32) };
    BUF_SCOPED sealed = worker_fixture_seal(&fixture, &info);
    BUF_SCOPED own = { 0 };
    BUF_SCOPED cores = { 0 };
    const struct mechanism_gcm own_p = { 128, bytes_of(iv, 12), none },
                               cores_p = { 128, none, none };
    struct bytes text = bytes_of_text("x");
    cr_assert_eq(mechanism_gcm_append(&own, &own_p), ERR_OK);
    cr_assert_eq(mechanism_gcm_append(&cores, &cores_p), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        fixture.keyring_policy.value[i == 0 ? POLICY_NON_FIPS : POLICY_CORE_GCM_IV] = i;
        fixture.mono_ms += 2 * LIMIT_KEY_CHECK_MS;
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &sealed,
                                            buf_bytes(&own), text, none),
                     ERR_POLICY);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &sealed,
                                            buf_bytes(&cores), text, none),
                     ERR_OK);
        BUF_SCOPED cipher = worker_fixture_take(&fixture, 0);
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_AES_GCM, &sealed,
                                            buf_bytes(&cores), buf_bytes(&cipher), none),
                     ERR_OK);
        fixture.keyring_policy.value[POLICY_NON_FIPS] = 1;
    }
    fixture.keyring_policy.value[POLICY_CORE_GCM_IV] = 0;
    fixture.mono_ms += 2 * LIMIT_KEY_CHECK_MS;
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &sealed,
                                        buf_bytes(&own), text, none),
                 ERR_OK);
}

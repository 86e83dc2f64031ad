/* SPDX-License-Identifier: Apache-2.0 */
/* Known-answer tests for the curves: signatures through the worker's operations, and key agreement
 * through mech_run. Vectors come from NIST, RFC 7748, RFC 8032 and RFC 7027; libcrypto is the
 * reference where those have none. */
#include <criterion/criterion.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <string.h>

#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/vectors.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct vectors v;
static struct mech m;
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture);
    cr_assert_eq(mech_open(&m), ERR_OK);
}
static void end(void)
{
    mech_close(&m);
    worker_fixture_close(&fixture);
}
TestSuite(kat_ec, .init = begin, .fini = end, .timeout = 120);

static const struct curve {
    const char *nist;
    unsigned number;
} curves[] = {
    { "P-256", SEAL_CURVE_P256 },
    { "P-384", SEAL_CURVE_P384 },
    { "P-521", SEAL_CURVE_P521 },
    { "K-256", SEAL_CURVE_SECP256K1 },
    { "brainpoolP256r1", SEAL_CURVE_BRAINPOOL256 },
    { "brainpoolP384r1", SEAL_CURVE_BRAINPOOL384 },
    { "brainpoolP512r1", SEAL_CURVE_BRAINPOOL512 },
};
#define CURVES_ (sizeof curves / sizeof curves[0])
static const struct {
    const char *name, *md;
    uint64_t mechanism;
} hashes[] = {
#define DIGEST(name, md, ...) { #name, md, CKM_ECDSA_##name },
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
};
#define HASHES (sizeof hashes / sizeof hashes[0])

/* Returns the curve whose name is a prefix of `name`, or 0 if the curve is unsupported. */
static unsigned curve_named(const char *name)
{
    for (unsigned i = 0; i < CURVES_; i++) {
        if (strncmp(name, curves[i].nist, strlen(curves[i].nist)) == 0) {
            return curves[i].number;
        }
    }
    return 0;
}

static struct bytes joined(struct bytes a, struct bytes b, const char *head, uint8_t *buffer)
{
    size_t n = strlen(head);
    memcpy(buffer, head, n);
    memcpy(buffer + n, a.data, a.size);
    memcpy(buffer + n + a.size, b.data, b.size);
    return bytes_of(buffer, n + a.size + b.size);
}

/* Builds the uncompressed point 04 | X | Y from the named fields of the current vector. */
static struct bytes point_of(const char *x, const char *y, size_t n, uint8_t buffer[133])
{
    return joined(vectors_number(&v, x, n), vectors_number(&v, y, n), "\x04", buffer);
}

static struct buf public_blob(unsigned type, unsigned curve, struct bytes point)
{
    const struct key_info info = { .class = SEAL_CLASS_PUBLIC,
                                   .type = (uint16_t)type,
                                   .bits = (uint16_t)curve,
                                   .usage = SEAL_VERIFY,
                                   .material = point };
    return worker_fixture_seal(&fixture, &info);
}

static struct buf private_blob(unsigned type, unsigned curve, struct bytes material)
{
    const struct key_info info = { .class = SEAL_CLASS_PRIVATE,
                                   .type = (uint16_t)type,
                                   .bits = (uint16_t)curve,
                                   .usage = SEAL_SIGN,
                                   .material = material };
    return worker_fixture_seal(&fixture, &info);
}

static uint64_t hash_of_section(void)
{
    const char *comma = strchr(v.section, ',');
    for (unsigned i = 0; comma != NULL && i < HASHES; i++) {
        if (vectors_names(comma + 1, hashes[i].name)) {
            return hashes[i].mechanism;
        }
    }
    return 0;
}

/* -- ECDSA --------------------------------------------------------------------------------- */

/* Verifies a file's signatures and returns their count. With `verdicts`, each record's Result field
 * tells whether its signature is valid. */
static unsigned ecdsa_file(const char *path, bool verdicts)
{
    static const char *const result_ends[] = { "Result", NULL };
    static const char *const s_ends[] = { "S", NULL };
    unsigned count = 0;
    vectors_open(&v, path);
    while (vectors_next(&v, verdicts ? result_ends : s_ends)) {
        unsigned curve = curve_named(v.section);
        uint64_t mechanism = hash_of_section();
        uint8_t point[133], sig[132];
        if (curve == 0 || mechanism == 0) {
            continue; /* skips P-192, P-224 and binary curves */
        }
        size_t n = seal_curve_private_size(curve);
        BUF_SCOPED key = public_blob(SEAL_KEY_EC, curve, point_of("Qx", "Qy", n, point));
        struct bytes s = joined(vectors_number(&v, "R", n), vectors_number(&v, "S", n), "", sig);
        bool good = !verdicts || vectors_text(&v, "Result")[0] == 'P';
        enum err e = worker_fixture_operate(&fixture, CORE_VERIFY, mechanism, &key, none,
                                            vectors_hex(&v, "Msg"), s);
        cr_assert_eq(e == ERR_OK, good, "%s:%u %s", path, v.line, err_name(e));
        count++;
    }
    vectors_close(&v);
    return count;
}

Test(kat_ec, ecdsa_verification_matches_the_nist_vectors)
{
    cr_assert_geq(ecdsa_file("asymmetric/ECDSA/FIPS_186-3/SigVer.rsp", true), 200);
    cr_assert_geq(ecdsa_file("asymmetric/ECDSA/FIPS_186-3/SigGen.rsp", false), 150);
    cr_assert_geq(ecdsa_file("asymmetric/ECDSA/SECP256K1/SigGen.txt", false), 20);
}

static EVP_PKEY *libcrypto_key(unsigned curve, struct bytes point)
{
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    EVP_PKEY *key = NULL;
    cr_assert(OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME,
                                              curve_find(curve)->name, 0));
    cr_assert(
        OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, point.data, point.size));
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    cr_assert_eq(EVP_PKEY_fromdata_init(ctx), 1);
    cr_assert_eq(EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params), 1);
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(build);
    return key;
}

static bool libcrypto_verifies(EVP_PKEY *key, const char *md, struct bytes text, struct bytes raw)
{
    ECDSA_SIG *s = ECDSA_SIG_new();
    int n = (int)(raw.size / 2);
    uint8_t *der = NULL;
    cr_assert_eq(ECDSA_SIG_set0(s, BN_bin2bn(raw.data, n, NULL), BN_bin2bn(raw.data + n, n, NULL)),
                 1);
    int size = i2d_ECDSA_SIG(s, &der);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    cr_assert_eq(EVP_DigestVerifyInit_ex(ctx, NULL, md, NULL, NULL, key, NULL), 1);
    int good = EVP_DigestVerify(ctx, der, (size_t)size, text.data, text.size);
    EVP_MD_CTX_free(ctx);
    OPENSSL_free(der);
    ECDSA_SIG_free(s);
    return good == 1;
}

/* Covers every curve, every hash that may sign, and the raw mechanism. Attack 42: consecutive
 * signatures of one message must not share r. */
Test(kat_ec, libcrypto_verifies_our_ecdsa_signatures)
{
    struct bytes text = bytes_of_text("what is to be signed");
    for (unsigned c = 0; c < CURVES_; c++) {
        size_t n = seal_curve_private_size(curves[c].number);
        uint8_t material[FASTKEY_EC_MATERIAL], last[66] = { 0 }, digest[64];
        cr_assert_eq(fastkey_ec_generate(m.ec, curves[c].number, material), ERR_OK);
        struct bytes point = bytes_of(material + n, 2 * n + 1);
        BUF_SCOPED key = private_blob(SEAL_KEY_EC, curves[c].number, bytes_of(material, 3 * n + 1));
        EVP_PKEY *other = libcrypto_key(curves[c].number, point);
        for (unsigned h = 1; h < HASHES; h++) {
            for (unsigned raw = 0; raw < 2; raw++) {
                size_t size = 0;
                cr_assert(
                    EVP_Q_digest(NULL, hashes[h].md, NULL, text.data, text.size, digest, &size));
                enum err e = worker_fixture_operate(
                    &fixture, CORE_SIGN, raw ? CKM_ECDSA : hashes[h].mechanism, &key, none,
                    raw ? bytes_of(digest, size) : text, none);
                cr_assert_eq(e, ERR_OK, "%s %s %s", curves[c].nist, hashes[h].name, err_name(e));
                BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
                cr_assert_eq(sig.size, 2 * n);
                cr_assert(libcrypto_verifies(other, hashes[h].md, text, buf_bytes(&sig)), "%s %s",
                          curves[c].nist, hashes[h].name);
                cr_assert(!bytes_equal(bytes_of(sig.data, n), bytes_of(last, n)));
                memcpy(last, sig.data, n);
            }
        }
        cr_expect_eq(
            worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA1, &key, none, text, none),
            ERR_POLICY);
        EVP_PKEY_free(other);
    }
}

Test(kat_ec, secp256k1_signatures_have_the_lower_s)
{
    static const uint8_t half_order[32] = { 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
                                            0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
                                            0x5d, 0x57, 0x6e, 0x73, 0x57, 0xa4, 0x50, 0x1d,
                                            0xdf, 0xe9, 0x2f, 0x46, 0x68, 0x1b, 0x20, 0xa0 };
    const struct bytes text = bytes_of_text("what is to be signed");
    uint8_t material[FASTKEY_EC_MATERIAL];
    cr_assert_eq(fastkey_ec_generate(m.ec, SEAL_CURVE_SECP256K1, material), ERR_OK);
    BUF_SCOPED key = private_blob(SEAL_KEY_EC, SEAL_CURVE_SECP256K1, bytes_of(material, 97));
    EVP_PKEY *other = libcrypto_key(SEAL_CURVE_SECP256K1, bytes_of(material + 32, 65));
    for (unsigned i = 0; i < 64; i++) {
        cr_assert_eq(
            worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, &key, none, text, none),
            ERR_OK);
        BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
        cr_assert_leq(memcmp(sig.data + 32, half_order, sizeof half_order), 0);
        cr_assert(libcrypto_verifies(other, "SHA256", text, buf_bytes(&sig)));
    }
    EVP_PKEY_free(other);
}

/* With policy 54 on, the core verifies each signature before returning it. */
Test(kat_ec, ecdsa_signing_works_with_verify_after_sign)
{
    fixture.keyring_policy.value[POLICY_CHECK_ECDSA] = 1;
    struct buf blob[2] = { { 0 } }, a[2] = { { 0 } };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_BRAINPOOL384, blob, a);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA384, &blob[1], none,
                                        bytes_of_text("x"), none),
                 ERR_OK);
    BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_ECDSA_SHA384, &blob[0], none,
                                        bytes_of_text("x"), buf_bytes(&sig)),
                 ERR_OK);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

/* Simulates a fault with a public point that does not match the private scalar. */
Test(kat_ec, an_ecdsa_signature_that_fails_its_check_is_withheld)
{
    uint8_t material[FASTKEY_EC_MATERIAL], other[FASTKEY_EC_MATERIAL];
    fixture.keyring_policy.value[POLICY_CHECK_ECDSA] = 1;
    cr_assert_eq(fastkey_ec_generate(m.ec, SEAL_CURVE_P256, material), ERR_OK);
    cr_assert_eq(fastkey_ec_generate(m.ec, SEAL_CURVE_P256, other), ERR_OK);
    memcpy(material + 32, other + 32, 65);
    BUF_SCOPED key = private_blob(SEAL_KEY_EC, SEAL_CURVE_P256, bytes_of(material, 97));
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, &key, none,
                                        bytes_of_text("x"), none),
                 ERR_FAULT);
    cr_expect_eq(fixture.reply.section[0].size, 0);
    cr_expect(bytes_all_zero(bytes_of(fixture.out, 64)));
    /* The faulty key stays blocked even after the check is turned off. */
    fixture.keyring_policy.value[POLICY_CHECK_ECDSA] = 0;
    fixture.mono_ms += 2 * LIMIT_KEY_CHECK_MS;
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, &key, none,
                                        bytes_of_text("x"), none),
                 ERR_FAULT);
}

/* -- points and pairs (attacks 37, 38) --------------------------------------------------------- */

Test(kat_ec, public_key_validation_matches_the_nist_vectors)
{
    static const char *const ends[] = { "Result", NULL };
    unsigned count = 0, bad = 0;
    vectors_open(&v, "asymmetric/ECDSA/FIPS_186-3/PKV.rsp");
    while (vectors_next(&v, ends)) {
        unsigned curve = curve_named(v.section);
        uint8_t point[133];
        if (curve == 0) {
            continue;
        }
        size_t n = seal_curve_private_size(curve);
        struct bytes x = vectors_hex(&v, "Qx"), y = vectors_hex(&v, "Qy");
        bool good = vectors_text(&v, "Result")[0] == 'P';
        enum err e = ERR_ATTRIBUTE;
        while (x.size > n && x.data[0] == 0) {
            x = bytes_of(x.data + 1, x.size - 1);
        }
        if (x.size <= n && y.size <= n) {
            e = fastkey_ec_check_point(m.ec, curve, point_of("Qx", "Qy", n, point));
        }
        cr_assert_eq(e == ERR_OK, good, "line %u", v.line);
        count++;
        bad += !good;
    }
    vectors_close(&v);
    cr_assert(count >= 30 && bad >= 15, "%u %u", count, bad);
}

Test(kat_ec, public_keys_computed_from_private_keys_match_the_nist_vectors)
{
    static const char *const ends[] = { "Qy", NULL };
    unsigned count = 0;
    vectors_open(&v, "asymmetric/ECDSA/FIPS_186-3/KeyPair.rsp");
    while (vectors_next(&v, ends)) {
        unsigned curve = curve_named(v.outer); /* the outer section names the curve */
        uint8_t point[133], made[133];
        if (curve == 0) {
            continue;
        }
        size_t n = seal_curve_private_size(curve);
        cr_assert_eq(fastkey_ec_public(m.ec, curve, vectors_number(&v, "d", n), made), ERR_OK);
        if (!bytes_equal(bytes_of(made, 2 * n + 1), point_of("Qx", "Qy", n, point))) {
            cr_assert_fail("line %u", v.line);
        }
        count++;
    }
    vectors_close(&v);
    cr_assert_eq(count, 30, "%u", count);
}

static uint8_t buffer[1024];

static enum err derive_by(uint64_t mechanism,
                          const struct key_info *key,
                          struct bytes point,
                          struct bytes *out)
{
    BUF_SCOPED p = { 0 };
    const struct mechanism_ecdh wire = { CKD_NULL, none, point };
    cr_assert_eq(mechanism_ecdh_append(&p, &wire), ERR_OK);
    struct mech_call c = { .row = mech_find(mechanism),
                           .key = key,
                           .parameter = buf_bytes(&p),
                           .out = buffer,
                           .capacity = sizeof buffer };
    memset(buffer, 0xee, sizeof buffer);
    enum err e = mech_run(&m, MECH_DERIVE, &c);
    *out = bytes_of(buffer, c.size);
    return e;
}

/* Derives with plain and cofactor ECDH. They must agree for EC keys, whose cofactor is 1. Cofactor
 * ECDH must refuse other key types. */
static enum err derive(const struct key_info *key, struct bytes point, struct bytes *out)
{
    uint8_t first[66];
    const enum err e = derive_by(CKM_ECDH1_COFACTOR_DERIVE, key, point, out);
    const size_t size = out->size;
    memcpy(first, out->data, sizeof first);
    const enum err same = derive_by(CKM_ECDH1_DERIVE, key, point, out);
    if (key->type == SEAL_KEY_EC) {
        cr_assert_eq(e, same);
        cr_assert(bytes_equal(*out, bytes_of(first, size)));
    } else {
        cr_assert_eq(e, ERR_KEY_TYPE);
    }
    return same;
}

static struct key_info ec_key(unsigned curve,
                              struct bytes d,
                              const uint8_t *point,
                              uint8_t *material)
{
    size_t n = d.size;
    memcpy(material, d.data, n);
    memcpy(material + n, point, 2 * n + 1);
    return (struct key_info){ .class = SEAL_CLASS_PRIVATE,
                              .type = SEAL_KEY_EC,
                              .bits = (uint16_t)curve,
                              .material = bytes_of(material, 3 * n + 1) };
}

/* -- key agreement -- */

/* Returns the curve for a NIST KAS section name such as "ED - SHA384", or 0 if unsupported. */
static unsigned kas_curve(void)
{
    return strncmp(v.section, "EC", 2) == 0   ? SEAL_CURVE_P256
           : strncmp(v.section, "ED", 2) == 0 ? SEAL_CURVE_P384
           : strncmp(v.section, "EE", 2) == 0 ? SEAL_CURVE_P521
                                              : 0;
}

static unsigned kas_file(const char *path)
{
    static const char *const ends[] = { "Result", NULL };
    unsigned count = 0;
    vectors_open(&v, path);
    while (vectors_next(&v, ends)) {
        unsigned curve = kas_curve();
        uint8_t point[133], own[133], material[FASTKEY_EC_MATERIAL];
        const char *result = vectors_text(&v, "Result");
        struct bytes out;
        if (curve == 0) {
            continue;
        }
        size_t n = seal_curve_private_size(curve);
        (void)point_of("QsIUTx", "QsIUTy", n, own);
        const struct key_info key = ec_key(curve, vectors_number(&v, "dsIUT", n), own, material);
        enum err e = derive(&key, point_of("QsCAVSx", "QsCAVSy", n, point), &out);
        if (strstr(result, "CAVS's Static public key") != NULL) {
            cr_assert_eq(e, ERR_MECHANISM_PARAM, "%s:%u %s", path, v.line, err_name(e));
        } else if (result[0] == 'P') {
            cr_assert_eq(e, ERR_OK, "%s:%u %s", path, v.line, err_name(e));
            cr_assert(bytes_equal(out, vectors_number(&v, "Z", n)), "%s:%u", path, v.line);
        } else if (strstr(result, "Z changed") != NULL) {
            cr_assert(!bytes_equal(out, vectors_number(&v, "Z", n)), "%s:%u", path, v.line);
        }
        count++;
    }
    vectors_close(&v);
    return count;
}

Test(kat_ec, ecdh_matches_the_nist_vectors)
{
    cr_assert_geq(kas_file("asymmetric/ECDH/KASValidityTest_ECCStaticUnified_NOKC_ZZOnly_init.fax"),
                  90);
    cr_assert_geq(kas_file("asymmetric/ECDH/KASValidityTest_ECCStaticUnified_NOKC_ZZOnly_resp.fax"),
                  90);
}

Test(kat_ec, ecdh_matches_rfc7027)
{
    static const char *const ends[] = { "y_Z", NULL };
    unsigned count = 0;
    vectors_open(&v, "asymmetric/ECDH/brainpool.txt");
    for (; vectors_next(&v, ends); count++) {
        unsigned curve = curve_named(vectors_text(&v, "curve"));
        cr_assert_neq(curve, 0);
        size_t n = seal_curve_private_size(curve);
        static const char *const d[] = { "dA", "dB" }, *const x[] = { "x_qA", "x_qB" },
                                 *const y[] = { "y_qA", "y_qB" };
        for (unsigned i = 0; i < 2; i++) {
            uint8_t point[133], own[133], made[133], material[FASTKEY_EC_MATERIAL];
            struct bytes out, scalar = vectors_number(&v, d[i], n);
            (void)point_of(x[i], y[i], n, own);
            cr_assert_eq(fastkey_ec_public(m.ec, curve, scalar, made), ERR_OK);
            cr_assert(bytes_equal(bytes_of(made, 2 * n + 1), bytes_of(own, 2 * n + 1)));
            const struct key_info key = ec_key(curve, scalar, own, material);
            cr_assert_eq(derive(&key, point_of(x[1 - i], y[1 - i], n, point), &out), ERR_OK);
            cr_assert(bytes_equal(out, vectors_number(&v, "x_Z", n)));
        }
    }
    cr_assert_eq(count, 3);
    vectors_close(&v);
}

/* Covers every curve, with raw and DER-wrapped points. Invalid points are attack 37. */
Test(kat_ec, ecdh_agrees_on_both_sides_and_refuses_invalid_points)
{
    for (unsigned c = 0; c < CURVES_; c++) {
        size_t n = seal_curve_private_size(curves[c].number), m1 = 2 * n + 1;
        uint8_t material[2][FASTKEY_EC_MATERIAL], z[66], point[140];
        struct key_info key[2];
        struct bytes out;
        for (unsigned i = 0; i < 2; i++) {
            cr_assert_eq(fastkey_ec_generate(m.ec, curves[c].number, material[i]), ERR_OK);
            key[i] = (struct key_info){ .class = SEAL_CLASS_PRIVATE,
                                        .type = SEAL_KEY_EC,
                                        .bits = (uint16_t)curves[c].number,
                                        .material = bytes_of(material[i], n + m1) };
        }
        cr_assert_eq(derive(&key[0], bytes_of(material[1] + n, m1), &out), ERR_OK);
        cr_assert_eq(out.size, n);
        memcpy(z, out.data, n);
        cr_assert_eq(derive(&key[1], bytes_of(material[0] + n, m1), &out), ERR_OK);
        cr_assert(bytes_equal(out, bytes_of(z, n)));
        size_t head = m1 > 127 ? 3 : 2;
        memcpy(point, (uint8_t[]){ 4, 0x81, 0 }, 3);
        point[head - 1] = (uint8_t)m1;
        memcpy(point + head, material[1] + n, m1);
        cr_assert_eq(derive(&key[0], bytes_of(point, head + m1), &out), ERR_OK);
        cr_assert(bytes_equal(out, bytes_of(z, n)));
        memcpy(point, material[1] + n, m1);
        point[m1 - 1] ^= 1;
        cr_expect_eq(derive(&key[0], bytes_of(point, m1), &out), ERR_MECHANISM_PARAM,
                     "off the curve");
        point[m1 - 1] ^= 1;
        cr_expect_eq(derive(&key[0], bytes_of(point, m1 - 1), &out), ERR_MECHANISM_PARAM, "short");
        cr_expect_eq(derive(&key[0], bytes_of(point, m1 + 1), &out), ERR_MECHANISM_PARAM, "long");
        cr_expect_eq(derive(&key[0], bytes_of("", 1), &out), ERR_MECHANISM_PARAM, "infinity");
        cr_expect_eq(derive(&key[0], none, &out), ERR_MECHANISM_PARAM, "none");
        point[0] = (uint8_t)(2 + (point[m1 - 1] & 1));
        cr_expect_eq(derive(&key[0], bytes_of(point, n + 1), &out), ERR_MECHANISM_PARAM,
                     "compressed");
        memset(point + 1, 0xff, m1 - 1);
        point[0] = 4;
        cr_expect_eq(derive(&key[0], bytes_of(point, m1), &out), ERR_MECHANISM_PARAM,
                     "past the field");
        cr_expect_eq(out.size, 0);
    }
}

/* -- Edwards, Montgomery --------------------------------------------------------------------------
 */

static void ed_is(
    unsigned curve, struct bytes private, struct bytes public, struct bytes text, struct bytes sig)
{
    uint8_t material[FASTKEY_ECX_MATERIAL], made[57], wrong[114];
    memcpy(material, private.data, private.size);
    memcpy(material + private.size, public.data, public.size);
    cr_assert_eq(fastkey_ecx_public(m.ecx, curve, private, made), ERR_OK);
    cr_assert(bytes_equal(bytes_of(made, public.size), public));
    BUF_SCOPED key =
        private_blob(SEAL_KEY_EDWARDS, curve, bytes_of(material, private.size + public.size));
    BUF_SCOPED pub = public_blob(SEAL_KEY_EDWARDS, curve, public);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_EDDSA, &key, none, text, none),
                 ERR_OK);
    cr_assert(bytes_equal(fixture.reply.section[0], sig));
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_EDDSA, &pub, none, text, sig),
                 ERR_OK);
    memcpy(wrong, sig.data, sig.size);
    wrong[sig.size / 3] ^= 1;
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_EDDSA, &pub, none, text,
                                        bytes_of(wrong, sig.size)),
                 ERR_SIGNATURE_INVALID);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_EDDSA, &pub, none, text,
                                        bytes_of(wrong, sig.size - 1)),
                 ERR_SIGNATURE_LENGTH);
}

Test(kat_ec, ed25519_matches_the_reference_vectors)
{
    /* Each line is "seed | public : public : message : signature | message :" in hex. */
    FILE *f = fopen(
        "/usr/lib/python3/dist-packages/cryptography_vectors/asymmetric/Ed25519/sign.input", "r");
    static uint8_t bytes[4][4096];
    char *line = NULL;
    size_t size = 0;
    unsigned count = 0;
    cr_assert_not_null(f);
    while (getline(&line, &size, f) > 0) {
        char *at = line;
        struct bytes part[4];
        for (unsigned i = 0; i < 4; i++) {
            char *colon = strchr(at, ':');
            cr_assert_not_null(colon);
            size_t n = (size_t)(colon - at) / 2;
            for (size_t k = 0; k < n; k++) {
                unsigned byte = 0;
                cr_assert_eq(sscanf(at + 2 * k, "%2x", &byte), 1);
                bytes[i][k] = (uint8_t)byte;
            }
            part[i] = bytes_of(bytes[i], n);
            at = colon + 1;
        }
        ed_is(SEAL_CURVE_ED25519, bytes_of(bytes[0], 32), part[1], part[2], bytes_of(bytes[3], 64));
        count++;
    }
    free(line);
    (void)fclose(f);
    cr_assert_eq(count, 1024);
}

Test(kat_ec, ed448_matches_rfc8032)
{
    static const char *const ends[] = { "SIGNATURE", NULL };
    unsigned count = 0;
    vectors_open(&v, "asymmetric/Ed448/rfc8032.txt");
    while (vectors_next(&v, ends)) {
        if (vectors_text(&v, "CONTEXT") != NULL) {
            vectors_forget(&v, "CONTEXT"); /* skips vectors that have a context */
            continue;
        }
        ed_is(SEAL_CURVE_ED448, vectors_hex(&v, "SECRET"), vectors_hex(&v, "PUBLIC"),
              vectors_hex(&v, "MESSAGE"), vectors_hex(&v, "SIGNATURE"));
        count++;
    }
    cr_assert_geq(count, 7);
    vectors_close(&v);
}

static unsigned x_file(const char *path, unsigned curve)
{
    static const char *const ends[] = { "OUTPUT_U", NULL };
    size_t n = seal_curve_private_size(curve);
    unsigned count = 0;
    struct bytes out;
    vectors_open(&v, path);
    while (vectors_next(&v, ends)) {
        uint8_t material[112];
        memcpy(material, vectors_hex(&v, "INPUT_SCALAR").data, n);
        cr_assert_eq(fastkey_ecx_public(m.ecx, curve, bytes_of(material, n), material + n), ERR_OK);
        const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                      .type = SEAL_KEY_MONTGOMERY,
                                      .bits = (uint16_t)curve,
                                      .material = bytes_of(material, 2 * n) };
        cr_assert_eq(derive(&key, vectors_hex(&v, "INPUT_U"), &out), ERR_OK);
        cr_assert(bytes_equal(out, vectors_hex(&v, "OUTPUT_U")), "%s:%u", path, v.line);
        count++;
    }
    vectors_close(&v);
    return count;
}

Test(kat_ec, x25519_and_x448_match_rfc7748)
{
    cr_assert_geq(x_file("asymmetric/X25519/rfc7748.txt", SEAL_CURVE_X25519), 3);
    cr_assert_geq(x_file("asymmetric/X448/rfc7748.txt", SEAL_CURVE_X448), 3);
}

/* Points of small order give an all-zero shared secret (RFC 7748, section 6). */
Test(kat_ec, x25519_and_x448_refuse_points_of_small_order)
{
    static const unsigned both[] = { SEAL_CURVE_X25519, SEAL_CURVE_X448 };
    for (unsigned i = 0; i < 2; i++) {
        size_t n = seal_curve_private_size(both[i]);
        uint8_t material[112], point[57] = { 0 };
        struct bytes out;
        cr_assert_eq(fastkey_ecx_generate(m.ecx, both[i], material), ERR_OK);
        const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                      .type = SEAL_KEY_MONTGOMERY,
                                      .bits = (uint16_t)both[i],
                                      .material = bytes_of(material, 2 * n) };
        cr_expect_eq(derive(&key, bytes_of(point, n), &out), ERR_MECHANISM_PARAM, "0");
        point[0] = 1;
        cr_expect_eq(derive(&key, bytes_of(point, n), &out), ERR_MECHANISM_PARAM, "1");
        cr_expect_eq(derive(&key, bytes_of(point, n - 1), &out), ERR_MECHANISM_PARAM);
        cr_expect_eq(derive(&key, bytes_of(point, n + 1), &out), ERR_MECHANISM_PARAM);
        cr_expect_eq(derive(&key, bytes_of(material + n, n), &out), ERR_OK);
        memset(point, 0xff, n);
        point[0] = n == 32 ? 0xec : 0xfe;
        point[n == 32 ? 31 : 28] = n == 32 ? 0x7f : 0xfe;
        cr_expect_eq(derive(&key, bytes_of(point, n), &out), ERR_MECHANISM_PARAM, "p - 1");
    }
}

Test(kat_ec, eddsa_refuses_a_malformed_parameter)
{
    struct buf blob[2] = { { 0 } }, a[2] = { { 0 } };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_ED25519, blob, a);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_EDDSA, &blob[1], bytes_of("x", 1),
                                        bytes_of_text("y"), none),
                 ERR_MECHANISM_PARAM);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_EDDSA, &blob[1], none,
                                        bytes_of_text("y"), none),
                 ERR_OK);
    BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
    for (unsigned i = 0; i < 2; i++) {
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_EDDSA, &blob[i], none,
                                            bytes_of_text("y"), buf_bytes(&sig)),
                     ERR_OK);
    }
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA, &blob[1], none,
                                        bytes_of_text("y"), none),
                 ERR_KEY_TYPE);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

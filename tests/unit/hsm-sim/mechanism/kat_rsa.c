/* SPDX-License-Identifier: Apache-2.0 */
/* Known-answer tests for RSA through the worker's operations: NIST and PKCS#1 vectors with their
 * expected verdicts, and the draft's vectors for implicit rejection. libcrypto's EVP is the
 * reference where those have none. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <string.h>

#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/vectors.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct vectors v;
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture);
    fixture.keyring_policy.value[POLICY_RAW_RSA] = 1;
}
static void end(void)
{
    worker_fixture_close(&fixture);
}
TestSuite(kat_rsa, .init = begin, .fini = end, .timeout = 240);

static const struct hash {
    const char *cavp, *md;
    uint64_t mechanism, mgf, pkcs, pss;
    unsigned size;
} hashes[] = {
#define DIGEST(name, md, size, ...)                                                                \
    {                                                                                              \
        #name, md, CKM_##name, CKG_MGF1_##name, CKM_##name##_RSA_PKCS, CKM_##name##_RSA_PKCS_PSS,  \
        size                                                                                       \
    },
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
};
#define HASHES (sizeof hashes / sizeof hashes[0])

static const struct hash *hash_named(const char *name)
{
    for (unsigned i = 0; i < HASHES; i++) {
        if (strcmp(hashes[i].cavp, name) == 0) {
            return &hashes[i];
        }
    }
    cr_assert_fail("%s", name);
    return NULL;
}

/* -- keys ---------------------------------------------------------------------------------- */

static struct key_info rsa_info(unsigned class, unsigned size_bits, struct bytes material)
{
    return (struct key_info){ .class = (uint8_t) class,
                              .type = SEAL_KEY_RSA,
                              .bits = (uint16_t)size_bits,
                              .usage = class == SEAL_CLASS_PUBLIC ? SEAL_VERIFY | SEAL_ENCRYPT
                                                                  : SEAL_SIGN | SEAL_DECRYPT,
                              .material = material };
}

static unsigned bits_of(struct bytes n)
{
    BIGNUM *bn = BN_bin2bn(n.data, (int)n.size, NULL);
    unsigned bits = (unsigned)BN_num_bits(bn);
    BN_free(bn);
    return bits;
}

static struct buf public_key(const char *n_name, const char *e_name)
{
    static uint8_t buffer[FASTKEY_RSA_BYTES + 8];
    unsigned bits = bits_of(vectors_hex(&v, n_name));
    size_t k = (bits + 7) / 8;
    memcpy(buffer, vectors_number(&v, n_name, k).data, k);
    memcpy(buffer + k, vectors_number(&v, e_name, 8).data, 8);
    const struct key_info info = rsa_info(SEAL_CLASS_PUBLIC, bits, bytes_of(buffer, k + 8));
    return worker_fixture_seal(&fixture, &info);
}

/* Seals a private key from the named fields of the current vector, computing its CRT values. */
static struct buf private_key(
    const char *n_name, const char *e_name, const char *d, const char *p, const char *q)
{
    static uint8_t buffer[FASTKEY_RSA_MATERIAL];
    uint8_t *at = buffer;
    unsigned bits = bits_of(vectors_hex(&v, n_name));
    size_t k = (bits + 7) / 8, h = (bits + 15) / 16;
    const struct {
        const char *name;
        size_t size;
    } parts[] = { { n_name, k }, { e_name, 8 }, { d, k }, { p, h }, { q, h } };
    BN_CTX *ctx = BN_CTX_new();
    BIGNUM *bn[5], *one = BN_new(), *t = BN_new();
    for (unsigned i = 0; i < 5; i++) {
        struct bytes b = vectors_number(&v, parts[i].name, parts[i].size);
        memcpy(at, b.data, b.size);
        at += b.size;
        bn[i] = BN_bin2bn(b.data, (int)b.size, NULL);
    }
    cr_assert_eq(BN_one(one), 1);
    for (unsigned i = 3; i < 5; i++) {
        cr_assert(BN_sub(t, bn[i], one) && BN_mod(t, bn[2], t, ctx));
        cr_assert_eq(BN_bn2binpad(t, at, (int)h), (int)h);
        at += h;
    }
    cr_assert_not_null(BN_mod_inverse(t, bn[4], bn[3], ctx));
    cr_assert_eq(BN_bn2binpad(t, at, (int)h), (int)h);
    at += h;
    for (unsigned i = 0; i < 5; i++) {
        BN_free(bn[i]);
    }
    BN_free(one);
    BN_free(t);
    BN_CTX_free(ctx);
    const struct key_info info =
        rsa_info(SEAL_CLASS_PRIVATE, bits, bytes_of(buffer, (size_t)(at - buffer)));
    return worker_fixture_seal(&fixture, &info);
}

static struct buf pss(uint64_t hash, uint64_t mgf, uint64_t salt)
{
    struct buf b = { 0 };
    const struct mechanism_pss p = { hash, mgf, salt };
    cr_assert_eq(mechanism_pss_append(&b, &p), ERR_OK);
    return b;
}

/* -- signatures ------------------------------------------------------------------------------ */

/* Checks verification against NIST's expected results, and returns the number of records. Also
 * reproduces some of the valid PKCS#1 v1.5 signatures, which are deterministic. */
static unsigned verdict_file(const char *path, bool is_pss)
{
    static const char *const ends[] = { "Result", NULL };
    unsigned count = 0, right = 0;
    vectors_open(&v, path);
    for (; vectors_next(&v, ends); count++) {
        const struct hash *h = hash_named(vectors_text(&v, "SHAAlg"));
        struct bytes salt = vectors_hex(&v, "SaltVal");
        bool good = vectors_text(&v, "Result")[0] == 'P';
        BUF_SCOPED p = { 0 };
        BUF_SCOPED key = public_key("n", "e");
        if (is_pss) {
            p = pss(h->mechanism, h->mgf, salt.size == 1 && salt.data[0] == 0 ? 0 : salt.size);
        }
        struct bytes k = vectors_hex(&v, "n");
        struct bytes s = vectors_number(&v, "S", k.size);
        enum err e = worker_fixture_operate(&fixture, CORE_VERIFY, is_pss ? h->pss : h->pkcs, &key,
                                            buf_bytes(&p), vectors_hex(&v, "Msg"), s);
        cr_assert_eq(e == ERR_OK, good, "%s:%u %s", path, v.line, err_name(e));
        right += good;
        if (good && !is_pss && h->mechanism != CKM_SHA_1 && right % 4 == 0) {
            BUF_SCOPED own = private_key("n", "e", "d", "p", "q");
            cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, h->pkcs, &own, none,
                                                vectors_hex(&v, "Msg"), none),
                         ERR_OK);
            cr_assert(bytes_equal(fixture.reply.section[0], s), "%s:%u", path, v.line);
        }
    }
    vectors_close(&v);
    cr_assert_gt(right, 60);
    return count;
}

Test(kat_rsa, pkcs1_signatures_match_the_nist_vectors)
{
    cr_assert_eq(verdict_file("asymmetric/RSA/FIPS_186-2/SigVer15_186-3.rsp", false), 450);
}

Test(kat_rsa, pss_verification_matches_the_nist_vectors)
{
    cr_assert_eq(verdict_file("asymmetric/RSA/FIPS_186-2/SigVerPSS_186-3.rsp", true), 450);
}

/* Attack 47: these signatures have padding errors that a lenient parser would accept. */
Test(kat_rsa, pkcs1_signatures_with_invalid_padding_are_refused)
{
    static const char *const ends[] = { "Result", NULL };
    unsigned count = 0, wrong = 0;
    vectors_open(&v, "asymmetric/RSA/SigVer15EMTest.txt");
    for (; vectors_next(&v, ends); count++) {
        const struct hash *h = hash_named(vectors_text(&v, "SHAAlg"));
        BUF_SCOPED key = public_key("n", "e");
        bool good = vectors_text(&v, "Result")[0] == 'P';
        enum err e = worker_fixture_operate(&fixture, CORE_VERIFY, h->pkcs, &key, none,
                                            vectors_hex(&v, "Msg"),
                                            vectors_number(&v, "S", vectors_hex(&v, "n").size));
        cr_assert_eq(e == ERR_OK, good, "line %u %s", v.line, err_name(e));
        wrong += !good;
    }
    vectors_close(&v);
    cr_assert(count >= 20 && wrong >= 10, "%u %u", count, wrong);
}

static const unsigned sizes[] = { 2048, 3072, 4096 };
static struct buf blob[2], a[2]; /* blobs and attributes: [0] public key, [1] private key */

static void pair(unsigned bits)
{
    BUF_SCOPED t = { 0 };
    cr_assert_eq(template_put_u64(&t, CKA_MODULUS_BITS, bits), ERR_OK);
    cr_assert_eq(worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &t, NULL, blob, a),
                 ERR_OK);
}

static EVP_PKEY *libcrypto_key(void)
{
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    struct bytes n, e;
    EVP_PKEY *key = NULL;
    cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_MODULUS, &n), ERR_OK);
    cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_PUBLIC_EXPONENT, &e), ERR_OK);
    BIGNUM *bn = BN_bin2bn(n.data, (int)n.size, NULL), *be = BN_bin2bn(e.data, (int)e.size, NULL);
    cr_assert(OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, bn));
    cr_assert(OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, be));
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    cr_assert_eq(EVP_PKEY_fromdata_init(ctx), 1);
    cr_assert_eq(EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params), 1);
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(build);
    BN_free(bn);
    BN_free(be);
    return key;
}

static bool libcrypto_verifies(
    EVP_PKEY *key, const struct hash *h, int salt, struct bytes text, struct bytes sig)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    EVP_PKEY_CTX *pctx = NULL;
    cr_assert_eq(EVP_DigestVerifyInit_ex(ctx, &pctx, h->md, NULL, NULL, key, NULL), 1);
    if (salt >= 0) {
        cr_assert_eq(EVP_PKEY_CTX_set_rsa_padding(pctx, RSA_PKCS1_PSS_PADDING), 1);
        cr_assert_eq(EVP_PKEY_CTX_set_rsa_pss_saltlen(pctx, salt), 1);
    }
    int good = EVP_DigestVerify(ctx, sig.data, sig.size, text.data, text.size);
    EVP_MD_CTX_free(ctx);
    return good == 1;
}

/* Covers three key sizes and every hash but SHA-1, with PKCS#1 v1.5, PSS, and PSS on a digest. */
Test(kat_rsa, libcrypto_verifies_our_rsa_signatures)
{
    struct bytes text = bytes_of_text("what is to be signed");
    for (unsigned s = 0; s < 3; s++) {
        pair(sizes[s]);
        EVP_PKEY *key = libcrypto_key();
        for (unsigned i = 1; i < HASHES; i++) {
            BUF_SCOPED p = pss(hashes[i].mechanism, hashes[i].mgf, hashes[i].size);
            uint8_t digest[64];
            cr_assert(EVP_Q_digest(NULL, hashes[i].md, NULL, text.data, text.size, digest, NULL));
            const struct {
                uint64_t mechanism;
                struct bytes p, in;
                int salt;
            } ways[] = { { hashes[i].pkcs, none, text, -1 },
                         { hashes[i].pss, buf_bytes(&p), text, (int)hashes[i].size },
                         { CKM_RSA_PKCS_PSS, buf_bytes(&p), bytes_of(digest, hashes[i].size),
                           (int)hashes[i].size } };
            for (unsigned w = 0; w < 3; w++) {
                enum err e = worker_fixture_operate(&fixture, CORE_SIGN, ways[w].mechanism,
                                                    &blob[1], ways[w].p, ways[w].in, none);
                cr_assert_eq(e, ERR_OK, "%u %s %u %s", sizes[s], hashes[i].md, w, err_name(e));
                BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
                cr_assert(libcrypto_verifies(key, &hashes[i], ways[w].salt, text, buf_bytes(&sig)),
                          "%u %s %u", sizes[s], hashes[i].md, w);
                cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, ways[w].mechanism,
                                                    &blob[0], ways[w].p, ways[w].in,
                                                    buf_bytes(&sig)),
                             ERR_OK);
            }
        }
        EVP_PKEY_free(key);
        worker_fixture_drop(blob, 2);
        worker_fixture_drop(a, 2);
    }
}

/* -- encryption ---------------------------------------------------------------------------------
 */

static struct buf oaep(const struct hash *h, const struct hash *mgf, struct bytes label)
{
    struct buf b = { 0 };
    const struct mechanism_oaep p = { h->mechanism, mgf->mgf, label };
    cr_assert_eq(mechanism_oaep_append(&b, &p), ERR_OK);
    return b;
}

static unsigned oaep_file(const char *path, const struct hash *h, const struct hash *mgf)
{
    static const char *const ends[] = { "Encryption", NULL };
    unsigned count = 0;
    vectors_open(&v, path);
    v.titled = true;
    for (; vectors_next(&v, ends); count++) {
        BUF_SCOPED key =
            private_key("Modulus", "Public exponent", "Exponent", "Prime 1", "Prime 2");
        BUF_SCOPED p = oaep(h, mgf, none);
        size_t k = vectors_hex(&v, "Modulus").size;
        enum err e =
            worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS_OAEP, &key, buf_bytes(&p),
                                   vectors_number(&v, "Encryption", k), none);
        cr_assert_eq(e, ERR_OK, "%s:%u %s", path, v.line, err_name(e));
        cr_assert(bytes_equal(fixture.reply.section[0], vectors_hex(&v, "Message")), "%s:%u", path,
                  v.line);
    }
    vectors_close(&v);
    return count;
}

/* Covers all 25 combinations of five hashes for OAEP and for MGF1. */
Test(kat_rsa, oaep_vectors)
{
    unsigned files = 0;
    for (unsigned m = 0; m < 5; m++) {
        for (unsigned h = 0; h < 5; h++) {
            static const char *const names[] = { "sha1", "sha224", "sha256", "sha384", "sha512" };
            char path[128];
            if (h == 0 && m == 0) {
                continue; /* SHA-1 with SHA-1 is in oaep-vect.txt, below */
            }
            (void)snprintf(path, sizeof path, "asymmetric/RSA/oaep-custom/oaep-%s-%s.txt", names[m],
                           names[h]);
            unsigned count = oaep_file(path, &hashes[h], &hashes[m]);
            cr_assert_geq(count, 6, "%s %u", path, count);
            files++;
        }
    }
    cr_assert_eq(files, 24);
    cr_assert_geq(
        oaep_file("asymmetric/RSA/pkcs-1v2-1d2-vec/oaep-vect.txt", &hashes[0], &hashes[0]), 50);
}

static EVP_PKEY_CTX *encryptor(EVP_PKEY *key, int padding)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(key, NULL);
    cr_assert_eq(EVP_PKEY_encrypt_init(ctx), 1);
    cr_assert_eq(EVP_PKEY_CTX_set_rsa_padding(ctx, padding), 1);
    return ctx;
}

Test(kat_rsa, pkcs1_and_raw_encryption_interoperate_with_libcrypto)
{
    pair(2048);
    EVP_PKEY *key = libcrypto_key();
    uint8_t text[256] = { 0 }, out[256];
    memset(text + 1, 0x5a, 255);
    const struct {
        uint64_t mechanism;
        int padding;
        size_t size;
    } ways[] = { { CKM_RSA_PKCS, RSA_PKCS1_PADDING, 100 },
                 { CKM_RSA_PKCS, RSA_PKCS1_PADDING, 245 },
                 { CKM_RSA_PKCS, RSA_PKCS1_PADDING, 1 },
                 { CKM_RSA_X_509, RSA_NO_PADDING, 256 } };
    for (unsigned i = 0; i < 4; i++) {
        EVP_PKEY_CTX *ctx = encryptor(key, ways[i].padding);
        size_t size = sizeof out;
        struct bytes in = bytes_of(text, ways[i].size);
        cr_assert_eq(EVP_PKEY_encrypt(ctx, out, &size, in.data, in.size), 1);
        EVP_PKEY_CTX_free(ctx);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, ways[i].mechanism, &blob[1],
                                            none, bytes_of(out, size), none),
                     ERR_OK);
        cr_assert(bytes_equal(fixture.reply.section[0], in), "%u", i);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, ways[i].mechanism, &blob[0],
                                            none, in, none),
                     ERR_OK);
        if (ways[i].mechanism == CKM_RSA_X_509) {
            cr_assert(bytes_equal(fixture.reply.section[0], bytes_of(out, 256)),
                      "raw is deterministic");
        }
        BUF_SCOPED cipher = worker_fixture_take(&fixture, 0);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, ways[i].mechanism, &blob[1],
                                            none, buf_bytes(&cipher), none),
                     ERR_OK);
        cr_assert(bytes_equal(fixture.reply.section[0], in), "%u", i);
    }
    EVP_PKEY_free(key);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

/* Also checks that an empty input and an input greater than the modulus are refused. */
Test(kat_rsa, raw_rsa_signing_round_trips_and_requires_policy_18)
{
    pair(2048);
    uint8_t too_large[256];
    struct bytes in = bytes_of_text("a number");
    memset(too_large, 0xff, sizeof too_large);
    cr_assert_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_RSA_X_509, &blob[1], none, in, none),
        ERR_OK);
    BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_RSA_X_509, &blob[0], none, in,
                                        buf_bytes(&sig)),
                 ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_RSA_X_509, &blob[0], none,
                                        bytes_of_text("b number"), buf_bytes(&sig)),
                 ERR_SIGNATURE_INVALID);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_RSA_X_509, &blob[0], none,
                                        buf_bytes(&sig), none),
                 ERR_OK);
    cr_expect(bytes_equal(bytes_of(fixture.reply.section[0].data + 248, 8), in));
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_RSA_X_509, &blob[1], none,
                                        bytes_of(too_large, 256), none),
                 ERR_DATA_INVALID);
    cr_expect_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_RSA_X_509, &blob[1], none, none, none),
        ERR_DATA_LENGTH);
    fixture.keyring_policy.value[POLICY_RAW_RSA] = 0;
    fixture.mono_ms += 2 * LIMIT_KEY_CHECK_MS;
    cr_expect_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_RSA_X_509, &blob[1], none, in, none),
        ERR_POLICY);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

Test(kat_rsa, pkcs_decryption_vectors)
{
    static const char *const ends[] = { "Encryption", NULL };
    unsigned count = 0;
    vectors_open(&v, "asymmetric/RSA/pkcs1v15crypt-vectors.txt");
    v.titled = true;
    for (; vectors_next(&v, ends); count++) {
        BUF_SCOPED key =
            private_key("Modulus", "Public exponent", "Exponent", "Prime 1", "Prime 2");
        size_t k = (bits_of(vectors_hex(&v, "Modulus")) + 7) / 8;
        enum err e = worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS, &key, none,
                                            vectors_number(&v, "Encryption", k), none);
        cr_assert_eq(e, ERR_OK, "line %u %s", v.line, err_name(e));
        cr_assert(bytes_equal(fixture.reply.section[0], vectors_hex(&v, "Message")), "line %u",
                  v.line);
    }
    cr_assert_eq(count, 300, "%u", count);
    vectors_close(&v);
}

/* Attack 33: a badly padded ciphertext yields a deterministic synthetic message, not an error. */
Test(kat_rsa, implicit_rejection_matches_the_draft_vectors)
{
    static const char *const ends[] = { "M", NULL };
    unsigned count = 0;
    vectors_open(&v, "./tests/vectors/implicit-rejection.txt");
    for (; vectors_next(&v, ends); count++) {
        BUF_SCOPED key = private_key("n", "e", "d", "p", "q");
        for (unsigned again = 0; again < 2; again++) {
            enum err e = worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS, &key, none,
                                                vectors_hex(&v, "C"), none);
            cr_assert_eq(e, ERR_OK, "line %u %s", v.line, err_name(e));
            cr_assert(bytes_equal(fixture.reply.section[0], vectors_hex(&v, "M")), "line %u",
                      v.line);
        }
    }
    cr_assert_eq(count, 8);
    vectors_close(&v);
}

/* Only a wrong length or a value above the modulus may cause an error. */
Test(kat_rsa, modified_pkcs1_ciphertexts_reveal_no_padding_error)
{
    static const char *const ends[] = { "M", NULL };
    uint8_t c[256];
    vectors_open(&v, "./tests/vectors/implicit-rejection.txt");
    cr_assert(vectors_next(&v, ends));
    BUF_SCOPED key = private_key("n", "e", "d", "p", "q");
    memcpy(c, vectors_hex(&v, "C").data, sizeof c);
    for (unsigned i = 0; i < 2000; i++) {
        c[1 + i % 255] ^= (uint8_t)(1u << i % 8);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS, &key, none,
                                            bytes_of(c, 256), none),
                     ERR_OK);
        cr_assert_leq(fixture.reply.section[0].size, 245);
    }
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS, &key, none,
                                        bytes_of(c, 255), none),
                 ERR_DATA_LENGTH);
    memset(c, 0xff, sizeof c);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_RSA_PKCS, &key, none,
                                        bytes_of(c, 256), none),
                 ERR_DATA_INVALID);
    vectors_close(&v);
}

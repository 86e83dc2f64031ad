/* SPDX-License-Identifier: Apache-2.0 */
/* Known-answer tests for HMAC (through the worker's operations) and key derivation (through
 * mech_run). They use RFC and NIST vectors or, where none exist, a reference implementation here on
 * libcrypto's HMAC and digests. */
#include <criterion/criterion.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"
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
TestSuite(kat_derive, .init = begin, .fini = end, .timeout = 120);

static const struct hash {
    const char *md, *name;
    uint64_t mechanism, hmac, hmac_general, kdf;
    size_t size;
} hashes[] = {
#define DIGEST(name, md, size, ...)                                                                \
    { md, #name, CKM_##name, CKM_##name##_HMAC, CKM_##name##_HMAC_GENERAL, CKD_##name##_KDF, size },
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
};
#define HASHES (sizeof hashes / sizeof hashes[0])

static struct key_info secret_of(struct bytes key, unsigned type)
{
    return (struct key_info){ .class = SEAL_CLASS_SECRET,
                              .type = (uint16_t)type,
                              .bits = (uint16_t)(8 * key.size),
                              .usage = SEAL_SIGN | SEAL_VERIFY | SEAL_DERIVE,
                              .material = key };
}

/* -- HMAC ------------------------------------------------------------------------------ */

static void hmac_is(const struct hash *h, struct bytes key, struct bytes text, struct bytes mac)
{
    const struct key_info info = secret_of(key, SEAL_KEY_GENERIC);
    BUF_SCOPED blob = worker_fixture_seal(&fixture, &info);
    BUF_SCOPED ten = { 0 };
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, h->hmac, &blob, none, text, none),
                 ERR_OK);
    cr_assert(bytes_equal(bytes_of(fixture.reply.section[0].data, mac.size), mac), "%s", h->md);
    cr_assert_eq(fixture.reply.section[0].size, h->size);
    if (mac.size == h->size) {
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, h->hmac, &blob, none, text, mac),
                     ERR_OK);
    }
    cr_assert_eq(mechanism_size_append(&ten, &(struct mechanism_size){ 10 }), ERR_OK);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, h->hmac_general, &blob,
                                        buf_bytes(&ten), text, none),
                 ERR_OK);
    cr_assert(bytes_equal(fixture.reply.section[0], bytes_of(mac.data, 10)));
    uint8_t wrong[10];
    memcpy(wrong, mac.data, sizeof wrong);
    struct bytes short_one = bytes_of(wrong, sizeof wrong);
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, h->hmac_general, &blob,
                                        buf_bytes(&ten), text, short_one),
                 ERR_OK);
    wrong[9] ^= 1;
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, h->hmac_general, &blob,
                                        buf_bytes(&ten), text, short_one),
                 ERR_SIGNATURE_INVALID);
}

Test(kat_derive, hmac_matches_the_rfc_vectors)
{
    static const char *const ends[] = { "MD", NULL };
    static const char *const files[] = { "HMAC/rfc-2202-sha1.txt", "HMAC/rfc-4231-sha224.txt",
                                         "HMAC/rfc-4231-sha256.txt", "HMAC/rfc-4231-sha384.txt",
                                         "HMAC/rfc-4231-sha512.txt" };
    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++) {
        unsigned count = 0;
        vectors_open(&v, files[i]);
        for (; vectors_next(&v, ends); count++) {
            hmac_is(&hashes[i], vectors_hex(&v, "Key"), vectors_hex(&v, "Msg"),
                    vectors_hex(&v, "MD"));
        }
        cr_assert_geq(count, 5, "%s: %u", hashes[i].md, count);
        vectors_close(&v);
    }
}

static struct bytes hmac_by(const char *md, struct bytes key, struct bytes text, uint8_t out[64])
{
    size_t size = 64;
    cr_assert(EVP_Q_mac(NULL, "HMAC", NULL, md, NULL, key.data, key.size, text.data, text.size, out,
                        64, &size));
    return bytes_of(out, size);
}

Test(kat_derive, hmac_matches_libcrypto)
{
    uint8_t key[200], text[300], mac[64];
    for (unsigned i = 0; i < sizeof text; i++) {
        key[i % sizeof key] = (uint8_t)(3 * i);
        text[i] = (uint8_t)i;
    }
    for (unsigned i = 0; i < HASHES; i++) {
        for (size_t size = 16; size < sizeof key; size += 61) {
            struct bytes k = bytes_of(key, size), t = bytes_of(text, 2 * size / 3);
            hmac_is(&hashes[i], k, t, hmac_by(hashes[i].md, k, t, mac));
        }
    }
}

Test(kat_derive, hmac_general_refuses_mac_lengths_out_of_range)
{
    const struct key_info info = secret_of(bytes_of("0123456789abcdef", 16), SEAL_KEY_GENERIC);
    BUF_SCOPED blob = worker_fixture_seal(&fixture, &info);
    static const struct {
        uint32_t size;
        enum err want;
    } rows[] = { { 0, ERR_MECHANISM_PARAM },
                 { 7, ERR_MECHANISM_PARAM },
                 { 8, ERR_OK },
                 { 32, ERR_OK },
                 { 33, ERR_MECHANISM_PARAM },
                 { UINT32_MAX, ERR_MECHANISM_PARAM } };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        BUF_SCOPED p = { 0 };
        cr_assert_eq(mechanism_size_append(&p, &(struct mechanism_size){ rows[i].size }), ERR_OK);
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_HMAC_GENERAL, &blob,
                                            buf_bytes(&p), bytes_of("x", 1), none),
                     rows[i].want, "%u", rows[i].size);
    }
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_HMAC_GENERAL, &blob, none,
                                        bytes_of("x", 1), none),
                 ERR_MECHANISM_PARAM);
}

/* -- derivations ----------------------------------------------------------------------------- */

static uint8_t buffer[1024];

static enum err derive(uint64_t mechanism,
                       const struct key_info *key,
                       struct bytes p,
                       size_t wanted,
                       struct bytes *out)
{
    struct mech_call c = { .row = mech_find(mechanism),
                           .key = key,
                           .parameter = p,
                           .wanted = wanted,
                           .out = buffer,
                           .capacity = sizeof buffer };
    memset(buffer, 0xee, sizeof buffer);
    enum err e = mech_run(&m, MECH_DERIVE, &c);
    *out = bytes_of(buffer, c.size);
    return e;
}

static struct buf hkdf(
    bool extract, bool expand, uint64_t hash, struct bytes salt, struct bytes info)
{
    struct buf b = { 0 };
    const struct mechanism_hkdf p = { extract, expand, hash, salt, info };
    cr_assert_eq(mechanism_hkdf_append(&b, &p), ERR_OK);
    return b;
}

static unsigned hkdf_file(const char *path, uint64_t hash)
{
    static const char *const ends[] = { "OKM", NULL };
    unsigned count = 0;
    struct bytes out;
    vectors_open(&v, path);
    for (; vectors_next(&v, ends); count++) {
        const struct key_info ikm = secret_of(vectors_hex(&v, "IKM"), SEAL_KEY_GENERIC);
        struct bytes salt = vectors_hex(&v, "salt"), info = vectors_hex(&v, "info");
        struct bytes prk = vectors_hex(&v, "PRK"), okm = vectors_hex(&v, "OKM");
        const struct key_info key = secret_of(prk, SEAL_KEY_GENERIC);
        BUF_SCOPED both = hkdf(true, true, hash, salt, info);
        BUF_SCOPED extract = hkdf(true, false, hash, salt, none);
        BUF_SCOPED expand = hkdf(false, true, hash, none, info);
        cr_assert_eq(derive(CKM_HKDF_DERIVE, &ikm, buf_bytes(&both), okm.size, &out), ERR_OK);
        cr_assert(bytes_equal(out, okm), "%s:%u", path, v.line);
        cr_assert_eq(derive(CKM_HKDF_DERIVE, &ikm, buf_bytes(&extract), 0, &out), ERR_OK);
        cr_assert(bytes_equal(out, prk), "%s:%u", path, v.line);
        cr_assert_eq(derive(CKM_HKDF_DERIVE, &key, buf_bytes(&expand), okm.size, &out), ERR_OK);
        cr_assert(bytes_equal(out, okm), "%s:%u", path, v.line);
    }
    vectors_close(&v);
    return count;
}

Test(kat_derive, hkdf_matches_rfc5869)
{
    cr_assert_eq(hkdf_file("KDF/rfc-5869-HKDF-SHA256.txt", CKM_SHA256), 3);
    cr_assert_geq(hkdf_file("KDF/rfc-5869-HKDF-SHA1.txt", CKM_SHA_1), 3);
}

/* Computes the reference as in RFC 5869, 2.3: T(i) = HMAC(PRK, T(i-1) | info | i). */
Test(kat_derive, hkdf_matches_a_reference_implementation)
{
    uint8_t prk[64], expected[256], in[64 + 5 + 1], mac[64];
    const struct key_info ikm =
        secret_of(bytes_of("a key of some thirty bytes......", 32), SEAL_KEY_GENERIC);
    struct bytes out;
    for (unsigned i = 0; i < HASHES; i++) {
        size_t had = 0, made = 0;
        struct bytes key = hmac_by(hashes[i].md, bytes_of("salt", 4), ikm.material, prk);
        for (uint8_t n = 1; made < 150; n++) {
            memcpy(in + had, "info!", 5);
            in[had + 5] = n;
            had = hmac_by(hashes[i].md, key, bytes_of(in, had + 6), mac).size;
            memcpy(in, mac, had);
            memcpy(expected + made, mac, had);
            made += had;
        }
        BUF_SCOPED p =
            hkdf(true, true, hashes[i].mechanism, bytes_of("salt", 4), bytes_of("info!", 5));
        cr_assert_eq(derive(CKM_HKDF_DERIVE, &ikm, buf_bytes(&p), 150, &out), ERR_OK);
        cr_assert(bytes_equal(out, bytes_of(expected, 150)), "%s", hashes[i].md);
    }
}

static struct buf kbkdf(
    uint64_t prf, struct bytes iv, bool feedback, struct bytes fixed, uint32_t length_bits)
{
    struct buf b = { 0 };
    const struct mechanism_chunk chunks[] = {
        { MECHANISM_CHUNK_ITERATION, 0, { 0 } },
        { MECHANISM_CHUNK_COUNTER, 32, { 0 } },
        { MECHANISM_CHUNK_BYTES, 0, fixed },
        { MECHANISM_CHUNK_LENGTH, length_bits, { 0 } },
    };
    cr_assert_eq(mechanism_kbkdf_append(&b, &(struct mechanism_kbkdf){ .prf = prf, .iv = iv }),
                 ERR_OK);
    for (unsigned i = feedback ? 0 : 1; i < (length_bits != 0 ? 4u : 3u); i++) {
        cr_assert_eq(mechanism_chunk_append(&b, &chunks[i]), ERR_OK);
    }
    return b;
}

static uint64_t prf_of(const char *name)
{
    static const struct {
        const char *name;
        uint64_t prf;
    } rows[] = { { "CMAC_AES128", CKM_AES_CMAC },    { "CMAC_AES192", CKM_AES_CMAC },
                 { "CMAC_AES256", CKM_AES_CMAC },    { "HMAC_SHA1", CKM_SHA_1_HMAC },
                 { "HMAC_SHA224", CKM_SHA224_HMAC }, { "HMAC_SHA256", CKM_SHA256_HMAC },
                 { "HMAC_SHA384", CKM_SHA384_HMAC }, { "HMAC_SHA512", CKM_SHA512_HMAC } };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return rows[i].prf;
        }
    }
    return 0;
}

Test(kat_derive, counter_kdf_matches_the_nist_vectors)
{
    static const char *const ends[] = { "KO", NULL };
    unsigned count = 0, seen = 0;
    struct bytes out;
    vectors_open(&v, "KDF/nist-800-108-KBKDF-CTR.txt");
    while (vectors_next(&v, ends)) {
        uint64_t prf = prf_of(vectors_text(&v, "PRF"));
        if (prf == 0 || strcmp(vectors_text(&v, "CTRLOCATION"), "BEFORE_FIXED") != 0 ||
            strcmp(vectors_text(&v, "RLEN"), "32_BITS") != 0) {
            continue; /* skips TDES, and counter layouts that OpenSSL's KBKDF lacks */
        }
        seen++;
        struct bytes ko = vectors_hex(&v, "KO");
        const struct key_info key =
            secret_of(vectors_hex(&v, "KI"), prf == CKM_AES_CMAC ? SEAL_KEY_AES : SEAL_KEY_GENERIC);
        BUF_SCOPED p = kbkdf(prf, none, false, vectors_hex(&v, "FixedInputData"), 0);
        enum err e = derive(CKM_SP800_108_COUNTER_KDF, &key, buf_bytes(&p), ko.size, &out);
        if (ko.size < MECH_DERIVE_MIN) {
            cr_assert_eq(e, ERR_KEY_SIZE);
            continue;
        }
        cr_assert_eq(e, ERR_OK, "line %u: %s", v.line, err_name(e));
        cr_assert(bytes_equal(out, ko), "line %u", v.line);
        count++;
    }
    cr_assert_eq(seen, 8 * 40, "%u", seen);
    cr_assert_geq(count, 200, "%u", count);
    vectors_close(&v);
}

/* Computes the reference as in SP 800-108, 4.2: K(i) = HMAC(K, K(i-1) | i | fixed | L). */
Test(kat_derive, feedback_kdf_matches_a_reference_implementation)
{
    const struct key_info key =
        secret_of(bytes_of("a key of some thirty bytes......", 32), SEAL_KEY_GENERIC);
    uint8_t expected[256], in[64 + 4 + 5 + 4], mac[64], iv[64];
    struct bytes out;
    memset(iv, 7, sizeof iv);
    for (unsigned i = 0; i < HASHES; i++) {
        for (unsigned with_iv = 0; with_iv < 2; with_iv++) {
            size_t had = with_iv ? hashes[i].size : 0, made = 0;
            memcpy(in, iv, had);
            for (uint32_t n = 1; made < 150; n++) {
                const uint8_t rest[13] = { 0,
                                           0,
                                           0,
                                           (uint8_t)n,
                                           'f',
                                           'i',
                                           'x',
                                           'e',
                                           'd',
                                           0,
                                           0,
                                           150 * 8 >> 8,
                                           (150 * 8) & 255 };
                memcpy(in + had, rest, sizeof rest);
                had =
                    hmac_by(hashes[i].md, key.material, bytes_of(in, had + sizeof rest), mac).size;
                memcpy(in, mac, had);
                memcpy(expected + made, mac, had);
                made += had;
            }
            BUF_SCOPED p = kbkdf(hashes[i].hmac, bytes_of(iv, with_iv ? hashes[i].size : 0), true,
                                 bytes_of("fixed", 5), 32);
            cr_assert_eq(derive(CKM_SP800_108_FEEDBACK_KDF, &key, buf_bytes(&p), 150, &out),
                         ERR_OK);
            cr_assert(bytes_equal(out, bytes_of(expected, 150)), "%s %u", hashes[i].md, with_iv);
        }
    }
}

/* Attack 21: a short derived secret could be found by exhaustive search. */
Test(kat_derive, derivation_refuses_invalid_output_sizes_and_parameters)
{
    const struct key_info key =
        secret_of(bytes_of("a key of some thirty bytes......", 32), SEAL_KEY_GENERIC);
    struct bytes out;
    BUF_SCOPED good = kbkdf(CKM_SHA256_HMAC, none, false, bytes_of("fixed", 5), 32);
    BUF_SCOPED feedback = kbkdf(CKM_SHA256_HMAC, none, true, bytes_of("fixed", 5), 32);
    BUF_SCOPED cmac = kbkdf(CKM_AES_CMAC, none, false, bytes_of("fixed", 5), 32);
    BUF_SCOPED iv = kbkdf(CKM_SHA256_HMAC, bytes_of("12345678", 8), true, bytes_of("fixed", 5), 32);
    static const size_t sizes[] = { 1, 8, 15, 513, 100000 };
    cr_expect_eq(derive(CKM_SP800_108_COUNTER_KDF, &key, buf_bytes(&good), 16, &out), ERR_OK);
    cr_expect_eq(out.size, 16);
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        cr_expect_eq(derive(CKM_SP800_108_COUNTER_KDF, &key, buf_bytes(&good), sizes[i], &out),
                     ERR_KEY_SIZE);
    }
    cr_expect_eq(derive(CKM_SP800_108_COUNTER_KDF, &key, buf_bytes(&feedback), 32, &out),
                 ERR_MECHANISM_PARAM);
    cr_expect_eq(derive(CKM_SP800_108_FEEDBACK_KDF, &key, buf_bytes(&good), 32, &out),
                 ERR_MECHANISM_PARAM);
    cr_expect_eq(derive(CKM_SP800_108_COUNTER_KDF, &key, buf_bytes(&cmac), 32, &out),
                 ERR_MECHANISM_PARAM);
    cr_expect_eq(derive(CKM_SP800_108_FEEDBACK_KDF, &key, buf_bytes(&iv), 32, &out),
                 ERR_MECHANISM_PARAM);
    for (size_t n = 0; n < good.size; n++) {
        enum err e = derive(CKM_SP800_108_COUNTER_KDF, &key, bytes_of(good.data, n), 32, &out);
        /* A parameter that is cut at a chunk boundary can still be valid. */
        cr_expect(e == ERR_MECHANISM_PARAM || n == 12 + 12 || n == 12 + 12 + 12 + 5, "%zu %s", n,
                  err_name(e));
    }
    BUF_SCOPED extract = hkdf(true, false, CKM_SHA256, none, none);
    cr_expect_eq(derive(CKM_HKDF_DERIVE, &key, buf_bytes(&extract), 33, &out), ERR_KEY_SIZE);
    BUF_SCOPED nothing = hkdf(false, false, CKM_SHA256, none, none);
    cr_expect_eq(derive(CKM_HKDF_DERIVE, &key, buf_bytes(&nothing), 32, &out), ERR_MECHANISM_PARAM);
    BUF_SCOPED odd = hkdf(true, true, CKM_SHA256_HMAC, none, none);
    cr_expect_eq(derive(CKM_HKDF_DERIVE, &key, buf_bytes(&odd), 32, &out), ERR_MECHANISM_PARAM);
}

/* Attacks 22 and 23: these mechanisms must be absent from both mechanism tables. */
Test(kat_derive, related_key_derivations_do_not_exist)
{
    static const uint64_t numbers[] = {
        CKM_CONCATENATE_BASE_AND_KEY, CKM_CONCATENATE_BASE_AND_DATA, CKM_CONCATENATE_DATA_AND_BASE,
        CKM_XOR_BASE_AND_DATA,        CKM_EXTRACT_KEY_FROM_KEY,      CKM_AES_ECB_ENCRYPT_DATA,
        CKM_AES_CBC_ENCRYPT_DATA,     CKM_SHA256_KEY_DERIVATION,
    };
    for (unsigned i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        cr_expect_null(mech_find(numbers[i]));
        cr_expect_null(mechanism_find(numbers[i]));
    }
}

/* -- ECDH with the X9.63 KDF: H(Z | counter | shared) -- */

static struct buf ecdh(uint64_t kdf, struct bytes shared, struct bytes point)
{
    struct buf b = { 0 };
    const struct mechanism_ecdh p = { (uint32_t)kdf, shared, point };
    cr_assert_eq(mechanism_ecdh_append(&b, &p), ERR_OK);
    return b;
}

Test(kat_derive, x963_kdf_matches_the_nist_vectors)
{
    static const char *const ends[] = { "key_data", NULL };
    unsigned count = 0;
    vectors_open(&v, "KDF/ansx963_2001.txt");
    for (; vectors_next(&v, ends); count++) {
        const struct bytes wanted = vectors_hex(&v, "key_data");
        unsigned i = 0;
        while (!vectors_names(v.section, hashes[i].name)) {
            cr_assert_lt(++i, HASHES, "%s", v.section);
        }
        const struct mechanism_ecdh p = { (uint32_t)hashes[i].kdf, vectors_hex(&v, "SharedInfo"),
                                          none };
        struct mech_call c = { .wanted = wanted.size, .out = buffer, .capacity = sizeof buffer };
        cr_assert_eq(mech_x963(&m, &c, vectors_hex(&v, "Z"), &p), ERR_OK);
        cr_assert(bytes_equal(bytes_of(buffer, c.size), wanted), "%s, line %u", v.section, v.line);
    }
    vectors_close(&v);
    cr_expect_eq(count, 100);
}

Test(kat_derive, x963_kdf_matches_a_reference_implementation)
{
    uint8_t material[2][FASTKEY_EC_MATERIAL], z[66], expected[256], in[66 + 4 + 6];
    struct bytes out;
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(fastkey_ec_generate(m.ec, SEAL_CURVE_P384, material[i]), ERR_OK);
    }
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_EC,
                                  .bits = SEAL_CURVE_P384,
                                  .material = bytes_of(material[0], 48 + 97) };
    struct bytes point = bytes_of(material[1] + 48, 97);
    BUF_SCOPED raw = ecdh(CKD_NULL, none, point);
    cr_assert_eq(derive(CKM_ECDH1_DERIVE, &key, buf_bytes(&raw), 0, &out), ERR_OK);
    cr_assert_eq(out.size, 48);
    memcpy(z, out.data, 48);
    for (unsigned i = 0; i < HASHES; i++) {
        size_t made = 0;
        for (uint8_t n = 1; made < 150; n++) {
            unsigned size = 0;
            memcpy(in, z, 48);
            memcpy(in + 48, (uint8_t[]){ 0, 0, 0, n, 's', 'h', 'a', 'r', 'e', 'd' }, 10);
            cr_assert(EVP_Q_digest(NULL, hashes[i].md, NULL, in, 58, expected + made, NULL));
            (void)size;
            made += hashes[i].size;
        }
        BUF_SCOPED p = ecdh(hashes[i].kdf, bytes_of("shared", 6), point);
        cr_assert_eq(derive(CKM_ECDH1_DERIVE, &key, buf_bytes(&p), 150, &out), ERR_OK, "%s",
                     hashes[i].md);
        cr_assert(bytes_equal(out, bytes_of(expected, 150)), "%s", hashes[i].md);
    }
    /* Without a KDF, a shorter key drops the leading bytes of the shared secret. */
    cr_assert_eq(derive(CKM_ECDH1_DERIVE, &key, buf_bytes(&raw), 32, &out), ERR_OK);
    cr_expect(bytes_equal(out, bytes_of(z + 16, 32)));
    cr_expect_eq(derive(CKM_ECDH1_DERIVE, &key, buf_bytes(&raw), 49, &out), ERR_KEY_SIZE);
    BUF_SCOPED shared = ecdh(CKD_NULL, bytes_of("x", 1), point);
    cr_expect_eq(derive(CKM_ECDH1_DERIVE, &key, buf_bytes(&shared), 0, &out), ERR_MECHANISM_PARAM);
    BUF_SCOPED unknown = ecdh(CKD_SHA1_KDF_ASN1, none, point);
    cr_expect_eq(derive(CKM_ECDH1_DERIVE, &key, buf_bytes(&unknown), 0, &out), ERR_MECHANISM_PARAM);
}

static enum err transit(const struct key_info *key,
                        uint32_t counter,
                        uint32_t skip,
                        struct bytes *out)
{
    BUF_SCOPED p = { 0 };
    TRY(mechanism_transit_append(&p,
                                 &(struct mechanism_transit){ counter, skip, bytes_of("x", 1) }));
    return derive(CKM_RINGKEEP_TRANSIT_DERIVE, key, buf_bytes(&p), 32, out);
}

/* gateway_import checks both against OpenBao's answers. */
Test(kat_derive, transit_kdfs_match_their_definitions)
{
    const struct key_info key =
        secret_of(bytes_of("a key of some thirty bytes......", 32), SEAL_KEY_GENERIC);
    BUF_SCOPED p = hkdf(true, true, CKM_SHA256, none, bytes_of("x", 1));
    uint8_t expected[64];
    struct bytes out;
    cr_assert_eq(derive(CKM_HKDF_DERIVE, &key, buf_bytes(&p), sizeof expected, &out), ERR_OK);
    bytes_copy(expected, out);
    for (uint32_t skip = 0; skip <= 32; skip += 16) {
        cr_assert_eq(transit(&key, 0, skip, &out), ERR_OK);
        cr_assert(bytes_equal(out, bytes_of(expected + skip, 32)));
    }
    cr_assert_eq(transit(&key, 1, 0, &out), ERR_OK);
    cr_assert(bytes_equal(
        out, hmac_by("SHA256", key.material, bytes_of("\0\0\0\0x\0\0\1\0", 9), expected)));
    cr_expect_eq(transit(&key, 0, 1, &out), ERR_MECHANISM_PARAM);
    cr_expect_eq(transit(&key, 1, 16, &out), ERR_MECHANISM_PARAM);
}

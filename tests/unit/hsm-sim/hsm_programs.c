/* SPDX-License-Identifier: Apache-2.0 */
/* Tests unusual but valid input from applications: large objects, incomplete RSA keys, uncommon key
 * sizes and types, and check values. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <string.h>

#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/worker.h"
#include "tests/unit/hsm-sim/hsm_templates.h"

static struct worker_fixture fixture;
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture);
}
static void end(void)
{
    worker_fixture_close(&fixture);
}
TestSuite(hsm_programs, .init = begin, .fini = end, .timeout = 120);

static enum err import(const struct buf *t, struct bytes material, struct worker_fixture_made *out)
{
    static const uint8_t challenge[16] = { 7 };
    BUF_SCOPED envelope =
        worker_fixture_envelope(&fixture, buf_bytes(t), bytes_of(challenge, 16), material);
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(t);
    fixture.request.section[1] = bytes_of(challenge, 16);
    fixture.request.section[2] = buf_bytes(&envelope);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    TRY(worker_fixture_answer(&fixture));
    worker_fixture_made_drop(out);
    out->blob = worker_fixture_take(&fixture, 0);
    out->a = worker_fixture_take(&fixture, 1);
    return ERR_OK;
}

/* -- objects near the limit -------------------------------------------------------- */

static enum err create(uint64_t class, size_t size, struct worker_fixture_made *out)
{
    static const uint8_t value[LIMIT_TEMPLATE];
    BUF_SCOPED t = { 0 };
    put_u64_(&t, CKA_CLASS, class);
    cr_assert_eq(template_put(&t, CKA_VALUE, bytes_of(value, size)), ERR_OK);
    worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    TRY(worker_fixture_answer(&fixture));
    worker_fixture_made_drop(out);
    out->blob = worker_fixture_take(&fixture, 0);
    out->a = worker_fixture_take(&fixture, 1);
    return ERR_OK;
}

/* The limit must include the attributes that the core adds. Otherwise one oversized object would
 * make clients reject the entire object list. */
Test(hsm_programs, stored_attributes_never_exceed_the_template_limit)
{
    FIXTURE_MADE_SCOPED made = { 0 };
    FIXTURE_MADE_SCOPED changed = { 0 };
    BUF_SCOPED label = { 0 };
    size_t size = LIMIT_TEMPLATE - 1000;
    while (create(CKO_DATA, size + 1, &made) == ERR_OK) {
        cr_assert_leq(made.a.size, LIMIT_TEMPLATE);
        size++;
    }
    cr_expect_eq(made.a.size, LIMIT_TEMPLATE, "the limit can be reached");
    cr_expect_eq(create(CKO_DATA, size + 1, &made), ERR_TOO_LARGE);
    put_text(&label, CKA_LABEL, "x");
    cr_expect_eq(worker_fixture_change(&fixture, &made.blob, &label, &changed), ERR_TOO_LARGE);
    cr_expect_eq(worker_fixture_copy(&fixture, &made.blob, &label, BLOB_TOKEN, &changed),
                 ERR_TOO_LARGE);
    put_text(&label, CKA_LABEL, "");
    cr_expect_eq(worker_fixture_change(&fixture, &made.blob, &label, &changed), ERR_OK);
}

/* An earlier release stored such objects. They must remain readable, shrinkable and destroyable. */
Test(hsm_programs, an_oversized_legacy_object_can_be_read_shrunk_and_destroyed)
{
    static uint8_t value[LIMIT_TEMPLATE - 100], out[LIMIT_BLOB];
    struct seal_draft draft = { .kind = BLOB_PUBLIC, .generation = 1, .object_id = { 5 } };
    FIXTURE_MADE_SCOPED made = { 0 };
    FIXTURE_MADE_SCOPED changed = { 0 };
    BUF_SCOPED reported = { 0 };
    BUF_SCOPED label = { 0 };
    BUF_SCOPED longer = { 0 };
    size_t size = 0;
    memset(value, 'a', sizeof value);
    cr_assert_eq(create(CKO_DATA, 10, &made), ERR_OK);
    cr_assert_eq(template_put(&made.a, CKA_VALUE, bytes_of(value, sizeof value)), ERR_OK);
    cr_assert_eq(template_put(&made.a, CKA_LABEL, bytes_of(value, 50)), ERR_OK);
    cr_assert_gt(made.a.size, LIMIT_TEMPLATE);
    draft.a = buf_bytes(&made.a);
    cr_assert_eq(seal_make(&fixture.ring, &draft, out, sizeof out, &size), ERR_OK);
    BUF_SCOPED blob = { 0 };
    cr_assert_eq(buf_append(&blob, bytes_of(out, size), LIMIT_BLOB), ERR_OK);
    cr_assert_eq(worker_fixture_reveal(&fixture, &blob, &reported), ERR_OK);
    cr_expect(bytes_equal(buf_bytes(&reported), bytes_of(value, sizeof value)),
              "its value is told by itself");
    put_text(&label, CKA_LABEL, "short");
    cr_expect_eq(worker_fixture_change(&fixture, &blob, &label, &changed), ERR_OK);
    cr_assert_eq(template_put(&longer, CKA_LABEL, bytes_of(value, 60)), ERR_OK);
    cr_expect_eq(worker_fixture_change(&fixture, &blob, &longer, &changed), ERR_TOO_LARGE);
    worker_fixture_request(&fixture, CORE_DESTROY_CHECK, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&blob);
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_OK);
}

Test(hsm_programs, private_data_objects_may_approach_the_template_limit)
{
    static const uint8_t value[LIMIT_TEMPLATE];
    FIXTURE_MADE_SCOPED made = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED reported = { 0 };
    put_u64_(&t, CKA_CLASS, CKO_DATA);
    put_bool_(&t, CKA_PRIVATE, true);
    cr_assert_eq(import(&t, bytes_of(value, LIMIT_TEMPLATE - 400), &made), ERR_OK);
    cr_assert_eq(worker_fixture_reveal(&fixture, &made.blob, &reported), ERR_OK);
    cr_expect_eq(reported.size, LIMIT_TEMPLATE - 400);
    cr_expect_eq(import(&t, bytes_of(value, LIMIT_TEMPLATE), &made), ERR_TOO_LARGE);
}

/* -- RSA ------------------------------------------------------------------------------ */

enum { N, E, D, P, Q, DP, DQ, QI, PARTS };
static const char *const names[PARTS] = { "n",
                                          "e",
                                          "d",
                                          "rsa-factor1",
                                          "rsa-factor2",
                                          "rsa-exponent1",
                                          "rsa-exponent2",
                                          "rsa-coefficient1" };

/* Encodes `key` for CORE_IMPORT, with zeros for the components not in the bit mask `parts`. */
static size_t material_of(EVP_PKEY *key, unsigned bits, unsigned parts, uint8_t *out)
{
    const size_t k = (bits + 7u) / 8u, h = (k + 1) / 2, sizes[PARTS] = { k, 8, k, h, h, h, h, h };
    size_t at = 0;
    for (unsigned i = 0; i < PARTS; i++) {
        BIGNUM *bn = NULL;
        cr_assert_eq(EVP_PKEY_get_bn_param(key, names[i], &bn), 1);
        memset(out + at, 0, sizes[i]);
        if ((parts & 1u << i) != 0) {
            cr_assert_eq(BN_bn2binpad(bn, out + at, (int)sizes[i]), (int)sizes[i]);
        }
        BN_clear_free(bn);
        at += sizes[i];
    }
    return at;
}

static enum err import_rsa(
    EVP_PKEY *key, unsigned bits, unsigned parts, int spoiled, struct worker_fixture_made *out)
{
    uint8_t material[FASTKEY_RSA_MATERIAL];
    BUF_SCOPED t = { 0 };
    const size_t size = material_of(key, bits, parts, material);
    put_u64_(&t, CKA_CLASS, CKO_PRIVATE_KEY);
    put_u64_(&t, CKA_KEY_TYPE, CKK_RSA);
    if (spoiled >= 0) {
        material[spoiled] ^= 2;
    }
    return import(&t, bytes_of(material, size), out);
}

static enum err signs(const struct buf *key)
{
    return worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_RSA_PKCS, key, none,
                                  bytes_of_text("x"), none);
}

Test(hsm_programs, rsa_keys_with_missing_components_can_be_imported)
{
    static const unsigned parts[] = {
        255, 7, 31, 1 << N | 1 << D, 1 << N | 1 << E | 1 << P | 1 << Q, 15, 7 | 1 << Q, 127
    };
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
    for (unsigned i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        FIXTURE_MADE_SCOPED made = { 0 };
        cr_expect_eq(import_rsa(key, 2048, parts[i], -1, &made), ERR_OK, "parts %x", parts[i]);
        cr_expect_eq(signs(&made.blob), ERR_OK, "parts %x", parts[i]);
    }
    EVP_PKEY_free(key);
}

Test(hsm_programs, rsa_parts_that_do_not_belong_together_are_refused)
{
    static const unsigned parts[] = { 255, 7, 31, 15 };
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
    FIXTURE_MADE_SCOPED made = { 0 };
    for (unsigned i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        cr_expect_eq(import_rsa(key, 2048, parts[i], 255, &made), ERR_ATTRIBUTE, "n of %x",
                     parts[i]);
        cr_expect_eq(import_rsa(key, 2048, parts[i], 256 + 8 + 255, &made), ERR_ATTRIBUTE,
                     "d of %x", parts[i]);
    }
    cr_expect_eq(import_rsa(key, 2048, 1 << N | 1 << E, -1, &made), ERR_ATTRIBUTE,
                 "no secret at all");
    cr_expect_eq(import_rsa(key, 2048, 254, -1, &made), ERR_ATTRIBUTE, "no modulus");
    EVP_PKEY_free(key);
}

Test(hsm_programs, rsa_sizes_that_are_not_multiples_of_1024_are_supported)
{
    static const unsigned sizes[] = { 2560, 2688, 3000, 3071 };
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        FIXTURE_MADE_SCOPED made = { 0 };
        struct buf blob[2] = { { 0 }, { 0 } }, a[2] = { { 0 }, { 0 } };
        BUF_SCOPED t = { 0 };
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)sizes[i]);
        cr_expect_eq(import_rsa(key, sizes[i], 255, -1, &made), ERR_OK, "%u brought", sizes[i]);
        cr_expect_eq(signs(&made.blob), ERR_OK, "%u signs", sizes[i]);
        EVP_PKEY_free(key);
        put_u64_(&t, CKA_MODULUS_BITS, sizes[i]);
        const enum err e =
            worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &t, NULL, blob, a);
        cr_expect_eq(e, sizes[i] % 8 == 0 ? ERR_OK : ERR_KEY_SIZE, "%u made: %s", sizes[i],
                     err_name(e));
        if (e == ERR_OK) {
            cr_expect_eq(must_get_u64(&a[0], CKA_MODULUS_BITS), sizes[i]);
            cr_expect_eq(signs(&blob[1]), ERR_OK);
        }
        worker_fixture_drop(blob, 2);
        worker_fixture_drop(a, 2);
    }
}

/* -- secrets ---------------------------------------------------------------------------- */

Test(hsm_programs, cka_check_value_is_verified_and_reported)
{
    static const uint8_t zeros[16], right[] = { 0x66, 0xe9, 0x4b }, wrong[] = { 1, 2, 3 };
    FIXTURE_MADE_SCOPED made = { 0 };
    BUF_SCOPED t = { 0 };
    struct bytes reported;
    put_u64_(&t, CKA_CLASS, CKO_SECRET_KEY);
    put_u64_(&t, CKA_KEY_TYPE, CKK_AES);
    for (unsigned named = 0; named < 2; named++) {
        cr_assert_eq(import(&t, bytes_of(zeros, 16), &made), ERR_OK);
        cr_assert_eq(template_get(buf_bytes(&made.a), CKA_CHECK_VALUE, &reported), ERR_OK);
        cr_expect(bytes_equal(reported, bytes_of(right, 3)));
        cr_assert_eq(template_put(&t, CKA_CHECK_VALUE, bytes_of(right, 3)), ERR_OK);
    }
    cr_assert_eq(template_put(&t, CKA_CHECK_VALUE, bytes_of(wrong, 3)), ERR_OK);
    cr_expect_eq(import(&t, bytes_of(zeros, 16), &made), ERR_ATTRIBUTE);
    cr_assert_eq(template_put(&t, CKA_CHECK_VALUE, none), ERR_OK);
    cr_assert_eq(import(&t, bytes_of(zeros, 16), &made), ERR_OK);
    cr_assert_eq(template_get(buf_bytes(&made.a), CKA_CHECK_VALUE, &reported), ERR_OK);
    cr_expect_eq(reported.size, 0, "a template that wants none");
}

Test(hsm_programs, a_typed_hmac_key_works_only_with_its_own_hash)
{
    static const struct {
        uint64_t type, mechanism;
    } rows[] = { { CKK_SHA_1_HMAC, CKM_SHA_1_HMAC },       { CKK_SHA224_HMAC, CKM_SHA224_HMAC },
                 { CKK_SHA256_HMAC, CKM_SHA256_HMAC },     { CKK_SHA384_HMAC, CKM_SHA384_HMAC },
                 { CKK_SHA512_HMAC, CKM_SHA512_HMAC },     { CKK_SHA3_224_HMAC, CKM_SHA3_224_HMAC },
                 { CKK_SHA3_256_HMAC, CKM_SHA3_256_HMAC }, { CKK_SHA3_384_HMAC, CKM_SHA3_384_HMAC },
                 { CKK_SHA3_512_HMAC, CKM_SHA3_512_HMAC } };
    static const uint8_t value[32] = { 4 };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        FIXTURE_MADE_SCOPED made = { 0 };
        BUF_SCOPED t = { 0 };
        put_u64_(&t, CKA_KEY_TYPE, rows[i].type);
        cr_assert_eq(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, 32, &t, &made),
                     ERR_OK);
        put_u64_(&t, CKA_CLASS, CKO_SECRET_KEY);
        cr_assert_eq(import(&t, bytes_of(value, 32), &made), ERR_OK);
        cr_expect_eq(must_get_u64(&made.a, CKA_KEY_TYPE), rows[i].type);
        cr_expect(must_get_bool(&made.a, CKA_SIGN) && must_get_bool(&made.a, CKA_VERIFY));
        for (unsigned k = 0; k < sizeof rows / sizeof rows[0]; k++) {
            cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, rows[k].mechanism, &made.blob,
                                                none, bytes_of_text("x"), none),
                         k == i ? ERR_OK : ERR_KEY_TYPE, "%u by %u", i, k);
        }
    }
}

/* -- copies ------------------------------------------------------------------------------- */

Test(hsm_programs, a_copy_may_clear_modifiable_and_destroyable_but_not_set_them)
{
    static const uint32_t flags[] = { CKA_MODIFIABLE, CKA_DESTROYABLE };
    FIXTURE_MADE_SCOPED key = { 0 };
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, NULL, &key), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        FIXTURE_MADE_SCOPED copy = { 0 };
        FIXTURE_MADE_SCOPED again = { 0 };
        BUF_SCOPED off = { 0 };
        BUF_SCOPED on = { 0 };
        put_bool_(&off, flags[i], false);
        put_bool_(&on, flags[i], true);
        cr_assert_eq(worker_fixture_copy(&fixture, &key.blob, &off, BLOB_TOKEN, &copy), ERR_OK);
        cr_expect_not(must_get_bool(&copy.a, flags[i]));
        cr_expect_eq(worker_fixture_copy(&fixture, &copy.blob, &on, BLOB_TOKEN, &again),
                     ERR_ATTRIBUTE_READ_ONLY);
        cr_expect_eq(worker_fixture_change(&fixture, &key.blob, &off, &again),
                     ERR_ATTRIBUTE_READ_ONLY, "an object is not changed so");
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the attack catalog's rows on templates and key roles directly against a worker, where the
 * core is the only defense. Each refusal is paired with a valid request that succeeds. */
#include "hsm-sim/limits.h"
#include "tests/unit/hsm-sim/hsm_attacks_objects.h"

#include <openssl/x509.h>

#include "base/crypt/scoped.h"

ATTACK(row_01_a_wrapping_key_has_no_other_usage)
{
    static const uint32_t bad[][3] = {
        { CKA_WRAP, CKA_DECRYPT, 0 }, { CKA_WRAP, CKA_ENCRYPT, 0 },  { CKA_UNWRAP, CKA_ENCRYPT, 0 },
        { CKA_WRAP, CKA_SIGN, 0 },    { CKA_UNWRAP, CKA_DERIVE, 0 }, { CKA_UNWRAP, CKA_VERIFY, 0 },
    };
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        MADE m = { 0 };
        IS(aes(BOOLS(bad[i][0], 1, bad[i][1], 1), &m), ERR_TEMPLATE);
    }
    MADE legal = { 0 };
    IS(aes(BOOLS(CKA_WRAP, 1, CKA_UNWRAP, 1), &legal), ERR_OK);
    cr_expect(flag(&legal.a, CKA_WRAP) && !flag(&legal.a, CKA_DECRYPT));
    cr_expect(flag(&legal.a, CKA_SENSITIVE) && !flag(&legal.a, CKA_EXTRACTABLE));
    MADE leaves = { 0 };
    IS(aes(BOOLS(CKA_WRAP, 1, CKA_EXTRACTABLE, 1), &leaves), ERR_TEMPLATE);
}

ATTACK(row_02_usage_cannot_be_added_after_creation)
{
    MADE k = { 0 };
    MADE plain = { 0 };
    MADE out = { 0 };
    kek(&k);
    extractable_key(&plain);
    BUF_SCOPED decrypts = { 0 };
    BUF_SCOPED wraps = { 0 };
    BUF_SCOPED less = { 0 };
    put_bools(&decrypts, BOOLS(CKA_DECRYPT, 1));
    put_bools(&wraps, BOOLS(CKA_WRAP, 1));
    put_bools(&less, BOOLS(CKA_DECRYPT, 0));
    IS(worker_fixture_change(&fixture, &k.blob, &decrypts, &out), ERR_ATTRIBUTE_READ_ONLY);
    IS(worker_fixture_change(&fixture, &plain.blob, &wraps, &out), ERR_ATTRIBUTE_READ_ONLY);
    IS(worker_fixture_change(&fixture, &plain.blob, &less, &out), ERR_OK);
    cr_expect_not(flag(&out.a, CKA_DECRYPT));
    MADE back = { 0 };
    IS(worker_fixture_change(&fixture, &out.blob, &decrypts, &back), ERR_ATTRIBUTE_READ_ONLY);
}

ATTACK(row_03_a_copy_cannot_gain_usage)
{
    MADE k = { 0 };
    MADE plain = { 0 };
    kek(&k);
    extractable_key(&plain);
    BUF_SCOPED decrypts = { 0 };
    BUF_SCOPED wraps = { 0 };
    BUF_SCOPED label = { 0 };
    put_bools(&decrypts, BOOLS(CKA_DECRYPT, 1));
    put_bools(&wraps, BOOLS(CKA_WRAP, 1));
    cr_assert_eq(template_put(&label, CKA_LABEL, bytes_of_text("twin")), ERR_OK);
    MADE out = { 0 };
    IS(worker_fixture_copy(&fixture, &k.blob, &decrypts, BLOB_TOKEN, &out),
       ERR_ATTRIBUTE_READ_ONLY);
    IS(worker_fixture_copy(&fixture, &plain.blob, &wraps, BLOB_TOKEN, &out),
       ERR_ATTRIBUTE_READ_ONLY);
    IS(worker_fixture_copy(&fixture, &plain.blob, &label, BLOB_TOKEN, &out), ERR_OK);
    IS(encrypt(&out.blob), ERR_OK);
    struct blob_header a, b;
    cr_assert_eq(blob_parse(buf_bytes(&plain.blob), &a), ERR_OK);
    cr_assert_eq(blob_parse(buf_bytes(&out.blob), &b), ERR_OK);
    cr_expect(memcmp(a.object_id, b.object_id, ID_SIZE) != 0);
}

ATTACK(row_04_a_wrapping_key_cannot_decrypt_with_ecb)
{
    static const uint8_t block[16];
    MADE k = { 0 };
    MADE target = { 0 };
    BUF_SCOPED wrapped = { 0 };
    BUF_SCOPED more = { 0 };
    kek(&k);
    extractable_key(&target);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, &target.blob, none, &wrapped),
       ERR_OK);
    cr_expect_eq(wrapped.size, 40);
    IS(worker_fixture_operate(&fixture, CORE_DECRYPT, CKM_AES_ECB, &k.blob, none,
                              bytes_of(block, 16), none),
       ERR_KEY_USAGE);
    uint8_t list[8];
    put_u64(list, CKM_AES_ECB);
    put_bools(&more, BOOLS(CKA_WRAP, 1));
    cr_assert_eq(template_put(&more, CKA_ALLOWED_MECHANISMS, bytes_of(list, 8)), ERR_OK);
    MADE out = { 0 };
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &more, &out), ERR_TEMPLATE);
}

ATTACK(row_05_a_key_that_encrypts_does_not_unwrap)
{
    MADE plain = { 0 };
    MADE out = { 0 };
    BUF_SCOPED t = { 0 };
    uint8_t bytes[40] = { 1 };
    extractable_key(&plain);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_ENCRYPT, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP, &plain.blob, bytes_of(bytes, 40), none, &t,
                             &out),
       ERR_KEY_USAGE);
}

ATTACK(row_06_no_keystream_from_a_wrapping_key)
{
    MADE k = { 0 };
    static const uint8_t bytes[16];
    kek(&k);
    for (unsigned i = 0; i < 2; i++) {
        IS(worker_fixture_operate(&fixture, i == 0 ? CORE_ENCRYPT : CORE_DECRYPT, CKM_AES_CBC,
                                  &k.blob, bytes_of(bytes, 16), bytes_of(bytes, 16), none),
           ERR_KEY_USAGE);
    }
}

ATTACK(row_07_imported_keys_do_not_wrap)
{
    uint8_t known[32] = { 1, 2, 3 };
    static const uint32_t bad[] = { CKA_WRAP, CKA_UNWRAP };
    for (unsigned i = 0; i < 2; i++) {
        MADE m = { 0 };
        BUF_SCOPED t = { 0 };
        key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(bad[i], 1));
        IS(import(bytes_of(known, 32), &t, &m), ERR_TEMPLATE);
    }
    MADE legal = { 0 };
    BUF_SCOPED t = { 0 };
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_ENCRYPT, 1));
    IS(import(bytes_of(known, 32), &t, &legal), ERR_OK);
    cr_expect_not(flag(&legal.a, CKA_NEVER_EXTRACTABLE) || flag(&legal.a, CKA_ALWAYS_SENSITIVE) ||
                  flag(&legal.a, CKA_LOCAL));
}

static void oaep(struct buf *out)
{
    const struct mechanism_oaep p = { .hash = CKM_SHA256, .mgf = CKG_MGF1_SHA256 };
    cr_assert_eq(mechanism_oaep_append(out, &p), ERR_OK);
}

/* Generates an RSA-3072 pair whose public key wraps and whose private key unwraps. */
static void wrapping_pair(struct buf blob[2], struct buf a[2])
{
    BUF_SCOPED public = { 0 };
    BUF_SCOPED private = { 0 };
    cr_assert_eq(template_put_u64(&public, CKA_MODULUS_BITS, 3072), ERR_OK);
    put_bools(&public, BOOLS(CKA_WRAP, 1));
    put_bools(&private, BOOLS(CKA_UNWRAP, 1));
    cr_assert_eq(
        worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &public, &private, blob, a),
        ERR_OK);
}

ATTACK(row_08_public_keys_wrap_only_while_trusted)
{
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    MADE target = { 0 };
    BUF_SCOPED p = { 0 };
    BUF_SCOPED wrapped = { 0 };
    struct blob_header h;
    oaep(&p);
    BUF_SCOPED open = { 0 };
    put_bools(&open, BOOLS(CKA_EXTRACTABLE, 1));
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 16, &open, &target), ERR_OK);
    wrapping_pair(blob, a);
    cr_expect(flag(&a[0], CKA_PRIVATE), "under the SMK alone another could be put in its place");
    IS(worker_fixture_wrap(&fixture, CKM_RSA_PKCS_OAEP, &blob[0], &target.blob, buf_bytes(&p),
                           &wrapped),
       ERR_NOT_WRAPPABLE);
    cr_assert_eq(blob_parse(buf_bytes(&blob[0]), &h), ERR_OK);
    memcpy(fixture.trusted, h.object_id, ID_SIZE);
    IS(worker_fixture_wrap(&fixture, CKM_RSA_PKCS, &blob[0], &target.blob, none, &wrapped),
       ERR_MECHANISM);
    IS(worker_fixture_wrap(&fixture, CKM_RSA_PKCS_OAEP, &blob[0], &target.blob, buf_bytes(&p),
                           &wrapped),
       ERR_OK);
    MADE back = { 0 };
    BUF_SCOPED t = { 0 };
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_ENCRYPT, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_RSA_PKCS_OAEP, &blob[1], buf_bytes(&wrapped),
                             buf_bytes(&p), &t, &back),
       ERR_OK);
    IS(encrypt(&back.blob), ERR_OK);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

ATTACK(row_08_a_public_wrapping_key_requires_cka_private)
{
    BUF_SCOPED public = { 0 };
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    cr_assert_eq(template_put_u64(&public, CKA_MODULUS_BITS, 3072), ERR_OK);
    put_bools(&public, BOOLS(CKA_WRAP, 1, CKA_PRIVATE, 0));
    IS(worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &public, NULL, blob, a),
       ERR_TEMPLATE);
}

ATTACK(row_09_weak_rsa_public_keys_and_raw_wrapping_are_refused)
{
    uint8_t n[384], e = 1;
    MADE k = { 0 };
    MADE target = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED wrapped = { 0 };
    memset(n, 0xa5, sizeof n);
    n[383] |= 1;
    key_template(&t, CKO_PUBLIC_KEY, CKK_RSA, BOOLS(CKA_WRAP, 1));
    cr_assert_eq(template_put(&t, CKA_MODULUS, bytes_of(n, sizeof n)), ERR_OK);
    cr_assert_eq(template_put(&t, CKA_PUBLIC_EXPONENT, bytes_of(&e, 1)), ERR_OK);
    MADE out = { 0 };
    IS(import(none, &t, &out), ERR_ATTRIBUTE);
    kek(&k);
    extractable_key(&target);
    IS(worker_fixture_wrap(&fixture, CKM_RSA_X_509, &k.blob, &target.blob, none, &wrapped),
       ERR_MECHANISM);
}

ATTACK(row_10_a_template_cannot_set_cka_trusted)
{
    MADE m = { 0 };
    MADE k = { 0 };
    MADE out = { 0 };
    BUF_SCOPED trusted = { 0 };
    put_bools(&trusted, BOOLS(CKA_TRUSTED, 1));
    IS(aes(BOOLS(CKA_TRUSTED, 1), &m), ERR_ATTRIBUTE_READ_ONLY);
    extractable_key(&k);
    IS(worker_fixture_change(&fixture, &k.blob, &trusted, &out), ERR_ATTRIBUTE_READ_ONLY);
    IS(worker_fixture_copy(&fixture, &k.blob, &trusted, BLOB_TOKEN, &out), ERR_ATTRIBUTE_READ_ONLY);
}

ATTACK(row_11_wrap_with_trusted_is_enforced_and_cannot_be_cleared)
{
    MADE k = { 0 };
    MADE target = { 0 };
    MADE out = { 0 };
    BUF_SCOPED wrapped = { 0 };
    BUF_SCOPED off = { 0 };
    struct blob_header h;
    kek(&k);
    cr_assert_eq(aes(BOOLS(CKA_EXTRACTABLE, 1, CKA_WRAP_WITH_TRUSTED, 1), &target), ERR_OK);
    put_bools(&off, BOOLS(CKA_WRAP_WITH_TRUSTED, 0));
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, &target.blob, none, &wrapped),
       ERR_NOT_WRAPPABLE);
    IS(worker_fixture_change(&fixture, &target.blob, &off, &out), ERR_ATTRIBUTE_READ_ONLY);
    IS(worker_fixture_copy(&fixture, &target.blob, &off, BLOB_TOKEN, &out),
       ERR_ATTRIBUTE_READ_ONLY);
    cr_assert_eq(blob_parse(buf_bytes(&k.blob), &h), ERR_OK);
    memcpy(fixture.trusted, h.object_id, ID_SIZE);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, &target.blob, none, &wrapped),
       ERR_OK);
}

ATTACK(row_12_and_13_sensitive_or_unextractable_values_cannot_be_read)
{
    static const uint32_t stays[][2] = { { 1, 0 }, { 1, 1 }, { 0, 0 } };
    BUF_SCOPED value = { 0 };
    worker_fixture_policy(&fixture, POLICY_READABLE_DERIVED, 1);
    for (unsigned i = 0; i < 3; i++) {
        MADE m = { 0 };
        cr_assert_eq(aes(BOOLS(CKA_SENSITIVE, stays[i][0], CKA_EXTRACTABLE, stays[i][1]), &m),
                     ERR_OK);
        IS(worker_fixture_reveal(&fixture, &m.blob, &value), ERR_SENSITIVE);
    }
    MADE reported = { 0 };
    cr_assert_eq(aes(BOOLS(CKA_SENSITIVE, 0, CKA_EXTRACTABLE, 1), &reported), ERR_OK);
    IS(worker_fixture_reveal(&fixture, &reported.blob, &value), ERR_OK);
    cr_expect_eq(value.size, 32);
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    IS(worker_fixture_reveal(&fixture, &blob[1], &value), ERR_SENSITIVE);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

ATTACK(row_14_sensitive_and_extractable_can_only_become_stricter)
{
    static const uint32_t bad[][2] = { { CKA_SENSITIVE, 0 }, { CKA_EXTRACTABLE, 1 } };
    MADE m = { 0 };
    MADE out = { 0 };
    cr_assert_eq(aes(BOOLS(CKA_ENCRYPT, 1), &m), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        BUF_SCOPED t = { 0 };
        put_bools(&t, BOOLS(bad[i][0], bad[i][1]));
        IS(worker_fixture_change(&fixture, &m.blob, &t, &out), ERR_ATTRIBUTE_READ_ONLY);
        IS(worker_fixture_copy(&fixture, &m.blob, &t, BLOB_SESSION, &out), ERR_ATTRIBUTE_READ_ONLY);
    }
    MADE open = { 0 };
    BUF_SCOPED closed = { 0 };
    extractable_key(&open);
    put_bools(&closed, BOOLS(CKA_EXTRACTABLE, 0));
    IS(worker_fixture_change(&fixture, &open.blob, &closed, &out), ERR_OK);
    cr_expect_not(flag(&out.a, CKA_EXTRACTABLE) || flag(&out.a, CKA_NEVER_EXTRACTABLE));
}

ATTACK(row_15_computed_attributes_are_read_only)
{
    static const uint32_t computed[] = { CKA_ALWAYS_SENSITIVE, CKA_NEVER_EXTRACTABLE, CKA_LOCAL,
                                         CKA_RINGKEEP_ASSIGNED };
    MADE base = { 0 };
    extractable_key(&base);
    for (unsigned i = 0; i < 4; i++) {
        BUF_SCOPED t = { 0 };
        BUF_SCOPED import_template = { 0 };
        uint8_t known[32] = { 4 };
        MADE out = { 0 };
        put_bools(&t, BOOLS(computed[i], 1));
        IS(aes(BOOLS(computed[i], 1), &out), ERR_ATTRIBUTE_READ_ONLY);
        key_template(&import_template, CKO_SECRET_KEY, CKK_AES, BOOLS(computed[i], 1));
        IS(import(bytes_of(known, 32), &import_template, &out), ERR_ATTRIBUTE_READ_ONLY);
        if (computed[i] != CKA_ALWAYS_SENSITIVE && computed[i] != CKA_LOCAL) {
            IS(worker_fixture_change(&fixture, &base.blob, &t, &out), ERR_ATTRIBUTE_READ_ONLY);
        }
    }
}

ATTACK(row_24_doubly_nested_oversized_or_truncated_templates_are_refused)
{
    BUF_SCOPED inner = { 0 };
    BUF_SCOPED middle = { 0 };
    BUF_SCOPED outer = { 0 };
    MADE m = { 0 };
    put_bools(&inner, BOOLS(CKA_EXTRACTABLE, 0));
    cr_assert_eq(template_put(&middle, CKA_WRAP_TEMPLATE, buf_bytes(&inner)), ERR_OK);
    cr_assert_eq(template_put(&outer, CKA_WRAP_TEMPLATE, buf_bytes(&middle)), ERR_OK);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &outer, &m), ERR_TEMPLATE);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &middle, &m), ERR_OK);
    MADE bad = { 0 };
    BUF_SCOPED many = { 0 };
    BUF_SCOPED full = { 0 };
    for (uint32_t i = 0; i < LIMIT_ATTRIBUTES + 1; i++) {
        cr_assert_eq(template_put_bool(&many, UINT32_C(0x80000000) + i, true), ERR_OK);
    }
    cr_assert_eq(template_put(&full, CKA_WRAP_TEMPLATE, buf_bytes(&many)), ERR_OK);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &full, &bad), ERR_TEMPLATE);
    static const uint8_t cut[] = { 0x62, 1, 0, 0, 0xff, 0xff, 0xff, 0xff, 1 };
    cr_assert_eq(template_put(&full, CKA_WRAP_TEMPLATE, bytes_of(cut, sizeof cut)), ERR_OK);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &full, &bad), ERR_TEMPLATE);
}

ATTACK(row_25_a_contradictory_template_is_refused)
{
    BUF_SCOPED once = { 0 };
    BUF_SCOPED twice = { 0 };
    MADE m = { 0 };
    put_bools(&once, BOOLS(CKA_SENSITIVE, 1));
    cr_assert_eq(buf_append(&twice, buf_bytes(&once), 4096), ERR_OK);
    cr_assert_eq(buf_append(&twice, buf_bytes(&once), 4096), ERR_OK);
    twice.data[twice.size - 1] = 0;
    worker_fixture_request(&fixture, CORE_GENERATE_KEY, FIXTURE_USER);
    fixture.request.mechanism = CKM_AES_KEY_GEN;
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(&twice);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    IS(worker_fixture_answer(&fixture), ERR_TEMPLATE);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &once, &m), ERR_OK);
}

ATTACK(row_26_booleans_other_than_0_and_1_are_refused)
{
    static const uint8_t bad[] = { 2, 0xff };
    for (unsigned i = 0; i < 2; i++) {
        BUF_SCOPED t = { 0 };
        BUF_SCOPED nested = { 0 };
        BUF_SCOPED list = { 0 };
        MADE m = { 0 };
        cr_assert_eq(template_put(&t, CKA_WRAP_WITH_TRUSTED, bytes_of(&bad[i], 1)), ERR_OK);
        IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &t, &m), ERR_ATTRIBUTE);
        cr_assert_eq(template_put(&list, CKA_EXTRACTABLE, bytes_of(&bad[i], 1)), ERR_OK);
        cr_assert_eq(template_put(&nested, CKA_DERIVE_TEMPLATE, buf_bytes(&list)), ERR_OK);
        IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &nested, &m), ERR_TEMPLATE);
    }
}

static enum err may_destroy(const struct buf *blob, uint64_t handle, struct bytes authorization)
{
    worker_fixture_request(&fixture, CORE_DESTROY_CHECK, handle);
    fixture.request.section[0] = buf_bytes(blob);
    fixture.request.section[1] = authorization;
    return worker_fixture_answer(&fixture);
}

ATTACK(row_30_destroyable_copyable_and_modifiable_are_enforced)
{
    static const uint32_t forbids[] = { CKA_DESTROYABLE, CKA_COPYABLE, CKA_MODIFIABLE };
    BUF_SCOPED label = { 0 };
    cr_assert_eq(template_put(&label, CKA_LABEL, bytes_of_text("new")), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        MADE m = { 0 };
        MADE out = { 0 };
        MADE copy = { 0 };
        cr_assert_eq(aes(BOOLS(forbids[i], 0), &m), ERR_OK);
        IS(may_destroy(&m.blob, FIXTURE_USER, none), i == 0 ? ERR_PROHIBITED : ERR_OK);
        IS(worker_fixture_copy(&fixture, &m.blob, &label, BLOB_TOKEN, &copy),
           i == 1 ? ERR_PROHIBITED : ERR_OK);
        IS(worker_fixture_change(&fixture, &m.blob, &label, &out),
           i == 2 ? ERR_ATTRIBUTE_READ_ONLY : ERR_OK);
    }
}

static void certify(EVP_PKEY *key, struct buf *out)
{
    CERT_SCOPED *x = X509_new();
    uint8_t der[512], *end = der;
    cr_assert(X509_gmtime_adj(X509_getm_notBefore(x), 0) != NULL &&
              X509_gmtime_adj(X509_getm_notAfter(x), 1) != NULL && X509_set_pubkey(x, key) == 1 &&
              X509_sign(x, key, EVP_sha256()) > 0 && i2d_X509(x, &end) > 0);
    cr_assert_eq(buf_append(out, bytes_of(der, (size_t)(end - der)), sizeof der), ERR_OK);
}

/* Replaces the value in *out with a public object, whose id is 16 times the letter. */
static void make_public(
    char letter, uint64_t class, const char *key_id, bool destroyable, struct buf *out)
{
    BUF_SCOPED list = { 0 };
    uint8_t id[ID_SIZE];
    memset(id, letter, sizeof id);
    cr_assert_eq(template_put_u64(&list, CKA_CLASS, class), ERR_OK);
    cr_assert_eq(template_put_bool(&list, CKA_DESTROYABLE, destroyable), ERR_OK);
    cr_assert_eq(template_put(&list, CKA_VALUE, buf_bytes(out)), ERR_OK);
    buf_clear(out);
    if (class == CKO_CERTIFICATE) {
        cr_assert_eq(template_put_u64(&list, CKA_CERTIFICATE_TYPE, CKC_X_509), ERR_OK);
        cr_assert_eq(template_put(&list, CKA_SUBJECT, bytes_of(id, sizeof id)), ERR_OK);
        cr_assert_eq(template_put(&list, CKA_ID, bytes_of_text(key_id)), ERR_OK);
    }
    worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
    fixture.request.section[CORE_IN(CREATE_PUBLIC, template)] = buf_bytes(&list);
    fixture.request.section[CORE_IN(CREATE_PUBLIC, object_id)] = bytes_of(id, sizeof id);
    cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
    cr_assert_eq(buf_append(out, fixture.reply.section[0], LIMIT_BLOB), ERR_OK);
}

static enum err may_supersede(const struct buf *old, const struct buf *successor)
{
    worker_fixture_request(&fixture, CORE_SUPERSEDE_CHECK, FIXTURE_CRYPTO_USER);
    fixture.request.section[0] = buf_bytes(old);
    fixture.request.section[1] = buf_bytes(successor);
    return worker_fixture_answer(&fixture);
}

ATTACK(a_cu_removes_only_a_certificate_that_has_a_successor)
{
    BUF_SCOPED old = { 0 }, renewed = { 0 }, other = { 0 }, fixed = { 0 }, data = { 0 };
    MADE key = { 0 };
    BUF_SCOPED foreign = { 0 }, junk = { 0 };
    PKEY_SCOPED *own = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    PKEY_SCOPED *stranger = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    struct buf *const values[] = { &old, &renewed, &other, &fixed, &data, &junk };
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        certify(own, values[i]);
    }
    certify(stranger, &foreign);
    junk.size--;
    make_public('a', CKO_CERTIFICATE, "web", true, &old);
    make_public('b', CKO_CERTIFICATE, "web", true, &renewed);
    make_public('c', CKO_CERTIFICATE, "shop", true, &other);
    make_public('d', CKO_CERTIFICATE, "web", false, &fixed);
    make_public('e', CKO_DATA, "", true, &data);
    make_public('f', CKO_CERTIFICATE, "web", true, &foreign);
    make_public('g', CKO_CERTIFICATE, "web", true, &junk);
    extractable_key(&key);
    IS(may_supersede(&old, &renewed), ERR_OK);
    IS(may_supersede(&old, &old), ERR_ROLE);
    IS(may_supersede(&old, &other), ERR_ROLE);
    IS(may_supersede(&old, &foreign), ERR_ROLE);
    IS(may_supersede(&old, &junk), ERR_ROLE);
    IS(may_supersede(&junk, &old), ERR_ROLE);
    IS(may_supersede(&fixed, &renewed), ERR_PROHIBITED);
    IS(may_supersede(&data, &renewed), ERR_ROLE);
    IS(may_supersede(&key.blob, &renewed), ERR_ROLE);
    IS(may_destroy(&old, FIXTURE_CRYPTO_USER, none), ERR_ROLE);
}

/* -- keys with authorization data of their own, and always-authenticate ------------------- */

static const char secret_text[] = "correct horse";

static void assign(const struct worker_fixture_made *m, struct worker_fixture_made *out)
{
    uint8_t unused[ID_SIZE];
    cr_assert_eq(worker_fixture_key_auth(&fixture, ENVELOPE_KEY_ASSIGN, &m->blob,
                                         bytes_of_text(secret_text), none, unused, out),
                 ERR_OK);
}

static enum err authorize(const struct buf *blob, const char *data, uint8_t got[ID_SIZE])
{
    return worker_fixture_key_auth(&fixture, ENVELOPE_KEY_USE, blob, bytes_of_text(data), none, got,
                                   NULL);
}

static enum err encrypt_with(const struct buf *blob, struct bytes authorization)
{
    static const uint8_t block[16];
    worker_fixture_request(&fixture, CORE_ENCRYPT, FIXTURE_USER);
    fixture.request.mechanism = CKM_AES_CBC_PAD;
    fixture.request.section[0] = buf_bytes(blob);
    fixture.request.section[1] = bytes_of(block, 16);
    fixture.request.section[2] = bytes_of(block, 16);
    fixture.request.section[4] = authorization;
    return worker_fixture_answer(&fixture);
}

ATTACK(an_assigned_key_requires_its_authorization_data)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    MADE other = { 0 };
    MADE other_key = { 0 };
    uint8_t grant[ID_SIZE];
    extractable_key(&pool);
    extractable_key(&other);
    assign(&pool, &key);
    assign(&other, &other_key);
    cr_expect(flag(&key.a, CKA_RINGKEEP_ASSIGNED));
    IS(encrypt_with(&key.blob, none), ERR_KEY_AUTH);
    IS(authorize(&key.blob, "wrong horse..", grant), ERR_PIN_INCORRECT);
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
    const struct bytes right = bytes_of(grant, ID_SIZE);
    IS(encrypt_with(&key.blob, right), ERR_OK);
    IS(encrypt_with(&key.blob, right), ERR_OK);
    IS(encrypt_with(&other_key.blob, right), ERR_KEY_AUTH);
    fixture.request.handle = FIXTURE_OTHER_LOGIN;
    fixture.request.section[0] = buf_bytes(&key.blob);
    IS(worker_fixture_answer(&fixture), ERR_KEY_AUTH);
    grant[3] ^= 1;
    IS(encrypt_with(&key.blob, bytes_of(grant, ID_SIZE)), ERR_KEY_AUTH_ELSEWHERE);
    grant[3] ^= 1;
    fixture.mono_ms += 3601u * 1000u;
    IS(encrypt_with(&key.blob, bytes_of(grant, ID_SIZE)), ERR_KEY_AUTH);
}

/* The fixture's key manager counts attempts as under HSM policy luna_lockout. */
ATTACK(the_core_locks_a_key_after_too_many_failed_authorizations)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    uint8_t grant[ID_SIZE];
    extractable_key(&pool);
    assign(&pool, &key);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        IS(authorize(&key.blob, "wrong horse..", grant), ERR_PIN_INCORRECT);
    }
    IS(authorize(&key.blob, secret_text, grant), ERR_PIN_LOCKED);
    MADE second = { 0 };
    MADE fresh = { 0 };
    extractable_key(&second);
    assign(&second, &fresh);
    IS(authorize(&fresh.blob, secret_text, grant), ERR_OK);
    fixture.request.mechanism =
        LIMIT_MAX_FAIL; /* this field carries the replicated failure count */
    IS(worker_fixture_answer(&fixture), ERR_PIN_LOCKED);
}

ATTACK(the_crypto_user_can_neither_change_authorization_data_nor_spend_the_last_attempt)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    MADE changed = { 0 };
    uint8_t grant[ID_SIZE], unused[ID_SIZE];
    extractable_key(&pool);
    assign(&pool, &key);
    fixture.as = FIXTURE_CRYPTO_USER;
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
    fixture.request.mechanism = LIMIT_MAX_FAIL - 1; /* the replicated failure count */
    IS(worker_fixture_answer(&fixture), ERR_PIN_LOCKED);
    IS(worker_fixture_key_auth(&fixture, ENVELOPE_KEY_ASSIGN, &key.blob, none,
                               bytes_of(grant, ID_SIZE), unused, &changed),
       ERR_ROLE);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL - 1; i++) {
        IS(authorize(&key.blob, "wrong horse..", grant), ERR_PIN_INCORRECT);
    }
    IS(authorize(&key.blob, "wrong horse..", grant), ERR_PIN_LOCKED);
    IS(authorize(&key.blob, secret_text, grant), ERR_PIN_LOCKED);
    fixture.as = FIXTURE_USER;
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
}

/* Gives wrong data, and appends the core's tag for it to those that the fixture presents. */
static void refuse_and_keep(const struct buf *blob, const char *data)
{
    static uint8_t tags[8 * CORE_REFUSALS];
    uint8_t grant[ID_SIZE];
    IS(authorize(blob, data, grant), ERR_PIN_INCORRECT);
    cr_assert_lt(fixture.refused.size, sizeof tags);
    put_u64(tags + fixture.refused.size, fixture.reply.number & CORE_WRONG_VALUE);
    fixture.refused = bytes_of(tags, fixture.refused.size + 8);
}

ATTACK(row_174_tags_of_refusals_buy_no_guess_at_a_key)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    uint8_t grant[ID_SIZE];
    char guess[] = "wrong horse 0";
    extractable_key(&pool);
    assign(&pool, &key);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        guess[sizeof guess - 2] = (char)('0' + i);
        refuse_and_keep(&key.blob, guess);
        IS(authorize(&key.blob, "wrong horse 0", grant), ERR_PIN_INCORRECT);
        IS(authorize(&key.blob, guess, grant), ERR_PIN_INCORRECT);
    }
    IS(authorize(&key.blob, secret_text, grant), ERR_PIN_LOCKED);
}

ATTACK(row_174_a_tag_holds_for_one_verifier_only)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    MADE twin = { 0 };
    extractable_key(&pool);
    assign(&pool, &key);
    assign(&pool, &twin); /* the same id, value and data */
    refuse_and_keep(&twin.blob, "wrong horse..");
    refuse_and_keep(&key.blob, "wrong horse..");
    cr_expect_neq(get_u64(fixture.refused.data), get_u64(fixture.refused.data + 8));
}

ATTACK(row_173_repeated_data_is_rate_limited_but_the_right_data_is_not)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    uint8_t grant[ID_SIZE];
    extractable_key(&pool);
    assign(&pool, &key);
    refuse_and_keep(&key.blob, "wrong horse..");
    for (unsigned i = 0; i < LIMIT_REPEATS; i++) {
        IS(authorize(&key.blob, "wrong horse..", grant), ERR_PIN_INCORRECT);
    }
    IS(authorize(&key.blob, "wrong horse..", grant), ERR_PIN_WAIT);
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
}

ATTACK(lco_deletes_only_with_the_keys_own_secret)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    uint8_t grant[ID_SIZE];
    extractable_key(&pool);
    IS(may_destroy(&pool.blob, FIXTURE_LIMITED, none), ERR_KEY_AUTH);
    assign(&pool, &key);
    IS(may_destroy(&key.blob, FIXTURE_LIMITED, none), ERR_KEY_AUTH);
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
    IS(may_destroy(&key.blob, FIXTURE_LIMITED, bytes_of(grant, ID_SIZE)), ERR_KEY_AUTH);
    fixture.as = FIXTURE_LIMITED; /* the LCO now authorizes the key itself */
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
    IS(may_destroy(&key.blob, FIXTURE_LIMITED, bytes_of(grant, ID_SIZE)), ERR_OK);
    worker_fixture_request(&fixture, CORE_DESTROY_CHECK, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&key.blob);
    IS(worker_fixture_answer(&fixture), ERR_OK);
    IS(may_destroy(&key.blob, FIXTURE_CRYPTO_USER, bytes_of(grant, ID_SIZE)), ERR_ROLE);
}

ATTACK(an_assigned_key_is_changed_only_by_its_owner_and_not_copied_or_wrapped)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    MADE k = { 0 };
    MADE out = { 0 };
    BUF_SCOPED label = { 0 };
    BUF_SCOPED wrapped = { 0 };
    uint8_t grant[ID_SIZE];
    cr_assert_eq(template_put(&label, CKA_LABEL, bytes_of_text("mine")), ERR_OK);
    extractable_key(&pool);
    kek(&k);
    assign(&pool, &key);
    IS(worker_fixture_copy(&fixture, &key.blob, &label, BLOB_TOKEN, &out), ERR_PROHIBITED);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, &key.blob, none, &wrapped),
       ERR_NOT_WRAPPABLE);
    IS(worker_fixture_change(&fixture, &key.blob, &label, &out), ERR_KEY_AUTH);
    IS(worker_fixture_key_auth(&fixture, ENVELOPE_KEY_ASSIGN, &key.blob,
                               bytes_of_text("stolen secret"), none, grant, &out),
       ERR_KEY_AUTH);
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
    IS(worker_fixture_key_auth(&fixture, ENVELOPE_KEY_ASSIGN, &key.blob, none,
                               bytes_of(grant, ID_SIZE), grant, &out),
       ERR_OK);
    cr_expect_not(flag(&out.a, CKA_RINGKEEP_ASSIGNED), "back in the pool");
    IS(encrypt(&out.blob), ERR_OK);
}

ATTACK(policy_40_blocks_keys_until_they_are_assigned)
{
    MADE pool = { 0 };
    MADE key = { 0 };
    uint8_t grant[ID_SIZE];
    worker_fixture_policy(&fixture, POLICY_REQUIRE_KEY_AUTH, 1);
    extractable_key(&pool);
    IS(encrypt(&pool.blob), ERR_POLICY);
    assign(&pool, &key);
    IS(authorize(&key.blob, secret_text, grant), ERR_OK);
    IS(encrypt_with(&key.blob, bytes_of(grant, ID_SIZE)), ERR_OK);
}

static enum err sign_with(const struct buf *blob, struct bytes authorization)
{
    worker_fixture_request(&fixture, CORE_SIGN, FIXTURE_USER);
    fixture.request.mechanism = CKM_ECDSA_SHA256;
    fixture.request.section[0] = buf_bytes(blob);
    fixture.request.section[2] = bytes_of_text("x");
    fixture.request.section[4] = authorization;
    return worker_fixture_answer(&fixture);
}

/* Creates the single-use grant that CORE_CONTEXT returns after a context-specific login. */
static void login_grant(const struct buf *blob, uint8_t grant[ID_SIZE])
{
    static const uint8_t core[ID_SIZE] = { 7 }, family[ID_SIZE] = { 1 };
    struct blob_header h;
    cr_assert_eq(blob_parse(buf_bytes(blob), &h), ERR_OK);
    const struct keymgr_grant_of of = { KEYMGR_GRANT_LOGIN_ONCE, core, h.keyring_id, family,
                                        h.object_id };
    cr_assert_eq(keymgr_grants_make(fixture.grants, &of, fixture.mono_ms, grant), ERR_OK);
}

ATTACK(row_31_always_authenticate_is_one_use)
{
    BUF_SCOPED public = { 0 };
    BUF_SCOPED private = { 0 };
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    uint8_t grant[ID_SIZE];
    cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)),
                 ERR_OK);
    put_bools(&private, BOOLS(CKA_ALWAYS_AUTHENTICATE, 1));
    cr_assert_eq(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &public, &private, blob, a),
                 ERR_OK);
    IS(sign_with(&blob[1], none), ERR_KEY_AUTH);
    login_grant(&blob[1], grant);
    const struct bytes once = bytes_of(grant, ID_SIZE);
    IS(sign_with(&blob[1], once), ERR_OK);
    IS(sign_with(&blob[1], once), ERR_KEY_AUTH);
    login_grant(&blob[1], grant);
    fixture.mono_ms += 61u * 1000u;
    IS(sign_with(&blob[1], once), ERR_KEY_AUTH);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

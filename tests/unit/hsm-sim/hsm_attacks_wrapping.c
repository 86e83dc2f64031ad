/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the attack catalog's rows on wrapping, unwrapping, derivation and tampered blobs directly
 * against a worker. */
#include "hsm-sim/limits.h"
#include "sks/attributes.h"
#include "tests/unit/hsm-sim/hsm_attacks_objects.h"

/* Generates an AES key-encryption key of `size` bytes. */
static void kek_of(size_t size, struct worker_fixture_made *out)
{
    BUF_SCOPED t = { 0 };
    put_bools(&t, BOOLS(CKA_WRAP, 1, CKA_UNWRAP, 1));
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, size, &t, out), ERR_OK);
}

/* Wraps `target` with `k` into `out`, and expects success. */
static void wrapped_by(const struct worker_fixture_made *k,
                       uint64_t mechanism,
                       const struct buf *target,
                       struct buf *out)
{
    IS(worker_fixture_wrap(&fixture, mechanism, &k->blob, target, none, out), ERR_OK);
}

ATTACK(row_16_unwrapping_with_a_weaker_template_is_refused)
{
    MADE k = { 0 };
    MADE target = { 0 };
    BUF_SCOPED wrapped = { 0 };
    BUF_SCOPED value = { 0 };
    kek(&k);
    extractable_key(&target);
    wrapped_by(&k, CKM_AES_KEY_WRAP_KWP, &target.blob, &wrapped);
    for (unsigned i = 0; i < 2; i++) {
        BUF_SCOPED t = { 0 };
        MADE out = { 0 };
        key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_SENSITIVE, 0, CKA_EXTRACTABLE, i));
        IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                                 &t, &out),
           ERR_TEMPLATE);
    }
    MADE legal = { 0 };
    BUF_SCOPED t = { 0 };
    key_template(&t, CKO_SECRET_KEY, CKK_AES,
                 BOOLS(CKA_TOKEN, 1, CKA_EXTRACTABLE, 1)); /* narrowed */
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none, &t,
                             &legal),
       ERR_OK);
    cr_expect(flag(&legal.a, CKA_SENSITIVE) && !flag(&legal.a, CKA_EXTRACTABLE) &&
              !flag(&legal.a, CKA_LOCAL) && !flag(&legal.a, CKA_ALWAYS_SENSITIVE));
    IS(worker_fixture_reveal(&fixture, &legal.blob, &value), ERR_SENSITIVE);
    BUF_SCOPED again = { 0 };
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, &legal.blob, none, &again),
       ERR_UNEXTRACTABLE);
}

ATTACK(row_17_unwrapping_as_another_key_type_is_refused)
{
    MADE k = { 0 };
    MADE target = { 0 };
    MADE out = { 0 };
    BUF_SCOPED wrapped = { 0 };
    BUF_SCOPED hmac = { 0 };
    BUF_SCOPED rsa = { 0 };
    BUF_SCOPED ec = { 0 };
    kek(&k);
    extractable_key(&target);
    wrapped_by(&k, CKM_AES_KEY_WRAP_KWP, &target.blob, &wrapped);
    key_template(&hmac, CKO_SECRET_KEY, CKK_GENERIC_SECRET, BOOLS(CKA_SIGN, 1));
    key_template(&rsa, CKO_PRIVATE_KEY, CKK_RSA, BOOLS(CKA_SIGN, 1));
    key_template(&ec, CKO_PRIVATE_KEY, CKK_EC, BOOLS(CKA_SIGN, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                             &hmac, &out),
       ERR_TEMPLATE);
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                             &rsa, &out),
       ERR_WRAPPED_KEY);
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                             &ec, &out),
       ERR_WRAPPED_KEY);
    BUF_SCOPED native_wrapped = { 0 };
    wrapped_by(&k, CKM_RINGKEEP_KEY_WRAP, &target.blob, &native_wrapped);
    IS(worker_fixture_unwrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, buf_bytes(&native_wrapped),
                             none, &hmac, &out),
       ERR_WRAPPED_KEY);
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, buf_bytes(&native_wrapped), none,
                             &hmac, &out),
       ERR_TEMPLATE);
}

/* A wrapping key serves one key type. To wrap HMAC keys, it must name that type in its
 * templates. */
ATTACK(row_17_a_wrapping_key_wraps_only_its_declared_key_type)
{
    BUF_SCOPED list = { 0 };
    BUF_SCOPED t = { 0 };
    MADE k = { 0 };
    MADE secret = { 0 };
    MADE target = { 0 };
    BUF_SCOPED wrapped = { 0 };
    cr_assert_eq(template_put_u64(&list, CKA_KEY_TYPE, CKK_GENERIC_SECRET), ERR_OK);
    put_bools(&t, BOOLS(CKA_WRAP, 1, CKA_UNWRAP, 1));
    cr_assert_eq(template_put(&t, CKA_WRAP_TEMPLATE, buf_bytes(&list)), ERR_OK);
    cr_assert_eq(template_put(&t, CKA_UNWRAP_TEMPLATE, buf_bytes(&list)), ERR_OK);
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &t, &k), ERR_OK);
    BUF_SCOPED open = { 0 };
    put_bools(&open, BOOLS(CKA_EXTRACTABLE, 1));
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, 20, &open, &secret),
                 ERR_OK);
    extractable_key(&target);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, &target.blob, none, &wrapped),
       ERR_NOT_WRAPPABLE);
    wrapped_by(&k, CKM_AES_KEY_WRAP_KWP, &secret.blob, &wrapped);
    MADE back = { 0 };
    BUF_SCOPED ask = { 0 };
    key_template(&ask, CKO_SECRET_KEY, CKK_GENERIC_SECRET, BOOLS(CKA_SIGN, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                             &ask, &back),
       ERR_OK);
    MADE plain = { 0 };
    BUF_SCOPED refused = { 0 };
    kek(&plain);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, &plain.blob, &secret.blob, none,
                           &refused),
       ERR_NOT_WRAPPABLE);
}

ATTACK(row_18_wrapping_and_unwrapping_cannot_add_usage)
{
    BUF_SCOPED public = { 0 };
    BUF_SCOPED private = { 0 };
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    MADE k = { 0 };
    BUF_SCOPED wrapped = { 0 };
    BUF_SCOPED decrypts = { 0 };
    BUF_SCOPED signs = { 0 };
    MADE out = { 0 };
    worker_fixture_policy(&fixture, POLICY_PRIVATE_WRAP, 1);
    cr_assert_eq(template_put_u64(&public, CKA_MODULUS_BITS, 2048), ERR_OK);
    put_bools(&private, BOOLS(CKA_SIGN, 1, CKA_EXTRACTABLE, 1));
    cr_assert_eq(
        worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &public, &private, blob, a),
        ERR_OK);
    kek(&k);
    wrapped_by(&k, CKM_AES_KEY_WRAP_KWP, &blob[1], &wrapped);
    key_template(&decrypts, CKO_PRIVATE_KEY, CKK_RSA, BOOLS(CKA_DECRYPT, 1));
    key_template(&signs, CKO_PRIVATE_KEY, CKK_RSA, BOOLS(CKA_TOKEN, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                             &decrypts, &out),
       ERR_TEMPLATE);
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, &k.blob, buf_bytes(&wrapped), none,
                             &signs, &out),
       ERR_OK);
    cr_expect(flag(&out.a, CKA_SIGN) && !flag(&out.a, CKA_DECRYPT));
    IS(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_RSA_PKCS, &out.blob, none,
                              bytes_of_text("x"), none),
       ERR_OK);
    MADE narrow = { 0 };
    BUF_SCOPED refused = { 0 };
    cr_assert_eq(aes(BOOLS(CKA_ENCRYPT, 1, CKA_EXTRACTABLE, 1), &narrow), ERR_OK);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, &narrow.blob, none, &refused),
       ERR_NOT_WRAPPABLE);
    BUF_SCOPED native_wrapped = { 0 };
    BUF_SCOPED more = { 0 };
    MADE none_more = { 0 };
    wrapped_by(&k, CKM_RINGKEEP_KEY_WRAP, &narrow.blob, &native_wrapped);
    key_template(&more, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_DECRYPT, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, buf_bytes(&native_wrapped),
                             none, &more, &none_more),
       ERR_TEMPLATE);
    BUF_SCOPED bare = { 0 };
    key_template(&bare, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_TOKEN, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, buf_bytes(&native_wrapped),
                             none, &bare, &none_more),
       ERR_OK);
    cr_expect(flag(&none_more.a, CKA_ENCRYPT) && !flag(&none_more.a, CKA_DECRYPT));
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

ATTACK(nist_curve_private_keys_survive_wrap_and_unwrap)
{
    static const unsigned curves[] = { SEAL_CURVE_P256, SEAL_CURVE_P384, SEAL_CURVE_P521 };
    MADE k = { 0 };
    worker_fixture_policy(&fixture, POLICY_PRIVATE_WRAP, 1);
    kek(&k);
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned w = 0; w < 2; w++) {
            const uint64_t m = w == 0 ? CKM_AES_KEY_WRAP_KWP : CKM_RINGKEEP_KEY_WRAP;
            struct buf blob[2] = { 0 }, a[2] = { 0 };
            BUF_SCOPED public = { 0 };
            BUF_SCOPED private = { 0 };
            BUF_SCOPED wrapped = { 0 };
            BUF_SCOPED t = { 0 };
            MADE out = { 0 };
            cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(curves[i])),
                         ERR_OK);
            put_bools(&private, BOOLS(CKA_EXTRACTABLE, 1));
            cr_assert_eq(
                worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &public, &private, blob, a),
                ERR_OK);
            wrapped_by(&k, m, &blob[1], &wrapped);
            key_template(&t, CKO_PRIVATE_KEY, CKK_EC, BOOLS(CKA_TOKEN, 1));
            IS(worker_fixture_unwrap(&fixture, m, &k.blob, buf_bytes(&wrapped), none, &t, &out),
               ERR_OK);
            struct bytes before, after;
            cr_assert_eq(template_get(buf_bytes(&a[1]), CKA_EC_POINT, &before), ERR_OK);
            cr_assert_eq(template_get(buf_bytes(&out.a), CKA_EC_POINT, &after), ERR_OK);
            cr_expect(bytes_equal(before, after), "curve %u", curves[i]);
            worker_fixture_drop(blob, 2);
            worker_fixture_drop(a, 2);
        }
    }
}

ATTACK(row_19_a_weaker_aes_key_cannot_wrap_a_stronger_one)
{
    static const struct {
        size_t kek, target;
        enum err want;
    } rows[] = {
        { 16, 32, ERR_KEY_SIZE }, { 24, 32, ERR_KEY_SIZE }, { 32, 32, ERR_OK }, { 16, 16, ERR_OK }
    };
    BUF_SCOPED open = { 0 };
    put_bools(&open, BOOLS(CKA_EXTRACTABLE, 1));
    for (unsigned i = 0; i < 4; i++) {
        MADE k = { 0 };
        MADE target = { 0 };
        BUF_SCOPED wrapped = { 0 };
        kek_of(rows[i].kek, &k);
        cr_assert_eq(
            worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, rows[i].target, &open, &target),
            ERR_OK);
        IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, &target.blob, none, &wrapped),
           rows[i].want);
    }
}

/* Keys of different types compare by security strength: 112 bits for RSA-2048, and more than 128
 * for RSA-4096. */
ATTACK(row_19_wrapping_compares_strength_across_key_types)
{
    struct buf rsa[2] = { 0 }, a[2] = { 0 };
    MADE key = { 0 };
    MADE small = { 0 };
    BUF_SCOPED public = { 0 };
    BUF_SCOPED private = { 0 };
    BUF_SCOPED p = { 0 };
    BUF_SCOPED wrapped = { 0 };
    const struct mechanism_oaep with = { .hash = CKM_SHA256, .mgf = CKG_MGF1_SHA256 };
    worker_fixture_policy(&fixture, POLICY_PRIVATE_WRAP, 1);
    cr_assert_eq(mechanism_oaep_append(&p, &with), ERR_OK);
    cr_assert_eq(template_put_u64(&public, CKA_MODULUS_BITS, 2048), ERR_OK);
    put_bools(&public, BOOLS(CKA_WRAP, 1));
    cr_assert_eq(worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &public, NULL, rsa, a),
                 ERR_OK);
    extractable_key(&key);
    IS(worker_fixture_wrap(&fixture, CKM_RSA_PKCS_OAEP, &rsa[0], &key.blob, buf_bytes(&p),
                           &wrapped),
       ERR_KEY_SIZE);
    worker_fixture_drop(rsa, 2);
    worker_fixture_drop(a, 2);
    buf_clear(&public);
    cr_assert_eq(template_put_u64(&public, CKA_MODULUS_BITS, 4096), ERR_OK);
    put_bools(&private, BOOLS(CKA_EXTRACTABLE, 1));
    cr_assert_eq(
        worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &public, &private, rsa, a),
        ERR_OK);
    kek_of(16, &small);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, &small.blob, &rsa[1], none, &wrapped),
       ERR_KEY_SIZE);
    MADE large = { 0 };
    kek(&large);
    IS(worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, &large.blob, &rsa[1], none, &wrapped),
       ERR_OK);
    worker_fixture_drop(rsa, 2);
    worker_fixture_drop(a, 2);
}

static void ecdh(struct buf *out, const struct buf *peer_a)
{
    struct bytes point;
    cr_assert_eq(template_get(buf_bytes(peer_a), CKA_EC_POINT, &point), ERR_OK);
    const struct mechanism_ecdh p = { .kdf = CKD_NULL,
                                      .point = bytes_of(point.data + 2, point.size - 2) };
    cr_assert_eq(mechanism_ecdh_append(out, &p), ERR_OK);
}

static enum err derive(const struct buf *base,
                       const struct buf *peer_a,
                       uint64_t size,
                       const uint32_t *pairs,
                       unsigned kind,
                       struct worker_fixture_made *out)
{
    BUF_SCOPED p = { 0 };
    BUF_SCOPED t = { 0 };
    ecdh(&p, peer_a);
    key_template(&t, CKO_SECRET_KEY, CKK_GENERIC_SECRET, pairs);
    if (size > 0) {
        cr_assert_eq(template_put_u64(&t, CKA_VALUE_LEN, size), ERR_OK);
    }
    return worker_fixture_derive(&fixture, CKM_ECDH1_DERIVE, base, buf_bytes(&p), &t, kind, out);
}

ATTACK(row_20_a_derived_secret_is_readable_only_if_policy_allows)
{
    struct buf one[2] = { 0 }, one_a[2] = { 0 }, two[2] = { 0 }, two_a[2] = { 0 };
    MADE out = { 0 };
    MADE legal = { 0 };
    BUF_SCOPED value = { 0 };
    BUF_SCOPED other = { 0 };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, one, one_a);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, two, two_a);
    const uint32_t *readable = BOOLS(CKA_SENSITIVE, 0, CKA_EXTRACTABLE, 1);
    IS(derive(&one[1], &two_a[0], 0, readable, BLOB_SESSION, &out), ERR_TEMPLATE);
    IS(derive(&one[1], &two_a[0], 0, BOOLS(CKA_SIGN, 1), BLOB_SESSION, &legal), ERR_OK);
    cr_expect(flag(&legal.a, CKA_SENSITIVE) && !flag(&legal.a, CKA_EXTRACTABLE));
    IS(worker_fixture_reveal(&fixture, &legal.blob, &value), ERR_SENSITIVE);
    worker_fixture_policy(&fixture, POLICY_READABLE_DERIVED, 1);
    fixture.mono_ms += 2000; /* makes the worker reload the policy */
    IS(derive(&one[1], &two_a[0], 0, readable, BLOB_TOKEN, &out), ERR_TEMPLATE);
    IS(derive(&one[1], &two_a[0], 0, readable, BLOB_SESSION, &out), ERR_OK);
    IS(worker_fixture_reveal(&fixture, &out.blob, &value), ERR_OK);
    MADE peer = { 0 };
    IS(derive(&two[1], &one_a[0], 0, readable, BLOB_SESSION, &peer), ERR_OK);
    IS(worker_fixture_reveal(&fixture, &peer.blob, &other), ERR_OK);
    cr_expect(bytes_equal(buf_bytes(&value), buf_bytes(&other)), "both sides have the same Z");
    worker_fixture_drop(one, 2);
    worker_fixture_drop(one_a, 2);
    worker_fixture_drop(two, 2);
    worker_fixture_drop(two_a, 2);
}

ATTACK(row_21_derived_secrets_below_16_bytes_are_refused)
{
    struct buf one[2] = { 0 }, one_a[2] = { 0 };
    MADE out = { 0 };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, one, one_a);
    for (unsigned size = 1; size < 16; size++) {
        IS(derive(&one[1], &one_a[0], size, BOOLS(CKA_SIGN, 1), BLOB_SESSION, &out), ERR_KEY_SIZE);
    }
    IS(derive(&one[1], &one_a[0], 16, BOOLS(CKA_SIGN, 1), BLOB_SESSION, &out), ERR_OK);
    worker_fixture_drop(one, 2);
    worker_fixture_drop(one_a, 2);
}

ATTACK(row_22_and_23_related_key_derivations_do_not_exist)
{
    static const uint64_t bad[] = { CKM_EXTRACT_KEY_FROM_KEY,      CKM_XOR_BASE_AND_DATA,
                                    CKM_CONCATENATE_BASE_AND_KEY,  CKM_CONCATENATE_BASE_AND_DATA,
                                    CKM_CONCATENATE_DATA_AND_BASE, CKM_AES_ECB_ENCRYPT_DATA,
                                    CKM_AES_CBC_ENCRYPT_DATA };
    MADE base = { 0 };
    MADE out = { 0 };
    BUF_SCOPED t = { 0 };
    cr_assert_eq(aes(BOOLS(CKA_DERIVE, 1), &base), ERR_OK);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_ENCRYPT, 1));
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        IS(worker_fixture_derive(&fixture, bad[i], &base.blob, bytes_of_text("0123456789abcdef"),
                                 &t, BLOB_SESSION, &out),
           ERR_MECHANISM);
    }
}

ATTACK(derived_keys_do_not_wrap_and_follow_the_base_keys_template)
{
    BUF_SCOPED list = { 0 };
    BUF_SCOPED private = { 0 };
    BUF_SCOPED public = { 0 };
    struct buf one[2] = { 0 }, one_a[2] = { 0 };
    MADE out = { 0 };
    put_bools(&list, BOOLS(CKA_SIGN, 1, CKA_VERIFY, 0));
    put_bools(&private, BOOLS(CKA_DERIVE, 1));
    cr_assert_eq(template_put(&private, CKA_DERIVE_TEMPLATE, buf_bytes(&list)), ERR_OK);
    cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)),
                 ERR_OK);
    cr_assert_eq(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &public, &private, one, one_a),
                 ERR_OK);
    IS(derive(&one[1], &one_a[0], 32, BOOLS(CKA_VERIFY, 1), BLOB_SESSION, &out), ERR_TEMPLATE);
    IS(derive(&one[1], &one_a[0], 32, BOOLS(CKA_TOKEN, 0), BLOB_SESSION, &out), ERR_OK);
    cr_expect(flag(&out.a, CKA_SIGN) && !flag(&out.a, CKA_VERIFY));
    worker_fixture_drop(one, 2);
    worker_fixture_drop(one_a, 2);
    struct buf two[2] = { 0 }, two_a[2] = { 0 };
    MADE wraps = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED p = { 0 };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, two, two_a);
    ecdh(&p, &two_a[0]);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_WRAP, 1));
    cr_assert_eq(template_put_u64(&t, CKA_VALUE_LEN, 32), ERR_OK);
    IS(worker_fixture_derive(&fixture, CKM_ECDH1_DERIVE, &two[1], buf_bytes(&p), &t, BLOB_SESSION,
                             &wraps),
       ERR_TEMPLATE);
    worker_fixture_drop(two, 2);
    worker_fixture_drop(two_a, 2);
}

ATTACK(row_27_plain_encryption_mechanisms_cannot_wrap)
{
    static const uint64_t bad[] = { CKM_AES_CBC, CKM_AES_CBC_PAD, CKM_AES_ECB,  CKM_AES_CTR,
                                    CKM_AES_GCM, CKM_RSA_PKCS,    CKM_RSA_X_509 };
    MADE k = { 0 };
    MADE target = { 0 };
    kek(&k);
    extractable_key(&target);
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        BUF_SCOPED out = { 0 };
        MADE made = { 0 };
        BUF_SCOPED t = { 0 };
        uint8_t bytes[48] = { 0 };
        IS(worker_fixture_wrap(&fixture, bad[i], &k.blob, &target.blob, none, &out), ERR_MECHANISM);
        key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_TOKEN, 1));
        IS(worker_fixture_unwrap(&fixture, bad[i], &k.blob, bytes_of(bytes, 48), none, &t, &made),
           ERR_MECHANISM);
    }
}

ATTACK(row_28_unwrapping_random_bytes_fails_and_is_throttled)
{
    MADE k = { 0 };
    MADE target = { 0 };
    MADE out = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED wrapped = { 0 };
    unsigned refused = 0, slowed = 0;
    uint8_t bytes[40];
    kek(&k);
    extractable_key(&target);
    wrapped_by(&k, CKM_AES_KEY_WRAP, &target.blob, &wrapped);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_TOKEN, 1));
    for (unsigned i = 0; i < 10000; i++) {
        cr_assert_eq(crypt_random(bytes, sizeof bytes), ERR_OK);
        const enum err e =
            worker_fixture_unwrap(&fixture, i % 2 == 0 ? CKM_AES_KEY_WRAP : CKM_AES_KEY_WRAP_KWP,
                                  &k.blob, bytes_of(bytes, sizeof bytes), none, &t, &out);
        refused += e == ERR_WRAPPED_KEY ? 1 : 0;
        slowed += e == ERR_THROTTLED ? 1 : 0;
        fixture.mono_ms += 100;
    }
    cr_expect_eq(refused + slowed, 10000);
    cr_expect_gt(slowed, 5000);
    fixture.mono_ms += LIMIT_GUESS_WAIT_MS;
    IS(worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP, &k.blob, buf_bytes(&wrapped), none, &t,
                             &out),
       ERR_OK);
}

static enum err decrypt_padded(const struct buf *key,
                               uint64_t login,
                               struct bytes iv,
                               struct bytes block)
{
    worker_fixture_request(&fixture, CORE_DECRYPT, login);
    fixture.request.mechanism = CKM_AES_CBC_PAD;
    fixture.request.section[0] = buf_bytes(key);
    fixture.request.section[1] = iv;
    fixture.request.section[2] = block;
    return worker_fixture_answer(&fixture);
}

/* Runs Vaudenay's padding oracle attack on one block, varying the IV's last bytes until the padding
 * is valid. The worker must throttle the guessing login, and no other. */
ATTACK(row_36_a_padding_oracle_attack_is_throttled)
{
    MADE key = { 0 };
    uint8_t iv[16] = { 0 }, block[16];
    unsigned asked = 0, known = 0;
    enum err e = ERR_OK;
    cr_assert_eq(aes(BOOLS(CKA_ENCRYPT, 1, CKA_DECRYPT, 1), &key), ERR_OK);
    IS(encrypt(&key.blob), ERR_OK);
    memcpy(block, fixture.reply.section[0].data, sizeof block);
    for (; e != ERR_THROTTLED && known < 16; known++) {
        for (unsigned i = 0; i < known; i++) {
            iv[15 - i] ^=
                (uint8_t)(known ^ (known + 1)); /* adjusts known bytes to the next padding length */
        }
        do {
            iv[15 - known]++;
            asked++;
            e = decrypt_padded(&key.blob, FIXTURE_USER, bytes_of(iv, 16), bytes_of(block, 16));
        } while (e == ERR_DATA_INVALID);
    }
    cr_expect_eq(e, ERR_THROTTLED);
    cr_expect(was_logged(ERR_THROTTLED));
    cr_expect_leq(asked, LIMIT_GUESSES + 16, "%u questions were answered", asked);
    static const uint8_t zeros[16];
    IS(decrypt_padded(&key.blob, FIXTURE_OTHER_LOGIN, bytes_of(zeros, 16), bytes_of(block, 16)),
       ERR_DATA_INVALID);
    IS(encrypt(&key.blob), ERR_OK);
    BUF_SCOPED ciphertext = worker_fixture_take(&fixture, 0);
    const struct bytes right = buf_bytes(&ciphertext), own = bytes_of(zeros, 16);
    IS(decrypt_padded(&key.blob, FIXTURE_OTHER_LOGIN, own, right), ERR_OK);
    IS(decrypt_padded(&key.blob, FIXTURE_USER, own, right), ERR_THROTTLED);
    fixture.mono_ms += LIMIT_GUESS_WAIT_MS;
    IS(decrypt_padded(&key.blob, FIXTURE_USER, own, right), ERR_OK);
}

/* Occasional corrupt ciphertext must not be treated as an attack. */
ATTACK(row_36_occasional_padding_failures_are_not_throttled)
{
    MADE key = { 0 };
    static const uint8_t zeros[16];
    cr_assert_eq(aes(BOOLS(CKA_ENCRYPT, 1, CKA_DECRYPT, 1), &key), ERR_OK);
    for (unsigned i = 0; i < 4 * LIMIT_GUESSES; i++) {
        const enum err e =
            decrypt_padded(&key.blob, FIXTURE_USER, bytes_of(zeros, 16), bytes_of(zeros, 16));
        cr_assert_neq(e, ERR_THROTTLED);
        fixture.mono_ms += LIMIT_GUESS_FORGET_MS + 1;
    }
}

ATTACK(a_modified_or_truncated_wrapped_key_is_refused)
{
    MADE k = { 0 };
    MADE target = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED wrapped = { 0 };
    kek(&k);
    extractable_key(&target);
    wrapped_by(&k, CKM_RINGKEEP_KEY_WRAP, &target.blob, &wrapped);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_TOKEN, 1));
    for (size_t bit = 0; bit < 8 * wrapped.size; bit++) {
        MADE out = { 0 };
        wrapped.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        IS(worker_fixture_unwrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, buf_bytes(&wrapped),
                                 none, &t, &out),
           ERR_WRAPPED_KEY);
        wrapped.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        fixture.mono_ms += LIMIT_GUESS_WAIT_MS;
    }
    for (size_t size = 0; size < wrapped.size; size++) {
        MADE out = { 0 };
        IS(worker_fixture_unwrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob,
                                 bytes_of(wrapped.data, size), none, &t, &out),
           ERR_WRAPPED_KEY);
        fixture.mono_ms += LIMIT_GUESS_WAIT_MS;
    }
}

/* Sends `command` for `blob` as the logged-in user, with otherwise valid arguments. */
static enum err use(unsigned command, struct bytes blob)
{
    static const uint8_t block[16], block_id[ID_SIZE] = { 6 };
    worker_fixture_request(&fixture, command, FIXTURE_USER);
    fixture.request.mechanism = CKM_AES_CBC_PAD;
    fixture.request.number = command == CORE_REVEAL ? CKA_VALUE : BLOB_TOKEN;
    memset(fixture.request.request_id, 1, sizeof fixture.request.request_id);
    fixture.request.section[0] = blob;
    if (command == CORE_ENCRYPT) {
        fixture.request.number = 0; /* not a combined request */
        fixture.request.section[1] = bytes_of(block, 16);
        fixture.request.section[2] = bytes_of(block, 16);
    } else if (command == CORE_COPY) {
        fixture.request.section[2] = bytes_of(block_id, sizeof block_id);
    }
    return worker_fixture_answer(&fixture);
}

/* Encrypting unseals only the key section (K), and reading attributes only the attribute section
 * (A). Copying or modifying an object unseals both. */
ATTACK(row_59_a_modified_or_truncated_blob_is_refused)
{
    static const struct {
        unsigned command;
        bool a, k;
    } rows[] = { { CORE_ENCRYPT, false, true },
                 { CORE_ATTRIBUTES, true, false },
                 { CORE_COPY, true, true },
                 { CORE_SET_ATTRIBUTES, true, true } };
    MADE m = { 0 };
    struct blob_header h;
    extractable_key(&m);
    cr_assert_eq(blob_parse(buf_bytes(&m.blob), &h), ERR_OK);
    const size_t end_a = BLOB_HEADER + h.len_a + BLOB_TAG;
    for (unsigned v = 0; v < sizeof rows / sizeof rows[0]; v++) {
        IS(use(rows[v].command, buf_bytes(&m.blob)), ERR_OK);
        for (size_t bit = 0; bit < 8 * m.blob.size; bit++) {
            const bool in_a = bit / 8 >= BLOB_HEADER && bit / 8 < end_a, in_k = bit / 8 >= end_a;
            if ((in_a && !rows[v].a) || (in_k && !rows[v].k)) {
                continue;
            }
            m.blob.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
            cr_expect_eq(use(rows[v].command, buf_bytes(&m.blob)), ERR_REFUSED, "verb %u bit %zu",
                         rows[v].command, bit);
            m.blob.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        for (size_t size = 0; size < m.blob.size; size++) {
            cr_expect_eq(use(rows[v].command, bytes_of(m.blob.data, size)), ERR_REFUSED,
                         "verb %u size %zu", rows[v].command, size);
        }
        IS(use(rows[v].command, buf_bytes(&m.blob)), ERR_OK);
    }
}

ATTACK(row_60_sections_of_two_blobs_cannot_be_combined)
{
    MADE one = { 0 };
    MADE two = { 0 };
    struct blob_header h;
    BUF_SCOPED mixed = { 0 };
    extractable_key(&one);
    extractable_key(&two);
    cr_assert_eq(blob_parse(buf_bytes(&one.blob), &h), ERR_OK);
    const size_t cut = BLOB_HEADER + h.len_a + BLOB_TAG;
    cr_assert_eq(buf_append(&mixed, bytes_of(one.blob.data, cut), LIMIT_BLOB), ERR_OK);
    cr_assert_eq(buf_append(&mixed, bytes_of(two.blob.data + cut, two.blob.size - cut), LIMIT_BLOB),
                 ERR_OK);
    IS(use(CORE_ENCRYPT, buf_bytes(&mixed)), ERR_REFUSED);
    IS(use(CORE_ENCRYPT, buf_bytes(&one.blob)), ERR_OK);
}

ATTACK(h05_a_session_key_belongs_to_one_login)
{
    MADE m = { 0 };
    MADE session = { 0 };
    extractable_key(&m);
    IS(worker_fixture_copy(&fixture, &m.blob, NULL, BLOB_SESSION, &session), ERR_OK);
    IS(use(CORE_ENCRYPT, buf_bytes(&session.blob)), ERR_OK);
    fixture.request.handle = FIXTURE_OTHER_LOGIN;
    IS(worker_fixture_answer(&fixture), ERR_REFUSED);
}

/* Neither a public session nor a security officer may access a private object. */
ATTACK(row_29_private_objects_require_a_user_login)
{
    static const unsigned commands[] = { CORE_ATTRIBUTES, CORE_ENCRYPT, CORE_COPY,
                                         CORE_SET_ATTRIBUTES, CORE_REVEAL };
    MADE m = { 0 };
    worker_fixture_policy(&fixture, POLICY_READABLE_DERIVED, 1);
    cr_assert_eq(aes(BOOLS(CKA_SENSITIVE, 0, CKA_EXTRACTABLE, 1), &m), ERR_OK);
    for (unsigned v = 0; v < sizeof commands / sizeof commands[0]; v++) {
        IS(use(commands[v], buf_bytes(&m.blob)), ERR_OK);
        fixture.request.handle = FIXTURE_PUBLIC;
        IS(worker_fixture_answer(&fixture), ERR_LOGIN_REQUIRED);
        fixture.request.handle = FIXTURE_SECURITY_OFFICER;
        const enum err e = worker_fixture_answer(&fixture);
        cr_expect(e == ERR_ROLE || e == ERR_REFUSED, "verb %u: %s", commands[v], err_name(e));
        fixture.request.handle = 12345;
        IS(worker_fixture_answer(&fixture), ERR_LOGIN_REQUIRED);
    }
}

/* Row 61: key operations refuse externally stored (off-board) blobs, so token blobs come only from
 * the store. docs/concepts/security-model.md covers a compromised daemon that replays an old
 * one. */
ATTACK(row_61_an_off_board_blob_cannot_be_used_directly)
{
    MADE m = { 0 };
    struct blob_header h;
    BUF_SCOPED a = { 0 };
    uint8_t material[32] = { 1 }, out[1024];
    size_t size = 0;
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .usage = SEAL_ENCRYPT,
                                   .material = { material, sizeof material } };
    struct seal_draft draft = { .kind = BLOB_OFFBOARD, .generation = 1, .info = &info };
    extractable_key(&m);
    cr_assert_eq(blob_parse(buf_bytes(&m.blob), &h), ERR_OK);
    memcpy(draft.object_id, h.object_id, ID_SIZE);
    cr_assert_eq(template_put_u64(&a, CKA_CLASS, CKO_SECRET_KEY), ERR_OK);
    draft.a = buf_bytes(&a);
    cr_assert_eq(seal_make(&fixture.ring, &draft, out, sizeof out, &size), ERR_OK);
    IS(use(CORE_ENCRYPT, bytes_of(out, size)), ERR_REFUSED);
    draft.kind = BLOB_TOKEN;
    cr_assert_eq(seal_make(&fixture.ring, &draft, out, sizeof out, &size), ERR_OK);
    IS(use(CORE_ENCRYPT, bytes_of(out, size)), ERR_OK);
}

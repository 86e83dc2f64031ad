/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the attack catalog's rows on outputs that could equal a derived key, where they need a
 * policy or a request that the client interfaces of tests/attacks lack. */
#include "sks/continuation.h"
#include "tests/unit/hsm-sim/hsm_attacks_objects.h"

#define TEXT(literal) bytes_of(literal, sizeof(literal) - 1)
#define READABLE CKA_SENSITIVE, 0, CKA_EXTRACTABLE, 1

static const uint8_t zeros[LIMIT_DATA];

/* Adds the DERIVE_TEMPLATE of a derived named key. */
static void protect(struct buf *t)
{
    BUF_SCOPED list = { 0 };
    put_bools(&list, BOOLS(CKA_SENSITIVE, 1, CKA_EXTRACTABLE, 0));
    cr_assert_eq(template_put(t, CKA_DERIVE_TEMPLATE, buf_bytes(&list)), ERR_OK);
}

/* Generates a generic secret, which is protected if `named`. */
static void secret(size_t size, const uint32_t *pairs, bool named, struct worker_fixture_made *out)
{
    BUF_SCOPED t = { 0 };
    put_bools(&t, pairs);
    if (named) {
        protect(&t);
    }
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, size, &t, out),
                 ERR_OK);
}

static enum err derive(uint64_t mechanism,
                       const struct buf *parameter,
                       const struct buf *base,
                       const uint32_t *pairs,
                       struct worker_fixture_made *out)
{
    BUF_SCOPED t = { 0 };
    key_template(&t, CKO_SECRET_KEY, CKK_GENERIC_SECRET, pairs);
    return worker_fixture_derive(&fixture, mechanism, base, buf_bytes(parameter), &t, BLOB_SESSION,
                                 out);
}

enum steps { EXTRACT = 1, EXPAND = 2 };
static enum err hkdf(unsigned steps,
                     const struct worker_fixture_made *base,
                     const uint32_t *pairs,
                     struct worker_fixture_made *out)
{
    BUF_SCOPED p = { 0 };
    const struct mechanism_hkdf with = { .extract = (steps & EXTRACT) != 0,
                                         .expand = (steps & EXPAND) != 0,
                                         .hash = CKM_SHA256 };
    cr_assert_eq(mechanism_hkdf_append(&p, &with), ERR_OK);
    return derive(CKM_HKDF_DERIVE, &p, &base->blob, pairs, out);
}

static enum err transit(uint32_t counter,
                        const struct worker_fixture_made *base,
                        struct worker_fixture_made *out)
{
    BUF_SCOPED p = { 0 };
    const struct mechanism_transit with = { .counter = counter, .context = TEXT("acme") };
    cr_assert_eq(mechanism_transit_append(&p, &with), ERR_OK);
    return derive(CKM_RINGKEEP_TRANSIT_DERIVE, &p, &base->blob, BOOLS(CKA_SIGN, 1), out);
}

static enum err hmac(const struct worker_fixture_made *key, struct bytes data)
{
    return worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_HMAC, &key->blob, none, data,
                                  none);
}

static enum err sign_in_parts(uint64_t mechanism,
                              const struct worker_fixture_made *key,
                              struct bytes first,
                              struct bytes last)
{
    worker_fixture_request(&fixture, CORE_PART, FIXTURE_USER);
    fixture.request.mechanism = mechanism;
    fixture.request.number = CONTINUATION_SIGN;
    fixture.request.section[CORE_IN(PART, blob)] = buf_bytes(&key->blob);
    fixture.request.section[CORE_IN(PART, data)] = first;
    TRY(worker_fixture_answer(&fixture));
    BUF_SCOPED state = worker_fixture_take(&fixture, 0);
    worker_fixture_request(&fixture, CORE_SIGN, FIXTURE_USER);
    fixture.request.mechanism = mechanism;
    fixture.request.section[CORE_IN(VERIFY, blob)] = buf_bytes(&key->blob);
    fixture.request.section[CORE_IN(VERIFY, data)] = last;
    fixture.request.section[CORE_IN(VERIFY, continuation)] = buf_bytes(&state);
    return worker_fixture_answer(&fixture);
}

/* Hashes `before` bytes and then the key. */
static enum err digest(uint64_t mechanism, size_t before, const struct worker_fixture_made *key)
{
    worker_fixture_request(&fixture, CORE_DIGEST, FIXTURE_USER);
    fixture.request.mechanism = mechanism;
    fixture.request.number = WORKER_DIGEST_END;
    fixture.request.section[CORE_IN(DIGEST, data)] = bytes_of(zeros, before);
    fixture.request.section[CORE_IN(DIGEST, blob)] = buf_bytes(&key->blob);
    return worker_fixture_answer(&fixture);
}

ATTACK(row_141_a_base_key_signs_no_input_of_transits_kdf_but_its_nonce_key_does)
{
    MADE base = { 0 };
    MADE nonce_key = { 0 };
    secret(32, BOOLS(CKA_SIGN, 1, CKA_VERIFY, 1, CKA_DERIVE, 1), true, &base);
    IS(transit(1, &base, &nonce_key), ERR_OK);
    IS(hmac(&base, TEXT("\0\0\0\0acme\0\0\1\0")), ERR_KEY_USAGE);
    IS(hmac(&base, TEXT("\0\0\0\0acme")), ERR_OK);
    IS(hmac(&nonce_key, TEXT("\0\0\0\0acme\0\0\1\0")), ERR_OK);
    IS(hmac(&nonce_key, TEXT("\0\0\0\1acme\1")), ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_SHA256_HMAC, &base.blob, none,
                                        TEXT("acme\1"), bytes_of(zeros, 32)),
                 ERR_SIGNATURE_INVALID);
}

ATTACK(row_144_only_an_unprotected_base_key_is_wrapped)
{
    MADE named = { 0 };
    MADE k = { 0 };
    MADE base = { 0 };
    MADE back = { 0 };
    BUF_SCOPED wrapped = { 0 };
    BUF_SCOPED t = { 0 };
    kek(&k);
    secret(32, BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1, CKA_EXTRACTABLE, 1), true, &named);
    IS(worker_fixture_wrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, &named.blob, none, &wrapped),
       ERR_NOT_WRAPPABLE);
    secret(32, BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1, CKA_EXTRACTABLE, 1), false, &base);
    IS(worker_fixture_wrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, &base.blob, none, &wrapped),
       ERR_OK);
    key_template(&t, CKO_SECRET_KEY, CKK_GENERIC_SECRET, BOOLS(CKA_SIGN, 1));
    IS(worker_fixture_unwrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &k.blob, buf_bytes(&wrapped), none,
                             &t, &back),
       ERR_OK);
    IS(hmac(&back, TEXT("acme\1")), ERR_OK);
}

ATTACK(row_145_parts_do_not_hide_a_kdf_input)
{
    MADE base = { 0 };
    MADE prk = { 0 };
    MADE cmac = { 0 };
    secret(32, BOOLS(CKA_DERIVE, 1), true, &base);
    IS(hkdf(EXTRACT, &base, BOOLS(CKA_SIGN, 1), &prk), ERR_OK);
    IS(sign_in_parts(CKM_SHA256_HMAC, &prk, TEXT("acme\1"), none), ERR_KEY_USAGE);
    IS(sign_in_parts(CKM_SHA256_HMAC, &prk, TEXT("\0\0"), TEXT("\0\1acme")), ERR_KEY_USAGE);
    IS(sign_in_parts(CKM_SHA256_HMAC, &prk, bytes_of(zeros, LIMIT_DATA), TEXT("\1")), ERR_OK);
    BUF_SCOPED t = { 0 };
    put_bools(&t, BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1));
    protect(&t);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &t, &cmac), ERR_OK);
    IS(sign_in_parts(CKM_AES_CMAC, &cmac, TEXT("\0\0"), TEXT("\0\1acme")), ERR_KEY_USAGE);
    IS(sign_in_parts(CKM_AES_CMAC, &cmac, TEXT("\0\0\0\1a context of some length"), none),
       ERR_KEY_USAGE);
    IS(sign_in_parts(CKM_AES_CMAC, &cmac, bytes_of(zeros, 20), TEXT("\0\0\0\1")), ERR_OK);
}

ATTACK(row_146_a_digest_is_no_step_of_hkdf_or_hmac)
{
    MADE base = { 0 };
    MADE narrowed = { 0 };
    MADE longer = { 0 };
    BUF_SCOPED less = { 0 };
    worker_fixture_policy(&fixture, POLICY_DIGEST_KEY, 1);
    secret(32, BOOLS(CKA_DERIVE, 1), true, &base);
    IS(digest(CKM_SHA256, 64, &base), ERR_KEY_INDIGESTIBLE);
    IS(digest(CKM_SHA512, 128, &base), ERR_KEY_INDIGESTIBLE);
    IS(digest(CKM_SHA3_256, 136, &base), ERR_KEY_INDIGESTIBLE);
    IS(digest(CKM_SHA256, 0, &base), ERR_OK);
    put_bools(&less, BOOLS(CKA_DERIVE, 0));
    IS(worker_fixture_copy(&fixture, &base.blob, &less, BLOB_SESSION, &narrowed), ERR_OK);
    IS(digest(CKM_SHA256, 64, &narrowed), ERR_KEY_INDIGESTIBLE);
    secret(65, BOOLS(CKA_SIGN, 1), false, &longer);
    IS(digest(CKM_SHA256, 0, &longer), ERR_KEY_INDIGESTIBLE);
    IS(digest(CKM_SHA512, 0, &longer), ERR_OK);
    IS(digest(CKM_SHA256, 64, &longer), ERR_OK);
}

ATTACK(row_147_a_derived_key_is_not_digested)
{
    struct buf pair[2] = { 0 }, a[2] = { 0 };
    struct mechanism_ecdh with = { .kdf = CKD_NULL };
    uint8_t sha256[8];
    MADE z = { 0 };
    MADE base = { 0 };
    MADE seed = { 0 };
    MADE listed = { 0 };
    BUF_SCOPED p = { 0 };
    BUF_SCOPED t = { 0 };
    worker_fixture_policy(&fixture, POLICY_DIGEST_KEY, 1);
    BUF_SCOPED public = { 0 }, private = { 0 };
    protect(&private);
    IS(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)), ERR_OK);
    IS(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &public, &private, pair, a), ERR_OK);
    cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_EC_POINT, &with.point), ERR_OK);
    cr_assert_eq(mechanism_ecdh_append(&p, &with), ERR_OK);
    IS(derive(CKM_ECDH1_DERIVE, &p, &pair[1], BOOLS(CKA_SIGN, 1), &z), ERR_OK);
    IS(digest(CKM_SHA256, 0, &z), ERR_MECHANISM);
    IS(hmac(&z, TEXT("acme\1")), ERR_OK);
    put_u64(sha256, CKM_SHA256);
    cr_assert_eq(template_put(&t, CKA_ALLOWED_MECHANISMS, bytes_of(sha256, 8)), ERR_OK);
    IS(worker_fixture_derive(&fixture, CKM_ECDH1_DERIVE, &pair[1], buf_bytes(&p), &t, BLOB_SESSION,
                             &listed),
       ERR_TEMPLATE);
    secret(64, BOOLS(CKA_DERIVE, 1), true, &base);
    IS(transit(0, &base, &seed), ERR_OK);
    IS(digest(CKM_SHA512, 0, &seed), ERR_MECHANISM);
    worker_fixture_drop(pair, 2);
    worker_fixture_drop(a, 2);
}

ATTACK(a_base_key_without_a_template_refuses_no_parts_and_no_digest)
{
    MADE base = { 0 }, prk = { 0 }, cmac = { 0 };
    worker_fixture_policy(&fixture, POLICY_DIGEST_KEY, 1);
    secret(32, BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1), false, &base);
    IS(sign_in_parts(CKM_SHA256_HMAC, &base, TEXT("acme\1"), none), ERR_OK);
    IS(digest(CKM_SHA256, 64, &base), ERR_OK);
    IS(hkdf(EXTRACT, &base, BOOLS(CKA_SIGN, 1), &prk), ERR_OK);
    IS(digest(CKM_SHA256, 0, &prk), ERR_OK);
    IS(aes(BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1), &cmac), ERR_OK);
    IS(sign_in_parts(CKM_AES_CMAC, &cmac, TEXT("\0\0"), TEXT("\0\1acme")), ERR_OK);
}

/* CKM_HKDF_DATA derives a readable key and reveals it, so this also covers data objects. */
ATTACK(row_148_the_extract_step_does_not_shed_the_derive_template)
{
    MADE named = { 0 };
    MADE plain = { 0 };
    MADE prk = { 0 };
    MADE open_prk = { 0 };
    MADE out = { 0 };
    BUF_SCOPED value = { 0 };
    worker_fixture_policy(&fixture, POLICY_READABLE_DERIVED, 1);
    secret(32, BOOLS(CKA_DERIVE, 1), true, &named);
    IS(hkdf(EXTRACT | EXPAND, &named, BOOLS(READABLE), &out), ERR_TEMPLATE);
    IS(hkdf(EXTRACT, &named, BOOLS(READABLE), &out), ERR_TEMPLATE);
    IS(hkdf(EXTRACT, &named, BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1), &prk), ERR_OK);
    IS(hkdf(EXPAND, &prk, BOOLS(READABLE), &out), ERR_TEMPLATE);
    IS(hmac(&prk, TEXT("\1")), ERR_KEY_USAGE);
    secret(32, BOOLS(CKA_DERIVE, 1), false, &plain);
    IS(hkdf(EXTRACT, &plain, BOOLS(CKA_SIGN, 1, CKA_DERIVE, 1), &open_prk), ERR_OK);
    IS(hkdf(EXPAND, &open_prk, BOOLS(READABLE), &out), ERR_OK);
    IS(worker_fixture_reveal(&fixture, &out.blob, &value), ERR_OK);
    IS(hmac(&open_prk, TEXT("\1")), ERR_OK);
    cr_expect(bytes_equal(fixture.reply.section[0], buf_bytes(&value)), "that HMAC is the key");
}

ATTACK(row_149_a_check_value_has_three_bytes_and_cannot_be_extended)
{
    MADE base = { 0 };
    MADE derived = { 0 };
    MADE out = { 0 };
    BUF_SCOPED p = { 0 };
    BUF_SCOPED t = { 0 };
    struct bytes check;
    const struct mechanism_hkdf with = { .extract = true, .hash = CKM_SHA256 };
    secret(32, BOOLS(CKA_DERIVE, 1), true, &base);
    IS(hkdf(EXTRACT, &base, BOOLS(CKA_DERIVE, 1), &derived), ERR_OK);
    cr_assert_eq(template_get(buf_bytes(&derived.a), CKA_CHECK_VALUE, &check), ERR_OK);
    cr_assert_eq(check.size, 3);
    /* If a longer value were compared, the fourth byte could be guessed, and then the next. */
    uint8_t longer[4] = { check.data[0], check.data[1], check.data[2], 0 };
    cr_assert_eq(mechanism_hkdf_append(&p, &with), ERR_OK);
    for (unsigned guess = 0; guess < 256; guess++) {
        longer[3] = (uint8_t)guess;
        cr_assert_eq(template_put(&t, CKA_CHECK_VALUE, bytes_of(longer, 4)), ERR_OK);
        IS(worker_fixture_derive(&fixture, CKM_HKDF_DERIVE, &base.blob, buf_bytes(&p), &t,
                                 BLOB_SESSION, &out),
           ERR_ATTRIBUTE);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the attack catalog's rows on the Crypto User and on key_exchange directly against a worker.
 */
#include "tests/unit/hsm-sim/hsm_attacks_objects.h"

static const uint8_t known[32] = { 1, 2, 3 };

static void trust(const struct buf *blob)
{
    struct blob_header h;
    cr_assert_eq(blob_parse(buf_bytes(blob), &h), ERR_OK);
    memcpy(fixture.trusted, h.object_id, ID_SIZE);
}

static enum err wrap(const struct buf *by, const struct buf *key, struct buf *out)
{
    buf_drop(out);
    return worker_fixture_wrap(&fixture, CKM_AES_KEY_WRAP_KWP, by, key, none, out);
}

static enum err unwrap(const struct buf *by,
                       const struct buf *wrapped,
                       const struct buf *template,
                       struct worker_fixture_made *out)
{
    return worker_fixture_unwrap(&fixture, CKM_AES_KEY_WRAP_KWP, by, buf_bytes(wrapped), none,
                                 template, out);
}

static enum err import_kek(size_t size, const uint32_t *pairs, struct worker_fixture_made *out)
{
    BUF_SCOPED t = { 0 };
    key_template(&t, CKO_SECRET_KEY, CKK_AES, pairs);
    put_bools(&t, BOOLS(CKA_WRAP, 1, CKA_UNWRAP, 1));
    return import(bytes_of(known, size), &t, out);
}

/* Sends the last request again, as the CU and for this kind of object. */
static enum err as_crypto_user(unsigned kind)
{
    fixture.request.handle = FIXTURE_CRYPTO_USER;
    fixture.request.number = kind;
    return worker_fixture_answer(&fixture);
}

ATTACK(row_160_a_crypto_user_writes_no_stored_key)
{
    MADE key = { 0 }, copy = { 0 }, changed = { 0 };
    BUF_SCOPED t = { 0 };
    put_bools(&t, BOOLS(CKA_ENCRYPT, 0));
    extractable_key(&key);
    IS(worker_fixture_copy(&fixture, &key.blob, &t, BLOB_SESSION, &copy), ERR_OK);
    IS(as_crypto_user(BLOB_SESSION), ERR_ROLE);
    IS(as_crypto_user(BLOB_TOKEN), ERR_ROLE);
    IS(worker_fixture_change(&fixture, &key.blob, &t, &changed), ERR_OK);
    IS(as_crypto_user(BLOB_SESSION), ERR_ROLE);
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    IS(as_crypto_user(BLOB_TOKEN), ERR_ROLE);
    worker_fixture_request(&fixture, CORE_GENERATE_PAIR, FIXTURE_USER);
    fixture.request.mechanism = CKM_EC_KEY_PAIR_GEN;
    IS(as_crypto_user(BLOB_TOKEN), ERR_ROLE);
}

static enum err attest(const struct buf *key)
{
    worker_fixture_request(&fixture, CORE_ATTEST, FIXTURE_CRYPTO_USER);
    fixture.request.section[CORE_IN(ATTEST, blob)] = buf_bytes(key);
    return worker_fixture_answer(&fixture);
}

ATTACK(a_session_key_is_not_attested_in_place_of_an_imported_key)
{
    MADE stored = { 0 };
    BUF_SCOPED t = { 0 };
    struct blob_header h;
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_EXTRACTABLE, 0));
    IS(import(bytes_of(known, sizeof known), &t, &stored), ERR_OK);
    IS(attest(&stored.blob), ERR_PROHIBITED);
    cr_assert_eq(blob_parse(buf_bytes(&stored.blob), &h), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_VALUE_LEN, sizeof known), ERR_OK);
    worker_fixture_request(&fixture, CORE_GENERATE_KEY, FIXTURE_CRYPTO_USER);
    fixture.request.mechanism = CKM_AES_KEY_GEN;
    fixture.request.section[CORE_IN(GENERATE_KEY, template)] = buf_bytes(&t);
    fixture.request.section[CORE_IN(GENERATE_KEY, object_id)] = bytes_of(h.object_id, ID_SIZE);
    IS(as_crypto_user(BLOB_SESSION), ERR_OK);
    BUF_SCOPED twin = worker_fixture_take(&fixture, CORE_OUT(GENERATE_KEY, blob));
    IS(attest(&twin), ERR_PROHIBITED);
}

ATTACK(row_161_a_crypto_user_unwraps_only_session_keys_under_its_policy)
{
    MADE k = { 0 }, key = { 0 }, back = { 0 };
    BUF_SCOPED wrapped = { 0 }, t = { 0 };
    kek(&k);
    extractable_key(&key);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_EXTRACTABLE, 1));
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 1);
    IS(wrap(&k.blob, &key.blob, &wrapped), ERR_OK);
    IS(unwrap(&k.blob, &wrapped, &t, &back), ERR_OK);
    IS(as_crypto_user(BLOB_SESSION), ERR_POLICY);
    worker_fixture_policy(&fixture, POLICY_CU_UNWRAP, 1);
    IS(as_crypto_user(BLOB_TOKEN), ERR_ROLE);
    IS(as_crypto_user(BLOB_SESSION), ERR_OK);
    BUF_SCOPED attributes = worker_fixture_take(&fixture, CORE_OUT(UNWRAP, attributes));
    cr_expect_not(flag(&attributes, CKA_EXTRACTABLE));
}

static enum err hmac(const struct buf *key, struct bytes data)
{
    worker_fixture_request(&fixture, CORE_SIGN, FIXTURE_CRYPTO_USER);
    fixture.request.mechanism = CKM_SHA256_HMAC;
    fixture.request.section[CORE_IN(SIGN, blob)] = buf_bytes(key);
    fixture.request.section[CORE_IN(SIGN, data)] = data;
    return worker_fixture_answer(&fixture);
}

ATTACK(a_key_that_a_crypto_user_unwraps_signs_every_message)
{
    static const uint64_t formats[] = { CKM_AES_KEY_WRAP_KWP, CKM_RINGKEEP_KEY_WRAP };
    MADE k = { 0 }, base = { 0 };
    BUF_SCOPED generic = { 0 }, wraps = { 0 }, usages = { 0 }, t = { 0 };
    cr_assert_eq(template_put_u64(&generic, CKA_KEY_TYPE, CKK_GENERIC_SECRET), ERR_OK);
    cr_assert_eq(template_put(&wraps, CKA_WRAP_TEMPLATE, buf_bytes(&generic)), ERR_OK);
    cr_assert_eq(template_put(&wraps, CKA_UNWRAP_TEMPLATE, buf_bytes(&generic)), ERR_OK);
    put_bools(&wraps, BOOLS(CKA_WRAP, 1, CKA_UNWRAP, 1));
    put_bools(&usages, BOOLS(CKA_SIGN, 1, CKA_VERIFY, 1, CKA_DERIVE, 1, CKA_EXTRACTABLE, 1));
    key_template(&t, CKO_SECRET_KEY, CKK_GENERIC_SECRET, BOOLS(CKA_SENSITIVE, 1));
    cr_assert_eq(template_put_u64(&t, CKA_ALLOWED_MECHANISMS, CKM_SHA256_HMAC), ERR_OK);
    worker_fixture_policy(&fixture, POLICY_CU_UNWRAP, 1);
    IS(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &wraps, &k), ERR_OK);
    IS(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, 32, &usages, &base), ERR_OK);
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
        MADE officers = { 0 };
        BUF_SCOPED wrapped = { 0 };
        IS(worker_fixture_wrap(&fixture, formats[i], &k.blob, &base.blob, none, &wrapped), ERR_OK);
        IS(worker_fixture_unwrap(&fixture, formats[i], &k.blob, buf_bytes(&wrapped), none, &t,
                                 &officers),
           ERR_OK);
        IS(as_crypto_user(BLOB_SESSION), ERR_OK);
        BUF_SCOPED copy = worker_fixture_take(&fixture, CORE_OUT(UNWRAP, blob));
        IS(hmac(&copy, bytes_of_text("a message")), ERR_OK);
        IS(hmac(&copy, bytes_of_text("info\1")), ERR_OK);
        IS(hmac(&copy, bytes_of("\0\0\0\1label", 9)), ERR_OK);
    }
}

static bool names_exchange(void)
{
    char text[LIMIT_ERROR_TEXT];
    return policy_denial_text(fixture.reply.number, text) && strstr(text, "key_exchange=1") != NULL;
}

static enum err wrap_rsa(const struct buf *by, const struct buf *key, unsigned aes_bits)
{
    BUF_SCOPED parameter = { 0 }, out = { 0 };
    const struct mechanism_oaep p = { .hash = CKM_SHA256, .mgf = CKG_MGF1_SHA256 };
    const struct mechanism_rsa_aes temporary = { .bits = aes_bits };
    cr_assert_eq(mechanism_rsa_aes_append(&parameter, &temporary), ERR_OK);
    cr_assert_eq(mechanism_oaep_append(&parameter, &p), ERR_OK);
    return worker_fixture_wrap(&fixture, CKM_RSA_AES_KEY_WRAP, by, key, buf_bytes(&parameter),
                               &out);
}

ATTACK(row_163_a_weaker_rsa_key_needs_trust_and_the_policy)
{
    MADE key = { 0 };
    MADE by = { 0 };
    uint8_t material[512 + 8] = { 0 };
    memset(material, 0xc5, 512); /* nothing is decrypted, so any odd modulus serves */
    put_u64(material + 512, 65537);
    const struct key_info info = { .class = SEAL_CLASS_PUBLIC,
                                   .type = SEAL_KEY_RSA,
                                   .bits = 4096,
                                   .usage = SEAL_WRAP,
                                   .material = bytes_of(material, sizeof material) };
    by.blob = worker_fixture_seal(&fixture, &info);
    extractable_key(&key);
    IS(wrap_rsa(&by.blob, &key.blob, 256), ERR_KEY_SIZE);
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 1);
    IS(wrap_rsa(&by.blob, &key.blob, 256), ERR_NOT_WRAPPABLE);
    trust(&by.blob);
    IS(wrap_rsa(&by.blob, &key.blob, 128), ERR_KEY_SIZE);
    IS(wrap_rsa(&by.blob, &key.blob, 256), ERR_OK);
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 0);
    IS(wrap_rsa(&by.blob, &key.blob, 256), ERR_KEY_SIZE);
    cr_expect(names_exchange());
    MADE mac = { 0 };
    BUF_SCOPED t = { 0 };
    put_bools(&t, BOOLS(CKA_EXTRACTABLE, 1));
    IS(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, 16, &t, &mac), ERR_OK);
    IS(wrap_rsa(&by.blob, &mac.blob, 256), ERR_NOT_WRAPPABLE);
    cr_expect(names_exchange());
}

ATTACK(row_164_an_imported_aes_key_needs_trust_and_the_policy)
{
    MADE k = { 0 }, weak = { 0 }, copy = { 0 }, key = { 0 };
    BUF_SCOPED wrapped = { 0 };
    extractable_key(&key);
    IS(import_kek(32, BOOLS(CKA_TOKEN, 1), &k), ERR_TEMPLATE);
    cr_expect(names_exchange());
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 1);
    IS(import_kek(32, BOOLS(CKA_DECRYPT, 1), &k), ERR_TEMPLATE);
    cr_expect_not(names_exchange());
    IS(import_kek(32, BOOLS(CKA_EXTRACTABLE, 1), &k), ERR_TEMPLATE);
    IS(import_kek(32, BOOLS(CKA_TOKEN, 1), &k), ERR_OK);
    IS(import_kek(16, BOOLS(CKA_TOKEN, 1), &weak), ERR_OK);
    trust(&weak.blob);
    IS(wrap(&weak.blob, &key.blob, &wrapped), ERR_KEY_SIZE);
    IS(wrap(&k.blob, &key.blob, &wrapped), ERR_NOT_WRAPPABLE);
    trust(&k.blob);
    IS(wrap(&k.blob, &key.blob, &wrapped), ERR_OK);
    IS(worker_fixture_copy(&fixture, &k.blob, NULL, BLOB_TOKEN, &copy), ERR_OK);
    IS(wrap(&copy.blob, &key.blob, &wrapped), ERR_NOT_WRAPPABLE);
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 0);
    IS(wrap(&k.blob, &key.blob, &wrapped), ERR_POLICY);
}

ATTACK(row_165_an_unwrapped_key_leaves_only_under_a_trusted_key)
{
    MADE k = { 0 }, key = { 0 }, back = { 0 };
    BUF_SCOPED wrapped = { 0 }, again = { 0 }, t = { 0 };
    kek(&k);
    extractable_key(&key);
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 1);
    worker_fixture_policy(&fixture, POLICY_READABLE_DERIVED, 1);
    IS(wrap(&k.blob, &key.blob, &wrapped), ERR_OK);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_EXTRACTABLE, 1, CKA_SENSITIVE, 0));
    IS(unwrap(&k.blob, &wrapped, &t, &back), ERR_TEMPLATE);
    put_bools(&t, BOOLS(CKA_SENSITIVE, 1, CKA_WRAP_WITH_TRUSTED, 0));
    IS(unwrap(&k.blob, &wrapped, &t, &back), ERR_OK);
    cr_expect(flag(&back.a, CKA_EXTRACTABLE) && flag(&back.a, CKA_WRAP_WITH_TRUSTED));
    IS(worker_fixture_reveal(&fixture, &back.blob, &again), ERR_SENSITIVE);
    IS(wrap(&k.blob, &back.blob, &again), ERR_NOT_WRAPPABLE);
    trust(&k.blob);
    IS(wrap(&k.blob, &back.blob, &again), ERR_OK);
    cr_expect(bytes_equal(buf_bytes(&again), buf_bytes(&wrapped)));
}

ATTACK(row_166_the_policy_exposes_no_unextractable_key)
{
    MADE k = { 0 }, own = { 0 }, stays = { 0 }, key = { 0 }, back = { 0 };
    BUF_SCOPED wrapped = { 0 }, t = { 0 };
    kek(&own);
    extractable_key(&key);
    IS(aes(BOOLS(CKA_ENCRYPT, 1), &stays), ERR_OK);
    worker_fixture_policy(&fixture, POLICY_KEY_EXCHANGE, 1);
    IS(import_kek(32, BOOLS(CKA_TOKEN, 1), &k), ERR_OK);
    trust(&k.blob);
    IS(wrap(&k.blob, &stays.blob, &wrapped), ERR_UNEXTRACTABLE);
    IS(wrap(&k.blob, &own.blob, &wrapped), ERR_UNEXTRACTABLE);
    IS(wrap(&k.blob, &key.blob, &wrapped), ERR_OK);
    key_template(&t, CKO_SECRET_KEY, CKK_AES, BOOLS(CKA_WRAP, 1));
    IS(unwrap(&k.blob, &wrapped, &t, &back), ERR_TEMPLATE);
    put_bools(&t, BOOLS(CKA_WRAP, 0));
    IS(unwrap(&k.blob, &wrapped, &t, &back), ERR_OK);
    IS(wrap(&k.blob, &back.blob, &wrapped), ERR_UNEXTRACTABLE);
}

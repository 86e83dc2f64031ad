/* SPDX-License-Identifier: Apache-2.0 */
/* Tests each keyring policy that a worker enforces: one value allows the operation, the other
 * refuses it, and nothing else changes. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/worker/policy.c" /* NOLINT(bugprone-suspicious-include) */
#include "proto/key/mechanism.h"
#include "tests/lib/fixture/worker.h"

#define KEY_WRAP_KWP 0x210BUL /* CKM_AES_KEY_WRAP_KWP of PKCS#11 3.0 */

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
TestSuite(hsm_policies, .init = begin, .fini = end, .timeout = 60);

/* -- keys ------------------------------------------------------------------------------ */

static struct buf template_of(const uint32_t *yes, unsigned count)
{
    struct buf t = { 0 };
    for (unsigned i = 0; i < count; i++) {
        cr_assert_eq(template_put_bool(&t, yes[i], true), ERR_OK);
    }
    return t;
}

static enum err make_aes(const uint32_t *yes, unsigned count, struct buf *blob)
{
    struct buf t = template_of(yes, count), a = { 0 };
    cr_assert_eq(template_put_u64(&t, CKA_VALUE_LEN, 32), ERR_OK);
    const enum err e = worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, blob, &a);
    buf_drop(&t);
    buf_drop(&a);
    return e;
}

static unsigned curve = SEAL_CURVE_P256;

/* Generates an EC pair, and returns only the private key, in `blob`. */
static enum err make_ec(const uint32_t *yes, unsigned count, struct buf *blob)
{
    struct buf public = { 0 }, private = template_of(yes, count), blobs[2] = { 0 }, a[2] = { 0 };
    cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(curve)), ERR_OK);
    const enum err e =
        worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &public, &private, blobs, a);
    *blob = blobs[1];
    blobs[1] = (struct buf){ 0 };
    worker_fixture_drop(blobs, 2);
    worker_fixture_drop(a, 2);
    buf_drop(&public);
    buf_drop(&private);
    return e;
}

static struct buf rsa(void)
{
    struct buf blobs[2] = { 0 }, a[2] = { 0 };
    worker_fixture_rsa_pair(&fixture, blobs, a);
    struct buf out = blobs[1];
    blobs[1] = (struct buf){ 0 };
    worker_fixture_drop(blobs, 2);
    worker_fixture_drop(a, 2);
    return out;
}

/* -- setup functions (need_*) and operations for the table -- */

static enum err wrap_with(struct buf *wrapper, struct buf *key)
{
    worker_fixture_request(&fixture, CORE_WRAP, FIXTURE_USER);
    fixture.request.mechanism = KEY_WRAP_KWP;
    fixture.request.section[0] = buf_bytes(wrapper);
    fixture.request.section[1] = buf_bytes(key);
    fixture.request.section[CORE_IN(WRAP, record)] = bytes_of_text("record");
    return worker_fixture_answer(&fixture);
}

static const uint32_t wraps[] = { CKA_WRAP, CKA_UNWRAP };
static const uint32_t leaves[] = { CKA_SIGN, CKA_EXTRACTABLE };
static const uint32_t leaves_aes[] = { CKA_ENCRYPT, CKA_DECRYPT, CKA_EXTRACTABLE };
static struct buf wrapper, key, wrapped;

static void need_private(void)
{
    cr_assert_eq(make_aes(wraps, 2, &wrapper), ERR_OK);
    cr_assert_eq(make_ec(leaves, 2, &key), ERR_OK);
}

static void need_secret(void)
{
    cr_assert_eq(make_aes(wraps, 2, &wrapper), ERR_OK);
    cr_assert_eq(make_aes(leaves_aes, 3, &key), ERR_OK);
}

static enum err wrap(void)
{
    return wrap_with(&wrapper, &key);
}

static void keep_wrapped(void)
{
    cr_assert_eq(wrap(), ERR_OK);
    wrapped = worker_fixture_take(&fixture, 0);
}

static void need_wrapped_private(void)
{
    worker_fixture_policy(&fixture, POLICY_PRIVATE_WRAP, 1);
    need_private();
    keep_wrapped();
}

static void need_wrapped_other_curve(void)
{
    curve = SEAL_CURVE_SECP256K1;
    need_wrapped_private();
    curve = SEAL_CURVE_P256;
}

static void need_wrapped_secret(void)
{
    need_secret();
    keep_wrapped();
}

static enum err unwrap(uint64_t handle, unsigned kind, uint64_t class, uint64_t type)
{
    struct buf t = { 0 };
    cr_assert_eq(template_put_u64(&t, CKA_CLASS, class), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_KEY_TYPE, type), ERR_OK);
    worker_fixture_request(&fixture, CORE_UNWRAP, handle);
    fixture.request.mechanism = KEY_WRAP_KWP;
    fixture.request.number = kind;
    fixture.request.section[0] = buf_bytes(&wrapper);
    fixture.request.section[1] = buf_bytes(&t);
    fixture.request.section[3] = buf_bytes(&wrapped);
    fixture.request.section[4] = worker_fixture_id(&fixture);
    const enum err e = worker_fixture_answer(&fixture);
    buf_drop(&t);
    return e;
}

static enum err unwrap_private(void)
{
    return unwrap(FIXTURE_USER, BLOB_TOKEN, CKO_PRIVATE_KEY, CKK_EC);
}

static enum err unwrap_secret(void)
{
    return unwrap(FIXTURE_USER, BLOB_TOKEN, CKO_SECRET_KEY, CKK_AES);
}

static enum err unwrap_as_crypto_user(void)
{
    return unwrap(FIXTURE_CRYPTO_USER, BLOB_SESSION, CKO_SECRET_KEY, CKK_AES);
}

static void need_imported_wrapper(void)
{
    static const uint8_t value[32] = { 1 };
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .usage = SEAL_WRAP,
                                   .flags = SEAL_SENSITIVE | SEAL_IMPORTED_KEK,
                                   .material = bytes_of(value, sizeof value) };
    struct blob_header h;
    wrapper = worker_fixture_seal(&fixture, &info);
    cr_assert_eq(blob_parse(buf_bytes(&wrapper), &h), ERR_OK);
    memcpy(fixture.trusted, h.object_id, ID_SIZE);
    cr_assert_eq(make_aes(leaves_aes, 3, &key), ERR_OK);
}

static enum err make_multipurpose(void)
{
    static const uint32_t both[] = { CKA_SIGN, CKA_DERIVE };
    buf_drop(&key);
    return make_ec(both, 2, &key);
}

static enum err make_simple(void)
{
    static const uint32_t one[] = { CKA_SIGN };
    buf_drop(&key);
    return make_ec(one, 1, &key);
}

static void need_ec(void)
{
    cr_assert_eq(make_simple(), ERR_OK);
}

static void need_rsa(void)
{
    key = rsa();
}

static enum err change_label(void)
{
    struct buf t = { 0 };
    cr_assert_eq(template_put(&t, CKA_LABEL, bytes_of_text("other")), ERR_OK);
    worker_fixture_request(&fixture, CORE_SET_ATTRIBUTES, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&key);
    fixture.request.section[1] = buf_bytes(&t);
    const enum err e = worker_fixture_answer(&fixture);
    buf_drop(&t);
    return e;
}

static enum err destroy(void)
{
    worker_fixture_request(&fixture, CORE_DESTROY_CHECK, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&key);
    return worker_fixture_answer(&fixture);
}

static void seal_key(const struct key_info *info)
{
    key = worker_fixture_seal(&fixture, info);
}

static const uint8_t secret[32] = { 7 };
static struct key_info hmac_key(void)
{
    return (struct key_info){
        .class = SEAL_CLASS_SECRET,
        .type = SEAL_KEY_GENERIC,
        .bits = 256,
        .usage = SEAL_SIGN | SEAL_VERIFY,
        .flags = SEAL_SENSITIVE | SEAL_MODIFIABLE | SEAL_COPYABLE | SEAL_DESTROYABLE | SEAL_LOCAL,
        .material = bytes_of(secret, sizeof secret),
    };
}

static void need_imported(void)
{
    struct key_info info = hmac_key();
    info.flags &= ~(uint32_t)SEAL_LOCAL;
    seal_key(&info);
}

static void need_expired(void)
{
    struct key_info info = hmac_key();
    info.not_after = fixture.wall_s - 1;
    seal_key(&info);
}

static void need_unassigned(void)
{
    const struct key_info info = hmac_key();
    seal_key(&info);
}

static enum err operate(unsigned command,
                        uint64_t mechanism,
                        struct bytes parameter,
                        const char *data)
{
    return worker_fixture_operate(&fixture, command, mechanism, &key, parameter,
                                  bytes_of_text(data), none);
}

static enum err sign_hmac(void)
{
    return operate(CORE_SIGN, CKM_SHA256_HMAC, none, "text");
}

static enum err sign_ecdsa(void)
{
    return operate(CORE_SIGN, CKM_ECDSA_SHA256, none, "text");
}

static enum err sign_pss(uint64_t salt_size)
{
    struct buf p = { 0 };
    const struct mechanism_pss pss = { CKM_SHA256, CKG_MGF1_SHA256, salt_size };
    cr_assert_eq(mechanism_pss_append(&p, &pss), ERR_OK);
    const enum err e = operate(CORE_SIGN, CKM_SHA256_RSA_PKCS_PSS, buf_bytes(&p), "text");
    buf_drop(&p);
    return e;
}

static enum err sign_long_salt(void)
{
    return sign_pss(33);
}

static enum err sign_short_salt(void)
{
    return sign_pss(32);
}

static enum err sign_raw(void)
{
    static char block[257];
    memset(block, '1', 256);
    return operate(CORE_SIGN, CKM_RSA_X_509, none, block);
}

static enum err sign_pkcs(void)
{
    return operate(CORE_SIGN, CKM_RSA_PKCS, none, "hashed by the caller");
}

static enum err sign_sha256_pkcs(void)
{
    return operate(CORE_SIGN, CKM_SHA256_RSA_PKCS, none, "text");
}

static enum err sign_sha1_pkcs(void)
{
    return operate(CORE_SIGN, CKM_SHA1_RSA_PKCS, none, "text");
}

static void need_aes(void)
{
    static const uint32_t both[] = { CKA_ENCRYPT, CKA_DECRYPT };
    cr_assert_eq(make_aes(both, 2, &key), ERR_OK);
}

static enum err encrypt_gcm_under(uint8_t first)
{
    const uint8_t iv[12] = { first };
    struct buf p = { 0 };
    const struct mechanism_gcm gcm = { .gcm_tag_bits = 128, .iv = bytes_of(iv, sizeof iv) };
    cr_assert_eq(mechanism_gcm_append(&p, &gcm), ERR_OK);
    const enum err e = operate(CORE_ENCRYPT, CKM_AES_GCM, buf_bytes(&p), "text");
    buf_drop(&p);
    return e;
}

static enum err encrypt_gcm(void)
{
    return encrypt_gcm_under(1);
}

static enum err encrypt_gcm_zero_iv(void)
{
    return encrypt_gcm_under(0);
}

static enum err encrypt_gcm_core_iv(void)
{
    struct buf p = { 0 };
    const struct mechanism_gcm gcm = { .gcm_tag_bits = 128 };
    cr_assert_eq(mechanism_gcm_append(&p, &gcm), ERR_OK);
    const enum err e = operate(CORE_ENCRYPT, CKM_AES_GCM, buf_bytes(&p), "text");
    buf_drop(&p);
    return e;
}

/* Seals an extractable, non-sensitive secret key. */
static void need_readable(void)
{
    struct key_info info = hmac_key();
    info.flags = SEAL_EXTRACTABLE | SEAL_MODIFIABLE | SEAL_COPYABLE | SEAL_DESTROYABLE;
    seal_key(&info);
}

static enum err check_read(void)
{
    const struct key_info info = hmac_key();
    const struct worker_policy_query asked = { .act = WORKER_READ,
                                               .mechanism = WORKER_NO_MECHANISM,
                                               .other = &info };
    return worker_policy_check(
        policy_bound(policy_bits(&fixture.keyring_policy), &fixture.hsm_policy), &asked,
        fixture.wall_s, &(uint64_t){ 0 });
}

static enum err digest_key(void)
{
    worker_fixture_request(&fixture, CORE_DIGEST, FIXTURE_USER);
    fixture.request.mechanism = CKM_SHA256;
    fixture.request.number = WORKER_DIGEST_END;
    fixture.request.section[1] = buf_bytes(&key);
    return worker_fixture_answer(&fixture);
}

/* -- the table -------------------------------------------------------------------------- */

static const struct row {
    enum policy policy;
    uint32_t allows; /* the policy value that allows `act` */
    enum err refusal;
    void (*need)(void);
    enum err (*act)(void);
    enum err (*still)(void); /* must succeed with either value; may be NULL */
} table[] = {
    { POLICY_PRIVATE_WRAP, 1, ERR_POLICY, need_private, wrap, sign_ecdsa },
    { POLICY_PRIVATE_UNWRAP, 1, ERR_POLICY, need_wrapped_private, unwrap_private, sign_ecdsa },
    { POLICY_SECRET_WRAP, 1, ERR_POLICY, need_secret, wrap, encrypt_gcm },
    { POLICY_SECRET_UNWRAP, 1, ERR_POLICY, need_wrapped_secret, unwrap_secret, encrypt_gcm },
    { POLICY_CU_UNWRAP, 1, ERR_POLICY, need_wrapped_secret, unwrap_as_crypto_user, unwrap_secret },
    { POLICY_KEY_EXCHANGE, 1, ERR_POLICY, need_imported_wrapper, wrap, encrypt_gcm },
    { POLICY_DIGEST_KEY, 1, ERR_POLICY, need_readable, digest_key, sign_hmac },
    { POLICY_MULTIPURPOSE, 1, ERR_POLICY, NULL, make_multipurpose, make_simple },
    { POLICY_CHANGE_ATTRIBUTES, 1, ERR_POLICY, need_ec, change_label, sign_ecdsa },
    { POLICY_NON_LOCAL_SIGN, 1, ERR_POLICY, need_imported, sign_hmac, change_label },
    { POLICY_RAW_RSA, 1, ERR_POLICY, need_rsa, sign_raw, sign_sha256_pkcs },
    { POLICY_KEY_MANAGEMENT, 1, ERR_POLICY, need_ec, make_simple, NULL },
    { POLICY_KEY_MANAGEMENT, 1, ERR_POLICY, need_ec, change_label, sign_ecdsa },
    { POLICY_KEY_MANAGEMENT, 1, ERR_POLICY, need_ec, destroy, sign_ecdsa },
    { POLICY_SIGN_UNCONFIRMED, 1, ERR_POLICY, need_rsa, sign_pkcs, sign_sha256_pkcs },
    { POLICY_RSA_PKCS, 1, ERR_POLICY, need_rsa, sign_pkcs, sign_sha256_pkcs },
    { POLICY_KEY_DATES, 0, ERR_KEY_DATE, need_expired, sign_hmac, change_label },
    { POLICY_REQUIRE_KEY_AUTH, 0, ERR_POLICY, need_unassigned, sign_hmac, change_label },
    { POLICY_NON_FIPS, 1, ERR_POLICY, need_rsa, sign_raw, sign_sha256_pkcs },
    { POLICY_NON_FIPS, 1, ERR_POLICY, need_rsa, sign_long_salt, sign_short_salt },
    { POLICY_NON_FIPS, 1, ERR_POLICY, need_wrapped_other_curve, unwrap_private, NULL },
    { POLICY_READABLE_DERIVED, 1, ERR_POLICY, need_readable, check_read, NULL },
    { POLICY_SHA1_SIGN, 1, ERR_POLICY, need_rsa, sign_sha1_pkcs, sign_sha256_pkcs },
    { POLICY_CORE_GCM_IV, 0, ERR_POLICY, need_aes, encrypt_gcm, encrypt_gcm_core_iv },
    { POLICY_ZERO_GCM_IV, 1, ERR_POLICY, need_aes, encrypt_gcm_zero_iv, encrypt_gcm },
};
#define ROWS (sizeof table / sizeof table[0])

static void run_row(const struct row *r)
{
    const char *name = policy_find(POLICY_OF_KEYRING, r->policy)->name;
    if (r->policy == POLICY_NON_FIPS) {
        worker_fixture_policy(&fixture, POLICY_RAW_RSA, 1);
    }
    if (r->need != NULL) {
        r->need();
    }
    for (unsigned round = 0; round < 2; round++) {
        worker_fixture_policy(&fixture, r->policy, r->allows);
        cr_expect_eq(r->act(), ERR_OK, "%s = %u", name, r->allows);
        cr_expect(r->still == NULL || r->still() == ERR_OK, "%s = %u", name, r->allows);
        worker_fixture_policy(&fixture, r->policy, 1 - r->allows);
        cr_expect_eq(r->act(), r->refusal, "%s = %u", name, 1 - r->allows);
        cr_expect(r->still == NULL || r->still() == ERR_OK, "%s = %u, what it does not govern",
                  name, 1 - r->allows);
    }
    buf_drop(&key);
    buf_drop(&wrapper);
    buf_drop(&wrapped);
}

Test(hsm_policies, each_policy_allows_its_operation_with_one_value_and_refuses_with_the_other)
{
    for (size_t i = 0; i < ROWS; i++) {
        end();
        begin();
        run_row(&table[i]);
    }
}

static bool is_enforced(enum policy policy)
{
    for (size_t i = 0; i < RULES; i++) {
        if (rules[i].policy == policy) {
            return true;
        }
    }
    return false;
}

/* Every keyring policy that the worker enforces must have a row in the table above. */
Test(hsm_policies, every_policy_enforced_by_the_worker_has_a_test_row)
{
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    for (size_t i = 0; i < count; i++) {
        bool there = false;
        for (size_t n = 0; n < ROWS; n++) {
            there = there || table[n].policy == rows[i].number;
        }
        const bool reads = rows[i].scope == POLICY_OF_KEYRING && rows[i].supported &&
                           is_enforced((enum policy)rows[i].number);
        cr_expect(!reads || there, "policy %u (%s) has no test", rows[i].number, rows[i].name);
    }
}

Test(hsm_policies, hsm_fips_mode_overrides_the_keyring_policy)
{
    worker_fixture_policy(&fixture, POLICY_RAW_RSA, 1);
    need_rsa();
    cr_expect_eq(sign_raw(), ERR_OK);
    fixture.hsm_policy.value[POLICY_HSM_NON_FIPS] = 0;
    worker_fixture_policy(&fixture, POLICY_NON_FIPS, 1);
    cr_expect_eq(sign_raw(), ERR_POLICY, "12 is off, whatever 43 says");
    cr_expect_eq(sign_sha256_pkcs(), ERR_OK);
    buf_drop(&key);
}

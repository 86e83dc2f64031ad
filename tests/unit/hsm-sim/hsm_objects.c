/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which objects a worker creates from templates and which it refuses, and that a key's usage
 * rules come from its sealed blob. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/audit/record.h"
#include "proto/core.h"
#include "proto/key/inline_key.h"
#include "proto/key/search.h"
#include "hsm-sim/core/object/rules.h"
#include "tests/lib/fixture/worker.h"
#include "tests/unit/hsm-sim/hsm_templates.h"

#define UNIQUE_ID 0x4u
#define ALLOWED 0x40000600u

static struct worker_fixture fixture;
static struct buf blob[2], a[2]; /* blobs and attributes: [0] public or only key, [1] private key */
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture);
}
static void end(void)
{
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_close(&fixture);
}
TestSuite(hsm_objects, .init = begin, .fini = end, .timeout = 60);

static bool has(const struct buf *list, uint32_t type)
{
    struct bytes v;
    return template_get(buf_bytes(list), type, &v) == ERR_OK;
}
static struct buf aes_template(void)
{
    struct buf t = { 0 };
    put_u64_(&t, CKA_VALUE_LEN, 32);
    return t;
}
static enum err sign(const struct buf *b)
{
    return worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, b, none,
                                  bytes_of_text("x"), none);
}
static enum err cbc(const struct buf *b, unsigned command)
{
    static const uint8_t iv[16];
    return worker_fixture_operate(&fixture, command, CKM_AES_CBC, b, bytes_of(iv, 16),
                                  bytes_of(iv, 16), none);
}

/* -- defaults ------------------------------------------------------------------------- */

Test(hsm_objects, a_minimal_aes_template_gets_the_default_attributes)
{
    BUF_SCOPED t = aes_template();
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    static const struct {
        uint32_t type;
        bool value;
    } bools[] = { { CKA_TOKEN, true },
                  { CKA_PRIVATE, true },
                  { CKA_SENSITIVE, true },
                  { CKA_EXTRACTABLE, false },
                  { CKA_ALWAYS_SENSITIVE, true },
                  { CKA_NEVER_EXTRACTABLE, true },
                  { CKA_LOCAL, true },
                  { CKA_ENCRYPT, true },
                  { CKA_DECRYPT, true },
                  { CKA_SIGN, false },
                  { CKA_WRAP, false },
                  { CKA_UNWRAP, false },
                  { CKA_DERIVE, false },
                  { CKA_MODIFIABLE, true },
                  { CKA_COPYABLE, true },
                  { CKA_DESTROYABLE, true },
                  { CKA_WRAP_WITH_TRUSTED, false } };
    for (unsigned i = 0; i < sizeof bools / sizeof bools[0]; i++) {
        cr_expect_eq(must_get_bool(&a[0], bools[i].type), bools[i].value, "%x", bools[i].type);
    }
    cr_expect_eq(must_get_u64(&a[0], CKA_CLASS), CKO_SECRET_KEY);
    cr_expect_eq(must_get_u64(&a[0], CKA_KEY_TYPE), CKK_AES);
    cr_expect_eq(must_get_u64(&a[0], CKA_VALUE_LEN), 32);
    cr_expect_eq(must_get_u64(&a[0], CKA_KEY_GEN_MECHANISM), CKM_AES_KEY_GEN);
    cr_expect(has(&a[0], CKA_LABEL) && has(&a[0], CKA_ID) && has(&a[0], UNIQUE_ID));
    cr_expect_not(has(&a[0], CKA_VALUE));
    cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_OK);
    struct blob_header h;
    cr_assert_eq(blob_parse(buf_bytes(&blob[0]), &h), ERR_OK);
    cr_expect_eq(h.kind, BLOB_TOKEN);
    cr_expect_eq(h.generation, 1);
    char hex[33];
    struct bytes unique;
    cr_assert_eq(template_get(buf_bytes(&a[0]), UNIQUE_ID, &unique), ERR_OK);
    cr_expect(bytes_equal(unique, bytes_of_text(hex_from(bytes_of(h.object_id, 16), hex))));
}

Test(hsm_objects, minimal_pair_templates_get_the_default_attributes)
{
    worker_fixture_rsa_pair(&fixture, blob, a);
    cr_expect(must_get_bool(&a[1], CKA_SIGN) && must_get_bool(&a[1], CKA_DECRYPT) &&
              !must_get_bool(&a[1], CKA_UNWRAP));
    cr_expect(must_get_bool(&a[0], CKA_VERIFY) && must_get_bool(&a[0], CKA_ENCRYPT) &&
              !must_get_bool(&a[0], CKA_WRAP));
    cr_expect_not(must_get_bool(&a[0], CKA_PRIVATE));
    cr_expect_eq(must_get_u64(&a[0], CKA_MODULUS_BITS), 2048);
    for (unsigned i = 0; i < 2; i++) {
        cr_expect(has(&a[i], CKA_MODULUS) && has(&a[i], CKA_PUBLIC_EXPONENT) &&
                  has(&a[i], CKA_MODULUS_BITS));
        for (uint32_t type = 0x123; type <= 0x128; type++) {
            cr_expect_not(has(&a[i], type));
        }
    }
    cr_expect_not(must_get_bool(&a[1], CKA_ALWAYS_AUTHENTICATE));
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P521, blob, a);
    cr_expect(must_get_bool(&a[1], CKA_SIGN) && must_get_bool(&a[0], CKA_VERIFY) &&
              !must_get_bool(&a[0], CKA_ENCRYPT));
    cr_expect(has(&a[1], CKA_EC_POINT) && has(&a[1], CKA_EC_PARAMS) && !has(&a[1], CKA_MODULUS));
}

Test(hsm_objects, naming_a_usage_in_the_template_disables_the_default_usages)
{
    BUF_SCOPED t = aes_template();
    put_bool_(&t, CKA_ENCRYPT, true);
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_OK);
    cr_expect_eq(cbc(&blob[0], CORE_DECRYPT), ERR_KEY_USAGE);
}

/* -- refusals ----------------------------------------------------------------------------- */

Test(hsm_objects, wrong_secret_templates_are_refused)
{
    static const struct {
        uint32_t type;
        uint64_t value; /* truncated to `size` bytes */
        uint8_t size;
        enum err want;
    } rows[] = {
        { CKA_PRIVATE, 0, 1, ERR_TEMPLATE },
        { CKA_TOKEN, 0, 1, ERR_TEMPLATE },
        { CKA_CLASS, CKO_PRIVATE_KEY, 8, ERR_TEMPLATE },
        { CKA_KEY_TYPE, CKK_RSA, 8, ERR_TEMPLATE },
        { CKA_SENSITIVE, 0, 1, ERR_OK },
        { CKA_ENCRYPT, 2, 1, ERR_ATTRIBUTE },
        { CKA_ENCRYPT, 1, 8, ERR_ATTRIBUTE },
        { CKA_EXTRACTABLE, 0xff, 1, ERR_ATTRIBUTE },
        { CKA_LOCAL, 1, 1, ERR_ATTRIBUTE_READ_ONLY },
        { CKA_ALWAYS_SENSITIVE, 1, 1, ERR_ATTRIBUTE_READ_ONLY },
        { CKA_KEY_GEN_MECHANISM, 1, 8, ERR_ATTRIBUTE_READ_ONLY },
        { UNIQUE_ID, 1, 1, ERR_ATTRIBUTE_READ_ONLY },
        { CKA_TRUSTED, 1, 1, ERR_ATTRIBUTE_READ_ONLY },
        { CKA_VALUE, 1, 1, ERR_TEMPLATE },
        { CKA_MODULUS, 1, 1, ERR_TEMPLATE },
        { CKA_VERIFY_RECOVER, 1, 1, ERR_TEMPLATE },
        { CKA_VALUE_LEN, 25, 8, ERR_KEY_SIZE },
        { CKA_VALUE_LEN, 0, 8, ERR_KEY_SIZE },
        { CKA_VALUE_LEN, UINT64_MAX, 8, ERR_KEY_SIZE },
        { 0x80001234, 1, 1, ERR_ATTRIBUTE },
        { 0x40000211, 1, 1, ERR_TEMPLATE },
        { CKA_START_DATE, 1, 8, ERR_ATTRIBUTE },
        { ALLOWED, 1, 7, ERR_ATTRIBUTE },
    };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        BUF_SCOPED t = aes_template();
        uint8_t value[8];
        put_u64(value, rows[i].value);
        cr_assert_eq(template_put(&t, rows[i].type, bytes_of(value, rows[i].size)), ERR_OK);
        enum err e = worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]);
        cr_expect_eq(e, rows[i].want, "row %u: %s", i, err_name(e));
    }
}

Test(hsm_objects, key_that_wraps_and_decrypts_is_refused)
{
    static const uint32_t pairs[][2] = { { CKA_WRAP, CKA_DECRYPT }, { CKA_UNWRAP, CKA_ENCRYPT } };
    for (unsigned i = 0; i < 2; i++) {
        BUF_SCOPED t = aes_template();
        put_bool_(&t, pairs[i][0], true);
        put_bool_(&t, pairs[i][1], true);
        cr_expect_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]),
                     ERR_TEMPLATE);
    }
}

Test(hsm_objects, duplicate_attributes_and_truncated_templates_are_refused)
{
    BUF_SCOPED t = aes_template();
    BUF_SCOPED twice = { 0 };
    cr_assert_eq(buf_append(&twice, buf_bytes(&t), 4096), ERR_OK);
    cr_assert_eq(buf_append(&twice, buf_bytes(&t), 4096), ERR_OK);
    cr_expect_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &twice, &blob[0], &a[0]),
                 ERR_TEMPLATE);
    for (size_t cut = 1; cut < t.size; cut++) {
        struct buf shorter = { t.data, t.size - cut, t.capacity };
        cr_expect_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &shorter, &blob[0], &a[0]),
                     ERR_TEMPLATE);
    }
}

Test(hsm_objects, private_key_is_never_public)
{
    BUF_SCOPED pub = { 0 };
    BUF_SCOPED priv = { 0 };
    put_u64_(&pub, CKA_MODULUS_BITS, 2048);
    put_bool_(&priv, CKA_PRIVATE, false);
    cr_expect_eq(worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &pub, &priv, blob, a),
                 ERR_TEMPLATE);
    BUF_SCOPED made = { 0 };
    put_u64_(&made, CKA_CLASS, CKO_SECRET_KEY);
    put_text(&made, CKA_VALUE, "0123456789abcdef");
    worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&made);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_TEMPLATE);
}

Test(hsm_objects, an_inline_key_only_verifies_and_encrypts)
{
    static const uint32_t types[] = { CKA_CLASS, CKA_KEY_TYPE, CKA_MODULUS, CKA_PUBLIC_EXPONENT };
    static const unsigned others[] = { CORE_SIGN, CORE_DECRYPT, CORE_ATTRIBUTES, CORE_OPEN_CHECK };
    const struct bytes text = bytes_of_text("text");
    uint8_t audited[ID_SIZE] = { 1 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED key = { 0 };
    worker_fixture_rsa_pair(&fixture, blob, a);
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        struct bytes value;
        cr_assert_eq(template_get(buf_bytes(&a[0]), types[i], &value), ERR_OK);
        cr_assert_eq(template_put(&t, types[i], value), ERR_OK);
    }
    cr_assert_eq(buf_append(&key, bytes_of_text(INLINE_KEY_PREFIX), LIMIT_BLOB), ERR_OK);
    cr_assert_eq(buf_append(&key, buf_bytes(&t), LIMIT_BLOB), ERR_OK);
    cr_assert_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_RSA_PKCS, &blob[1], none, text, none),
        ERR_OK);
    BUF_SCOPED signature = worker_fixture_take(&fixture, 0);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_RSA_PKCS, &key, none, text,
                                        buf_bytes(&signature)),
                 ERR_OK);
    cr_expect_eq(
        worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_RSA_PKCS, &key, none, text, none),
        ERR_OK);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        worker_fixture_request(&fixture, others[i], FIXTURE_USER);
        fixture.request.mechanism = CKM_RSA_PKCS;
        fixture.request.section[0] = buf_bytes(&key);
        cr_expect_eq(worker_fixture_answer(&fixture), ERR_REFUSED, "verb %u", others[i]);
    }
    audit_object_of(buf_bytes(&key), audited);
    cr_expect(bytes_all_zero(bytes_of(audited, ID_SIZE)), "the audit log names no object");
    worker_fixture_policy(&fixture, POLICY_RSA_PKCS, 0);
    cr_expect_eq(
        worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_RSA_PKCS, &key, none, text, none),
        ERR_POLICY);
}

Test(hsm_objects, pair_generation_validates_size_exponent_and_curve)
{
    static const struct {
        uint64_t bits;
        const char *e;
        size_t size;
        enum err want;
    } rows[] = { { 1024, "", 0, ERR_KEY_SIZE },
                 { 2049, "", 0, ERR_KEY_SIZE },
                 { 9216, "", 0, ERR_KEY_SIZE },
                 { 2048, "\x03", 1, ERR_ATTRIBUTE },
                 { 2048, "\x01\x00\x02", 3, ERR_ATTRIBUTE },
                 { 2048, "\xff\xff", 2, ERR_ATTRIBUTE },
                 { 2048, "\x01\x00\x00\x00\x00\x00\x01\x00\x01", 9, ERR_ATTRIBUTE },
                 { 2048, "\x01\x00\x00\x00\x00\x01", 6, ERR_OK },
                 { 2048, "\x00\x01\x00\x01", 4, ERR_OK } };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        BUF_SCOPED t = { 0 };
        put_u64_(&t, CKA_MODULUS_BITS, rows[i].bits);
        cr_assert_eq(template_put(&t, CKA_PUBLIC_EXPONENT, bytes_of(rows[i].e, rows[i].size)),
                     ERR_OK);
        enum err e = worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &t, NULL, blob, a);
        cr_expect_eq(e, rows[i].want, "row %u: %s", i, err_name(e));
    }
    BUF_SCOPED empty = { 0 };
    put_text(&empty, CKA_LABEL, "x");
    cr_expect_eq(worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &empty, NULL, blob, a),
                 ERR_TEMPLATE);
    cr_expect_eq(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &empty, NULL, blob, a),
                 ERR_TEMPLATE);
    put_text(&empty, CKA_EC_PARAMS, "\x06\x05\x2b\x81\x04\x01\x0a"); /* an unknown curve OID */
    cr_expect_eq(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &empty, NULL, blob, a),
                 ERR_CURVE);
}

Test(hsm_objects, key_generation_requires_a_permitted_role_and_blob_kind)
{
    static const struct {
        uint64_t handle;
        enum err want;
    } rows[] = { { FIXTURE_PUBLIC, ERR_LOGIN_REQUIRED },
                 { FIXTURE_SECURITY_OFFICER, ERR_ROLE },
                 { FIXTURE_CRYPTO_USER, ERR_ROLE },
                 { FIXTURE_OTHER_LOGIN, ERR_OK },
                 { 0, ERR_LOGIN_REQUIRED },
                 { 99, ERR_LOGIN_REQUIRED } };
    BUF_SCOPED t = aes_template();
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        worker_fixture_request(&fixture, CORE_GENERATE_KEY, rows[i].handle);
        fixture.request.mechanism = CKM_AES_KEY_GEN;
        fixture.request.number = BLOB_TOKEN;
        fixture.request.section[0] = buf_bytes(&t);
        fixture.request.section[1] = worker_fixture_id(&fixture);
        cr_expect_eq(worker_fixture_answer(&fixture), rows[i].want, "handle %u",
                     (unsigned)rows[i].handle);
    }
    worker_fixture_request(&fixture, CORE_GENERATE_KEY, FIXTURE_USER);
    fixture.request.mechanism = CKM_AES_KEY_GEN;
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    for (uint64_t kind = 0; kind < 7; kind++) {
        fixture.request.number = kind;
        enum err want = kind == BLOB_TOKEN || kind == BLOB_SESSION ? ERR_OK : ERR_USAGE;
        cr_expect_eq(worker_fixture_answer(&fixture), want, "kind %u", (unsigned)kind);
    }
}

/* -- rules at every use ------------------------------------------------------------------- */

static void session_key(uint64_t handle)
{
    BUF_SCOPED t = aes_template();
    worker_fixture_request(&fixture, CORE_GENERATE_KEY, handle);
    fixture.request.mechanism = CKM_AES_KEY_GEN;
    fixture.request.number = BLOB_SESSION;
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
    blob[0] = worker_fixture_take(&fixture, 0);
    a[0] = worker_fixture_take(&fixture, 1);
}

Test(hsm_objects, session_blob_opens_under_its_own_login_alone)
{
    session_key(FIXTURE_USER);
    cr_expect_not(must_get_bool(&a[0], CKA_TOKEN));
    cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_OK);
    fixture.request.handle = FIXTURE_OTHER_LOGIN;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_REFUSED);
    fixture.request.handle = FIXTURE_PUBLIC;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_LOGIN_REQUIRED);
}

Test(hsm_objects, session_pair_has_no_public_blob)
{
    BUF_SCOPED t = { 0 };
    cr_assert_eq(template_put(&t, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)), ERR_OK);
    worker_fixture_request(&fixture, CORE_GENERATE_PAIR, FIXTURE_USER);
    fixture.request.mechanism = CKM_EC_KEY_PAIR_GEN;
    fixture.request.number = BLOB_SESSION;
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
    cr_expect_eq(fixture.reply.section[0].size, 0);
    cr_expect_gt(fixture.reply.section[2].size, 100);
    blob[1] = worker_fixture_take(&fixture, 1);
    cr_expect_eq(sign(&blob[1]), ERR_OK);
}

Test(hsm_objects, start_and_end_dates_are_enforced)
{
    BUF_SCOPED t = aes_template();
    put_text(&t, CKA_START_DATE, "20270110"); /* starts at Unix time 1799539200 */
    put_text(&t, CKA_END_DATE, "20270120");   /* ends at Unix time 1800489599 */
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    static const struct {
        uint64_t now;
        enum err want;
    } rows[] = { { 1799539199, ERR_KEY_DATE },
                 { 1799539200, ERR_OK },
                 { 1800489599, ERR_OK },
                 { 1800489600, ERR_KEY_DATE } };
    for (unsigned i = 0; i < 4; i++) {
        fixture.wall_s = rows[i].now;
        fixture.mono_ms += LIMIT_KEY_CHECK_MS; /* the worker queries the key manager again */
        cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), rows[i].want, "row %u", i);
    }
    put_text(&t, CKA_START_DATE, "20270121");
    cr_expect_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[1], &a[1]),
                 ERR_TEMPLATE);
    put_text(&t, CKA_START_DATE, "20271321");
    cr_expect_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[1], &a[1]),
                 ERR_ATTRIBUTE);
}

/* The worker must also use the key manager's time, because the wall clock can be set back. */
Test(hsm_objects, setting_the_clock_back_does_not_revive_an_expired_key)
{
    BUF_SCOPED t = aes_template();
    put_text(&t, CKA_END_DATE, "20270120"); /* ends at Unix time 1800489599 */
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    fixture.keymgr_s = 1800489598;
    fixture.wall_s = 1800000000;
    fixture.mono_ms += LIMIT_KEY_CHECK_MS;
    cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_OK);
    fixture.keymgr_s += 2;
    fixture.mono_ms += LIMIT_KEY_CHECK_MS;
    cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_KEY_DATE);
}

Test(hsm_objects, a_template_may_name_29_february_only_in_a_leap_year)
{
    const struct object_rule *rule = object_rule_find(CKA_END_DATE);
    cr_expect_eq(object_rule_form(rule, bytes_of_text("20280229")), ERR_OK);
    cr_expect_eq(object_rule_form(rule, bytes_of_text("20000229")), ERR_OK);
    cr_expect_eq(object_rule_form(rule, bytes_of_text("99991231")), ERR_OK);
    cr_expect_eq(object_rule_form(rule, bytes_of_text("20270229")), ERR_ATTRIBUTE);
    cr_expect_eq(object_rule_form(rule, bytes_of_text("21000229")), ERR_ATTRIBUTE);
}

Test(hsm_objects, dates_convert_to_unix_time)
{
    static const struct {
        const char *day;
        uint64_t at;
    } rows[] = {
        { "19700101", 0 },          { "20000229", 951782400 },  { "20000301", 951868800 },
        { "20270115", 1799971200 }, { "21000301", 4107542400 }, { "20381231", 2177366400 }
    };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint64_t at = 1;
        cr_expect_eq(object_rule_date(bytes_of_text(rows[i].day), &at), ERR_OK);
        cr_expect_eq(at, rows[i].at, "%s", rows[i].day);
    }
}

Test(hsm_objects, allowed_mechanisms_are_enforced)
{
    uint8_t list[16];
    BUF_SCOPED t = aes_template();
    put_u64(list, CKM_AES_GCM);
    put_u64(list + 8, CKM_AES_CBC_PAD);
    cr_assert_eq(template_put(&t, ALLOWED, bytes_of(list, 16)), ERR_OK);
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    cr_expect_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_MECHANISM);
    uint8_t iv[16] = { 0 };
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_CBC_PAD, &blob[0],
                                        bytes_of(iv, 16), none, none),
                 ERR_OK);
    put_u64(list, CKM_AES_CBC_PAD);
    cr_assert_eq(template_put(&t, ALLOWED, bytes_of(list, 16)), ERR_OK);
    cr_expect_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[1], &a[1]),
                 ERR_TEMPLATE);
}

Test(hsm_objects, public_key_works_without_login)
{
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    cr_assert_eq(sign(&blob[1]), ERR_OK);
    BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_ECDSA_SHA256, &blob[0], none,
                                        bytes_of_text("x"), buf_bytes(&sig)),
                 ERR_OK);
    fixture.request.handle = FIXTURE_PUBLIC;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_OK);
    fixture.request.section[0] = buf_bytes(&blob[1]);
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_LOGIN_REQUIRED);
    fixture.request.handle = FIXTURE_SECURITY_OFFICER;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_REFUSED);
    fixture.request.handle = FIXTURE_CRYPTO_USER;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_OK);
}

/* -- tampered blobs -- */

Test(hsm_objects, every_flipped_bit_of_a_blob_is_refused)
{
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    for (unsigned b = 0; b < 2; b++) {
        for (size_t at = 0; at < blob[b].size; at++) {
            blob[b].data[at] ^= (uint8_t)(1u << (at % 8));
            worker_fixture_request(&fixture, CORE_ATTRIBUTES, FIXTURE_USER);
            fixture.request.section[0] = buf_bytes(&blob[b]);
            enum err read = worker_fixture_answer(&fixture);
            enum err used = b == 1 ? sign(&blob[1]) : ERR_REFUSED;
            cr_expect(read != ERR_OK || used != ERR_OK, "byte %zu", at);
            cr_expect(used == ERR_OK || used == ERR_REFUSED, "byte %zu %s", at, err_name(used));
            cr_expect(read == ERR_OK || read == ERR_REFUSED, "byte %zu %s", at, err_name(read));
            blob[b].data[at] ^= (uint8_t)(1u << (at % 8));
        }
    }
    for (size_t size = 0; size < blob[1].size; size += 7) {
        struct buf cut = { blob[1].data, size, size };
        cr_expect_eq(sign(&cut), ERR_REFUSED);
    }
    cr_expect_eq(sign(&blob[1]), ERR_OK);
}

Test(hsm_objects, the_key_section_of_another_blob_is_refused)
{
    struct buf second[2] = { { 0 } }, second_a[2] = { { 0 } };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, second, second_a);
    cr_assert_eq(blob[1].size, second[1].size);
    size_t k_at = 128 + a[1].size + 16;
    memcpy(blob[1].data + k_at, second[1].data + k_at, blob[1].size - k_at);
    cr_expect_eq(sign(&blob[1]), ERR_REFUSED);
    worker_fixture_drop(second, 2);
    worker_fixture_drop(second_a, 2);
}

/* -- changes --------------------------------------------------------------------------------------
 */

static enum err change(const struct buf *b, const struct buf *t)
{
    worker_fixture_request(&fixture, CORE_SET_ATTRIBUTES, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(b);
    fixture.request.section[1] = buf_bytes(t);
    return worker_fixture_answer(&fixture);
}

Test(hsm_objects, label_and_id_change_and_generation_rises)
{
    BUF_SCOPED t = { 0 };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    put_text(&t, CKA_LABEL, "new label");
    put_text(&t, CKA_ID, "7");
    for (unsigned i = 0; i < 2; i++) {
        struct blob_header h;
        enum err e = change(&blob[i], &t);
        cr_assert_eq(e, ERR_OK, "%s", err_name(e));
        BUF_SCOPED next = worker_fixture_take(&fixture, 0);
        BUF_SCOPED list = worker_fixture_take(&fixture, 1);
        struct bytes label;
        cr_assert_eq(blob_parse(buf_bytes(&next), &h), ERR_OK);
        cr_expect_eq(h.generation, 2);
        cr_assert_eq(template_get(buf_bytes(&list), CKA_LABEL, &label), ERR_OK);
        cr_expect(bytes_equal(label, bytes_of_text("new label")));
        cr_expect(i == 0 || sign(&next) == ERR_OK);
    }
}

Test(hsm_objects, usage_only_narrows)
{
    BUF_SCOPED t = aes_template();
    BUF_SCOPED narrow = { 0 };
    BUF_SCOPED widen = { 0 };
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    put_bool_(&narrow, CKA_DECRYPT, false);
    cr_assert_eq(change(&blob[0], &narrow), ERR_OK);
    blob[1] = worker_fixture_take(&fixture, 0);
    cr_expect_eq(cbc(&blob[1], CORE_DECRYPT), ERR_KEY_USAGE);
    cr_expect_eq(cbc(&blob[1], CORE_ENCRYPT), ERR_OK);
    put_bool_(&widen, CKA_DECRYPT, true);
    cr_expect_eq(change(&blob[1], &widen), ERR_ATTRIBUTE_READ_ONLY);
}

Test(hsm_objects, read_only_attributes_cannot_be_changed)
{
    static const struct {
        uint32_t type;
        uint64_t value;
        uint8_t size;
        enum err want;
    } rows[] = { { CKA_SENSITIVE, 0, 1, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_EXTRACTABLE, 1, 1, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_SENSITIVE, 1, 1, ERR_OK },
                 { CKA_PRIVATE, 0, 1, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_TOKEN, 0, 1, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_CLASS, 2, 8, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_LOCAL, 0, 1, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_VALUE_LEN, 1, 8, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_END_DATE, 0, 0, ERR_ATTRIBUTE_READ_ONLY },
                 { CKA_MODULUS, 0, 1, ERR_TEMPLATE },
                 { CKA_WRAP_WITH_TRUSTED, 1, 1, ERR_OK },
                 { CKA_ENCRYPT, 3, 1, ERR_ATTRIBUTE },
                 { 0x90000000, 0, 1, ERR_ATTRIBUTE } };
    BUF_SCOPED t = aes_template();
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        BUF_SCOPED c = { 0 };
        uint8_t value[8];
        put_u64(value, rows[i].value);
        cr_assert_eq(template_put(&c, rows[i].type, bytes_of(value, rows[i].size)), ERR_OK);
        enum err e = change(&blob[0], &c);
        cr_expect_eq(e, rows[i].want, "row %u: %s", i, err_name(e));
    }
    BUF_SCOPED fixed = aes_template();
    BUF_SCOPED label = { 0 };
    put_bool_(&fixed, CKA_MODIFIABLE, false);
    put_text(&label, CKA_LABEL, "x");
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &fixed, &blob[1], &a[1]),
                 ERR_OK);
    cr_expect_eq(change(&blob[1], &label), ERR_ATTRIBUTE_READ_ONLY);
}

/* session key cache */

Test(hsm_objects, cached_session_keys_are_revalidated_periodically)
{
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    unsigned asked = fixture.keys_asked;
    for (unsigned i = 0; i < 5; i++) {
        cr_expect_eq(sign(&blob[1]), ERR_OK);
    }
    cr_expect_eq(fixture.keys_asked, asked);
    fixture.mono_ms += LIMIT_KEY_CHECK_MS;
    cr_expect_eq(sign(&blob[1]), ERR_OK);
    cr_expect_eq(fixture.keys_asked, asked + 1);
    fixture.mono_ms += LIMIT_KEY_CHECK_MS;
    fixture.keys_error = ERR_TICKET_EXPIRED;
    cr_expect_eq(sign(&blob[1]), ERR_TICKET_EXPIRED);
    fixture.keys_error = ERR_OK;
    cr_expect_eq(sign(&blob[1]), ERR_OK);
    fixture.wall_s = 2000000000;
    cr_expect_eq(sign(&blob[1]), ERR_TICKET_EXPIRED);
}

/* random numbers and the operation table */

Test(hsm_objects, random_requests_are_limited_to_64_kib)
{
    static const struct {
        uint64_t size;
        enum err want;
    } rows[] = { { 0, ERR_DATA_LENGTH },
                 { 1, ERR_OK },
                 { 65536, ERR_OK },
                 { 65537, ERR_DATA_LENGTH },
                 { UINT64_MAX, ERR_DATA_LENGTH } };
    for (unsigned i = 0; i < 5; i++) {
        worker_fixture_request(&fixture, CORE_RANDOM, 0);
        fixture.request.number = rows[i].size;
        cr_expect_eq(worker_fixture_answer(&fixture), rows[i].want);
        cr_expect_eq(fixture.reply.section[0].size, rows[i].want == ERR_OK ? rows[i].size : 0);
    }
}

Test(hsm_objects, a_worker_refuses_key_manager_and_unknown_operations)
{
    for (unsigned command = 0; command < 70; command++) {
        const struct core_command_row *row = core_command_find(command);
        worker_fixture_request(&fixture, command, FIXTURE_USER);
        enum err e = worker_fixture_answer(&fixture);
        cr_expect(e != ERR_OK);
        cr_expect_eq(e == ERR_PROTOCOL, row == NULL || row->runs != CORE_RUNS_WORKER, "verb %u",
                     command);
    }
}

/* -- search tags ---------------------------------------------------------------------- */

/* Returns whether the search tags that session `handle` computes for `label` include `tag`. */
static bool label_has_tag(uint64_t handle, const char *label, const uint8_t *tag)
{
    BUF_SCOPED t = { 0 };
    cr_assert_eq(template_put(&t, CKA_LABEL, bytes_of_text(label)), ERR_OK);
    worker_fixture_request(&fixture, CORE_SEARCH_TAGS, handle);
    fixture.request.section[0] = buf_bytes(&t);
    cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
    const struct bytes tags = fixture.reply.section[SEARCH_LABEL];
    return memmem(tags.data, tags.size, tag, SEARCH_TAG) != NULL;
}

Test(hsm_objects, only_a_session_that_opens_an_object_can_compute_its_tags)
{
    BUF_SCOPED t = { 0 };
    BUF_SCOPED public = { 0 };
    cr_assert_eq(template_put(&t, CKA_LABEL, bytes_of_text("web")), ERR_OK);
    cr_assert_eq(template_put(&t, CKA_ID, bytes_of_text("web")), ERR_OK);
    cr_assert_eq(template_put(&public, CKA_LABEL, bytes_of_text("web")), ERR_OK);
    cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)),
                 ERR_OK);
    cr_assert_eq(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &public, &t, blob, a), ERR_OK);
    BUF_SCOPED made = worker_fixture_take(&fixture, SEARCH_TAGS_SECTION);
    cr_assert_eq(made.size, 2 * SEARCH_TAGS);
    for (unsigned i = 0; i < 2; i++) {
        worker_fixture_request(&fixture, CORE_OBJECT_TAGS, FIXTURE_USER);
        fixture.request.section[0] = buf_bytes(&blob[i]);
        cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
        cr_expect(bytes_equal(fixture.reply.section[0],
                              bytes_of(made.data + i * SEARCH_TAGS, SEARCH_TAGS)));
    }
    const uint8_t *shown = made.data + (size_t)SEARCH_LABEL * SEARCH_TAG,
                  *hidden = shown + SEARCH_TAGS;
    cr_expect_arr_neq(shown, hidden, SEARCH_TAG, "a public label must not reveal a private one");
    cr_expect_arr_neq(hidden, hidden + SEARCH_TAG, SEARCH_TAG, "nor an id a label");
    cr_expect(bytes_all_zero(bytes_of(shown + SEARCH_TAG, SEARCH_TAG)), "the public key has no id");
    cr_expect(label_has_tag(FIXTURE_USER, "web", shown) &&
              label_has_tag(FIXTURE_USER, "web", hidden));
    cr_expect_not(label_has_tag(FIXTURE_USER, "www", hidden));
    cr_expect(label_has_tag(FIXTURE_PUBLIC, "web", shown));
    cr_expect_not(label_has_tag(FIXTURE_PUBLIC, "web", hidden));
    cr_expect_not(label_has_tag(FIXTURE_SECURITY_OFFICER, "web", hidden));
}

/* -- the check used by backup drills -- */

static enum err opens(uint64_t handle)
{
    worker_fixture_request(&fixture, CORE_OPEN_CHECK, handle);
    fixture.request.section[0] = buf_bytes(&blob[0]);
    return worker_fixture_answer(&fixture);
}

/* The attributes are sealed separately, so they remain readable. */
Test(hsm_objects, a_key_with_a_changed_byte_does_not_open)
{
    BUF_SCOPED t = aes_template();
    cr_assert_eq(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]), ERR_OK);
    cr_expect_eq(opens(FIXTURE_USER), ERR_OK);
    cr_expect_eq(opens(FIXTURE_PUBLIC), ERR_LOGIN_REQUIRED);
    blob[0].data[blob[0].size - 1] ^= 1u;
    cr_expect_eq(opens(FIXTURE_USER), ERR_REFUSED);
    worker_fixture_request(&fixture, CORE_ATTRIBUTES, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(&blob[0]);
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_OK);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what a worker accepts from outside (imported keys and public objects), and the certificates
 * that it issues. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <openssl/x509v3.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/fastkey/fastkey.h"
#include "tests/lib/fixture/worker.h"
#include "tests/unit/hsm-sim/hsm_templates.h"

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
TestSuite(hsm_import, .init = begin, .fini = end, .timeout = 60);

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

/* -- public objects and import
 * ------------------------------------------------------------------------ */

static enum err create(const struct buf *t)
{
    worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
    fixture.request.section[0] = buf_bytes(t);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    return worker_fixture_answer(&fixture);
}

Test(hsm_import, certificates_and_data_keep_their_value)
{
    static const uint64_t classes[] = { CKO_CERTIFICATE, CKO_DATA };
    for (unsigned i = 0; i < 2; i++) {
        BUF_SCOPED t = { 0 };
        struct bytes value;
        put_u64_(&t, CKA_CLASS, classes[i]);
        put_text(&t, CKA_VALUE, "some value");
        cr_assert_eq(create(&t), ERR_OK);
        BUF_SCOPED b = worker_fixture_take(&fixture, 0);
        worker_fixture_request(&fixture, CORE_ATTRIBUTES, FIXTURE_PUBLIC);
        fixture.request.section[0] = buf_bytes(&b);
        cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
        cr_assert_eq(template_get(fixture.reply.section[0], CKA_VALUE, &value), ERR_OK);
        cr_expect(bytes_equal(value, bytes_of_text("some value")));
        put_bool_(&t, CKA_PRIVATE, true);
        cr_expect_eq(create(&t), ERR_TEMPLATE);
        cr_expect_eq(sign(&b), ERR_KEY_TYPE);
    }
    BUF_SCOPED bare = { 0 };
    put_u64_(&bare, CKA_CLASS, CKO_CERTIFICATE);
    cr_expect_eq(create(&bare), ERR_TEMPLATE);
}

Test(hsm_import, an_ec_public_key_must_be_on_its_curve)
{
    BUF_SCOPED t = { 0 };
    struct bytes point;
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    cr_assert_eq(sign(&blob[1]), ERR_OK);
    BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
    cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_EC_POINT, &point), ERR_OK);
    put_u64_(&t, CKA_CLASS, CKO_PUBLIC_KEY);
    put_u64_(&t, CKA_KEY_TYPE, CKK_EC);
    cr_assert_eq(template_put(&t, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)), ERR_OK);
    for (unsigned raw = 0; raw < 2; raw++) {
        cr_assert_eq(template_put(&t, CKA_EC_POINT, raw ? bytes_of(point.data + 2, 65) : point),
                     ERR_OK);
        cr_assert_eq(create(&t), ERR_OK);
        BUF_SCOPED b = worker_fixture_take(&fixture, 0);
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_ECDSA_SHA256, &b, none,
                                            bytes_of_text("x"), buf_bytes(&sig)),
                     ERR_OK);
    }
    uint8_t bad[65];
    memcpy(bad, point.data + 2, 65);
    bad[64] ^= 1;
    cr_assert_eq(template_put(&t, CKA_EC_POINT, bytes_of(bad, 65)), ERR_OK);
    cr_expect_eq(create(&t), ERR_ATTRIBUTE);
}

static enum err import(const struct buf *t, struct bytes material, bool spoil)
{
    static const uint8_t challenge[16] = { 7 };
    BUF_SCOPED envelope =
        worker_fixture_envelope(&fixture, buf_bytes(t), bytes_of(challenge, 16), material);
    if (spoil) {
        envelope.data[envelope.size - 1] ^= 1;
    }
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(t);
    fixture.request.section[1] = bytes_of(challenge, 16);
    fixture.request.section[2] = buf_bytes(&envelope);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    return worker_fixture_answer(&fixture);
}

static struct buf import_template(uint64_t class, uint64_t type, unsigned curve)
{
    struct buf t = { 0 };
    put_u64_(&t, CKA_CLASS, class);
    put_u64_(&t, CKA_KEY_TYPE, type);
    if (curve != 0) {
        cr_assert_eq(template_put(&t, CKA_EC_PARAMS, worker_fixture_curve(curve)), ERR_OK);
    }
    return t;
}

Test(hsm_import, an_imported_aes_key_encrypts_like_the_original)
{
    uint8_t key[32] = { 9 };
    BUF_SCOPED t = import_template(CKO_SECRET_KEY, CKK_AES, 0);
    enum err e = import(&t, bytes_of(key, 32), false);
    cr_assert_eq(e, ERR_OK, "%s", err_name(e));
    blob[0] = worker_fixture_take(&fixture, 0);
    a[0] = worker_fixture_take(&fixture, 1);
    cr_expect_not(must_get_bool(&a[0], CKA_LOCAL));
    cr_expect_not(must_get_bool(&a[0], CKA_ALWAYS_SENSITIVE));
    cr_expect_not(must_get_bool(&a[0], CKA_NEVER_EXTRACTABLE));
    cr_expect_eq(must_get_u64(&a[0], CKA_KEY_GEN_MECHANISM), UINT64_MAX);
    struct key_info info = {
        .class = SEAL_CLASS_SECRET, .type = SEAL_KEY_AES, .bits = 256, .usage = SEAL_ENCRYPT
    };
    info.material = bytes_of(key, 32);
    BUF_SCOPED same = worker_fixture_seal(&fixture, &info);
    cr_assert_eq(cbc(&same, CORE_ENCRYPT), ERR_OK);
    BUF_SCOPED want = worker_fixture_take(&fixture, 0);
    cr_assert_eq(cbc(&blob[0], CORE_ENCRYPT), ERR_OK);
    cr_expect(bytes_equal(fixture.reply.section[0], buf_bytes(&want)));
    cr_expect_eq(import(&t, bytes_of(key, 32), true), ERR_REFUSED);
    cr_expect_eq(import(&t, bytes_of(key, 31), false), ERR_KEY_SIZE);
    cr_expect_eq(import(&t, bytes_of(key, 0), false), ERR_KEY_SIZE);
}

/* The import envelope is bound to the template that the sender specified. */
Test(hsm_import, import_under_another_template_is_refused)
{
    uint8_t key[32] = { 9 };
    static const uint8_t challenge[16] = { 7 };
    BUF_SCOPED t = import_template(CKO_SECRET_KEY, CKK_AES, 0);
    BUF_SCOPED envelope = worker_fixture_envelope(&fixture, buf_bytes(&t), bytes_of(challenge, 16),
                                                  bytes_of(key, 32));
    put_bool_(&t, CKA_EXTRACTABLE, true);
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = bytes_of(challenge, 16);
    fixture.request.section[2] = buf_bytes(&envelope);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_REFUSED);
}

static struct bytes material_of(const struct buf *b, uint8_t *plain, size_t size)
{
    struct seal_opened opened;
    struct seal_source source = { .now = fixture.wall_s };
    cr_assert_eq(seal_open(buf_bytes(b), &fixture.ring, &source, SEAL_K, plain, size, &opened),
                 ERR_OK);
    return opened.info.material;
}

Test(hsm_import, ec_import_derives_the_public_point_and_validates_the_scalar)
{
    static uint8_t plain[LIMIT_BLOB];
    static const unsigned curves[] = { SEAL_CURVE_P256, SEAL_CURVE_P384, SEAL_CURVE_P521 };
    for (unsigned i = 0; i < 3; i++) {
        size_t n = seal_curve_private_size(curves[i]);
        BUF_SCOPED t = import_template(CKO_PRIVATE_KEY, CKK_EC, curves[i]);
        worker_fixture_ec_pair(&fixture, curves[i], blob, a);
        struct bytes m = material_of(&blob[1], plain, sizeof plain);
        uint8_t copy[FASTKEY_EC_MATERIAL];
        memcpy(copy, m.data, m.size);
        cr_assert_eq(import(&t, bytes_of(copy, n), false), ERR_OK);
        BUF_SCOPED b = worker_fixture_take(&fixture, 0);
        cr_assert_eq(sign(&b), ERR_OK);
        BUF_SCOPED sig = worker_fixture_take(&fixture, 0);
        cr_expect_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_ECDSA_SHA256, &blob[0], none,
                                            bytes_of_text("x"), buf_bytes(&sig)),
                     ERR_OK);
        cr_expect_eq(import(&t, bytes_of(copy, m.size), false), ERR_OK);
        copy[m.size - 1] ^= 1;
        cr_expect_eq(import(&t, bytes_of(copy, m.size), false), ERR_ATTRIBUTE, "foreign point");
        memset(copy, 0, n);
        cr_expect_eq(import(&t, bytes_of(copy, n), false), ERR_ATTRIBUTE, "zero");
        memset(copy, 0xff, n);
        cr_expect_eq(import(&t, bytes_of(copy, n), false), ERR_ATTRIBUTE, "past the order");
        worker_fixture_drop(blob, 2);
        worker_fixture_drop(a, 2);
    }
}

Test(hsm_import, imported_rsa_key_is_checked_part_by_part)
{
    static uint8_t plain[LIMIT_BLOB], copy[FASTKEY_RSA_MATERIAL];
    BUF_SCOPED t = import_template(CKO_PRIVATE_KEY, CKK_RSA, 0);
    worker_fixture_rsa_pair(&fixture, blob, a);
    struct bytes m = material_of(&blob[1], plain, sizeof plain);
    cr_assert_eq(import(&t, m, false), ERR_OK);
    BUF_SCOPED b = worker_fixture_take(&fixture, 0);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_RSA_PKCS, &b, none,
                                        bytes_of_text("x"), none),
                 ERR_OK);
    /* One byte offset inside each of n, e, d, p, q, dp, dq and qi. */
    static const unsigned at[] = { 10, 263, 300, 600, 700, 850, 950, 1100 };
    for (unsigned i = 0; i < 8; i++) {
        memcpy(copy, m.data, m.size);
        copy[at[i]] ^= 2;
        cr_expect_eq(import(&t, bytes_of(copy, m.size), false), ERR_ATTRIBUTE, "part %u", i);
    }
    cr_expect_eq(import(&t, bytes_of(m.data, m.size - 1), false), ERR_KEY_SIZE);
    BUF_SCOPED wrong = import_template(CKO_PRIVATE_KEY, CKK_RSA, 0);
    put_text(&wrong, CKA_MODULUS, "another");
    cr_expect_eq(import(&wrong, m, false), ERR_TEMPLATE);
    BUF_SCOPED public = import_template(CKO_PUBLIC_KEY, CKK_RSA, 0);
    cr_expect_eq(import(&public, m, false), ERR_TEMPLATE);
}

/* -- certificates ------------------------------------------------------------------ */

static enum err issue(uint64_t what, struct bytes spki, const char *name, const char *alternatives)
{
    worker_fixture_request(&fixture, CORE_ISSUE, what == 0 ? FIXTURE_OFFICER : 0);
    fixture.request.number = what;
    fixture.request.section[0] = buf_bytes(&blob[0]);
    fixture.request.section[1] = buf_bytes(&a[0]);
    fixture.request.section[2] = spki;
    fixture.request.section[3] = bytes_of_text(name);
    fixture.request.section[4] = bytes_of_text(alternatives);
    return worker_fixture_answer(&fixture);
}

static X509 *parse(struct bytes der)
{
    const uint8_t *at = der.data;
    X509 *x = d2i_X509(NULL, &at, (long)der.size);
    cr_assert_not_null(x);
    return x;
}

static bool chain_holds(X509 *leaf, X509 *ca, int purpose)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    cr_assert_eq(X509_STORE_add_cert(store, ca), 1);
    cr_assert_eq(X509_STORE_CTX_init(ctx, store, leaf, NULL), 1);
    X509_VERIFY_PARAM_set_time(X509_STORE_CTX_get0_param(ctx), (time_t)fixture.wall_s);
    X509_STORE_CTX_set_purpose(ctx, purpose);
    bool good = X509_verify_cert(ctx) == 1;
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    return good;
}

static void must_create_ca(void)
{
    worker_fixture_request(&fixture, CORE_CA_CREATE, 0);
    fixture.request.section[0] = bytes_of_text("lab one");
    enum err e = worker_fixture_answer(&fixture);
    cr_assert_eq(e, ERR_OK, "%s", err_name(e));
    blob[0] = worker_fixture_take(&fixture, 0);
    a[0] = worker_fixture_take(&fixture, 1);
}

Test(hsm_import, a_daemon_gets_no_client_certificate_without_the_po)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    uint8_t *der = NULL;
    int size = i2d_PUBKEY(key, &der);
    must_create_ca();
    cr_expect_eq(issue(0, bytes_of(der, (size_t)size), "mallory", ""), ERR_OK);
    for (uint64_t handle = 0; handle < FIXTURE_OFFICER; handle++) {
        fixture.request.handle = handle;
        cr_expect_eq(worker_fixture_answer(&fixture), ERR_LOGIN_REQUIRED, "handle %u",
                     (unsigned)handle);
    }
    OPENSSL_free(der);
    EVP_PKEY_free(key);
}

static enum err redate(struct bytes ca)
{
    worker_fixture_request(&fixture, CORE_ISSUE, 0);
    fixture.request.number = KEYMGR_SYS_CA;
    fixture.request.section[0] = buf_bytes(&blob[0]);
    fixture.request.section[5] = ca;
    return worker_fixture_answer(&fixture);
}

Test(hsm_import, redating_a_correctly_dated_or_forged_ca_certificate_is_refused)
{
    must_create_ca();
    X509 *ca = parse(buf_bytes(&a[0]));
    cr_expect_eq(ASN1_TIME_cmp_time_t(X509_get0_notBefore(ca), 1), -1, "valid from 1970");
    cr_expect_eq(redate(buf_bytes(&a[0])), ERR_REFUSED, "it is valid");
    fixture.wall_s += 2 * (uint64_t)LIMIT_CERT_CA_DAYS * 86400;
    cr_expect_eq(redate(buf_bytes(&a[0])), ERR_REFUSED, "it has had its whole life");
    uint8_t *forged = NULL;
    ASN1_TIME_set(X509_getm_notBefore(ca), (time_t)fixture.wall_s + 86400);
    cr_assert_gt(i2d_re_X509_tbs(ca, NULL), 0);
    const int size = i2d_X509(ca, &forged);
    cr_expect_eq(redate(bytes_of(forged, (size_t)size)), ERR_REFUSED, "the CA has not signed this");
    OPENSSL_free(forged);
    X509_free(ca);
}

Test(hsm_import, ca_issues_certificates_for_their_purpose)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    uint8_t *der = NULL;
    int size = i2d_PUBKEY(key, &der);
    struct bytes spki = bytes_of(der, (size_t)size);
    enum err e;
    must_create_ca();
    X509 *ca = parse(buf_bytes(&a[0]));
    cr_expect_eq(X509_check_ca(ca), 1);
    for (uint64_t what = 0; what < 2; what++) {
        e = issue(what, spki, "member one", "DNS:m1.example,IP:127.0.0.1,IP:::1");
        cr_assert_eq(e, ERR_OK, "%s", err_name(e));
        X509 *leaf = parse(fixture.reply.section[0]);
        cr_expect_eq(chain_holds(leaf, ca, X509_PURPOSE_SSL_CLIENT), what == 0);
        cr_expect_eq(chain_holds(leaf, ca, X509_PURPOSE_SSL_SERVER), what == 1);
        cr_expect_eq(X509_check_host(leaf, "m1.example", 0, 0, NULL), 1);
        cr_expect_eq(X509_check_ip_asc(leaf, "127.0.0.1", 0), 1);
        int days = 0, seconds = 0;
        cr_assert_eq(
            ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(leaf), X509_get0_notAfter(leaf)),
            1);
        cr_expect_eq(days, what == 0 ? 825 : 7);
        cr_expect_eq(seconds, 3600);
        X509_free(leaf);
    }
    cr_expect_eq(issue(2, spki, "x", ""), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, spki, "", ""), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, spki, "a\nb", ""), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, spki, "x", "email:copy"), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, spki, "x", "DNS:@file"), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, spki, "x", "IP:300.1.1.1"), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, spki, "x", "DNS:a,"), ERR_ATTRIBUTE);
    cr_expect_eq(issue(0, bytes_of(der, (size_t)size - 1), "x", ""), ERR_DATA_INVALID);
    fixture.request.section[2] = spki;
    fixture.request.section[1] = spki;
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_DATA_INVALID);
    cr_expect_eq(sign(&blob[0]), ERR_REFUSED, "the CA's key signs certificates alone");
    X509_free(ca);
    OPENSSL_free(der);
    EVP_PKEY_free(key);
}

static enum err renew(uint64_t what, const struct buf *old)
{
    worker_fixture_request(&fixture, CORE_ISSUE, 0); /* nobody is logged in */
    fixture.request.number = what;
    fixture.request.section[0] = buf_bytes(&blob[0]);
    fixture.request.section[1] = buf_bytes(&a[0]);
    fixture.request.section[5] = buf_bytes(old);
    return worker_fixture_answer(&fixture);
}

Test(hsm_import, only_a_valid_client_certificate_authorizes_its_renewal)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    uint8_t *der = NULL;
    const int size = i2d_PUBKEY(key, &der);
    const struct bytes spki = bytes_of(der, (size_t)size);
    must_create_ca();
    cr_assert_eq(issue(KEYMGR_SYS_SERVER, spki, "mallory", ""), ERR_OK);
    BUF_SCOPED server = worker_fixture_take(&fixture, 0);
    cr_expect_eq(renew(KEYMGR_SYS_CLIENT, &server), ERR_REFUSED, "any daemon gets a server's");
    cr_assert_eq(issue(KEYMGR_SYS_CLIENT, spki, "web", ""), ERR_OK);
    BUF_SCOPED old = worker_fixture_take(&fixture, 0);
    cr_expect_eq(renew(KEYMGR_SYS_SERVER, &old), ERR_ATTRIBUTE);
    fixture.wall_s += 800u * 86400u;
    cr_assert_eq(renew(KEYMGR_SYS_CLIENT, &old), ERR_OK);
    X509 *leaf = parse(fixture.reply.section[0]), *ca = parse(buf_bytes(&a[0]));
    char name[32] = "";
    (void)X509_NAME_get_text_by_NID(X509_get_subject_name(leaf), NID_commonName, name, sizeof name);
    cr_expect_str_eq(name, "web");
    cr_expect_eq(EVP_PKEY_eq(X509_get0_pubkey(leaf), key), 1);
    cr_expect(chain_holds(leaf, ca, X509_PURPOSE_SSL_CLIENT));
    fixture.wall_s += 26u * 86400u;
    cr_expect_eq(renew(KEYMGR_SYS_CLIENT, &old), ERR_REFUSED, "it is over");
    fixture.wall_s -= 100u * 86400u;
    old.data[old.size - 1] ^= 1;
    cr_expect_neq(renew(KEYMGR_SYS_CLIENT, &old), ERR_OK, "not the CA's word");
    X509_free(leaf);
    X509_free(ca);
    OPENSSL_free(der);
    EVP_PKEY_free(key);
}

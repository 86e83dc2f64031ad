/* SPDX-License-Identifier: Apache-2.0 */
/* Tests edge-case inputs of the kinds that Wycheproof collects (attacks 37 and 47). They are built
 * here because Debian does not package its files. Verdicts are exact: input that differs from the
 * standard encoding by one bit is refused. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <string.h>

#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct buf blob[2], a[2];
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
TestSuite(kat_shapes, .init = begin, .fini = end, .timeout = 120);

static struct bytes text(void)
{
    return bytes_of_text("message");
}

/* -- ECDH ------------------------------------------------------------------------------ */

static enum err agree(struct mech *m, const uint8_t *material, const uint8_t *point, size_t size)
{
    static uint8_t out[66];
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_EC,
                                  .bits = SEAL_CURVE_P256,
                                  .material = bytes_of(material, 32 + 65) };
    BUF_SCOPED p = { 0 };
    const struct mechanism_ecdh with = { .kdf = CKD_NULL, .point = bytes_of(point, size) };
    cr_assert_eq(mechanism_ecdh_append(&p, &with), ERR_OK);
    struct mech_call c = { .row = mech_find(CKM_ECDH1_DERIVE),
                           .key = &key,
                           .parameter = buf_bytes(&p),
                           .out = out,
                           .capacity = sizeof out };
    return mech_run(m, MECH_DERIVE, &c);
}

Test(kat_shapes, ecdh_refuses_points_of_other_curves_and_in_other_encodings)
{
    static const unsigned others[] = { SEAL_CURVE_SECP256K1, SEAL_CURVE_BRAINPOOL256,
                                       SEAL_CURVE_P384 };
    uint8_t own[FASTKEY_EC_MATERIAL], peer[FASTKEY_EC_MATERIAL], point[65];
    struct mech m;
    cr_assert_eq(mech_open(&m), ERR_OK);
    cr_assert_eq(fastkey_ec_generate(m.ec, SEAL_CURVE_P256, own), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        const size_t n = seal_curve_private_size(others[i]);
        cr_assert_eq(fastkey_ec_generate(m.ec, others[i], peer), ERR_OK);
        cr_expect_eq(agree(&m, own, peer + n, 2 * n + 1), ERR_MECHANISM_PARAM, "curve %u",
                     others[i]);
    }
    cr_assert_eq(fastkey_ec_generate(m.ec, SEAL_CURVE_P256, peer), ERR_OK);
    memcpy(point, peer + 32, sizeof point);
    cr_expect_eq(agree(&m, own, point, sizeof point), ERR_OK);
    for (unsigned form = 0; form < 8; form++) { /* 6 and 7 are the hybrid point encodings */
        point[0] = (uint8_t)form;
        cr_expect_eq(agree(&m, own, point, sizeof point), form == 4 ? ERR_OK : ERR_MECHANISM_PARAM,
                     "form %u", form);
    }
    mech_close(&m);
}

/* -- ECDSA ----------------------------------------------------------------------------- */

static enum err verify(uint64_t mechanism, struct bytes parameter, struct bytes signature)
{
    return worker_fixture_operate(&fixture, CORE_VERIFY, mechanism, &blob[0], parameter, text(),
                                  signature);
}

static void expect_refused(const uint8_t *signature, size_t size, const char *what)
{
    const enum err e = verify(CKM_ECDSA_SHA256, none, bytes_of(signature, size));
    cr_expect(e == ERR_SIGNATURE_INVALID || e == ERR_SIGNATURE_LENGTH, "%s: %s", what, err_name(e));
}

/* A PKCS#11 signature is r and s, each exactly as long as the group order. DER, BER and padded
 * encodings must be refused. */
Test(kat_shapes, ecdsa_verification_refuses_other_encodings_and_out_of_range_values)
{
    static const char order[] = "ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551";
    uint8_t good[64], other[80] = { 0 };
    BIGNUM *n = NULL, *r = NULL;
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    cr_assert_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_ECDSA_SHA256, &blob[1], none, text(), none),
        ERR_OK);
    memcpy(good, fixture.reply.section[0].data, sizeof good);
    cr_expect_eq(verify(CKM_ECDSA_SHA256, none, bytes_of(good, 64)), ERR_OK);
    memcpy(other, (uint8_t[]){ 0x30, 0x44, 2, 0x20 }, 4);
    memcpy(other + 4, good, 32);
    memcpy(other + 36, (uint8_t[]){ 2, 0x20 }, 2);
    memcpy(other + 38, good + 32, 32);
    expect_refused(other, 70, "DER");
    memcpy(other, (uint8_t[]){ 0x30, 0x80 }, 2);
    expect_refused(other, 72, "BER without a length");
    memset(other, 0, sizeof other);
    memcpy(other + 1, good, 32);
    memcpy(other + 34, good + 32, 32);
    expect_refused(other, 66, "a zero before each number");
    memcpy(other, good, 64);
    other[64] = 0;
    expect_refused(other, 65, "a byte behind");
    expect_refused(other, 0, "nothing");
    memset(other, 0, 32);
    expect_refused(other, 64, "r = 0");
    cr_assert_eq(BN_hex2bn(&n, order), 64);
    cr_assert_eq(BN_bn2binpad(n, other, 32), 32);
    expect_refused(other, 64, "r = n");
    memcpy(other, good, 32);
    memcpy(other + 32, good, 32);
    r = BN_bin2bn(good + 32, 32, NULL);
    cr_assert(r != NULL && BN_sub(r, n, r) == 1 && BN_bn2binpad(r, other + 32, 32) == 32);
    cr_expect_eq(verify(CKM_ECDSA_SHA256, none, bytes_of(other, 64)), ERR_OK,
                 "n - s is the same signature, by the standard");
    BN_free(n);
    BN_free(r);
}

/* -- PSS ------------------------------------------------------------------------------- */

static struct buf pss(uint64_t salt)
{
    struct buf p = { 0 };
    const struct mechanism_pss with = { CKM_SHA256, CKG_MGF1_SHA256, salt };
    cr_assert_eq(mechanism_pss_append(&p, &with), ERR_OK);
    return p;
}

/* Verification must use the caller's salt length, and not infer it from the signature. */
Test(kat_shapes, pss_verification_requires_the_exact_salt_length)
{
    static const uint64_t sizes[] = { 0, 1, 20, 31, 32, 33, 64, 222 };
    worker_fixture_rsa_pair(&fixture, blob, a);
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        BUF_SCOPED made = pss(sizes[i]);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_SHA256_RSA_PKCS_PSS, &blob[1],
                                            buf_bytes(&made), text(), none),
                     ERR_OK);
        BUF_SCOPED signature = worker_fixture_take(&fixture, 0);
        for (unsigned k = 0; k < sizeof sizes / sizeof sizes[0]; k++) {
            BUF_SCOPED asked = pss(sizes[k]);
            const enum err e =
                verify(CKM_SHA256_RSA_PKCS_PSS, buf_bytes(&asked), buf_bytes(&signature));
            cr_expect_eq(e, i == k ? ERR_OK : ERR_SIGNATURE_INVALID,
                         "a salt of %u taken for one of %u", (unsigned)sizes[i],
                         (unsigned)sizes[k]);
        }
    }
}

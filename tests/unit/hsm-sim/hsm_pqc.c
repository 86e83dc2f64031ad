/* SPDX-License-Identifier: Apache-2.0 */
/* Tests ML-KEM, ML-DSA and SLH-DSA keys in a worker: generation, compact sealing, use and wrapping.
 * Also tests the errors of a core that lacks these algorithms. */
#include "base/crypt/scoped.h"
#include "hsm-sim/core/mechanism/internal.h"
#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/object/wrapping.h"
#include "tests/unit/hsm-sim/hsm_pqc.h"

TestSuite(hsm_pqc, .init = begin, .fini = end, .timeout = 120);

#define TEXT bytes_of_text("what is signed")

static uint64_t signer(const struct pqc_row *row)
{
    return row->key_type == CKK_ML_DSA ? CKM_ML_DSA : CKM_SLH_DSA;
}

static enum err verify(const struct buf *blob,
                       const struct pqc_row *row,
                       struct bytes parameter,
                       struct bytes data,
                       const struct buf *signature)
{
    return worker_fixture_operate(&fixture, CORE_VERIFY, signer(row), blob, parameter, data,
                                  buf_bytes(signature));
}

static void expect_signatures(const struct pqc_row *row, struct buf blob[2])
{
    struct buf signature[2];
    BUF_SCOPED other = signing(CKH_HEDGE_PREFERRED, bytes_of_text("another context"));
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(
            worker_fixture_operate(&fixture, CORE_SIGN, signer(row), &blob[1], none, TEXT, none),
            ERR_OK, "%s", row->name);
        cr_expect_eq(fixture.reply.section[0].size, row->result_size, "%s", row->name);
        signature[i] = worker_fixture_take(&fixture, 0);
    }
    cr_expect(!bytes_equal(buf_bytes(&signature[0]), buf_bytes(&signature[1])), "%s: hedged",
              row->name);
    for (unsigned i = 0; i < 2; i++) { /* verify with the public and the private key's blob */
        cr_expect_eq(verify(&blob[i], row, none, TEXT, &signature[0]), ERR_OK, "%s", row->name);
        cr_expect_eq(verify(&blob[i], row, none, bytes_of_text("else"), &signature[0]),
                     ERR_SIGNATURE_INVALID);
    }
    cr_expect_eq(verify(&blob[0], row, buf_bytes(&other), TEXT, &signature[0]),
                 ERR_SIGNATURE_INVALID);
    signature[0].data[row->result_size / 2] ^= 1;
    cr_expect_eq(verify(&blob[0], row, none, TEXT, &signature[0]), ERR_SIGNATURE_INVALID);
    signature[1].size--;
    cr_expect_eq(verify(&blob[0], row, none, TEXT, &signature[1]), ERR_SIGNATURE_LENGTH);
    worker_fixture_drop(signature, 2);
}

static enum err agree(unsigned command, const struct buf *key, struct bytes sent, struct buf *blob)
{
    worker_fixture_request(&fixture, command, FIXTURE_USER);
    fixture.request.mechanism = CKM_ML_KEM;
    fixture.request.number = BLOB_SESSION;
    BUF_SCOPED t = { 0 };
    cr_assert_eq(template_put_u64(&t, CKA_KEY_TYPE, CKK_AES), ERR_OK);
    fixture.request.section[0] = buf_bytes(key);
    fixture.request.section[1] = buf_bytes(&t);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    fixture.request.section[5] = sent;
    const enum err e = worker_fixture_answer(&fixture);
    if (e == ERR_OK) {
        *blob = worker_fixture_take(&fixture, 0);
    }
    return e;
}

static struct buf encrypted(const struct buf *key)
{
    static const uint8_t zeros[16];
    cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_ECB, key, none,
                                        bytes_of(zeros, 16), none),
                 ERR_OK);
    return worker_fixture_take(&fixture, 0);
}

/* Checks that encapsulation and decapsulation give the same AES key, and that a modified ciphertext
 * gives a different one. */
static void expect_secrets(const struct pqc_row *row, struct buf blob[2])
{
    struct buf key[3] = { 0 }, block[3] = { 0 };
    cr_assert_eq(agree(CORE_ENCAPSULATE, &blob[0], none, &key[0]), ERR_OK, "%s", row->name);
    BUF_SCOPED sent = worker_fixture_take(&fixture, 2);
    cr_assert_eq(sent.size, row->result_size);
    cr_assert_eq(agree(CORE_DECAPSULATE, &blob[1], buf_bytes(&sent), &key[1]), ERR_OK);
    sent.data[5] ^= 1;
    cr_assert_eq(agree(CORE_DECAPSULATE, &blob[1], buf_bytes(&sent), &key[2]), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        block[i] = encrypted(&key[i]);
    }
    cr_expect(bytes_equal(buf_bytes(&block[0]), buf_bytes(&block[1])), "%s", row->name);
    cr_expect(!bytes_equal(buf_bytes(&block[0]), buf_bytes(&block[2])));
    sent.size--;
    cr_expect_eq(agree(CORE_DECAPSULATE, &blob[1], buf_bytes(&sent), &key[2]), ERR_DATA_LENGTH);
    cr_expect_eq(agree(CORE_ENCAPSULATE, &blob[1], none, &key[2]), ERR_KEY_TYPE);
    worker_fixture_drop(key, 3);
    worker_fixture_drop(block, 3);
}

Test(hsm_pqc, keys_of_the_post_quantum_parameter_sets_are_generated_and_used)
{
    size_t count = 0;
    const struct pqc_row *rows = pqc_rows(&count);
    NEEDS_OPENSSL_3_5
    for (size_t i = 0; i < count; i++) {
        struct buf blob[2] = { 0 }, a[2] = { 0 };
        uint64_t parameter_set = 0;
        struct bytes value;
        if (rows[i].name[strlen(rows[i].name) - 1] == 's' && i % 4 != 2) {
            continue; /* skip most of the slow SLH-DSA sets, which differ only in parameters */
        }
        cr_assert_eq(pair(&rows[i], blob, a), ERR_OK, "%s", rows[i].name);
        cr_expect_lt(blob[1].size, 1024, "%s: %zu bytes", rows[i].name, blob[1].size);
        cr_assert_eq(template_get_u64(buf_bytes(&a[1]), CKA_PARAMETER_SET, &parameter_set), ERR_OK);
        cr_expect_eq(parameter_set, rows[i].number);
        cr_expect_eq(template_get(buf_bytes(&a[1]), CKA_VALUE, &value), ERR_NOTFOUND);
        cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_VALUE, &value), ERR_OK);
        cr_expect_eq(value.size, rows[i].public_size);
        (rows[i].key_type == CKK_ML_KEM ? expect_secrets : expect_signatures)(&rows[i], blob);
        worker_fixture_drop(blob, 2);
        worker_fixture_drop(a, 2);
    }
}

/* -- import and wrapping -- */

Test(hsm_pqc, an_ml_dsa_public_key_can_be_imported_by_itself)
{
    const struct pqc_row *row = pqc_find(CKK_ML_DSA, CKP_ML_DSA_65);
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    struct bytes value;
    NEEDS_OPENSSL_3_5
    cr_assert_eq(pair(row, blob, a), ERR_OK);
    cr_assert_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_ML_DSA, &blob[1], none, TEXT, none),
        ERR_OK);
    BUF_SCOPED signature = worker_fixture_take(&fixture, 0);
    BUF_SCOPED t = template_of(CKO_PUBLIC_KEY, CKK_ML_DSA, CKP_ML_DSA_65);
    cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_VALUE, &value), ERR_OK);
    for (unsigned private = 0; private < 2; private ++) {
        BUF_SCOPED b = { 0 };
        cr_assert_eq(template_put(&t, CKA_VALUE, value), ERR_OK);
        cr_assert_eq(template_put_bool(&t, CKA_PRIVATE, private != 0), ERR_OK);
        worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
        fixture.request.section[0] = buf_bytes(&t);
        fixture.request.section[1] = worker_fixture_id(&fixture);
        const enum err e = private ? import(&t, none, &b) : worker_fixture_answer(&fixture);
        cr_assert_eq(e, ERR_OK, "%s", err_name(e));
        if (!private) {
            b = worker_fixture_take(&fixture, 0);
        }
        cr_expect_eq(verify(&b, row, none, TEXT, &signature), ERR_OK);
    }
    cr_assert_eq(template_put(&t, CKA_VALUE, bytes_of(value.data, value.size - 1)), ERR_OK);
    worker_fixture_request(&fixture, CORE_CREATE_PUBLIC, FIXTURE_USER);
    cr_assert_eq(template_put_bool(&t, CKA_PRIVATE, false), ERR_OK);
    fixture.request.section[0] = buf_bytes(&t);
    fixture.request.section[1] = worker_fixture_id(&fixture);
    cr_expect_eq(worker_fixture_answer(&fixture), ERR_ATTRIBUTE);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

static enum err wrapped(uint64_t mechanism,
                        const struct buf *by,
                        const struct buf *key,
                        struct buf *out)
{
    return worker_fixture_wrap(&fixture, mechanism, by, key, none, out);
}

/* Wraps one key of each type, as PKCS#8 and in Ringkeep's own format, and checks that the unwrapped
 * key matches the original public key. */
Test(hsm_pqc, post_quantum_keys_survive_wrap_and_unwrap)
{
    static const struct {
        uint16_t type, set;
    } sets[] = { { CKK_ML_KEM, CKP_ML_KEM_768 },
                 { CKK_ML_DSA, CKP_ML_DSA_44 },
                 { CKK_SLH_DSA, CKP_SLH_DSA_SHAKE_128F } };
    static const uint64_t forms[] = { CKM_AES_KEY_WRAP_KWP, CKM_RINGKEEP_KEY_WRAP };
    FIXTURE_MADE_SCOPED by = { 0 };
    BUF_SCOPED wraps = { 0 };
    NEEDS_OPENSSL_3_5
    worker_fixture_policy(&fixture, POLICY_PRIVATE_WRAP, 1);
    cr_assert_eq(template_put_bool(&wraps, CKA_WRAP, true), ERR_OK);
    cr_assert_eq(template_put_bool(&wraps, CKA_UNWRAP, true), ERR_OK);
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 32, &wraps, &by), ERR_OK);
    for (unsigned i = 0; i < 6; i++) {
        const struct pqc_row *row = pqc_find(sets[i / 2].type, sets[i / 2].set);
        struct buf blob[2] = { 0 }, a[2] = { 0 };
        BUF_SCOPED out = { 0 };
        BUF_SCOPED t = { 0 };
        FIXTURE_MADE_SCOPED back = { 0 };
        cr_assert_eq(pair(row, blob, a), ERR_OK);
        cr_assert_eq(wrapped(forms[i % 2], &by.blob, &blob[1], &out), ERR_OK, "%s", row->name);
        cr_assert_eq(template_put_u64(&t, CKA_CLASS, CKO_PRIVATE_KEY), ERR_OK);
        cr_assert_eq(template_put_u64(&t, CKA_KEY_TYPE, row->key_type), ERR_OK);
        cr_assert_eq(worker_fixture_unwrap(&fixture, forms[i % 2], &by.blob, buf_bytes(&out), none,
                                           &t, &back),
                     ERR_OK, "%s", row->name);
        struct buf both[2] = { blob[0], back.blob };
        (row->key_type == CKK_ML_KEM ? expect_secrets : expect_signatures)(row, both);
        worker_fixture_drop(blob, 2);
        worker_fixture_drop(a, 2);
    }
}

/* By default, OpenSSL writes both the seed and the expanded key. */
Test(hsm_pqc, the_seed_is_read_from_pkcs8_that_also_has_the_expanded_key)
{
    NEEDS_OPENSSL_3_5;
    uint8_t material[PQC_PRIVATE_MAX + PQC_PUBLIC_MAX], seed[32], *der = NULL;
    struct wrapping_private found;
    size_t size = 0;
    PKEY_SCOPED *key = EVP_PKEY_Q_keygen(NULL, NULL, "ML-DSA-44");
    cr_assert_eq(EVP_PKEY_get_octet_string_param(key, "seed", seed, sizeof seed, &size), 1);
    PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(key);
    const int der_size = i2d_PKCS8_PRIV_KEY_INFO(info, &der);
    const struct bytes both = bytes_of(der, (size_t)der_size);
    cr_assert_gt(der_size, 2560, "it has the expanded key");
    cr_assert_eq(wrapping_decode_private(both, material, sizeof material, &size, &found), ERR_OK);
    cr_expect(found.type == SEAL_KEY_ML_DSA && found.curve == CKP_ML_DSA_44);
    cr_expect_arr_eq(material, seed, sizeof seed);
    uint8_t *stored = memmem(der, both.size, seed, sizeof seed);
    cr_assert_not_null(stored);
    stored[-2] = 5; /* not an octet string */
    cr_expect_eq(wrapping_decode_private(both, material, sizeof material, &size, &found),
                 ERR_WRAPPED_KEY);
    OPENSSL_free(der);
    PKCS8_PRIV_KEY_INFO_free(info);
}

Test(hsm_pqc, invalid_post_quantum_templates_and_parameters_are_refused)
{
    struct buf blob = { 0 }, pairs[2] = { 0 }, a[2] = { 0 };
    const uint8_t seed[65] = { 1 };
    BUF_SCOPED t = template_of(CKO_PRIVATE_KEY, CKK_ML_DSA, 4);
    BUF_SCOPED rsa = { 0 };
    BUF_SCOPED kem = { 0 };
    NEEDS_OPENSSL_3_5
    cr_expect_eq(import(&t, bytes_of(seed, 32), &blob), ERR_ATTRIBUTE);
    cr_assert_eq(template_put_u64(&t, CKA_PARAMETER_SET, CKP_ML_DSA_44), ERR_OK);
    cr_expect_eq(import(&t, bytes_of(seed, 31), &blob), ERR_KEY_SIZE);
    cr_assert_eq(template_put_bool(&t, CKA_DECAPSULATE, true), ERR_OK);
    cr_expect_eq(import(&t, bytes_of(seed, 32), &blob), ERR_TEMPLATE);
    cr_assert_eq(template_put_u64(&rsa, CKA_MODULUS_BITS, 2048), ERR_OK);
    cr_assert_eq(template_put(&rsa, CKA_VALUE, bytes_of(seed, 8)), ERR_OK);
    cr_expect_eq(worker_fixture_pair(&fixture, CKM_RSA_PKCS_KEY_PAIR_GEN, &rsa, NULL, pairs, a),
                 ERR_TEMPLATE);
    cr_expect_eq(worker_fixture_pair(&fixture, CKM_ML_KEM_KEY_PAIR_GEN, &kem, NULL, pairs, a),
                 ERR_TEMPLATE);
    cr_assert_eq(pair(pqc_find(CKK_ML_DSA, CKP_ML_DSA_44), pairs, a), ERR_OK);
    BUF_SCOPED p = signing(3, none);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ML_DSA, &pairs[1], buf_bytes(&p),
                                        TEXT, none),
                 ERR_MECHANISM_PARAM);
    cr_expect_eq(
        worker_fixture_operate(&fixture, CORE_SIGN, CKM_SLH_DSA, &pairs[1], none, TEXT, none),
        ERR_KEY_TYPE);
    worker_fixture_drop(pairs, 2);
    worker_fixture_drop(a, 2);
}

/* Such a key can exist if it predates the member's join or a downgrade of its OpenSSL. */
Test(hsm_pqc, a_core_without_post_quantum_support_returns_a_retryable_error)
{
    const uint8_t seed[32] = { 1 };
    const struct key_info info = { .class = SEAL_CLASS_PRIVATE,
                                   .type = SEAL_KEY_ML_DSA,
                                   .bits = CKP_ML_DSA_44,
                                   .usage = SEAL_SIGN,
                                   .flags = SEAL_SENSITIVE,
                                   .material = bytes_of(seed, sizeof seed) };
    struct buf blob[2] = { 0 }, a[2] = { 0 };
    BUF_SCOPED key = worker_fixture_seal(&fixture, &info);
    const bool there = fastkey_pqc_abilities(fixture.worker->mech.pqc) == PQC_ALL;
    const enum err want = there ? ERR_OK : ERR_ALGORITHM;
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_SIGN, CKM_ML_DSA, &key, none, TEXT, none),
                 want);
    cr_expect_eq(pair(pqc_find(CKK_ML_DSA, CKP_ML_DSA_44), blob, a), want);
    cr_expect_eq(err_class_of(ERR_ALGORITHM), ERR_CLASS_RETRY);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

/* -- FIPS ------------------------------------------------------------------------------------- */

Test(hsm_pqc, fips_approves_a_prehash_only_if_it_is_as_strong_as_the_key)
{
    static const struct {
        uint64_t mechanism;
        uint16_t set;
        bool approved;
    } rows[] = {
        { CKM_ML_DSA, CKP_ML_DSA_87, true },
        { CKM_HASH_ML_DSA_SHA224, CKP_ML_DSA_44, false },
        { CKM_HASH_ML_DSA_SHA256, CKP_ML_DSA_44, true },
        { CKM_HASH_ML_DSA_SHA256, CKP_ML_DSA_65, false },
        { CKM_HASH_ML_DSA_SHA384, CKP_ML_DSA_65, true },
        { CKM_HASH_ML_DSA_SHAKE128, CKP_ML_DSA_65, false },
        { CKM_HASH_ML_DSA_SHAKE256, CKP_ML_DSA_87, true },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                      .type = SEAL_KEY_ML_DSA,
                                      .bits = rows[i].set };
        cr_expect_eq(mech_approved_use(mech_find(rows[i].mechanism), MECH_SIGN, &key, none),
                     rows[i].approved, "row %zu", i);
    }
    cr_expect_eq(object_bounds_strength(SEAL_KEY_ML_DSA, CKP_ML_DSA_87), 256);
    cr_expect_eq(object_bounds_strength(SEAL_KEY_ML_KEM, CKP_ML_KEM_512), 128);
}

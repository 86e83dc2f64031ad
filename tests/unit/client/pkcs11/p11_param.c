/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that valid mechanism parameters reach the core as the caller meant them. A structure of
 * the wrong length, a size without data and unsupported values are refused before anything is read
 * (client requirement 7, attack 71). */
#include <criterion/criterion.h>
#include <string.h>

#include "client/pkcs11/p11.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

TestSuite(p11_param, .timeout = 30);

static struct buf out;

static CK_RV encode(CK_MECHANISM_TYPE type, void *parameter, CK_ULONG size)
{
    const CK_MECHANISM m = { type, parameter, size };
    buf_drop(&out);
    return p11_param_encode(&m, &out);
}

/* Checks that the exact size is accepted, and that one byte less, one more, or NULL is refused. */
static void expect_exact_size(CK_MECHANISM_TYPE type, void *parameter, CK_ULONG size)
{
    uint8_t buffer[256] = { 0 };
    memcpy(buffer, parameter, size);
    cr_expect_eq(encode(type, buffer, size - 1), CKR_MECHANISM_PARAM_INVALID, "%lx short", type);
    cr_expect_eq(encode(type, buffer, size + 1), CKR_MECHANISM_PARAM_INVALID, "%lx long", type);
    cr_expect_eq(encode(type, NULL, size), CKR_MECHANISM_PARAM_INVALID, "%lx NULL", type);
    cr_expect_eq(encode(type, buffer, size), CKR_OK, "%lx", type);
}

/* OpenSSL's pkcs11 provider sends such parameters for `pkeyutl -decrypt` without rsa_oaep_md. */
Test(p11_param, oaep_without_a_digest_defaults_to_sha1)
{
    CK_RSA_PKCS_OAEP_PARAMS p = { .source = CKZ_DATA_SPECIFIED };
    struct mechanism_oaep wire;
    cr_assert_eq(encode(CKM_RSA_PKCS_OAEP, &p, sizeof p), CKR_OK);
    cr_assert_eq(mechanism_oaep_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.hash == CKM_SHA_1 && wire.mgf == CKG_MGF1_SHA1);
    p.hashAlg = CKM_SHA256;
    cr_assert_eq(encode(CKM_RSA_PKCS_OAEP, &p, sizeof p), CKR_OK);
    cr_assert_eq(mechanism_oaep_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.hash == CKM_SHA256 && wire.mgf == 0, "half of it is a mistake, and stays one");
}

Test(p11_param, both_layouts_of_the_gcm_parameters_are_accepted)
{
    CK_BYTE iv[12] = { 1 }, aad[5] = { 2 };
    CK_GCM_PARAMS p = { iv, 12, 96, aad, 5, 128 };
    struct {
        CK_BYTE_PTR iv;
        CK_ULONG iv_size;
        CK_BYTE_PTR aad;
        CK_ULONG aad_size, bits;
    } jdk = { iv, 12, aad, 5, 96 };
    struct mechanism_gcm wire;
    cr_assert_eq(encode(CKM_AES_GCM, &p, sizeof p), CKR_OK);
    cr_assert_eq(mechanism_gcm_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.gcm_tag_bits == 128 && bytes_equal(wire.iv, bytes_of(iv, 12)) &&
              bytes_equal(wire.aad, bytes_of(aad, 5)));
    cr_assert_eq(encode(CKM_AES_GCM, &jdk, sizeof jdk), CKR_OK);
    cr_assert_eq(mechanism_gcm_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.gcm_tag_bits == 96 && wire.iv.size == 12 && wire.aad.size == 5);
    cr_expect_eq(encode(CKM_AES_GCM, &p, 47), CKR_MECHANISM_PARAM_INVALID);
    cr_expect_eq(encode(CKM_AES_GCM, &p, 8), CKR_MECHANISM_PARAM_INVALID);
    p.ulIvLen = 257;
    cr_expect_eq(encode(CKM_AES_GCM, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    p.ulIvLen = 1UL << 32;
    cr_expect_eq(encode(CKM_AES_GCM, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    p.pIv = NULL;
    p.ulIvLen = 12;
    cr_expect_eq(encode(CKM_AES_GCM, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    p.ulIvLen = 0;
    cr_assert_eq(encode(CKM_AES_GCM, &p, sizeof p), CKR_OK, "the core makes it");
    cr_expect_eq(p11_size_of_result(P11_ENCRYPT, CKM_AES_GCM, buf_bytes(&out), 100), 100 + 16 + 12);
}

Test(p11_param, ccm_ctr_xts_and_mac_parameters_are_validated_and_encoded)
{
    CK_BYTE nonce[13] = { 1 }, aad[3] = { 2 }, iv[16] = { 3 };
    struct ck_ccm_params ccm = { 100, nonce, 13, aad, 3, 12 };
    CK_AES_CTR_PARAMS ctr = { 32, { 4 } };
    CK_ULONG size = 10;
    struct mechanism_gcm aead;
    struct mechanism_ctr wire;
    struct mechanism_size mac = { 0 };
    expect_exact_size(CKM_AES_CCM, &ccm, sizeof ccm);
    cr_assert_eq(mechanism_gcm_parse(buf_bytes(&out), &aead), ERR_OK);
    cr_expect(aead.gcm_tag_bits == 96 && aead.iv.size == 13 && aead.aad.size == 3);
    cr_expect_eq(p11_size_of_result(P11_ENCRYPT, CKM_AES_CCM, buf_bytes(&out), 100), 112);
    expect_exact_size(CKM_AES_CTR, &ctr, sizeof ctr);
    cr_assert_eq(mechanism_ctr_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.bits == 32 && wire.block[0] == 4);
    ctr.ulCounterBits = 129;
    cr_expect_eq(encode(CKM_AES_CTR, &ctr, sizeof ctr), CKR_MECHANISM_PARAM_INVALID);
    expect_exact_size(CKM_AES_XTS, iv, sizeof iv);
    expect_exact_size(CKM_SHA3_384_HMAC_GENERAL, &size, sizeof size);
    cr_assert_eq(mechanism_size_parse(buf_bytes(&out), &mac), ERR_OK);
    cr_expect_eq(mac.size, 10);
    cr_expect_eq(p11_size_of_result(P11_SIGN, CKM_SHA3_384_HMAC_GENERAL, buf_bytes(&out), 5), 10);
    cr_expect_eq(p11_size_of_result(P11_SIGN, CKM_SHA512_HMAC, bytes_of(NULL, 0), 5), 64);
    size = 1UL << 32;
    cr_expect_eq(encode(CKM_AES_CMAC_GENERAL, &size, sizeof size), CKR_MECHANISM_PARAM_INVALID);
    cr_expect_eq(encode(CKM_AES_CMAC, iv, sizeof iv), CKR_OK); /* the parameter is ignored */
    cr_expect_eq(out.size, 0);
    cr_expect_eq(encode(CKM_AES_CMAC, NULL, 0), CKR_OK);
}

Test(p11_param, eddsa_is_pure_unless_it_has_a_context_or_prehash)
{
    struct ck_eddsa_params p = { CK_FALSE, 0, NULL };
    cr_expect_eq(encode(CKM_EDDSA, NULL, 0), CKR_OK);
    cr_expect_eq(encode(CKM_EDDSA, &p, sizeof p), CKR_OK);
    cr_expect_eq(out.size, 0);
    p.phFlag = CK_TRUE;
    cr_expect_eq(encode(CKM_EDDSA, &p, sizeof p), CKR_OK);
    cr_expect(bytes_equal(buf_bytes(&out), bytes_of("\1\0\0\0\0", 5)));
    p = (struct ck_eddsa_params){ CK_FALSE, 3, (CK_BYTE[256]){ "foo" } };
    cr_expect_eq(encode(CKM_EDDSA, &p, sizeof p), CKR_OK);
    cr_expect(bytes_equal(buf_bytes(&out), bytes_of("\0\3\0\0\0foo", 8)));
    p.ulContextDataLen = 256;
    cr_expect_eq(encode(CKM_EDDSA, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    p.pContextData = NULL;
    p.ulContextDataLen = 1;
    cr_expect_eq(encode(CKM_EDDSA, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    cr_expect_eq(encode(CKM_EDDSA, &p, 3), CKR_MECHANISM_PARAM_INVALID);
}

Test(p11_param, ecdh_and_hkdf_parameters_are_validated_and_encoded)
{
    CK_BYTE point[65] = { 4 }, shared[7] = { 5 }, salt[9] = { 6 }, info[8] = { 7 };
    CK_ECDH1_DERIVE_PARAMS p = { CKD_SHA256_KDF, 7, shared, 65, point };
    struct ck_hkdf_params h = { CK_TRUE, CK_TRUE, CKM_SHA384, CKF_HKDF_SALT_DATA, salt, 9,
                                0,       info,    8 };
    struct mechanism_ecdh wire;
    struct mechanism_hkdf hkdf;
    expect_exact_size(CKM_ECDH1_DERIVE, &p, sizeof p);
    cr_assert_eq(mechanism_ecdh_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.kdf == CKD_SHA256_KDF && wire.shared.size == 7 &&
              bytes_equal(wire.point, bytes_of(point, 65)));
    p.pPublicData = NULL;
    cr_expect_eq(encode(CKM_ECDH1_DERIVE, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    p.pPublicData = point;
    p.ulPublicDataLen = 1UL << 40;
    cr_expect_eq(encode(CKM_ECDH1_DERIVE, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    expect_exact_size(CKM_HKDF_DERIVE, &h, sizeof h);
    cr_assert_eq(mechanism_hkdf_parse(buf_bytes(&out), &hkdf), ERR_OK);
    cr_expect(hkdf.extract && hkdf.expand && hkdf.hash == CKM_SHA384 && hkdf.salt.size == 9 &&
              hkdf.info.size == 8);
    h.ulSaltType = CKF_HKDF_SALT_NULL;
    cr_assert_eq(encode(CKM_HKDF_DERIVE, &h, sizeof h), CKR_OK);
    cr_assert_eq(mechanism_hkdf_parse(buf_bytes(&out), &hkdf), ERR_OK);
    cr_expect_eq(hkdf.salt.size, 0);
    h.ulSaltType = CKF_HKDF_SALT_KEY;
    cr_expect_eq(encode(CKM_HKDF_DERIVE, &h, sizeof h), CKR_MECHANISM_PARAM_INVALID);
}

Test(p11_param, sp800_108_parameters_are_validated_and_encoded)
{
    CK_BYTE label[5] = { 1 };
    struct ck_sp800_108_counter_format counter = { CK_FALSE, 32 };
    struct ck_sp800_108_dkm_length_format length = { CK_SP800_108_DKM_LENGTH_SUM_OF_KEYS, CK_FALSE,
                                                     32 };
    struct ck_prf_data_param data[] = { { CK_SP800_108_ITERATION_VARIABLE, &counter,
                                          sizeof counter },
                                        { CK_SP800_108_BYTE_ARRAY, label, 5 },
                                        { CK_SP800_108_DKM_LENGTH, &length, sizeof length } };
    struct ck_sp800_108_kdf_params p = { CKM_SHA256_HMAC, 3, data, 0, NULL };
    static const uint32_t kinds[] = { MECHANISM_CHUNK_COUNTER, MECHANISM_CHUNK_BYTES,
                                      MECHANISM_CHUNK_LENGTH };
    struct mechanism_kbkdf wire;
    struct mechanism_chunk chunk;
    size_t at = 0;
    expect_exact_size(CKM_SP800_108_COUNTER_KDF, &p, sizeof p);
    cr_assert_eq(mechanism_kbkdf_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect(wire.prf == CKM_SHA256_HMAC && wire.iv.size == 0);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(mechanism_chunk_next(wire.chunks, &at, &chunk), ERR_OK);
        cr_expect_eq(chunk.kind, kinds[i]);
        cr_expect(chunk.bits == (i == 1 ? 0 : 32) && chunk.bytes.size == (i == 1 ? 5 : 0));
    }
    cr_expect_eq(mechanism_chunk_next(wire.chunks, &at, &chunk), ERR_NOTFOUND);
    counter.bLittleEndian = CK_TRUE;
    cr_expect_eq(encode(CKM_SP800_108_COUNTER_KDF, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    counter.bLittleEndian = CK_FALSE;
    data[0].ulValueLen = 1;
    cr_expect_eq(encode(CKM_SP800_108_COUNTER_KDF, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    data[0].ulValueLen = sizeof counter;
    p.ulNumberOfDataParams = 1UL << 40;
    cr_expect_eq(encode(CKM_SP800_108_COUNTER_KDF, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    p.ulNumberOfDataParams = 3;
    p.ulAdditionalDerivedKeys = 1;
    cr_expect_eq(encode(CKM_SP800_108_COUNTER_KDF, &p, sizeof p), CKR_MECHANISM_PARAM_INVALID);
    struct ck_sp800_108_feedback_kdf_params f = { CKM_SHA256_HMAC, 3, data, 5, label, 0, NULL };
    data[0] = (struct ck_prf_data_param){ CK_SP800_108_ITERATION_VARIABLE, NULL, 0 };
    data[2] = (struct ck_prf_data_param){ CK_SP800_108_COUNTER, &counter, sizeof counter };
    expect_exact_size(CKM_SP800_108_FEEDBACK_KDF, &f, sizeof f);
    cr_assert_eq(mechanism_kbkdf_parse(buf_bytes(&out), &wire), ERR_OK);
    cr_expect_eq(wire.iv.size, 5);
    buf_drop(&out);
}

Test(p11_param, errors_map_to_standard_ckr_codes)
{
    cr_expect_eq(rv_from_err((int)ERR_FAULT), CKR_FUNCTION_FAILED);
    cr_expect_eq(rv_from_err((int)ERR_CURVE), CKR_CURVE_NOT_SUPPORTED);
    cr_expect_eq(rv_from_err((int)ERR_SELF_TEST), CKR_DEVICE_ERROR);
    cr_expect_eq(rv_from_err((int)ERR_MECHANISM_PARAM), CKR_MECHANISM_PARAM_INVALID);
    cr_expect_eq(rv_from_err((int)ERR_OK), CKR_OK);
}

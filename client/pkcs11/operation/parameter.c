/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes mechanism parameters in the layouts of proto/key/parameter.h, and predicts result sizes
 * so that a length query or a short buffer costs no request. A caller's pointers are followed only
 * after the length of the enclosing structure has been checked. */
#include "client/pkcs11/p11.h"

#include <string.h>

#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define BLOCK_SIZE 16u
#define CORE_IV 12u /* size of an IV that the core generates and adds to the output */
#define CHUNKS_MAX 16u

/* Copies a structure of exactly `size` bytes. */
static enum err take(const CK_MECHANISM *m, void *out, size_t size)
{
    if (m->pParameter == NULL || m->ulParameterLen != size) {
        return ERR_MECHANISM_PARAM;
    }
    memcpy(out, m->pParameter, size);
    return ERR_OK;
}

static enum err take_bytes(const void *data, CK_ULONG size, CK_ULONG max, struct bytes *out)
{
    *out = bytes_of(data, size);
    REQUIRE(size <= max && (data != NULL || size == 0), ERR_MECHANISM_PARAM);
    return ERR_OK;
}

static enum err take_number(CK_ULONG n, CK_ULONG min, CK_ULONG max, CK_ULONG step, uint32_t *out)
{
    *out = (uint32_t)n;
    REQUIRE(n >= min && n <= max && (n - min) % step == 0, ERR_MECHANISM_PARAM);
    return ERR_OK;
}

/* -- parameters whose PKCS#11 structure has the same fields as the wire format -- */

#define U64(field) CK_ULONG field;
#define U32(field) CK_ULONG field;
#define WITHIN(field, ...) CK_ULONG field;
#define BYTES(field, max)                                                                          \
    CK_BYTE_PTR field;                                                                             \
    CK_ULONG field##_size;
#define COUNTED(field, max)                                                                        \
    CK_ULONG field##_size;                                                                         \
    CK_BYTE_PTR field;
#define BLOCK(field) CK_BYTE field[BLOCK_SIZE];
#define PARAMETER(form, fields)                                                                    \
    struct given_##form {                                                                          \
        fields                                                                                     \
    } OS_PKCS11_LAYOUT;
#define LAYOUT(form, fields)
#define STRUCTURE(form)
#include "proto/table/parameter.def"

P11_ASSERT_SIZE(given_pss, 24, 12, 12);
P11_ASSERT_SIZE(given_ctr, 24, 20, 20);
P11_ASSERT_SIZE(given_signing, 24, 12, 16);
P11_ASSERT_SIZE(given_hash_signing, 32, 16, 20);
P11_ASSERT_SIZE(given_ecdh, 40, 20, 28);

#define U64(field) p.field = given.field;
#define U32(field) WITHIN(field, 0, UINT32_MAX, 1)
#define WITHIN(field, ...) TRY(take_number(given.field, __VA_ARGS__, &p.field));
#define BYTES(field, max) TRY(take_bytes(given.field, given.field##_size, max, &p.field));
#define COUNTED BYTES
#define BLOCK(field) p.field = given.field;
#define PARAMETER(form, fields)                                                                    \
    static enum err encode_##form(const CK_MECHANISM *m, struct buf *out)                          \
    {                                                                                              \
        struct given_##form given;                                                                 \
        struct mechanism_##form p;                                                                 \
        TRY(take(m, &given, sizeof(given)));                                                       \
        fields return mechanism_##form##_append(out, &p);                                          \
    }
#define LAYOUT(form, fields)
#define STRUCTURE(form)
#include "proto/table/parameter.def"

/* -- other structures ---------------------------------------------------------------------- */

P11_ASSERT_SIZE(ck_chacha20_poly1305_params, 32, 16, 24);
P11_ASSERT_SIZE(ck_ccm_params, 48, 24, 32);
P11_ASSERT_SIZE(ck_rsa_aes_key_wrap_params, 16, 8, 12);
P11_ASSERT_SIZE(ck_eddsa_params, 24, 12, 13);
P11_ASSERT_SIZE(ck_hkdf_params, 64, 32, 38);
P11_ASSERT_SIZE(ck_prf_data_param, 24, 12, 16);
P11_ASSERT_SIZE(ck_sp800_108_counter_format, 16, 8, 5);
P11_ASSERT_SIZE(ck_sp800_108_dkm_length_format, 24, 12, 9);
P11_ASSERT_SIZE(ck_sp800_108_kdf_params, 40, 20, 28);
P11_ASSERT_SIZE(ck_sp800_108_feedback_kdf_params, 56, 28, 40);

/* Ignores any parameter. Applications pass needless ones, such as an IV with ECB. */
static enum err encode_none(const CK_MECHANISM *m, struct buf *out)
{
    (void)m;
    (void)out;
    return ERR_OK;
}

static enum err encode_oaep(const CK_MECHANISM *m, struct buf *out)
{
    CK_RSA_PKCS_OAEP_PARAMS given;
    TRY(take(m, &given, sizeof(given)));
    /* OpenSSL's pkcs11 provider may leave both hash and MGF zero. Use the defaults of RFC 8017. */
    const bool unspecified = given.hashAlg == 0 && given.mgf == 0;
    struct mechanism_oaep p = { unspecified ? CKM_SHA_1 : given.hashAlg,
                                unspecified ? CKG_MGF1_SHA1 : given.mgf,
                                { NULL, 0 } };
    TRY(take_bytes(given.pSourceData, given.ulSourceDataLen, LIMIT_PARAMETER, &p.label));
    return mechanism_oaep_append(out, &p);
}

static enum err encode_rsa_aes(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_rsa_aes_key_wrap_params given;
    struct mechanism_rsa_aes p = { 0 };
    TRY(take(m, &given, sizeof(given)));
    TRY(take_number(given.ulAESKeyBits, 128, 256, 64, &p.bits));
    TRY(mechanism_rsa_aes_append(out, &p));
    const CK_MECHANISM oaep = { CKM_RSA_PKCS_OAEP, given.pOAEPParams, sizeof(*given.pOAEPParams) };
    return encode_oaep(&oaep, out);
}

/* CK_GCM_PARAMS without ulIvBits, as printed in PKCS#11 2.40. JDK 17 tries this form first. */
struct short_gcm {
    CK_BYTE_PTR iv;
    CK_ULONG iv_size;
    CK_BYTE_PTR aad;
    CK_ULONG aad_size;
    CK_ULONG bits;
} OS_PKCS11_LAYOUT;
P11_ASSERT_SIZE(short_gcm, 40, 20, 28);

static enum err append_gcm(const struct short_gcm *given, struct buf *out)
{
    struct mechanism_gcm p;
    TRY(take_number(given->bits, 0, 128, 8, &p.gcm_tag_bits));
    TRY(take_bytes(given->iv, given->iv_size, 256, &p.iv));
    TRY(take_bytes(given->aad, given->aad_size, LIMIT_PARAMETER, &p.aad));
    return mechanism_gcm_append(out, &p);
}

static enum err encode_gcm(const CK_MECHANISM *m, struct buf *out)
{
    CK_GCM_PARAMS given;
    struct short_gcm same;
    if (m->ulParameterLen == sizeof(same)) {
        TRY(take(m, &same, sizeof(same)));
        return append_gcm(&same, out);
    }
    TRY(take(m, &given, sizeof(given)));
    same =
        (struct short_gcm){ given.pIv, given.ulIvLen, given.pAAD, given.ulAADLen, given.ulTagBits };
    return append_gcm(&same, out);
}

static enum err encode_ccm(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_ccm_params given;
    TRY(take(m, &given, sizeof(given)));
    const struct short_gcm same = { given.pNonce, given.ulNonceLen, given.pAAD, given.ulAADLen,
                                    given.ulMACLen > BLOCK_SIZE ? CK_UNAVAILABLE_INFORMATION
                                                                : given.ulMACLen * 8 };
    return append_gcm(&same, out);
}

/* PKCS#11 3.0 gives the nonce's length in bits, but most applications pass bytes. */
static enum err encode_chacha(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_chacha20_poly1305_params given;
    TRY(take(m, &given, sizeof(given)));
    const struct short_gcm same = { given.pNonce,
                                    given.ulNonceLen == 96 ? CORE_IV : given.ulNonceLen, given.pAAD,
                                    given.ulAADLen, 128 };
    REQUIRE(same.iv_size == 0 || same.iv_size == CORE_IV, ERR_MECHANISM_PARAM);
    return append_gcm(&same, out);
}

/* An empty context without prehash is pure EdDSA: applications pass that for Ed25519, too. */
static enum err encode_eddsa(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_eddsa_params given;
    if (m->pParameter == NULL || m->ulParameterLen == 0) {
        return ERR_OK;
    }
    TRY(take(m, &given, sizeof(given)));
    struct mechanism_eddsa p = { .prehash = given.phFlag != CK_FALSE };
    TRY(take_bytes(given.pContextData, given.ulContextDataLen, 255, &p.context));
    if (p.prehash || p.context.size > 0) {
        return mechanism_eddsa_append(out, &p);
    }
    return ERR_OK;
}

/* The salt must be absent or given as bytes. A key as salt is not supported. */
static enum err encode_hkdf(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_hkdf_params given;
    TRY(take(m, &given, sizeof(given)));
    struct mechanism_hkdf p = { .extract = given.bExtract != CK_FALSE,
                                .expand = given.bExpand != CK_FALSE,
                                .hash = given.prfHashMechanism };
    if (given.ulSaltType == CKF_HKDF_SALT_NULL || !p.extract) {
        given.ulSaltLen = 0;
    } else if (given.ulSaltType != CKF_HKDF_SALT_DATA) {
        return ERR_MECHANISM_PARAM;
    }
    TRY(take_bytes(given.pSalt, given.ulSaltLen, LIMIT_PARAMETER, &p.salt));
    TRY(take_bytes(given.pInfo, given.ulInfoLen, LIMIT_PARAMETER, &p.info));
    return mechanism_hkdf_append(out, &p);
}

/* -- SP 800-108 --------------------------------------------------------------- */

/* Copies the structure that a data parameter points to. */
static enum err take_format(const struct ck_prf_data_param *d, void *out, size_t size)
{
    const CK_MECHANISM m = { d->type, d->pValue, d->ulValueLen };
    return take(&m, out, size);
}

static enum err counter_chunk(const struct ck_prf_data_param *d, struct mechanism_chunk *out)
{
    struct ck_sp800_108_counter_format f;
    TRY(take_format(d, &f, sizeof(f)));
    out->kind = MECHANISM_CHUNK_COUNTER;
    TRY(take_number(f.ulWidthInBits, 0, 64, 1, &out->bits));
    REQUIRE(f.bLittleEndian == CK_FALSE, ERR_MECHANISM_PARAM);
    return ERR_OK;
}

static enum err length_chunk(const struct ck_prf_data_param *d, struct mechanism_chunk *out)
{
    struct ck_sp800_108_dkm_length_format f;
    TRY(take_format(d, &f, sizeof(f)));
    out->kind = MECHANISM_CHUNK_LENGTH;
    TRY(take_number(f.ulWidthInBits, 0, 64, 1, &out->bits));
    REQUIRE(f.bLittleEndian == CK_FALSE && f.dkmLengthMethod == CK_SP800_108_DKM_LENGTH_SUM_OF_KEYS,
            ERR_MECHANISM_PARAM);
    return ERR_OK;
}

static enum err one_chunk(const struct ck_prf_data_param *d,
                          bool feedback,
                          struct mechanism_chunk *out)
{
    *out = (struct mechanism_chunk){ .kind = MECHANISM_CHUNK_ITERATION };
    switch (d->type) {
        case CK_SP800_108_ITERATION_VARIABLE:
            if (feedback) {
                return ERR_OK;
            }
            return counter_chunk(d, out);
        case CK_SP800_108_COUNTER:
            REQUIRE(feedback, ERR_MECHANISM_PARAM);
            return counter_chunk(d, out);
        case CK_SP800_108_DKM_LENGTH: return length_chunk(d, out);
        case CK_SP800_108_BYTE_ARRAY:
            out->kind = MECHANISM_CHUNK_BYTES;
            return take_bytes(d->pValue, d->ulValueLen, LIMIT_PARAMETER, &out->bytes);
        default: return ERR_MECHANISM_PARAM;
    }
}

static enum err append_kbkdf(const struct ck_sp800_108_feedback_kdf_params *given,
                             bool feedback,
                             struct buf *out)
{
    struct mechanism_kbkdf p = { .prf = given->prfType };
    if (given->ulNumberOfDataParams > CHUNKS_MAX || given->pDataParams == NULL ||
        given->ulAdditionalDerivedKeys != 0) {
        return ERR_MECHANISM_PARAM;
    }
    TRY(take_bytes(given->pIV, given->ulIVLen, 64, &p.iv));
    TRY(mechanism_kbkdf_append(out, &p));
    for (CK_ULONG i = 0; i < given->ulNumberOfDataParams; i++) {
        struct mechanism_chunk chunk;
        TRY(one_chunk(&given->pDataParams[i], feedback, &chunk));
        TRY(mechanism_chunk_append(out, &chunk));
    }
    return ERR_OK;
}

static enum err encode_counter(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_sp800_108_kdf_params given;
    TRY(take(m, &given, sizeof(given)));
    const struct ck_sp800_108_feedback_kdf_params same = {
        .prfType = given.prfType,
        .ulNumberOfDataParams = given.ulNumberOfDataParams,
        .pDataParams = given.pDataParams,
        .ulAdditionalDerivedKeys = given.ulAdditionalDerivedKeys,
    };
    return append_kbkdf(&same, false, out);
}

static enum err encode_feedback(const CK_MECHANISM *m, struct buf *out)
{
    struct ck_sp800_108_feedback_kdf_params given;
    TRY(take(m, &given, sizeof(given)));
    return append_kbkdf(&given, true, out);
}

/* -- encoders by parameter format -- */

static enum err (*const encoders[])(const CK_MECHANISM *m, struct buf *out) = {
#define STRUCTURE(form) [PARAMETER_##form] = encode_##form,
#define PARAMETER(form, fields) STRUCTURE(form)
#define LAYOUT(form, fields)
#include "proto/table/parameter.def"
};

/* ML-DSA and SLH-DSA may omit their parameter, which means hedged signing without a context. */
static bool is_omitted(const struct mechanism_row *row, const CK_MECHANISM *m)
{
    return row->parameter == PARAMETER_signing && m->pParameter == NULL && m->ulParameterLen == 0;
}

CK_RV p11_param_encode(const CK_MECHANISM *m, struct buf *out)
{
    const struct mechanism_row *row = mechanism_find(p11_mechanism_canonical(m->mechanism));
    enum err e = ERR_OK;
    if (row != NULL && !is_omitted(row, m)) {
        e = encoders[row->parameter](m, out);
    }
    if (e == ERR_MECHANISM_PARAM || (e == ERR_OK && out->size > LIMIT_PARAMETER)) {
        return CKR_MECHANISM_PARAM_INVALID; /* not rv_from_err: no libringkeep call failed */
    }
    return rv_from_err((int)e);
}

/* -- sizes of results ------------------------------------------------------------------------ */

static size_t tagged_size(struct bytes parameter, size_t data_size)
{
    struct mechanism_gcm p;
    if (mechanism_gcm_parse(parameter, &p) != ERR_OK) {
        return data_size + BLOCK_SIZE;
    }
    return data_size + p.gcm_tag_bits / 8u + (p.iv.size == 0 ? CORE_IV : 0);
}

size_t p11_size_of_result(enum p11_operation kind,
                          CK_MECHANISM_TYPE mechanism,
                          struct bytes parameter,
                          size_t data_size)
{
    const struct mechanism_row *row = mechanism_find(mechanism);
    struct mechanism_size requested = { 0 };
    if (row == NULL || kind == P11_DECRYPT) {
        return data_size;
    }
    switch ((enum mechanism_result)row->result) {
        case RESULT_HASH: return hash_row(row->hash)->size;
        case RESULT_BLOCK: return BLOCK_SIZE;
        case RESULT_PARAMETER:
            if (mechanism_size_parse(parameter, &requested) != ERR_OK) {
                return 0;
            }
            return requested.size;
        case RESULT_PADDED: return (data_size / BLOCK_SIZE + 1) * BLOCK_SIZE;
        case RESULT_TAGGED: return tagged_size(parameter, data_size);
        case RESULT_DATA: return data_size;
        case RESULT_KEY:
        case RESULT_WRAPPED:
        case RESULT_KEY_AND_WRAPPED:
        case RESULT_CORE:
        default: return 0;
    }
}

size_t p11_size_of_wrapped(CK_MECHANISM_TYPE mechanism, struct bytes by, struct bytes key)
{
    const struct mechanism_row *row = mechanism_find(mechanism);
    const unsigned result = row == NULL ? RESULT_CORE : row->result;
    uint64_t length = 0;
    struct bytes modulus = { 0 };
    if (template_get_u64(key, CKA_VALUE_LEN, &length) != ERR_OK || length > LIMIT_WRAPPED) {
        return 0; /* the size of a private key's PKCS#8 encoding is unknown */
    }
    const size_t wrapped = ((size_t)length + 7u) / 8u * 8u + 8u;
    if (result == RESULT_WRAPPED) {
        return wrapped;
    }
    if ((result != RESULT_KEY && result != RESULT_KEY_AND_WRAPPED) ||
        template_get(by, CKA_MODULUS, &modulus) != ERR_OK) {
        return 0;
    }
    return modulus.size + (result == RESULT_KEY ? 0 : wrapped);
}

bool p11_is_ecdsa(CK_MECHANISM_TYPE mechanism)
{
    const struct mechanism_row *row = mechanism_find(mechanism);
    return row != NULL && row->result == RESULT_KEY && row->key_type[0] == CKK_EC;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes the key material of an import (docs/internals/formats.md 2, "Material"). RSA is n, e, d,
 * p, q, dp, dq, qi; EC is the scalar and 04||X||Y; ML-KEM and ML-DSA are the seed; other keys are
 * raw bytes. Numbers are big-endian and left-padded. */
#include "client/pkcs11/p11.h"

#include <string.h>

#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define RSA_MAX_BYTES 1024u

static const CK_ATTRIBUTE_TYPE types[] = { CKA_VALUE,       CKA_PRIVATE_EXPONENT,
                                           CKA_PRIME_1,     CKA_PRIME_2,
                                           CKA_EXPONENT_1,  CKA_EXPONENT_2,
                                           CKA_COEFFICIENT, CKA_SEED };

bool p11_material_attribute(CK_ATTRIBUTE_TYPE type)
{
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (types[i] == type) {
            return true;
        }
    }
    return false;
}

static const uint8_t zeros[RSA_MAX_BYTES];

static CK_RV put_number(const CK_ATTRIBUTE *a, size_t size, struct buf *out)
{
    if (a == NULL) {
        return CKR_TEMPLATE_INCOMPLETE;
    }
    const uint8_t *at = a->pValue;
    size_t left = at == NULL ? 0 : a->ulValueLen;
    while (left > 0 && at[0] == 0) {
        at++;
        left--;
    }
    if (left == 0 || left > size) {
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    if (buf_append(out, bytes_of(zeros, size - left), LIMIT_IMPORT_MATERIAL) != ERR_OK ||
        buf_append(out, bytes_of(at, left), LIMIT_IMPORT_MATERIAL) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    return CKR_OK;
}

static size_t number_size(const CK_ATTRIBUTE *a)
{
    const uint8_t *at = a == NULL ? NULL : a->pValue;
    size_t left = at == NULL ? 0 : a->ulValueLen;
    while (left > 0 && at[0] == 0) {
        at++;
        left--;
    }
    return left;
}

/* A missing component is sent as zero for the core to compute. Applications may hold only n, e and
 * d (JWK, RSAPrivateKeySpec), or lack the CRT values. */
static CK_RV put_part(const CK_ATTRIBUTE *a, size_t size, struct buf *out)
{
    if (number_size(a) > 0) {
        return put_number(a, size, out);
    }
    return rv_from_err((int)buf_append(out, bytes_of(zeros, size), LIMIT_IMPORT_MATERIAL));
}

static bool has(const CK_ATTRIBUTE *attributes, CK_ULONG count, CK_ATTRIBUTE_TYPE type)
{
    return number_size(p11_attr_find(attributes, count, type)) > 0;
}

/* An RSA key needs the private exponent or both primes, and all or none of the CRT values. */
static bool is_complete(const CK_ATTRIBUTE *attributes, CK_ULONG count)
{
    const bool first = has(attributes, count, CKA_EXPONENT_1);
    return (has(attributes, count, CKA_PRIVATE_EXPONENT) ||
            (has(attributes, count, CKA_PRIME_1) && has(attributes, count, CKA_PRIME_2))) &&
           has(attributes, count, CKA_EXPONENT_2) == first &&
           has(attributes, count, CKA_COEFFICIENT) == first;
}

static CK_RV encode_rsa(const CK_ATTRIBUTE *attributes, CK_ULONG count, struct buf *out)
{
    static const struct {
        CK_ATTRIBUTE_TYPE type;
        char size; /* k: modulus size, h: half of that, e: 8 bytes */
    } parts[] = { { CKA_MODULUS, 'k' },          { CKA_PUBLIC_EXPONENT, 'e' },
                  { CKA_PRIVATE_EXPONENT, 'k' }, { CKA_PRIME_1, 'h' },
                  { CKA_PRIME_2, 'h' },          { CKA_EXPONENT_1, 'h' },
                  { CKA_EXPONENT_2, 'h' },       { CKA_COEFFICIENT, 'h' } };
    const size_t k = number_size(p11_attr_find(attributes, count, CKA_MODULUS));
    if (k == 0 || !is_complete(attributes, count)) {
        return CKR_TEMPLATE_INCOMPLETE;
    }
    if (k > RSA_MAX_BYTES) {
        return CKR_KEY_SIZE_RANGE;
    }
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        size_t size = k;
        if (parts[i].size != 'k') {
            if (parts[i].size == 'e') {
                size = 8;
            } else {
                size = (k + 1) / 2;
            }
        }
        P11_TRY(put_part(p11_attr_find(attributes, count, parts[i].type), size, out));
    }
    return CKR_OK;
}

/* Encodes the private scalar, then the public point if given, which may be raw or in a DER OCTET
 * STRING. The core checks the point against the scalar. */
static CK_RV encode_ec(const CK_ATTRIBUTE *attributes, CK_ULONG count, struct buf *out)
{
    const CK_ATTRIBUTE *params = p11_attr_find(attributes, count, CKA_EC_PARAMS);
    const CK_ATTRIBUTE *point = p11_attr_find(attributes, count, CKA_EC_POINT);
    const struct curve_row *curve = NULL;
    if (params != NULL && params->pValue != NULL) {
        curve = curve_of_params(bytes_of(params->pValue, params->ulValueLen));
    }
    if (curve == NULL) {
        return CKR_CURVE_NOT_SUPPORTED;
    }
    const size_t size = curve->private_size;
    CK_RV rv = put_number(p11_attr_find(attributes, count, CKA_VALUE), size, out);
    if (rv != CKR_OK || point == NULL || point->pValue == NULL) {
        return rv;
    }
    const size_t raw = curve->public_size;
    if (point->ulValueLen < raw || point->ulValueLen > raw + 3) {
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    const uint8_t *start = (const uint8_t *)point->pValue + (point->ulValueLen - raw);
    if (start[0] == 4 || curve->key_type != CKK_EC) {
        return rv_from_err((int)buf_append(out, bytes_of(start, raw), LIMIT_IMPORT_MATERIAL));
    }
    return CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV encode_bytes(const CK_ATTRIBUTE *attributes,
                          CK_ULONG count,
                          CK_ATTRIBUTE_TYPE type,
                          struct buf *out)
{
    const CK_ATTRIBUTE *value = p11_attr_find(attributes, count, type);
    if (value == NULL || value->pValue == NULL || value->ulValueLen == 0) {
        return CKR_TEMPLATE_INCOMPLETE;
    }
    return rv_from_err(
        (int)buf_append(out, bytes_of(value->pValue, value->ulValueLen), LIMIT_IMPORT_MATERIAL));
}

static CK_RV ulong_of(const CK_ATTRIBUTE *attributes,
                      CK_ULONG count,
                      CK_ATTRIBUTE_TYPE type,
                      CK_ULONG *out)
{
    const CK_ATTRIBUTE *a = p11_attr_find(attributes, count, type);
    if (a == NULL) {
        return CKR_TEMPLATE_INCOMPLETE;
    }
    if (a->pValue == NULL || a->ulValueLen != sizeof(*out)) {
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    memcpy(out, a->pValue, sizeof(*out));
    return CKR_OK;
}

CK_RV p11_material_encode(const CK_ATTRIBUTE *attributes, CK_ULONG count, struct buf *out)
{
    CK_ULONG type = 0;
    P11_TRY(ulong_of(attributes, count, CKA_KEY_TYPE, &type));
    switch (type) {
        case CKK_RSA: return encode_rsa(attributes, count, out);
        case CKK_EC:
        case CKK_EC_EDWARDS:
        case CKK_EC_MONTGOMERY: return encode_ec(attributes, count, out);
        case CKK_ML_KEM:
        case CKK_ML_DSA:
            return encode_bytes(attributes, count, CKA_SEED, out); /* the seed determines the key */
        case CKK_SLH_DSA:
        case CKK_AES:
        case CKK_CHACHA20:
        case CKK_AES_XTS:
        case CKK_GENERIC_SECRET: return encode_bytes(attributes, count, CKA_VALUE, out);
        default:
            if (hash_find(HASH_BY_KEY, type) == HASH_NONE) {
                return CKR_ATTRIBUTE_VALUE_INVALID;
            }
            return encode_bytes(attributes, count, CKA_VALUE, out);
    }
}

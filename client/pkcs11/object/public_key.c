/* SPDX-License-Identifier: Apache-2.0 */
/* CKA_PUBLIC_KEY_INFO, and public session keys that are created without a login. The attribute is
 * computed on demand and never stored, so keys of every release have it. It is encoded here since
 * the application's OpenSSL may not know the algorithm. */
#include "client/pkcs11/object/public_key.h"

#include "base/crypt/x509_spki.h"
#include "client/pkcs11/object/key_check.h"
#include "client/pkcs11/object/rule.h"
#include "client/pkcs11/refusal.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

enum { DER_INTEGER = 2, DER_BITS = 3, DER_OCTETS = 4, DER_OID = 6, DER_SEQUENCE = 0x30 };
#define UNCOMPRESSED 4u

struct bytes p11_raw_point(const struct curve_row *curve, struct bytes value)
{
    const size_t size = curve->public_size, head = size < 0x80 ? 2 : 3;
    if (value.data == NULL) {
        return value;
    }
    if (value.size == head + size && value.data[0] == DER_OCTETS && value.data[head - 1] == size) {
        value = bytes_of(value.data + head, size);
    }
    const bool fits =
        value.size == size && (curve->key_type != CKK_EC || value.data[0] == UNCOMPRESSED);
    if (fits) {
        return value;
    }
    return bytes_of(NULL, 0);
}

/* -- SubjectPublicKeyInfo (RFC 5280, 4.1) ---------------------------------------------------- */

/* Appends one DER element. With `zero`, a zero byte precedes the content. */
static enum err put_der(struct buf *out, uint8_t tag, bool zero, struct bytes content)
{
    const size_t size = content.size + (zero ? 1 : 0);
    uint8_t head[5] = { tag };
    size_t at = 1;
    if (size > UINT16_MAX) {
        return ERR_TOO_LARGE;
    }
    if (size >= 0x80) {
        head[at++] = size > 0xff ? 0x82 : 0x81;
    }
    if (size > 0xff) {
        head[at++] = (uint8_t)(size >> 8);
    }
    head[at++] = (uint8_t)size;
    const size_t head_size = at + (zero ? 1 : 0);
    TRY(buf_append(out, bytes_of(head, head_size), LIMIT_TEMPLATE));
    return buf_append(out, content, LIMIT_TEMPLATE);
}

static enum err put_integer(struct buf *out, struct bytes number)
{
    const size_t bits = p11_number_bits(number), size = (bits + 7) / 8;
    return put_der(out, DER_INTEGER, bits % 8 == 0,
                   bytes_of(number.data + number.size - size, size));
}

static enum err put_info(struct buf *out, struct bytes algorithm, struct bytes key)
{
    BUF_SCOPED both = { 0 };
    if (key.size == 0) {
        return ERR_OK;
    }
    TRY(put_der(&both, DER_SEQUENCE, false, algorithm));
    TRY(put_der(&both, DER_BITS, true, key));
    return put_der(out, DER_SEQUENCE, false, buf_bytes(&both));
}

static enum err rsa_info(struct bytes n, struct bytes e, struct buf *out)
{
    static const uint8_t rsa_encryption[] = {
        6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 13, 1, 1, 1, 5, 0
    }; /* the OID, then NULL */
    BUF_SCOPED numbers = { 0 };
    BUF_SCOPED key = { 0 };
    if (n.size == 0 || e.size == 0) {
        return ERR_OK;
    }
    TRY(put_integer(&numbers, n));
    TRY(put_integer(&numbers, e));
    TRY(put_der(&key, DER_SEQUENCE, false, buf_bytes(&numbers)));
    return put_info(out, bytes_of(rsa_encryption, sizeof(rsa_encryption)), buf_bytes(&key));
}

/* RFC 5480 names the curve as a parameter, RFC 8410 as the algorithm. */
static enum err curve_info(const struct curve_row *curve, struct bytes point, struct buf *out)
{
    static const uint8_t ec_public_key[] = { 0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1 };
    BUF_SCOPED algorithm = { 0 };
    if (curve->key_type == CKK_EC) {
        TRY(put_der(&algorithm, DER_OID, false, bytes_of(ec_public_key, sizeof(ec_public_key))));
    }
    TRY(put_der(&algorithm, DER_OID, false, bytes_of(curve->oid, curve->oid_size)));
    return put_info(out, buf_bytes(&algorithm), p11_raw_point(curve, point));
}

enum err p11_public_key_info(struct bytes tlv, struct buf *out)
{
    BUF_SCOPED algorithm = { 0 };
    const uint64_t class_number = template_u64_or(tlv, CKA_CLASS, UINT64_MAX);
    const struct curve_row *curve = curve_of_params(template_value_or_empty(tlv, CKA_EC_PARAMS));
    const struct pqc_row *set = pqc_find(template_u64_or(tlv, CKA_KEY_TYPE, UINT64_MAX),
                                         template_u64_or(tlv, CKA_PARAMETER_SET, UINT64_MAX));
    if (class_number == CKO_CERTIFICATE) {
        const enum err e = x509_cert_spki(template_value_or_empty(tlv, CKA_VALUE), out);
        if (e == ERR_MALFORMED) {
            return ERR_OK;
        }
        return e;
    }
    if (curve != NULL) {
        return curve_info(curve, template_value_or_empty(tlv, CKA_EC_POINT), out);
    }
    if (set != NULL && class_number == CKO_PUBLIC_KEY) {
        TRY(put_der(&algorithm, DER_OID, false, bytes_of(set->oid, PQC_OID)));
        return put_info(out, buf_bytes(&algorithm), template_value_or_empty(tlv, CKA_VALUE));
    }
    return rsa_info(template_value_or_empty(tlv, CKA_MODULUS),
                    template_value_or_empty(tlv, CKA_PUBLIC_EXPONENT), out);
}

CK_RV p11_public_key_info_check(const CK_ATTRIBUTE *list, CK_ULONG count)
{
    BUF_SCOPED tlv = { 0 };
    BUF_SCOPED own = { 0 };
    const CK_ATTRIBUTE *given = p11_attr_find(list, count, CKA_PUBLIC_KEY_INFO);
    if (given == NULL || given->ulValueLen == 0) {
        return CKR_OK;
    }
    const bool secret = p11_ulong_of(list, count, CKA_CLASS) == CKO_PRIVATE_KEY;
    CK_RV rv = CKR_ATTRIBUTE_VALUE_INVALID;
    if (given->pValue != NULL) {
        rv = p11_attr_to_tlv(list, count, secret ? p11_material_attribute : NULL, &tlv);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_public_key_info(buf_bytes(&tlv), &own));
    }
    if (rv == CKR_OK && own.size > 0 &&
        !bytes_equal(buf_bytes(&own), bytes_of(given->pValue, given->ulValueLen))) {
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT, "CKA_PUBLIC_KEY_INFO is that of another key");
    }
    return rv;
}

/* -- public keys without a login ------------------------------------------------------------- */

#define USAGES 3u

/* Each key type's required attributes, and its default usages if the template enables none. */
static const struct kind {
    CK_KEY_TYPE type;
    uint32_t parts[2], usages[USAGES];
} kinds[] = {
    { CKK_RSA,
      { CKA_MODULUS, CKA_PUBLIC_EXPONENT },
      { CKA_VERIFY, CKA_VERIFY_RECOVER, CKA_ENCRYPT } },
    { CKK_EC, { CKA_EC_PARAMS, CKA_EC_POINT }, { CKA_VERIFY } },
    { CKK_EC_EDWARDS, { CKA_EC_PARAMS, CKA_EC_POINT }, { CKA_VERIFY } },
    { CKK_EC_MONTGOMERY, { CKA_EC_PARAMS, CKA_EC_POINT }, { CKA_DERIVE } },
    { CKK_ML_KEM, { CKA_PARAMETER_SET, CKA_VALUE }, { CKA_ENCAPSULATE } },
    { CKK_ML_DSA, { CKA_PARAMETER_SET, CKA_VALUE }, { CKA_VERIFY } },
    { CKK_SLH_DSA, { CKA_PARAMETER_SET, CKA_VALUE }, { CKA_VERIFY } },
};

static enum err put_usages(const struct kind *kind, struct buf *tlv)
{
    if (p11_rule_has_usage(buf_bytes(tlv))) {
        return p11_rule_narrow(tlv);
    }
    for (size_t i = 0; i < USAGES && kind->usages[i] != 0; i++) {
        const bool on = template_bool_or(buf_bytes(tlv), kind->usages[i], true);
        TRY(template_put_bool(tlv, kind->usages[i], on));
    }
    return ERR_OK;
}

/* Normalizes the key as a core would: a modulus without leading zeros, or a DER-encoded point. */
static enum err put_numbers(struct buf *tlv)
{
    BUF_SCOPED value = { 0 };
    const struct bytes n = template_value_or_empty(buf_bytes(tlv), CKA_MODULUS);
    const struct curve_row *curve =
        curve_of_params(template_value_or_empty(buf_bytes(tlv), CKA_EC_PARAMS));
    if (curve != NULL) {
        const struct bytes point =
            p11_raw_point(curve, template_value_or_empty(buf_bytes(tlv), CKA_EC_POINT));
        TRY(put_der(&value, DER_OCTETS, false, point));
        return template_put(tlv, CKA_EC_POINT, buf_bytes(&value));
    }
    if (n.size == 0) {
        return ERR_OK;
    }
    const size_t bits = p11_number_bits(n), size = (bits + 7) / 8;
    TRY(buf_append(&value, bytes_of(n.data + n.size - size, size), LIMIT_TEMPLATE));
    TRY(template_put(tlv, CKA_MODULUS, buf_bytes(&value)));
    return template_put_u64(tlv, CKA_MODULUS_BITS, bits);
}

CK_RV p11_public_key_complete(const CK_ATTRIBUTE *list, CK_ULONG count, struct buf *tlv)
{
    const struct p11_key_template t = { list, count, NULL };
    const CK_KEY_TYPE type = p11_ulong_of(list, count, CKA_KEY_TYPE);
    const struct kind *kind = NULL;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (kinds[i].type == type) {
            kind = &kinds[i];
        }
    }
    if (kind == NULL) {
        if (type == CK_UNAVAILABLE_INFORMATION) {
            return CKR_TEMPLATE_INCOMPLETE;
        }
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    for (size_t i = 0; i < 2; i++) {
        P11_TRY(p11_attr_find(list, count, kind->parts[i]) == NULL
                    ? CKR_TEMPLATE_INCOMPLETE
                    : p11_key_check(&t, kind->parts[i]));
    }
    const enum err e = put_usages(kind, tlv);
    return rv_from_err((int)(e == ERR_OK ? put_numbers(tlv) : e));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Converts PKCS#11 attributes into the public key components of a key file. */
#include "client/base/public_key.h"

#include "base/limits.h"
#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

static enum err copy_attribute(struct bytes list, uint32_t type, struct buf *out)
{
    struct bytes value = { NULL, 0 };
    if (template_get(list, type, &value) != ERR_OK) {
        return ERR_OK;
    }
    return buf_append(out, value, LIMIT_TEMPLATE);
}

/* For a post-quantum key, copies the DER-encoded OID of its parameter set and its public value. */
static enum err copy_post_quantum(struct bytes list, struct keyfile_public *key)
{
    uint64_t type = 0, set = 0;
    if (template_get_u64(list, CKA_KEY_TYPE, &type) != ERR_OK ||
        template_get_u64(list, CKA_PARAMETER_SET, &set) != ERR_OK) {
        return ERR_OK; /* not a post-quantum key */
    }
    const struct pqc_row *row = pqc_find(type, set);
    const uint8_t head[] = { 6, PQC_OID };
    REQUIRE(row != NULL, ERR_KEY_TYPE);
    TRY(buf_append(&key->params, bytes_of(head, sizeof(head)), LIMIT_TEMPLATE));
    TRY(buf_append(&key->params, bytes_of(row->oid, PQC_OID), LIMIT_TEMPLATE));
    TRY(copy_attribute(list, PQC_PUBLIC_ATTRIBUTE, &key->point));
    return copy_attribute(list, CKA_VALUE, &key->point);
}

/* Removes the DER OCTET STRING header from an EC point, if it has one. */
static void unwrap_point(struct keyfile_public *key)
{
    const struct curve_row *curve = curve_of_params(buf_bytes(&key->params));
    if (curve != NULL && key->point.size > curve->public_size) {
        buf_consume(&key->point, key->point.size - curve->public_size);
    }
}

enum err client_public_key(struct bytes list, struct keyfile_public *key)
{
    TRY(copy_attribute(list, CKA_MODULUS, &key->modulus));
    TRY(copy_attribute(list, CKA_PUBLIC_EXPONENT, &key->exponent));
    TRY(copy_attribute(list, CKA_EC_PARAMS, &key->params));
    TRY(copy_attribute(list, CKA_EC_POINT, &key->point));
    TRY(copy_post_quantum(list, key));
    unwrap_point(key);
    return ERR_OK;
}

/* Curve parameters are not compared, because a curve has several encodings and the point alone
 * identifies the key. */
bool client_public_key_equal(const struct keyfile_public *a, const struct keyfile_public *b)
{
    if (a->modulus.size > 0) {
        return bytes_equal(buf_bytes(&a->modulus), buf_bytes(&b->modulus)) &&
               bytes_equal(buf_bytes(&a->exponent), buf_bytes(&b->exponent));
    }
    return a->point.size > 0 && bytes_equal(buf_bytes(&a->point), buf_bytes(&b->point));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Validates the sizes, exponents, curves and parameter sets in a key template, with one function
 * per attribute. */
#include "client/pkcs11/object/key_check.h"

#include "client/pkcs11/object/public_key.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"

#define EXPONENT_BITS_MAX 64u
#define EXPONENT_BITS_MIN 17u       /* the smallest odd 17-bit number is 65,537 */
#define PUBLIC_EXPONENT_BITS_MIN 2u /* allows an exponent of 3 */
#define UNKNOWN CK_UNAVAILABLE_INFORMATION

static struct p11_key_verdict require(bool holds, CK_RV rv, const char *rule)
{
    return (struct p11_key_verdict){ holds ? CKR_OK : rv, holds ? NULL : rule };
}

static struct bytes value_of(const CK_ATTRIBUTE *a)
{
    if (a == NULL || a->pValue == NULL) {
        return bytes_of(NULL, 0);
    }
    return bytes_of(a->pValue, a->ulValueLen);
}

static CK_ULONG number_of(const struct p11_key_template *t, CK_ATTRIBUTE_TYPE type)
{
    return p11_ulong_of(t->list, t->count, type);
}

static CK_KEY_TYPE key_type_of(const struct p11_key_template *t)
{
    const struct mechanism_row *row = NULL;
    if (t->mechanism != NULL) {
        row = mechanism_find(t->mechanism->mechanism);
    }
    if (row != NULL && row->needed != 0) {
        return row->key_type[0];
    }
    return number_of(t, CKA_KEY_TYPE);
}

size_t p11_number_bits(struct bytes number)
{
    for (size_t i = 0; i < number.size; i++) {
        if (number.data[i] != 0) {
            return 8 * (number.size - i - 1) + (size_t)(32 - __builtin_clz(number.data[i]));
        }
    }
    return 0;
}

static bool is_odd(struct bytes number)
{
    return number.size > 0 && (number.data[number.size - 1] & 1) != 0;
}

/* -- RSA ----------------------------------------------------------------------------------- */

static struct p11_key_verdict check_bits(size_t bits, bool generated)
{
    const struct mechanism_row *row = mechanism_generator(CKK_RSA);
    if (bits < row->minimum || bits > row->maximum) {
        return require(false, CKR_KEY_SIZE_RANGE, "an RSA key must have 2048 to 8192 bits");
    }
    return require(!generated || bits % 8 == 0, CKR_KEY_SIZE_RANGE,
                   "RSA keys are generated in steps of 8 bits");
}

static struct p11_key_verdict check_modulus(struct bytes n)
{
    const struct p11_key_verdict size = check_bits(p11_number_bits(n), false);
    if (size.rv != CKR_OK) {
        return size;
    }
    return require(is_odd(n), CKR_ATTRIBUTE_VALUE_INVALID, "the modulus must be odd");
}

static struct p11_key_verdict check_exponent(const struct p11_key_template *t, struct bytes e)
{
    const size_t bits = p11_number_bits(e);
    const bool fits = is_odd(e) && bits <= EXPONENT_BITS_MAX;
    if (t->mechanism == NULL && number_of(t, CKA_CLASS) == CKO_PUBLIC_KEY) {
        return require(fits && bits >= PUBLIC_EXPONENT_BITS_MIN, CKR_ATTRIBUTE_VALUE_INVALID,
                       "the exponent of a public key must be odd, at least 3 and at most 64 bits");
    }
    return require(e.size == 0 || (fits && bits >= EXPONENT_BITS_MIN), CKR_ATTRIBUTE_VALUE_INVALID,
                   "the exponent must be odd, at least 65537 and at most 64 bits");
}

/* -- curves -------------------------------------------------------------------------------- */

static struct p11_key_verdict check_curve(const struct p11_key_template *t, struct bytes params)
{
    const struct curve_row *curve = curve_of_params(params);
    const CK_KEY_TYPE type = key_type_of(t);
    if (curve == NULL) {
        return require(false, CKR_CURVE_NOT_SUPPORTED,
                       "the curve must be P-256, P-384, P-521, secp256k1, brainpoolP256r1, P384r1, "
                       "P512r1, Ed25519, Ed448, X25519 or X448, named by its OID");
    }
    return require(type == UNKNOWN || type == curve->key_type, CKR_CURVE_NOT_SUPPORTED,
                   "the curve belongs to another key type or mechanism");
}

static struct p11_key_verdict check_point(const struct p11_key_template *t, struct bytes value)
{
    const struct curve_row *curve =
        curve_of_params(value_of(p11_attr_find(t->list, t->count, CKA_EC_PARAMS)));
    return require(curve == NULL || p11_raw_point(curve, value).size > 0,
                   CKR_ATTRIBUTE_VALUE_INVALID,
                   "the point must be uncompressed and have the size of its curve");
}

/* -- other keys ---------------------------------------------------------------------------- */

static struct p11_key_verdict check_secret_size(CK_KEY_TYPE type, CK_ULONG size)
{
    static const struct {
        CK_KEY_TYPE type;
        CK_ULONG min, max, step;
        const char *rule;
    } sizes[] = {
#define SECRET(name, type, min, max, step, ...)                                                    \
    { type, min, max, step,                                                                        \
      "a key of this type must have " #min " to " #max " bytes, in steps of " #step },
#include "proto/table/mechanism.def"
    };
    if (hash_find(HASH_BY_KEY, type) != HASH_NONE) {
        type = CKK_GENERIC_SECRET;
    }
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        if (sizes[i].type == type) {
            return require(size >= sizes[i].min && size <= sizes[i].max &&
                               (size - sizes[i].min) % sizes[i].step == 0,
                           CKR_KEY_SIZE_RANGE, sizes[i].rule);
        }
    }
    return require(true, CKR_OK, NULL);
}

static struct p11_key_verdict check_value(const struct p11_key_template *t, struct bytes value)
{
    const struct pqc_row *set = pqc_find(key_type_of(t), number_of(t, CKA_PARAMETER_SET));
    if (set == NULL || number_of(t, CKA_CLASS) != CKO_PUBLIC_KEY) {
        return check_secret_size(key_type_of(t), p11_ulong(value.size));
    }
    return require(value.size == set->public_size, CKR_ATTRIBUTE_VALUE_INVALID,
                   "the public key must have the size of its parameter set");
}

static struct p11_key_verdict check_parameter_set(const struct p11_key_template *t)
{
    const CK_KEY_TYPE type = key_type_of(t);
    return require(!pqc_is_type(type) || pqc_find(type, number_of(t, CKA_PARAMETER_SET)) != NULL,
                   CKR_PARAMETER_SET_NOT_SUPPORTED, "this key type has no such parameter set");
}

struct p11_key_verdict p11_key_check_one(const struct p11_key_template *t, const CK_ATTRIBUTE *a)
{
    const struct bytes value = value_of(a);
    const struct p11_key_verdict fine = { CKR_OK, NULL };
    const bool number = value.size == sizeof(CK_ULONG); /* a wrong size is refused elsewhere */
    switch (a->type) {
        case CKA_MODULUS_BITS:
            if (!number) {
                return fine;
            }
            return check_bits(number_of(t, a->type), t->mechanism != NULL);
        case CKA_MODULUS: return check_modulus(value);
        case CKA_PUBLIC_EXPONENT: return check_exponent(t, value);
        case CKA_EC_PARAMS: return check_curve(t, value);
        case CKA_EC_POINT: return check_point(t, value);
        case CKA_VALUE: return check_value(t, value);
        case CKA_VALUE_LEN:
            if (!number) {
                return fine;
            }
            return check_secret_size(key_type_of(t), number_of(t, a->type));
        case CKA_PARAMETER_SET:
            if (!number) {
                return fine;
            }
            return check_parameter_set(t);
        default: return fine;
    }
}

CK_RV p11_key_check(const struct p11_key_template *t, CK_ATTRIBUTE_TYPE type)
{
    const CK_ATTRIBUTE *a = p11_attr_find(t->list, t->count, type);
    if (a == NULL) {
        return CKR_OK;
    }
    return p11_key_check_one(t, a).rv;
}

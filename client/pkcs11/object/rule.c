/* SPDX-License-Identifier: Apache-2.0 */
/* Checks PKCS#11 templates and supplies defaults from the shared attribute table. */
#include "client/pkcs11/object/rule.h"

#include "client/pkcs11/object/narrowing.h"
#include "proto/key/template.h"

#define D (1u << CKO_DATA)
#define C (1u << CKO_CERTIFICATE)
#define P (1u << CKO_PUBLIC_KEY)
#define S (1u << CKO_PRIVATE_KEY)
#define K (1u << CKO_SECRET_KEY)
#define PROFILE (1u << CKO_PROFILE)
#define ALL (D | C | P | S | K)
#define KEYS (P | S | K)

/* Maps the `take` column of attribute.def to the bits GIVEN (allowed in a template), HAS_DEFAULT
 * and LISTS. Computed attributes and key parameters have no default. */
enum { TAKE_CLASS_IS = 1, TAKE_TOKEN_IS = 1, TAKE_PRIVATE_IS = 1, TAKE_TYPE_IS = 1 };
enum { TAKE_FLAG = 3, TAKE_USAGE = 3, TAKE_STORE = 3, TAKE_DATES = 3, TAKE_ALLOWED = 3 };
enum { TAKE_FALSE_ONLY = 3, TAKE_LIST = 5, TAKE_PARAMETER = 1, TAKE_COMPUTED = 0 };
#define GIVEN 1
#define HAS_DEFAULT 2
#define LISTS 4
enum { CHANGE_FIXED = 1, CHANGE_FREE = 0, CHANGE_ONLY_DOWN = 0, CHANGE_ONLY_UP = 0 };

#define ATTRIBUTE(type, form, take, change, classes, flag, limit)                                  \
    { CKA_##type,                                                                                  \
      (TAKE_##take & LISTS) != 0 ? P11_LIST : P11_##form,                                          \
      CHANGE_##change != 0,                                                                        \
      (TAKE_##take & GIVEN) != 0,                                                                  \
      (TAKE_##take & HAS_DEFAULT) != 0,                                                            \
      (classes) | ((ALL & ~(classes)) == 0 ? PROFILE : 0) },
static const struct p11_rule rules[] = {
#include "proto/table/attribute.def"
    { CKA_PUBLIC_KEY_INFO, P11_RAW, true, true, true, C | P | S }, /* public_key.c computes it */
    { CKA_PROFILE_ID, P11_U64, true, false, false, PROFILE },
};
#undef ATTRIBUTE

const struct p11_rule *p11_rule_find(CK_ATTRIBUTE_TYPE type)
{
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        if (rules[i].type == type) {
            return &rules[i];
        }
    }
    return NULL;
}

static unsigned class_bit(CK_OBJECT_CLASS class_number)
{
    if (class_number >= 32) {
        return 0;
    }
    return 1u << class_number;
}

static unsigned class_of(struct bytes tlv)
{
    uint64_t number = 0;
    if (template_get_u64(tlv, CKA_CLASS, &number) != ERR_OK) {
        return 0;
    }
    return class_bit(p11_ulong(number));
}

/* Returns an attribute's default: SHA-1 for CKA_NAME_HASH_ALGORITHM, otherwise zero or empty. */
static struct bytes default_value(const struct p11_rule *rule)
{
    static const uint8_t zeros[8];
    static const uint8_t sha1[8] = { CKM_SHA_1 & 0xff, CKM_SHA_1 >> 8 };
    switch (rule->form) {
        case P11_BOOL: return bytes_of(zeros, 1);
        case P11_U64:
            return bytes_of(rule->type == CKA_NAME_HASH_ALGORITHM ? sha1 : zeros, sizeof(zeros));
        case P11_RAW:
        case P11_DATE:
        case P11_MECHANISMS:
        case P11_LIST:
        default: return bytes_of(zeros, 0);
    }
}

enum err p11_rule_value(struct bytes tlv, CK_ATTRIBUTE_TYPE type, struct bytes *out)
{
    const struct p11_rule *rule = p11_rule_find(type);
    if (type > UINT32_MAX) {
        return ERR_NOTFOUND;
    }
    const enum err e = template_get(tlv, (uint32_t)type, out);
    if (e == ERR_OK || rule == NULL || (rule->classes & class_of(tlv)) == 0) {
        return e;
    }
    /* CKA_VALUE of public data defaults to empty. A private value must be revealed by the core. */
    const bool value =
        type == CKA_VALUE && class_of(tlv) != P && !template_bool_or(tlv, CKA_PRIVATE, true);
    if (!value && (!rule->has_default || type == CKA_CERTIFICATE_TYPE)) {
        return ERR_NOTFOUND;
    }
    *out = default_value(rule);
    return ERR_OK;
}

bool p11_rule_secret(struct bytes tlv, CK_ATTRIBUTE_TYPE type)
{
    uint64_t key_type = 0;
    const bool part = type >= CKA_PRIVATE_EXPONENT && type <= CKA_COEFFICIENT;
    const bool known = template_get_u64(tlv, CKA_KEY_TYPE, &key_type) == ERR_OK;
    if (known && key_type == CKK_RSA) {
        return part;
    }
    const bool seed = type == CKA_SEED && (key_type == CKK_ML_KEM || key_type == CKK_ML_DSA);
    return type == CKA_VALUE || seed || (part && !known);
}

CK_RV p11_rule_create(CK_OBJECT_CLASS class_number, const CK_ATTRIBUTE *list, CK_ULONG count)
{
    const bool key = class_number == CKO_PRIVATE_KEY || class_number == CKO_SECRET_KEY;
    if (count > LIMIT_ATTRIBUTES) {
        return CKR_TEMPLATE_INCONSISTENT;
    }
    for (CK_ULONG i = 0; i < count && list != NULL; i++) {
        if (p11_attr_find(list, i, list[i].type) != NULL) {
            return CKR_TEMPLATE_INCONSISTENT; /* a duplicate; put_one never sees key material */
        }
        const struct p11_rule *rule = p11_rule_find(list[i].type);
        const bool fits = rule != NULL && (rule->classes & class_bit(class_number)) != 0;
        if (!fits && !(key && p11_material_attribute(list[i].type))) {
            return CKR_ATTRIBUTE_TYPE_INVALID;
        }
    }
    return CKR_OK;
}

CK_RV p11_rule_change(struct bytes tlv, const CK_ATTRIBUTE *list, CK_ULONG count)
{
    const unsigned class_number = class_of(tlv);
    const bool key = (class_number & (S | K)) != 0;
    for (CK_ULONG i = 0; i < count; i++) {
        const struct p11_rule *rule = p11_rule_find(list[i].type);
        const bool fits = rule != NULL && (rule->classes & class_number) != 0;
        if (!fits && !(key && p11_rule_secret(tlv, list[i].type))) {
            return CKR_ATTRIBUTE_TYPE_INVALID;
        }
        if (!fits || rule->fixed) {
            return CKR_ATTRIBUTE_READ_ONLY;
        }
    }
    return CKR_OK;
}

/* A copy may choose its own storage location and add restrictions. */
static CK_RV copy_one(struct bytes tlv, const CK_ATTRIBUTE *a)
{
    const bool is_storage = a->type == CKA_TOKEN || a->type == CKA_PRIVATE;
    const bool copy_may_set = is_storage || a->type == CKA_MODIFIABLE || a->type == CKA_DESTROYABLE;
    const struct p11_rule *rule = p11_rule_find(a->type);
    if (!copy_may_set && p11_attr_match(tlv, a)) {
        return CKR_OK;
    }
    CK_RV rv = CKR_OK;
    if (!copy_may_set) {
        rv = p11_rule_change(tlv, a, 1);
    }
    const bool on = rule != NULL && rule->form == P11_BOOL && p11_flag_of(a, 1, a->type, false);
    if (rv == CKR_OK && on && !is_storage && !template_bool_or(tlv, (uint32_t)a->type, true)) {
        return CKR_ATTRIBUTE_READ_ONLY;
    }
    return rv;
}

CK_RV p11_rule_copy(struct bytes tlv, const CK_ATTRIBUTE *list, CK_ULONG count)
{
    if (!template_bool_or(tlv, CKA_COPYABLE, true)) {
        return CKR_ACTION_PROHIBITED;
    }
    CK_RV rv = CKR_OK;
    for (CK_ULONG i = 0; i < count && rv == CKR_OK; i++) {
        rv = copy_one(tlv, &list[i]);
    }
    return rv;
}

/* -- usages --------------------------------------------------------------------------------- */

/* All usages except WRAP and UNWRAP. */
static const uint32_t others[] = { CKA_ENCRYPT,      CKA_DECRYPT,     CKA_SIGN,
                                   CKA_SIGN_RECOVER, CKA_VERIFY,      CKA_VERIFY_RECOVER,
                                   CKA_DERIVE,       CKA_ENCAPSULATE, CKA_DECAPSULATE };
#define OTHERS (sizeof(others) / sizeof(others[0]))

enum err p11_rule_narrow(struct buf *tlv)
{
    bool another = false;
    for (size_t i = 0; i < OTHERS; i++) {
        another |= template_bool_or(buf_bytes(tlv), others[i], false);
    }
    if (!another) {
        return ERR_OK;
    }
    return p11_narrow_wrapping(tlv, NARROWING_MIXED);
}

bool p11_rule_has_usage(struct bytes tlv)
{
    bool any = template_bool_or(tlv, CKA_WRAP, false) || template_bool_or(tlv, CKA_UNWRAP, false);
    for (size_t i = 0; i < OTHERS; i++) {
        any |= template_bool_or(tlv, others[i], false);
    }
    return any;
}

bool p11_rule_wraps(const CK_ATTRIBUTE *list, CK_ULONG count)
{
    bool wraps = p11_flag_of(list, count, CKA_WRAP, false);
    for (size_t i = 0; i < OTHERS; i++) {
        wraps = wraps && !p11_flag_of(list, count, others[i], false);
    }
    return wraps;
}

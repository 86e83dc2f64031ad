/* SPDX-License-Identifier: Apache-2.0 */
/* Explains which rule each attribute of a refused template breaks, with its value unless that is
 * secret. The core made the decision; this infers its reason. Stateless. */
#include "client/pkcs11/object/key_check.h"
#include "client/pkcs11/object/rule.h"
#include "client/pkcs11/refusal.h"

#include <stdio.h>
#include <string.h>

#include "client/base/text.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define VALUE 200u
#define SHOWN 40u /* bytes printed of a text attribute */

#define ATTRIBUTE(type, form, take, change, classes, flag, limit) { CKA_##type, "CKA_" #type },
static const struct {
    CK_ATTRIBUTE_TYPE type;
    const char *name;
} names[] = {
#include "proto/table/attribute.def"
    { CKA_PUBLIC_KEY_INFO, "CKA_PUBLIC_KEY_INFO" },
};
#undef ATTRIBUTE

/* The key classes that support each usage, as masks of 1 << CKO_. */
#define P (1u << CKO_PUBLIC_KEY)
#define S (1u << CKO_PRIVATE_KEY)
#define K (1u << CKO_SECRET_KEY)
static const struct {
    CK_ATTRIBUTE_TYPE type;
    unsigned classes;
} usages[] = {
    { CKA_ENCRYPT, P | K },    { CKA_DECRYPT, S | K }, { CKA_SIGN, S | K },
    { CKA_SIGN_RECOVER, S },   { CKA_VERIFY, P | K },  { CKA_VERIFY_RECOVER, P },
    { CKA_DERIVE, P | S | K }, { CKA_WRAP, P | K },    { CKA_UNWRAP, S | K },
};
#define USAGES (sizeof(usages) / sizeof(usages[0]))

struct inspection {
    const struct p11_call *call;
    const CK_ATTRIBUTE *list;
    CK_ULONG count;
    unsigned class_bit; /* 1 << CKO_, or 0 if the class is unknown */
    CK_RV rv;
};

static const char *name_of(CK_ATTRIBUTE_TYPE type, char out[32])
{
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (names[i].type == type) {
            return names[i].name;
        }
    }
    (void)snprintf(out, 32, "attribute 0x%lx", type);
    return out;
}

static bool is_on(const struct inspection *l, CK_ATTRIBUTE_TYPE type)
{
    return p11_flag_of(l->list, l->count, type, false);
}

/* -- rules --------------------------------------------------------------------------------- */

static const char *wrong_form(const struct p11_rule *rule, const CK_ATTRIBUTE *a)
{
    if (a->pValue == NULL && a->ulValueLen != 0) {
        return "it has a length but no value";
    }
    if (rule->form == P11_BOOL && (a->ulValueLen != 1 || *(const CK_BBOOL *)a->pValue > 1)) {
        return "it must be one byte, 0 or 1";
    }
    if (rule->form == P11_U64 && a->ulValueLen != sizeof(CK_ULONG)) {
        return "it must be a CK_ULONG";
    }
    return NULL;
}

static const char *wrong_usage(const struct inspection *l, CK_ATTRIBUTE_TYPE type)
{
    const bool wraps = type == CKA_WRAP || type == CKA_UNWRAP;
    for (size_t i = 0; i < USAGES && is_on(l, type); i++) {
        const CK_ATTRIBUTE_TYPE other = usages[i].type;
        if (other == type && l->class_bit != 0 && (usages[i].classes & l->class_bit) == 0) {
            return "keys of this class do not support this usage";
        }
        if (wraps && other != CKA_WRAP && other != CKA_UNWRAP && is_on(l, other)) {
            return "ignored: a wrapping key can have no other usage";
        }
    }
    return NULL;
}

static const char *wrong_for_wrapping(const struct inspection *l, CK_ATTRIBUTE_TYPE type)
{
    if (l->rv != CKR_TEMPLATE_INCONSISTENT || !(is_on(l, CKA_WRAP) || is_on(l, CKA_UNWRAP))) {
        return NULL;
    }
    if (type == CKA_WRAP && l->class_bit == P && !is_on(l, CKA_PRIVATE)) {
        return "a public wrapping key must be RSA and have CKA_PRIVATE (pkcs11-tool --private)";
    }
    if ((type == CKA_EXTRACTABLE && is_on(l, type)) || (type == CKA_SENSITIVE && !is_on(l, type))) {
        return "a wrapping key must be sensitive and not extractable";
    }
    return NULL;
}

static bool derives(const CK_MECHANISM *m)
{
    const struct mechanism_row *row = NULL;
    if (m != NULL) {
        row = mechanism_find(m->mechanism);
    }
    return row != NULL && (row->flags & (CKF_DERIVE | CKF_DECAPSULATE)) != 0;
}

static const char *wrong_value(const struct inspection *l, const CK_ATTRIBUTE *a)
{
    const struct p11_key_template t = { l->list, l->count, l->call->mechanism };
    if ((l->class_bit & (P | S | K)) == 0) {
        return NULL;
    }
    const bool refused_derived = l->rv == CKR_TEMPLATE_INCONSISTENT && derives(l->call->mechanism);
    if (refused_derived && a->type == CKA_SENSITIVE && !is_on(l, a->type)) {
        return "a key derived from a sensitive one is readable only as a session object, with "
               "keyring policy readable_derived=1";
    }
    if (refused_derived && a->type == CKA_EXTRACTABLE && is_on(l, a->type)) {
        return "a key derived from an unextractable one is extractable only as a session object, "
               "with keyring policy readable_derived=1";
    }
    const char *rule = p11_key_check_one(&t, a).rule;
    const struct curve_row *curve = NULL;
    if (a->type == CKA_EC_PARAMS && a->pValue != NULL) {
        curve = curve_of_params(bytes_of(a->pValue, a->ulValueLen));
    }
    if (rule == NULL && l->rv == CKR_ACTION_PROHIBITED && curve != NULL &&
        curve->key_type != CKK_EC_EDWARDS && strncmp(curve->name, "P-", 2) != 0) {
        return "FIPS mode allows only P-256, P-384, P-521, Ed25519 and Ed448";
    }
    return rule;
}

static const char *violated_rule(const struct inspection *l, const CK_ATTRIBUTE *a)
{
    const struct p11_rule *rule = p11_rule_find(a->type);
    if (p11_attr_find(l->list, l->count, a->type) != a) {
        return "it appears twice";
    }
    if ((l->class_bit & (S | K)) != 0 && p11_material_attribute(a->type)) {
        return wrong_value(l, a);
    }
    if (rule == NULL) {
        if (p11_material_attribute(a->type)) {
            return NULL;
        }
        return "this attribute is not supported";
    }
    if (l->class_bit != 0 && (rule->classes & l->class_bit) == 0) {
        return "objects of this class do not have it";
    }
    if (l->call->change && rule->fixed) {
        return "it cannot be changed";
    }
    if (!rule->given || (a->type == CKA_TRUSTED && is_on(l, a->type))) {
        return "it cannot be set in a template";
    }
    const char *found = wrong_form(rule, a);
    if (found == NULL) {
        found = wrong_usage(l, a->type);
    }
    if (found == NULL) {
        found = wrong_value(l, a);
    }
    if (found == NULL) {
        found = wrong_for_wrapping(l, a->type);
    }
    return found;
}

/* -- values -------------------------------------------------------------------------------- */

static void put_text(const CK_ATTRIBUTE *a, char out[VALUE])
{
    const uint8_t *at = a->pValue;
    size_t size = 1;
    out[0] = '\'';
    for (CK_ULONG i = 0; at != NULL && i < a->ulValueLen && i < SHOWN; i++) {
        const bool plain = at[i] >= 0x20 && at[i] < 0x7f && at[i] != '\'' && at[i] != '\\';
        size += (size_t)snprintf(out + size, VALUE - size, plain ? "%c" : "\\x%02x", at[i]);
    }
    (void)snprintf(out + size, VALUE - size, a->ulValueLen > SHOWN ? "..'" : "'");
}

/* Formats a value for the log. If it could hold key material or user data, prints only its size. */
static void put_value(const CK_ATTRIBUTE *a, char out[VALUE])
{
    const struct p11_rule *rule = p11_rule_find(a->type);
    CK_ULONG number = 0;
    if (a->pValue != NULL && rule != NULL && rule->form == P11_BOOL && a->ulValueLen == 1) {
        const CK_BBOOL on = *(const CK_BBOOL *)a->pValue;
        (void)snprintf(out, VALUE, on > 1 ? "%u" : on == 1 ? "true" : "false", on);
    } else if (a->pValue != NULL && rule != NULL && rule->form == P11_U64 &&
               a->ulValueLen == sizeof(number)) {
        memcpy(&number, a->pValue, sizeof(number));
        (void)snprintf(out, VALUE, "%lu", number);
    } else if (a->type == CKA_LABEL || a->type == CKA_ID ||
               (rule != NULL && rule->form == P11_DATE)) {
        put_text(a, out);
    } else {
        (void)snprintf(out, VALUE, "%lu bytes", a->ulValueLen);
    }
}

/* -- lists --------------------------------------------------------------------------------- */

static void report_list(const char *function, const struct inspection *l)
{
    char value[VALUE], number[32];
    for (CK_ULONG i = 0; l->list != NULL && i < l->count && i < LIMIT_ATTRIBUTES; i++) {
        const CK_ATTRIBUTE *a = &l->list[i];
        const char *rule = NULL;
        if (!l->call->fills) {
            rule = violated_rule(l, a);
        }
        const bool unavailable = l->call->fills && a->ulValueLen == CK_UNAVAILABLE_INFORMATION;
        if (l->call->fills) {
            (void)snprintf(value, sizeof(value), unavailable ? "not shown" : "told");
        } else {
            put_value(a, value);
        }
        client_debug("%s: %s = %s%s%s", function, name_of(a->type, number), value,
                     rule == NULL ? "" : ": ", rule == NULL ? "" : rule);
    }
}

static unsigned class_of(const struct p11_call *call)
{
    const bool data = call->mechanism != NULL && call->mechanism->mechanism == CKM_HKDF_DATA;
    if (data) {
        return 0; /* a data object, with the CKA_VALUE_LEN of a key */
    }
    CK_OBJECT_CLASS number = call->class_of;
    const CK_ATTRIBUTE *a = NULL;
    if (call->list != NULL && !call->fills) {
        a = p11_attr_find(call->list, call->count, CKA_CLASS);
    }
    if (number == 0 && a != NULL && a->pValue != NULL && a->ulValueLen == sizeof(number)) {
        memcpy(&number, a->pValue, sizeof(number));
        if (number >= 32) {
            return 0;
        }
        return 1u << number;
    }
    if (number == 0) {
        return 0;
    }
    return 1u << number;
}

void p11_explain_templates(const char *function, CK_RV rv, const struct p11_call *call)
{
    report_list(function,
                &(struct inspection){ call, call->list, call->count, class_of(call), rv });
    report_list(function, &(struct inspection){ call, call->second, call->second_count, S, rv });
}

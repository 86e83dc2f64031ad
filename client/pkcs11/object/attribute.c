/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between CK_ATTRIBUTE arrays and Ringkeep's attribute lists (proto/key/template.h). */
#include "client/pkcs11/object/rule.h"

#include <string.h>

#include "client/pkcs11/object/narrowing.h"
#include "client/pkcs11/object/public_key.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static enum p11_form form_of(CK_ATTRIBUTE_TYPE type)
{
    const struct p11_rule *rule = p11_rule_find(type);
    if (rule == NULL) {
        return P11_RAW;
    }
    return rule->form;
}

const CK_ATTRIBUTE *p11_attr_find(const CK_ATTRIBUTE *attributes,
                                  CK_ULONG count,
                                  CK_ATTRIBUTE_TYPE type)
{
    for (CK_ULONG i = 0; i < count; i++) {
        if (attributes[i].type == type) {
            return &attributes[i];
        }
    }
    return NULL;
}

/* Encodes the caller's CK_ULONGs, which may be unaligned, as u64. */
static CK_RV put_ulongs(const CK_ATTRIBUTE *a, struct buf *out)
{
    BUF_SCOPED list = { 0 };
    const size_t count = a->ulValueLen / sizeof(CK_ULONG);
    for (size_t i = 0; i < count; i++) {
        CK_ULONG number = 0;
        uint8_t bytes[8];
        memcpy(&number, (const uint8_t *)a->pValue + i * sizeof(CK_ULONG), sizeof(number));
        put_u64(bytes, number);
        if (buf_append(&list, bytes_of(bytes, sizeof(bytes)), LIMIT_TEMPLATE) != ERR_OK) {
            return CKR_HOST_MEMORY;
        }
    }
    return rv_from_err((int)template_put(out, (uint32_t)a->type, buf_bytes(&list)));
}

static CK_RV put_one(const CK_ATTRIBUTE *a, struct buf *out);

/* Encodes a list of attributes, which may be unaligned and may not contain another list. */
static CK_RV put_list(const CK_ATTRIBUTE *a, struct buf *out)
{
    BUF_SCOPED list = { 0 };
    const size_t count = a->ulValueLen / sizeof(CK_ATTRIBUTE);
    if (a->ulValueLen % sizeof(CK_ATTRIBUTE) != 0) {
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    if (count > LIMIT_ATTRIBUTES) {
        return CKR_TEMPLATE_INCONSISTENT;
    }
    for (size_t i = 0; i < count; i++) {
        CK_ATTRIBUTE one;
        memcpy(&one, (const uint8_t *)a->pValue + i * sizeof(one), sizeof(one));
        if (form_of(one.type) == P11_LIST) {
            return CKR_TEMPLATE_INCONSISTENT;
        }
        P11_TRY(put_one(&one, &list));
    }
    return rv_from_err((int)template_put(out, (uint32_t)a->type, buf_bytes(&list)));
}

static CK_RV put_one(const CK_ATTRIBUTE *a, struct buf *out)
{
    const enum p11_form form = form_of(a->type);
    struct bytes old = { 0 };
    if (a->type > UINT32_MAX) {
        return CKR_ATTRIBUTE_TYPE_INVALID;
    }
    if ((a->pValue == NULL && a->ulValueLen != 0) || a->ulValueLen > LIMIT_TEMPLATE) {
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    if (template_get(buf_bytes(out), (uint32_t)a->type, &old) == ERR_OK) {
        return CKR_TEMPLATE_INCONSISTENT; /* a duplicate, even if the values are equal */
    }
    if (form == P11_BOOL) {
        const uint8_t *value = a->pValue;
        if (a->ulValueLen != sizeof(CK_BBOOL) || value[0] > 1) {
            return CKR_ATTRIBUTE_VALUE_INVALID;
        }
        return rv_from_err((int)template_put_bool(out, (uint32_t)a->type, value[0] == 1));
    }
    if (form == P11_LIST) {
        return put_list(a, out);
    }
    if (form == P11_U64 && a->ulValueLen != sizeof(CK_ULONG)) {
        return CKR_ATTRIBUTE_VALUE_INVALID;
    }
    if (form == P11_U64 || form == P11_MECHANISMS) {
        if (a->ulValueLen % sizeof(CK_ULONG) != 0) {
            return CKR_ATTRIBUTE_VALUE_INVALID;
        }
        return put_ulongs(a, out);
    }
    return rv_from_err(
        (int)template_put(out, (uint32_t)a->type, bytes_of(a->pValue, a->ulValueLen)));
}

CK_RV p11_attr_to_tlv(const CK_ATTRIBUTE *attributes,
                      CK_ULONG count,
                      p11_skip_cb skip,
                      struct buf *out)
{
    if (attributes == NULL && count > 0) {
        return CKR_ARGUMENTS_BAD;
    }
    if (count > LIMIT_ATTRIBUTES) {
        return CKR_TEMPLATE_INCONSISTENT;
    }
    for (CK_ULONG i = 0; i < count; i++) {
        /* CKA_PUBLIC_KEY_INFO follows from the key and is never stored. */
        if (attributes[i].type == CKA_PUBLIC_KEY_INFO ||
            (skip != NULL && skip(attributes[i].type))) {
            continue;
        }
        P11_TRY(put_one(&attributes[i], out));
    }
    return CKR_OK;
}

CK_RV p11_attr_key_to_tlv(const CK_ATTRIBUTE *attributes,
                          CK_ULONG count,
                          p11_skip_cb skip,
                          struct buf *out)
{
    struct bytes value = { 0 };
    CK_RV rv = p11_attr_to_tlv(attributes, count, skip, out);
    if (rv == CKR_OK && template_get(buf_bytes(out), CKA_PRIVATE, &value) == ERR_OK) {
        rv = rv_from_err((int)p11_narrow_private(out));
    }
    return rv;
}

/* Returns a value's size in the caller's format, in which each u64 becomes a CK_ULONG. */
static size_t native_size(enum p11_form form, struct bytes value)
{
    if (form == P11_U64 || form == P11_MECHANISMS) {
        return value.size / 8 * sizeof(CK_ULONG);
    }
    return value.size;
}

static void native_copy(enum p11_form form, struct bytes value, void *out)
{
    if (form != P11_U64 && form != P11_MECHANISMS) {
        memcpy(out, value.data, value.size);
        return;
    }
    for (size_t i = 0; i < value.size / 8; i++) {
        const CK_ULONG number = p11_ulong(get_u64(value.data + i * 8));
        memcpy((uint8_t *)out + i * sizeof(number), &number, sizeof(number));
    }
}

static CK_RV copy_out(enum p11_form form, struct bytes value, CK_ATTRIBUTE *a)
{
    const size_t size = native_size(form, value);
    if (a->pValue == NULL) {
        a->ulValueLen = p11_ulong(size);
        return CKR_OK;
    }
    if (a->ulValueLen < size) {
        a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
        return CKR_BUFFER_TOO_SMALL;
    }
    if (size > 0) {
        native_copy(form, value, a->pValue);
    }
    a->ulValueLen = p11_ulong(size);
    return CKR_OK;
}

/* Fills the caller's array, which may be unaligned. The caller first queries its size, then passes
 * a buffer or NULL for each value (PKCS#11 2.40, 5.7: C_GetAttributeValue of a template). */
static CK_RV copy_out_list(struct bytes list, CK_ATTRIBUTE *a)
{
    struct template_entry e;
    size_t at = 0, count = 0;
    CK_RV rv = CKR_OK;
    while (template_next(list, &at, &e) == ERR_OK) {
        count++;
    }
    const size_t size = count * sizeof(CK_ATTRIBUTE), capacity = a->ulValueLen;
    if (a->pValue == NULL || capacity >= size) {
        a->ulValueLen = p11_ulong(size);
    } else {
        a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
    }
    if (a->pValue == NULL || capacity < size) {
        if (a->pValue != NULL) {
            return CKR_BUFFER_TOO_SMALL;
        }
        return CKR_OK;
    }
    at = 0;
    for (size_t i = 0; i < count && template_next(list, &at, &e) == ERR_OK; i++) {
        uint8_t *entry = (uint8_t *)a->pValue + i * sizeof(CK_ATTRIBUTE);
        CK_ATTRIBUTE one;
        memcpy(&one, entry, sizeof(one));
        one.type = e.type;
        const CK_RV each = copy_out(form_of(e.type), e.value, &one);
        if (rv == CKR_OK) {
            rv = each;
        }
        memcpy(entry, &one, sizeof(one));
    }
    return rv;
}

/* Gets an attribute's stored, default or computed value. A computed one points into `computed`. */
static enum err value_of(struct bytes tlv,
                         CK_ATTRIBUTE_TYPE type,
                         struct buf *computed,
                         struct bytes *out)
{
    TRY(p11_rule_value(tlv, type, out));
    if (type == CKA_PUBLIC_KEY_INFO) {
        TRY(p11_public_key_info(tlv, computed));
        *out = buf_bytes(computed);
    }
    return ERR_OK;
}

CK_RV p11_attr_fill(struct bytes tlv, bool is_key, CK_ATTRIBUTE *a)
{
    BUF_SCOPED computed = { 0 };
    struct bytes value = { 0 };
    if (is_key && p11_rule_secret(tlv, a->type)) {
        a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
        return CKR_ATTRIBUTE_SENSITIVE;
    }
    const enum err e = value_of(tlv, a->type, &computed, &value);
    if (e != ERR_OK) {
        a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
        if (e == ERR_NOMEM) {
            return CKR_HOST_MEMORY;
        }
        return CKR_ATTRIBUTE_TYPE_INVALID;
    }
    const enum p11_form form = form_of(a->type);
    if (form == P11_LIST) {
        return copy_out_list(value, a);
    }
    return copy_out(form, value, a);
}

bool p11_attr_allows_mechanism(struct bytes tlv, CK_MECHANISM_TYPE mechanism)
{
    struct bytes list = { 0 };
    if (template_get(tlv, CKA_ALLOWED_MECHANISMS, &list) != ERR_OK || list.size == 0) {
        return true;
    }
    for (size_t at = 0; at + 8 <= list.size; at += 8) {
        if (get_u64(list.data + at) == mechanism) {
            return true;
        }
    }
    return false;
}

bool p11_attr_match(struct bytes tlv, const CK_ATTRIBUTE *a)
{
    BUF_SCOPED wanted = { 0 };
    BUF_SCOPED computed = { 0 };
    struct bytes value = { 0 };
    struct bytes want = { 0 };
    if (a->type > UINT32_MAX || put_one(a, &wanted) != CKR_OK) {
        return false; /* an invalid attribute matches nothing */
    }
    return value_of(tlv, a->type, &computed, &value) == ERR_OK &&
           template_get(buf_bytes(&wanted), (uint32_t)a->type, &want) == ERR_OK &&
           bytes_equal(value, want);
}

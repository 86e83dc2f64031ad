/* SPDX-License-Identifier: Apache-2.0 */
/* Objects that live in this process alone: public data and certificates of a session, public keys
 * of a session that were created without a login, and the profile objects of each slot (PKCS#11
 * Profiles 3.1). */
#include <string.h>

#include "base/random.h"
#include "client/pkcs11/object/narrowing.h"
#include "client/pkcs11/object/public_key.h"
#include "client/pkcs11/object/rule.h"
#include "client/pkcs11/refusal.h"
#include "proto/key/inline_key.h"
#include "proto/key/template.h"

/* -- profiles --------------------------------------------------------------------------- */

static const struct {
    CK_ULONG id;
    const char *label;
} profiles[] = {
    { CKP_BASELINE_PROVIDER, "Baseline Provider" },
    { CKP_EXTENDED_PROVIDER, "Extended Provider" },
    { CKP_AUTHENTICATION_TOKEN, "Authentication Token" },
};

/* Sets CKA_MODIFIABLE, CKA_COPYABLE and CKA_DESTROYABLE to `on` unless the template gives them. */
static enum err put_flags(struct buf *tlv, bool on)
{
    static const uint32_t flags[] = { CKA_MODIFIABLE, CKA_COPYABLE, CKA_DESTROYABLE };
    enum err e = ERR_OK;
    for (size_t i = 0; e == ERR_OK && i < sizeof(flags) / sizeof(flags[0]); i++) {
        bool given = on;
        if (template_get_bool(buf_bytes(tlv), flags[i], &given) != ERR_OK) {
            e = template_put_bool(tlv, flags[i], on);
        }
    }
    return e;
}

static enum err put_all(
    struct buf *tlv, uint64_t class_number, bool token, bool changes, const char *unique)
{
    TRY(template_put_u64(tlv, CKA_CLASS, class_number));
    TRY(template_put_bool(tlv, CKA_TOKEN, token));
    TRY(template_put_bool(tlv, CKA_PRIVATE, false));
    TRY(template_put(tlv, CKA_UNIQUE_ID, bytes_of_text(unique)));
    return put_flags(tlv, changes);
}

static CK_RV add_profile(struct p11_slot *slot, size_t i)
{
    BUF_SCOPED tlv = { 0 };
    struct ringkeep_object o = { .handle = P11_PROFILE_OBJECT + profiles[i].id };
    memcpy(o.object_id, slot->info.keyring_id, ID_SIZE);
    enum err e = put_all(&tlv, CKO_PROFILE, true, false, profiles[i].label);
    if (e == ERR_OK) {
        e = template_put(&tlv, CKA_LABEL, bytes_of_text(profiles[i].label));
    }
    if (e == ERR_OK) {
        e = template_put_u64(&tlv, CKA_PROFILE_ID, profiles[i].id);
    }
    o.attributes = tlv.data;
    o.attributes_size = tlv.size;
    if (e == ERR_OK) {
        return p11_object_store(slot, &o, 0, NULL);
    }
    return rv_from_err((int)e);
}

CK_RV p11_profiles_add(struct p11_slot *slot)
{
    CK_RV rv = CKR_OK;
    for (size_t i = 0; rv == CKR_OK && i < sizeof(profiles) / sizeof(profiles[0]); i++) {
        rv = add_profile(slot, i);
    }
    return rv;
}

bool p11_object_is_profile(const struct p11_object *o)
{
    return o->session == 0 && o->handle >= P11_PROFILE_OBJECT;
}

/* -- public objects of a session --------------------------------------------------------- */

bool p11_object_is_local(const struct p11_object *o)
{
    return o->session != 0 && o->blob.size == 0;
}

/* Marks a public key as imported and untrusted, because no core vouches for its origin. */
static enum err put_origin(struct buf *tlv)
{
    TRY(template_put_bool(tlv, CKA_LOCAL, false));
    TRY(template_put_bool(tlv, CKA_TRUSTED, false));
    return template_put_u64(tlv, CKA_KEY_GEN_MECHANISM, UINT64_MAX);
}

static CK_RV store_local(struct p11_session *s, struct buf *tlv, CK_OBJECT_HANDLE *out)
{
    struct ringkeep_object o = { 0 };
    char unique[2 * ID_SIZE + 1];
    uint64_t class_number = CKO_DATA;
    random_fill(random_system(), o.object_id, ID_SIZE);
    enum err e = template_get_u64(buf_bytes(tlv), CKA_CLASS, &class_number);
    if (e == ERR_OK && class_number == CKO_PUBLIC_KEY) {
        e = put_origin(tlv);
    }
    if (e == ERR_OK) {
        e = put_all(tlv, class_number, false, true,
                    hex_from(bytes_of(o.object_id, ID_SIZE), unique));
    }
    if (e != ERR_OK) {
        return rv_from_err((int)e);
    }
    o.attributes = tlv->data;
    o.attributes_size = tlv->size;
    p11_narrowing_report(buf_bytes(tlv), false);
    p11_lock();
    const CK_RV rv = p11_object_store(s->slot, &o, s->handle, out);
    p11_unlock();
    return rv;
}

CK_RV p11_local_create(struct p11_session *s,
                       CK_OBJECT_CLASS class_number,
                       const CK_ATTRIBUTE *list,
                       CK_ULONG count,
                       CK_OBJECT_HANDLE *out)
{
    BUF_SCOPED tlv = { 0 };
    if (class_number == CKO_CERTIFICATE &&
        (p11_attr_find(list, count, CKA_CERTIFICATE_TYPE) == NULL ||
         p11_attr_find(list, count, CKA_VALUE) == NULL)) {
        return CKR_TEMPLATE_INCOMPLETE;
    }
    for (CK_ULONG i = 0; i < count; i++) {
        const struct p11_rule *rule = p11_rule_find(list[i].type);
        if (rule == NULL || !rule->given) {
            return CKR_ATTRIBUTE_READ_ONLY;
        }
    }
    if (p11_flag_of(list, count, CKA_TRUSTED, false)) {
        return CKR_ATTRIBUTE_READ_ONLY; /* a template cannot make an object trusted */
    }
    CK_RV rv = p11_attr_to_tlv(list, count, NULL, &tlv);
    if (rv == CKR_OK && class_number == CKO_PUBLIC_KEY) {
        rv = p11_public_key_complete(list, count, &tlv);
    }
    if (rv != CKR_OK) {
        return rv;
    }
    return store_local(s, &tlv, out);
}

/* Writes the object's attributes to `tlv`, overridden by those of the template. */
static CK_RV merge(const struct p11_object *o,
                   const CK_ATTRIBUTE *list,
                   CK_ULONG count,
                   struct buf *tlv)
{
    BUF_SCOPED more = { 0 };
    struct template_entry entry;
    size_t at = 0;
    CK_RV rv = p11_attr_to_tlv(list, count, NULL, &more);
    if (rv == CKR_OK) {
        rv = rv_from_err((int)buf_append(tlv, buf_bytes(&o->attributes), LIMIT_TEMPLATE));
    }
    while (rv == CKR_OK && template_next(buf_bytes(&more), &at, &entry) == ERR_OK) {
        rv = rv_from_err((int)template_put(tlv, entry.type, entry.value));
    }
    return rv;
}

CK_RV p11_local_change(struct p11_session *s,
                       const struct p11_object *o,
                       const CK_ATTRIBUTE *list,
                       CK_ULONG count)
{
    BUF_SCOPED tlv = { 0 };
    struct ringkeep_object next = { .handle = o->handle };
    if (!template_bool_or(buf_bytes(&o->attributes), CKA_MODIFIABLE, true)) {
        return CKR_ACTION_PROHIBITED;
    }
    for (CK_ULONG i = 0; i < count; i++) { /* CKA_COPYABLE and usages can only be turned off */
        const struct p11_rule *rule = p11_rule_find(list[i].type);
        if (rule != NULL && rule->form == P11_BOOL && p11_flag_of(list, count, rule->type, false) &&
            !template_bool_or(buf_bytes(&o->attributes), (uint32_t)rule->type, false)) {
            return CKR_ATTRIBUTE_READ_ONLY;
        }
    }
    CK_RV rv = merge(o, list, count, &tlv);
    P11_TRY(rv);
    memcpy(next.object_id, o->object_id, ID_SIZE);
    next.attributes = tlv.data;
    next.attributes_size = tlv.size;
    p11_lock();
    rv = p11_object_refill(s->slot, o->handle, &next);
    p11_unlock();
    return rv;
}

/* Returns true if an import template may contain the attribute. The core computes the RSA size. */
static bool is_importable(CK_ATTRIBUTE_TYPE type)
{
    const struct p11_rule *rule = p11_rule_find(type);
    return rule != NULL && rule->given && type != CKA_MODULUS_BITS && type != CKA_TRUSTED;
}

static enum err copy_importable(struct bytes from, struct buf *out)
{
    struct template_entry entry;
    size_t at = 0;
    enum err e = ERR_OK;
    while (e == ERR_OK && template_next(from, &at, &entry) == ERR_OK) {
        if (is_importable(entry.type)) {
            e = template_put(out, entry.type, entry.value);
        } else {
            e = ERR_OK;
        }
    }
    TRY(e);
    return narrowing_add(out, narrowing_of(from));
}

/* Stores a local object as a token object. Computed attributes are left for the core to set. */
static CK_RV copy_to_token(struct p11_session *s, struct bytes all, CK_OBJECT_HANDLE *out)
{
    BUF_SCOPED tlv = { 0 };
    struct p11_made m = { .session = s, .token = true };
    CK_RV rv = p11_write_allowed(s, true);
    if (rv == CKR_OK) {
        rv = rv_from_err((int)copy_importable(all, &tlv));
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)template_put_bool(&tlv, CKA_TOKEN, true));
    }
    if (rv == CKR_OK) {
        rv = p11_made_result(&m,
                             ringkeep_create_public(p11_client(), s->slot->info.keyring_id,
                                                    tlv.data, tlv.size, p11_on_made, &m),
                             1);
    }
    *out = m.handles[0];
    return rv;
}

bool p11_object_is_unsealed_key(const struct p11_object *o)
{
    return !o->is_private &&
           template_u64_or_zero(buf_bytes(&o->attributes), CKA_CLASS) == CKO_PUBLIC_KEY;
}

/* Builds the attributes for a sealed import. CKA_VALUE is omitted and sent in an encrypted
 * envelope, except for a public key. */
static enum err sealed_list(struct bytes all, bool is_public_key, bool token, struct buf *tlv)
{
    TRY(copy_importable(all, tlv));
    if (!is_public_key) {
        TRY(template_remove(tlv, CKA_VALUE));
    }
    TRY(template_put_bool(tlv, CKA_TOKEN, token));
    return p11_narrow_private(tlv);
}

CK_RV p11_local_seal(struct p11_session *s,
                     const struct p11_object *o,
                     const CK_ATTRIBUTE *list,
                     CK_ULONG count,
                     struct p11_made *m)
{
    BUF_SCOPED all = { 0 };
    BUF_SCOPED tlv = { 0 };
    struct bytes value = { 0 };
    const bool is_public_key = p11_object_is_unsealed_key(o);
    CK_RV rv = p11_rule_copy(buf_bytes(&o->attributes), list, count);
    if (rv == CKR_OK) {
        rv = merge(o, list, count, &all);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)sealed_list(buf_bytes(&all), is_public_key, m->token, &tlv));
    }
    P11_TRY(rv);
    if (is_public_key || template_get(buf_bytes(&all), CKA_VALUE, &value) != ERR_OK) {
        value = bytes_of(NULL, 0);
    }
    return p11_made_result(m,
                           ringkeep_import(p11_client(), s->slot->info.keyring_id, tlv.data,
                                           tlv.size, value.data, value.size, m->token, p11_on_made,
                                           m),
                           1);
}

static enum err make_inline(struct p11_object *copy)
{
    BUF_SCOPED tlv = { 0 };
    TRY(copy_importable(buf_bytes(&copy->attributes), &tlv));
    TRY(buf_append(&copy->blob, bytes_of_text(INLINE_KEY_PREFIX), LIMIT_BLOB));
    return buf_append(&copy->blob, buf_bytes(&tlv), LIMIT_BLOB);
}

CK_RV p11_local_prepare(struct p11_session *s, struct p11_object *copy, bool needs_login)
{
    BUF_SCOPED tlv = { 0 };
    if (!p11_object_is_local(copy) || !p11_object_is_unsealed_key(copy)) {
        return CKR_OK;
    }
    if (!s->slot->logged_in) {
        if (needs_login) {
            return p11_refuse(CKR_USER_NOT_LOGGED_IN,
                              "no login: without one a key only verifies and encrypts");
        }
        return rv_from_err((int)make_inline(copy));
    }
    int error = (int)sealed_list(buf_bytes(&copy->attributes), true, false, &tlv);
    if (error == 0) {
        error = ringkeep_import(p11_client(), s->slot->info.keyring_id, tlv.data, tlv.size, NULL, 0,
                                false, p11_on_copy, copy);
    }
    if (error == 0 && copy->blob.size == 0) {
        return CKR_DEVICE_ERROR;
    }
    return p11_session_rv(s, error);
}

CK_RV p11_local_copy(struct p11_session *s,
                     const struct p11_object *o,
                     const CK_ATTRIBUTE *list,
                     CK_ULONG count,
                     CK_OBJECT_HANDLE *out)
{
    BUF_SCOPED tlv = { 0 };
    CK_RV rv = p11_rule_copy(buf_bytes(&o->attributes), list, count);
    if (rv == CKR_OK) {
        rv = merge(o, list, count, &tlv);
    }
    P11_TRY(rv);
    if (p11_flag_of(list, count, CKA_TOKEN, false)) {
        return copy_to_token(s, buf_bytes(&tlv), out);
    }
    return store_local(s, &tlv, out);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Copies, wraps, unwraps and derives keys (PKCS#11 2.40, 5.7 and 5.13), reads values that the core
 * reveals, and handles context-specific logins. The core enforces all rules. */
#include "client/pkcs11/object/rule.h"

#include <string.h>

#include "client/login.h"
#include "client/pkcs11/object/narrowing.h"
#include "client/pkcs11/refusal.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* Loads a key and prepares it for use by a core. Returns `invalid_rv` for an invalid handle. */
static CK_RV get_key(struct p11_session *s,
                     CK_OBJECT_HANDLE handle,
                     CK_RV invalid_rv,
                     struct p11_object *o)
{
    const CK_RV rv = p11_object_get(s, handle, o);
    if (rv != CKR_OK) {
        if (rv == CKR_OBJECT_HANDLE_INVALID) {
            return invalid_rv;
        }
        return rv;
    }
    return p11_local_prepare(s, o, true);
}

/* -- copy ------------------------------------------------------------------------------ */

/* Has a core copy a token object or a sealed session object. */
static CK_RV copy_in_core(struct p11_session *s,
                          const struct p11_object *o,
                          const CK_ATTRIBUTE *attributes,
                          CK_ULONG count,
                          struct p11_made *m)
{
    BUF_SCOPED tlv = { 0 };
    const struct ringkeep_key key = p11_key_of(o);
    const CK_RV rv = p11_attr_to_tlv(attributes, count, NULL, &tlv);
    if (rv != CKR_OK) {
        return rv;
    }
    return p11_made_result(m,
                           ringkeep_copy(p11_client(), s->slot->info.keyring_id, &key, tlv.data,
                                         tlv.size, m->token, p11_on_made, m),
                           1);
}

/* Returns true if the copy of an unsealed object must be sealed: it is private or a session key. */
static bool copy_needs_sealing(const struct p11_object *o,
                               const CK_ATTRIBUTE *attributes,
                               CK_ULONG count,
                               bool token)
{
    return !o->is_private && (p11_flag_of(attributes, count, CKA_PRIVATE, false) ||
                              (!token && p11_object_is_unsealed_key(o)));
}

/* Copies an object in this process, by importing it, or in a core, depending on its storage. */
static CK_RV copy_object(struct p11_session *s,
                         const struct p11_object *o,
                         const CK_ATTRIBUTE *attributes,
                         CK_ULONG count,
                         CK_OBJECT_HANDLE *out)
{
    struct p11_made m = { .session = s,
                          .token = p11_flag_of(attributes, count, CKA_TOKEN, o->session == 0) };
    if (p11_object_is_profile(o)) {
        return CKR_ACTION_PROHIBITED;
    }
    const bool seal = copy_needs_sealing(o, attributes, count, m.token);
    const bool stays_public = !o->is_private && !p11_flag_of(attributes, count, CKA_PRIVATE, false);
    const bool without_login =
        !s->slot->logged_in && !m.token && stays_public && p11_object_is_unsealed_key(o);
    if ((p11_object_is_local(o) && !seal) || without_login) {
        return p11_local_copy(s, o, attributes, count, out);
    }
    CK_RV rv = p11_write_allowed(s, m.token);
    if (rv == CKR_OK) {
        if (seal) {
            rv = p11_local_seal(s, o, attributes, count, &m);
        } else {
            rv = copy_in_core(s, o, attributes, count, &m);
        }
    }
    *out = m.handles[0];
    return rv;
}

/* Replaces the codes that PKCS#11 does not list for C_CopyObject. */
static CK_RV copy_rv(CK_RV rv)
{
    switch (rv) {
        case CKR_OK:
        case CKR_ACTION_PROHIBITED:
        case CKR_ARGUMENTS_BAD:
        case CKR_ATTRIBUTE_READ_ONLY:
        case CKR_ATTRIBUTE_TYPE_INVALID:
        case CKR_ATTRIBUTE_VALUE_INVALID:
        case CKR_CRYPTOKI_NOT_INITIALIZED:
        case CKR_DEVICE_ERROR:
        case CKR_DEVICE_MEMORY:
        case CKR_DEVICE_REMOVED:
        case CKR_GENERAL_ERROR:
        case CKR_HOST_MEMORY:
        case CKR_OBJECT_HANDLE_INVALID:
        case CKR_PIN_EXPIRED:
        case CKR_SESSION_CLOSED:
        case CKR_SESSION_HANDLE_INVALID:
        case CKR_SESSION_READ_ONLY:
        case CKR_TEMPLATE_INCONSISTENT:
        case CKR_TOKEN_WRITE_PROTECTED:
        case CKR_USER_NOT_LOGGED_IN: return rv;
        case CKR_KEY_FUNCTION_NOT_PERMITTED:
        case CKR_FUNCTION_REJECTED: return CKR_ACTION_PROHIBITED;
        case CKR_KEY_HANDLE_INVALID: return CKR_OBJECT_HANDLE_INVALID;
        case CKR_TEMPLATE_INCOMPLETE:
        case CKR_KEY_TYPE_INCONSISTENT: return CKR_TEMPLATE_INCONSISTENT;
        case CKR_KEY_SIZE_RANGE:
        case CKR_CURVE_NOT_SUPPORTED: return CKR_ATTRIBUTE_VALUE_INVALID;
        default: return CKR_FUNCTION_FAILED;
    }
}

static CK_RV copy(struct p11_session *s,
                  CK_OBJECT_HANDLE object,
                  const CK_ATTRIBUTE *attributes,
                  CK_ULONG count,
                  CK_OBJECT_HANDLE *out)
{
    struct p11_object o = { 0 };
    CK_OBJECT_HANDLE made = 0;
    CK_RV rv = p11_object_get(s, object, &o);
    if (rv == CKR_OK) {
        rv = copy_object(s, &o, attributes, count, &made);
    }
    if (rv == CKR_OK) {
        *out = made;
    }
    p11_object_clear(&o);
    return rv;
}

CK_RV p11_CopyObject(CK_SESSION_HANDLE session,
                     CK_OBJECT_HANDLE object,
                     CK_ATTRIBUTE_PTR attributes,
                     CK_ULONG count,
                     CK_OBJECT_HANDLE_PTR out)
{
    P11_ENTER(s, session);
    if (out == NULL || (attributes == NULL && count > 0)) {
        return CKR_ARGUMENTS_BAD;
    }
    return copy_rv(copy(s, object, attributes, count, out));
}

/* -- wrap ------------------------------------------------------------------------------- */

/* Maps a wrap error to the PKCS#11 code that names the key at fault. */
static CK_RV wrap_rv(struct p11_session *s, int error)
{
    p11_reason_set(error);
    switch (error) {
        case (int)ERR_KEY_USAGE:
        case (int)ERR_KEY_DATE: return CKR_KEY_FUNCTION_NOT_PERMITTED;
        case (int)ERR_KEY_TYPE: return CKR_WRAPPING_KEY_TYPE_INCONSISTENT;
        case (int)ERR_NOTFOUND: return CKR_KEY_HANDLE_INVALID;
        case (int)ERR_POLICY: return CKR_KEY_NOT_WRAPPABLE;
        default: return p11_session_rv(s, error);
    }
}

static void explain_wrap(CK_RV rv, const struct p11_object *by, const struct p11_object *key)
{
    if (rv != CKR_OK) {
        p11_narrowing_explain(buf_bytes(&by->attributes), CKA_WRAP);
        p11_narrowing_explain(buf_bytes(&key->attributes), CKA_EXTRACTABLE);
    }
    if (rv == CKR_KEY_NOT_WRAPPABLE) {
        p11_narrowing_explain(buf_bytes(&key->attributes), CKA_WRAP_WITH_TRUSTED);
    }
}

static CK_RV wrap(struct p11_session *s,
                  const CK_MECHANISM *mechanism,
                  const struct p11_object *by,
                  const struct p11_object *key,
                  CK_BYTE_PTR out,
                  CK_ULONG_PTR size)
{
    uint8_t wrapped[LIMIT_WRAPPED];
    size_t made = sizeof(wrapped);
    BUF_SCOPED parameter = { 0 };
    const struct ringkeep_key wrapping = p11_key_of(by), target = p11_key_of(key);
    const CK_MECHANISM_TYPE type = p11_mechanism_canonical(mechanism->mechanism);
    const size_t known =
        p11_size_of_wrapped(type, buf_bytes(&by->attributes), buf_bytes(&key->attributes));
    CK_RV rv = p11_param_encode(mechanism, &parameter);
    P11_TRY(rv);
    if (known == 0 || (out != NULL && *size >= known)) {
        rv = wrap_rv(s, ringkeep_wrap(p11_client(), s->slot->info.keyring_id, &wrapping, &target,
                                      type, parameter.data, parameter.size, wrapped, &made));
        explain_wrap(rv, by, key);
    } else {
        made = known;
    }
    P11_TRY(rv);
    const bool fits = out != NULL && *size >= made;
    const bool length_query = out == NULL;
    *size = p11_ulong(made);
    if (fits) {
        memcpy(out, wrapped, made);
    }
    if (fits || length_query) {
        return CKR_OK;
    }
    return CKR_BUFFER_TOO_SMALL;
}

CK_RV p11_WrapKey(CK_SESSION_HANDLE session,
                  CK_MECHANISM_PTR mechanism,
                  CK_OBJECT_HANDLE wrapping_key,
                  CK_OBJECT_HANDLE key,
                  CK_BYTE_PTR wrapped,
                  CK_ULONG_PTR wrapped_size)
{
    struct p11_object by = { 0 }, target = { 0 };
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (mechanism == NULL || wrapped_size == NULL) {
        rv = CKR_ARGUMENTS_BAD;
    } else if (!p11_mechanism_known(mechanism->mechanism)) {
        rv = CKR_MECHANISM_INVALID;
    } else {
        rv = get_key(s, wrapping_key, CKR_WRAPPING_KEY_HANDLE_INVALID, &by);
        if (rv == CKR_OK) {
            rv = get_key(s, key, CKR_KEY_HANDLE_INVALID, &target);
        }
        if (rv == CKR_OK) {
            rv = wrap(s, mechanism, &by, &target, wrapped, wrapped_size);
        }
    }
    p11_object_clear(&by);
    p11_object_clear(&target);
    return rv;
}

/* -- unwrap, derive ------------------------------------------------------------------------ */

/* The arguments of an unwrap or a derivation. `wrapped` is empty for a derivation. */
struct from_key {
    const CK_MECHANISM *mechanism;
    CK_OBJECT_HANDLE key;
    struct bytes wrapped;
    bool unwrap;
    const CK_ATTRIBUTE *attributes;
    CK_ULONG count;
};

/* Maps an error to PKCS#11, which has separate codes for unwrapping keys and base keys. */
static CK_RV from_rv(const struct from_key *f, const struct p11_made *m, int error)
{
    p11_reason_set(error);
    switch (error) {
        case (int)ERR_KEY_TYPE:
            if (f->unwrap) {
                return CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT;
            }
            return CKR_KEY_TYPE_INCONSISTENT;
        case (int)ERR_NOTFOUND:
            if (f->unwrap) {
                return CKR_UNWRAPPING_KEY_HANDLE_INVALID;
            }
            return CKR_KEY_HANDLE_INVALID;
        default: return p11_made_result(m, error, 1);
    }
}

/* Like p11_rule_narrow, but also turns off WRAP and UNWRAP for a derived key, which may not
 * wrap. */
static enum err narrow(const struct from_key *f, struct buf *tlv)
{
    if (!f->unwrap) {
        return p11_narrow_wrapping(tlv, NARROWING_DERIVED);
    }
    return p11_rule_narrow(tlv);
}

static int send_request(struct p11_session *s,
                        const struct from_key *f,
                        const struct ringkeep_key *key,
                        const struct buf *parameter,
                        const struct buf *tlv,
                        struct p11_made *m)
{
    const uint8_t *keyring = s->slot->info.keyring_id;
    const CK_MECHANISM_TYPE type = p11_mechanism_canonical(f->mechanism->mechanism);
    if (f->unwrap) {
        return ringkeep_unwrap(p11_client(), keyring, key, type, parameter->data, parameter->size,
                               f->wrapped.data, f->wrapped.size, tlv->data, tlv->size, m->token,
                               p11_on_made, m);
    }
    return ringkeep_derive(p11_client(), keyring, key, type, parameter->data, parameter->size,
                           tlv->data, tlv->size, m->token, p11_on_made, m);
}

static CK_RV make_from(struct p11_session *s, const struct from_key *f, CK_OBJECT_HANDLE *out)
{
    struct p11_object o = { 0 };
    BUF_SCOPED tlv = { 0 };
    BUF_SCOPED parameter = { 0 };
    struct p11_made m = { .session = s,
                          .token = p11_flag_of(f->attributes, f->count, CKA_TOKEN, false) };
    if (!p11_mechanism_known(f->mechanism->mechanism)) {
        return CKR_MECHANISM_INVALID;
    }
    CK_RV rv = get_key(s, f->key,
                       f->unwrap ? CKR_UNWRAPPING_KEY_HANDLE_INVALID : CKR_KEY_HANDLE_INVALID, &o);
    if (rv == CKR_OK) {
        rv = p11_write_allowed(s, m.token);
    }
    if (rv == CKR_OK) {
        rv = p11_param_encode(f->mechanism, &parameter);
    }
    if (rv == CKR_OK) {
        rv = p11_attr_key_to_tlv(f->attributes, f->count, NULL, &tlv);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)narrow(f, &tlv));
    }
    if (rv == CKR_OK) {
        const struct ringkeep_key key = p11_key_of(&o);
        rv = from_rv(f, &m, send_request(s, f, &key, &parameter, &tlv, &m));
    }
    if (rv != CKR_OK) {
        p11_narrowing_explain(buf_bytes(&o.attributes), f->unwrap ? CKA_UNWRAP : CKA_DERIVE);
    } else if (out != NULL) {
        *out = m.handles[0];
    }
    p11_object_clear(&o);
    return rv;
}

CK_RV p11_UnwrapKey(CK_SESSION_HANDLE session,
                    CK_MECHANISM_PTR mechanism,
                    CK_OBJECT_HANDLE unwrapping_key,
                    CK_BYTE_PTR wrapped,
                    CK_ULONG wrapped_size,
                    CK_ATTRIBUTE_PTR attributes,
                    CK_ULONG count,
                    CK_OBJECT_HANDLE_PTR key)
{
    const struct from_key f = { mechanism, unwrapping_key, bytes_of(wrapped, wrapped_size),
                                true,      attributes,     count };
    P11_ENTER(s, session);
    if (mechanism == NULL || key == NULL || wrapped == NULL || (attributes == NULL && count > 0)) {
        return CKR_ARGUMENTS_BAD;
    }
    return make_from(s, &f, key);
}

CK_RV p11_DeriveKey(CK_SESSION_HANDLE session,
                    CK_MECHANISM_PTR mechanism,
                    CK_OBJECT_HANDLE base_key,
                    CK_ATTRIBUTE_PTR attributes,
                    CK_ULONG count,
                    CK_OBJECT_HANDLE_PTR key)
{
    const struct from_key f = { mechanism, base_key, bytes_of(NULL, 0), false, attributes, count };
    P11_ENTER(s, session);
    if (mechanism == NULL || key == NULL || (attributes == NULL && count > 0)) {
        return CKR_ARGUMENTS_BAD;
    }
    if (mechanism->mechanism == CKM_HKDF_DATA) {
        return p11_derive_data(s, mechanism, base_key, attributes, count, key);
    }
    return make_from(s, &f, key);
}

/* -- revealed values -- */

void p11_value_drop(struct p11_value *v)
{
    buf_drop(&v->tlv);
}

/* Returns false if a reveal request is pointless. This only saves a request; the core decides. */
static bool may_be_revealed(const struct p11_object *o)
{
    uint64_t class_number = 0;
    struct bytes value = { 0 };
    const struct bytes a = buf_bytes(&o->attributes);
    if (template_get_u64(a, CKA_CLASS, &class_number) != ERR_OK) {
        return false;
    }
    if (class_number == CKO_SECRET_KEY) {
        return !template_bool_or(a, CKA_SENSITIVE, true) &&
               template_bool_or(a, CKA_EXTRACTABLE, false);
    }
    /* A public object's value is fetched only if it was too long to be included in the listing. */
    const bool listed = template_get(a, CKA_VALUE, &value) == ERR_OK || p11_object_is_local(o);
    return (o->is_private || !listed) &&
           (class_number == CKO_DATA || class_number == CKO_CERTIFICATE);
}

bool p11_value_reveal(struct p11_session *s, const struct p11_object *o, struct p11_value *v)
{
    const struct ringkeep_key key = p11_key_of(o);
    BUF_SCOPED value = { 0 };
    uint8_t *at = NULL;
    size_t size = LIMIT_BLOB;
    if (v->asked || !may_be_revealed(o)) {
        return v->tlv.size > 0;
    }
    v->asked = true;
    if (buf_reserve(&value, size, LIMIT_BLOB, &at) != ERR_OK) {
        return false;
    }
    const int error = ringkeep_reveal(p11_client(), s->slot->info.keyring_id, &key, at, &size);
    if (error == (int)ERR_SENSITIVE) { /* the key's attributes allow it, so the policy does not */
        p11_reason_add_policy(POLICY_READABLE_DERIVED);
    }
    if (error != 0) {
        p11_reason_set(error);
        return false;
    }
    value.size = size;
    const bool revealed = template_put(&v->tlv, CKA_VALUE, buf_bytes(&value)) == ERR_OK;
    bytes_wipe(value.data, value.size);
    return revealed;
}

/* -- context-specific logins -- */

/* Returns the newest operation whose key needs a context-specific login, or NULL. */
static struct p11_work *awaiting_login(struct p11_session *s)
{
    struct p11_work *last = NULL;
    for (size_t i = 0; i < sizeof(s->work) / sizeof(s->work[0]); i++) {
        struct p11_work *w = &s->work[i];
        const bool needs_login = w->kind != P11_NONE && (w->always_authenticate || w->assigned);
        if (needs_login && (last == NULL || w->number > last->number)) {
            last = w;
        }
    }
    return last;
}

/* Caches the authorization of a key with its own authorization data, unless each use needs one. */
static void cache_authorization(struct p11_session *s, const struct p11_work *w)
{
    p11_lock();
    struct p11_object *o = p11_object_find(s->slot, w->key);
    if (o != NULL && w->assigned && !w->always_authenticate) {
        o->authorized = true;
        memcpy(o->authorization, w->authorization, ID_SIZE);
    }
    p11_unlock();
}

void p11_work_forget_secret(const struct p11_work *w)
{
    if (w->authorized && w->always_authenticate && p11_client() != NULL) {
        client_key_forget_secret(p11_client(), w->keyring_id, w->authorization);
    }
}

CK_RV p11_context_login(struct p11_session *s, const void *pin, CK_ULONG size)
{
    struct p11_work *w = awaiting_login(s);
    const uint8_t *keyring = s->slot->info.keyring_id;
    if (w == NULL) {
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    if (pin == NULL || size == 0 || size > LIMIT_PASSWORD) {
        if (pin == NULL) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_PIN_INCORRECT;
    }
    int error;
    p11_work_forget_secret(w); /* of an earlier call for this operation */
    if (w->assigned) {
        error = ringkeep_key_authorize(p11_client(), keyring, w->object_id, pin, size,
                                       w->authorization);
    } else {
        error = ringkeep_context_login(p11_client(), keyring, w->object_id, pin, size,
                                       w->authorization);
    }
    if (error != 0) {
        return p11_session_rv(s, error);
    }
    w->authorized = true;
    cache_authorization(s, w);
    return CKR_OK;
}

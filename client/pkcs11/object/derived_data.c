/* SPDX-License-Identifier: Apache-2.0 */
/* CKM_HKDF_DATA: the output of HKDF as a data object. The core derives a readable session secret
 * with CKM_HKDF_DERIVE and reveals it, so its rules for both steps apply, keyring policy 48 above
 * all. The secret never enters the object table. */
#include "client/pkcs11/refusal.h"

#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"

#define ANY_SIZE CK_UNAVAILABLE_INFORMATION /* the output has the size of the hash */

/* Builds the readable secret's template. Sizes below a secret's minimum, such as a TLS 1.3 IV's,
 * are rounded up. The caller truncates, since a shorter HKDF output is a prefix of a longer one. */
static enum err secret_template(CK_ULONG size, struct buf *tlv)
{
    const CK_ULONG min_size = p11_ulong(mechanism_generator(CKK_GENERIC_SECRET)->minimum);
    TRY(template_put_bool(tlv, CKA_SENSITIVE, false));
    TRY(template_put_bool(tlv, CKA_EXTRACTABLE, true));
    if (size == ANY_SIZE) {
        return ERR_OK;
    }
    return template_put_u64(tlv, CKA_VALUE_LEN, size < min_size ? min_size : size);
}

/* Maps the error, and names policy readable_derived if that is the cause. The core does not. */
static CK_RV explain(struct p11_session *s, int error)
{
    CK_RV rv = CKR_KEY_HANDLE_INVALID;
    if (error != (int)ERR_NOTFOUND) {
        rv = p11_session_rv(s, error);
    }
    if (error != (int)ERR_TEMPLATE && error != (int)ERR_SENSITIVE) {
        return rv;
    }
    p11_lock();
    s->slot->policies_known = false;
    const bool allowed = policy_on(p11_slot_bounds(s->slot).policies, POLICY_READABLE_DERIVED);
    p11_unlock();
    if (allowed) {
        return rv;
    }
    return p11_refuse(CKR_ACTION_PROHIBITED,
                      "CKM_HKDF_DATA needs keyring policy readable_derived=1");
}

static CK_RV derive(struct p11_session *s,
                    const CK_MECHANISM *mechanism,
                    const struct p11_object *base,
                    CK_ULONG size,
                    struct buf *out)
{
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED tlv = { 0 };
    struct p11_object secret = { .session = s->handle };
    const uint8_t *keyring = s->slot->info.keyring_id;
    const struct ringkeep_key from = p11_key_of(base);
    size_t got = mechanism_generator(CKK_GENERIC_SECRET)->maximum;
    uint8_t *at = NULL;
    CK_RV rv = p11_param_encode(mechanism, &parameter);
    if (rv == CKR_OK) {
        rv = rv_from_err((int)secret_template(size, &tlv));
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)buf_reserve(out, got, got, &at));
    }
    P11_TRY(rv);
    int error = ringkeep_derive(p11_client(), keyring, &from, CKM_HKDF_DERIVE, parameter.data,
                                parameter.size, tlv.data, tlv.size, false, p11_on_copy, &secret);
    if (error == 0) {
        const struct ringkeep_key key = p11_key_of(&secret);
        error = ringkeep_reveal(p11_client(), keyring, &key, at, &got);
    }
    p11_object_clear(&secret);
    if (error != 0) {
        return explain(s, error);
    }
    out->size = got;
    if (size == ANY_SIZE || got >= size) {
        return CKR_OK;
    }
    return CKR_DEVICE_ERROR;
}

/* Creates the data object from the caller's template, with `value` replacing CKA_VALUE_LEN. */
static CK_RV create_data(struct p11_session *s,
                         const CK_ATTRIBUTE *list,
                         CK_ULONG count,
                         CK_ATTRIBUTE value,
                         CK_OBJECT_HANDLE *out)
{
    CK_OBJECT_CLASS class_data = CKO_DATA;
    CK_ATTRIBUTE all[LIMIT_ATTRIBUTES + 2] = { { CKA_CLASS, &class_data, sizeof(class_data) },
                                               value };
    CK_ULONG used = 2;
    for (CK_ULONG i = 0; i < count; i++) {
        if (list[i].type != CKA_CLASS && list[i].type != CKA_VALUE_LEN) {
            all[used++] = list[i];
        }
    }
    return p11_create(s, all, used, out);
}

static CK_RV check_template(const CK_ATTRIBUTE *list, CK_ULONG count)
{
    BUF_SCOPED tlv = { 0 };
    uint64_t class_number = CKO_DATA, size = 1;
    const CK_RV rv = p11_attr_to_tlv(list, count, NULL, &tlv); /* validates the template */
    P11_TRY(rv);
    if (template_get_u64(buf_bytes(&tlv), CKA_CLASS, &class_number) == ERR_OK &&
        class_number != CKO_DATA) {
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT, "CKM_HKDF_DATA creates a CKO_DATA object");
    }
    if (template_get_u64(buf_bytes(&tlv), CKA_VALUE_LEN, &size) == ERR_OK &&
        (size == 0 || size > mechanism_generator(CKK_GENERIC_SECRET)->maximum)) {
        return p11_refuse(CKR_KEY_SIZE_RANGE, "CKM_HKDF_DATA gives 1 to 512 bytes");
    }
    return CKR_OK;
}

CK_RV p11_derive_data(struct p11_session *s,
                      const CK_MECHANISM *mechanism,
                      CK_OBJECT_HANDLE base_key,
                      const CK_ATTRIBUTE *list,
                      CK_ULONG count,
                      CK_OBJECT_HANDLE *out)
{
    struct p11_object base = { 0 };
    BUF_SCOPED value = { 0 };
    const CK_ULONG size = p11_ulong_of(list, count, CKA_VALUE_LEN);
    CK_RV rv = p11_object_get(s, base_key, &base);
    if (rv == CKR_OBJECT_HANDLE_INVALID) {
        rv = CKR_KEY_HANDLE_INVALID;
    }
    if (rv == CKR_OK && !p11_attr_allows_mechanism(buf_bytes(&base.attributes), CKM_HKDF_DATA)) {
        rv = CKR_MECHANISM_INVALID;
    }
    if (rv == CKR_OK) {
        rv = check_template(list, count);
    }
    if (rv == CKR_OK) {
        rv = p11_write_allowed(s, p11_flag_of(list, count, CKA_TOKEN, false));
    }
    if (rv == CKR_OK) {
        rv = derive(s, mechanism, &base, size, &value);
    }
    if (rv == CKR_OK) {
        const CK_ATTRIBUTE a = { CKA_VALUE, value.data,
                                 size == ANY_SIZE ? p11_ulong(value.size) : size };
        rv = create_data(s, list, count, a, out);
    }
    p11_object_clear(&base);
    return rv;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Key encapsulation and decapsulation (PKCS#11 3.2, 5.18). A length query or a short buffer creates
 * no key. */
#include "client/pkcs11/object/rule.h"

#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

/* The arguments of one encapsulation or decapsulation. */
struct capsule {
    const CK_MECHANISM *mechanism;
    CK_OBJECT_HANDLE key;
    const CK_ATTRIBUTE *attributes;
    CK_ULONG count;
    CK_FLAGS use;   /* CKF_ENCAPSULATE or CKF_DECAPSULATE */
    uint32_t usage; /* the CKA_ usage that the key must have */
};

/* Loads the caller's ML-KEM key and its parameter set, and checks the mechanism and usage. */
static CK_RV get_key(struct p11_session *s,
                     const struct capsule *p,
                     struct p11_object *o,
                     const struct pqc_row **row)
{
    uint64_t type = 0, set = 0;
    if (!p11_mechanism_allowed(s->slot, p->mechanism->mechanism, p->use)) {
        return CKR_MECHANISM_INVALID;
    }
    const CK_RV rv = p11_object_get(s, p->key, o);
    const struct bytes a = buf_bytes(&o->attributes);
    if (rv != CKR_OK) {
        if (rv == CKR_OBJECT_HANDLE_INVALID) {
            return CKR_KEY_HANDLE_INVALID;
        }
        return rv;
    }
    if (template_get_u64(a, CKA_KEY_TYPE, &type) != ERR_OK ||
        template_get_u64(a, CKA_PARAMETER_SET, &set) != ERR_OK || type != CKK_ML_KEM) {
        return CKR_KEY_TYPE_INCONSISTENT;
    }
    *row = pqc_find(type, set);
    if (*row == NULL) {
        return CKR_KEY_TYPE_INCONSISTENT;
    }
    if (!p11_attr_allows_mechanism(a, p->mechanism->mechanism)) {
        return CKR_MECHANISM_INVALID;
    }
    if (!template_bool_or(a, p->usage, false)) {
        return CKR_KEY_FUNCTION_NOT_PERMITTED;
    }
    return p11_local_prepare(s, o, true);
}

/* Creates the shared secret key. Encapsulates into `out`, or decapsulates `data` if out is NULL. */
static CK_RV create_secret(struct p11_session *s,
                           const struct capsule *p,
                           const struct p11_object *o,
                           struct bytes data,
                           CK_BYTE *out,
                           size_t *out_size,
                           CK_OBJECT_HANDLE *key)
{
    BUF_SCOPED tlv = { 0 };
    BUF_SCOPED parameter = { 0 };
    struct p11_made m = { .session = s,
                          .token = p11_flag_of(p->attributes, p->count, CKA_TOKEN, false) };
    const uint8_t *keyring = s->slot->info.keyring_id;
    CK_RV rv = p11_write_allowed(s, m.token);
    if (rv == CKR_OK) {
        rv = p11_param_encode(p->mechanism, &parameter);
    }
    if (rv == CKR_OK) {
        rv = p11_attr_key_to_tlv(p->attributes, p->count, NULL, &tlv);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_rule_narrow(&tlv));
    }
    P11_TRY(rv);
    int error = 0;
    if (out != NULL) {
        const struct ringkeep_derivation with = { p11_key_of(o),  p->mechanism->mechanism,
                                                  parameter.data, parameter.size,
                                                  tlv.data,       tlv.size,
                                                  m.token };
        error = ringkeep_encapsulate(p11_client(), keyring, &with, out, out_size, p11_on_made, &m);
    } else {
        const struct ringkeep_unwrapping with = { p11_key_of(o),  p->mechanism->mechanism,
                                                  parameter.data, parameter.size,
                                                  data.data,      data.size,
                                                  tlv.data,       tlv.size,
                                                  m.token };
        error = ringkeep_decapsulate(p11_client(), keyring, &with, p11_on_made, &m);
    }
    if (error == (int)ERR_NOTFOUND) {
        rv = CKR_KEY_HANDLE_INVALID;
    } else {
        rv = p11_made_result(&m, error, 1);
    }
    if (rv == CKR_OK) {
        *key = m.handles[0];
    }
    return rv;
}

static bool arguments_valid(const struct capsule *p)
{
    return p->mechanism != NULL && (p->attributes != NULL || p->count == 0);
}

CK_RV p11_EncapsulateKey(CK_SESSION_HANDLE session,
                         CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE public_key,
                         CK_ATTRIBUTE_PTR attributes,
                         CK_ULONG count,
                         CK_BYTE_PTR out,
                         CK_ULONG_PTR out_size,
                         CK_OBJECT_HANDLE_PTR key)
{
    const struct capsule p = { mechanism, public_key,      attributes,
                               count,     CKF_ENCAPSULATE, CKA_ENCAPSULATE };
    struct p11_object o = { 0 };
    const struct pqc_row *row = NULL;
    P11_ENTER(s, session);
    if (!arguments_valid(&p) || out_size == NULL || (out != NULL && key == NULL)) {
        return CKR_ARGUMENTS_BAD;
    }
    CK_RV rv = get_key(s, &p, &o, &row);
    if (rv == CKR_OK) {
        size_t size = row->result_size;
        const bool fits = out != NULL && *out_size >= size;
        *out_size = p11_ulong(size);
        if (fits) {
            rv = create_secret(s, &p, &o, bytes_of(NULL, 0), out, &size, key);
        } else if (out == NULL) {
            rv = CKR_OK;
        } else {
            rv = CKR_BUFFER_TOO_SMALL;
        }
    }
    p11_object_clear(&o);
    return rv;
}

CK_RV p11_DecapsulateKey(CK_SESSION_HANDLE session,
                         CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE private_key,
                         CK_ATTRIBUTE_PTR attributes,
                         CK_ULONG count,
                         CK_BYTE_PTR data,
                         CK_ULONG size,
                         CK_OBJECT_HANDLE_PTR key)
{
    const struct capsule p = { mechanism, private_key,     attributes,
                               count,     CKF_DECAPSULATE, CKA_DECAPSULATE };
    struct p11_object o = { 0 };
    const struct pqc_row *row = NULL;
    P11_ENTER(s, session);
    if (!arguments_valid(&p) || data == NULL || key == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    CK_RV rv = get_key(s, &p, &o, &row);
    if (rv == CKR_OK) {
        if (size == row->result_size) {
            rv = create_secret(s, &p, &o, bytes_of(data, size), NULL, NULL, key);
        } else {
            rv = CKR_WRAPPED_KEY_LEN_RANGE;
        }
    }
    p11_object_clear(&o);
    return rv;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Generates keys and key pairs (PKCS#11 2.40, 5.13). A stored private key may have a session public
 * key, but not the reverse. */
#include "client/pkcs11/object/rule.h"

#include "client/pkcs11/object/key_check.h"
#include "client/pkcs11/object/narrowing.h"
#include "client/pkcs11/refusal.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* Returns the table row of a key generation mechanism, or NULL. These mechanisms take no parameter,
 * and ignore one that is given. */
static const struct mechanism_row *generator_of(CK_MECHANISM_TYPE type)
{
    /* GnuTLS 3.7 and Knot pass the signature mechanism to generate an EdDSA key pair. */
    const struct mechanism_row *row;
    if (type == CKM_EDDSA) {
        row = mechanism_generator(CKK_EC_EDWARDS);
    } else {
        row = mechanism_find(type);
    }
    if (row == NULL || row->needed == 0) {
        return NULL;
    }
    return row;
}

/* Whether the mechanism generates secret keys, or with `pair` key pairs. */
static bool p11_generation_known(CK_MECHANISM_TYPE mechanism, bool pair)
{
    const struct mechanism_row *row = generator_of(mechanism);
    return row != NULL && (row->flags == CKF_GENERATE_KEY_PAIR) == pair;
}

CK_RV p11_generation_check(const CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count)
{
    const struct mechanism_row *row = generator_of(mechanism->mechanism);
    if (row == NULL) {
        return CKR_MECHANISM_INVALID;
    }
    if (p11_attr_find(list, count, row->needed) == NULL) {
        return p11_refuse(CKR_TEMPLATE_INCOMPLETE,
                          "the template must give the size: CKA_VALUE_LEN, or for a public key "
                          "CKA_MODULUS_BITS, CKA_EC_PARAMS or CKA_PARAMETER_SET");
    }
    return p11_key_check(&(struct p11_key_template){ list, count, mechanism }, CKA_PARAMETER_SET);
}

/* -- keys ------------------------------------------------------------------------------ */

static CK_RV generate_key(struct p11_session *s,
                          const CK_MECHANISM *mechanism,
                          const CK_ATTRIBUTE *attributes,
                          CK_ULONG count,
                          CK_OBJECT_HANDLE_PTR key)
{
    BUF_SCOPED tlv = { 0 };
    struct p11_made m = { .session = s, .token = p11_flag_of(attributes, count, CKA_TOKEN, false) };
    if (!p11_generation_known(mechanism->mechanism, false)) {
        return CKR_MECHANISM_INVALID;
    }
    CK_RV rv = p11_write_allowed(s, m.token);
    if (rv == CKR_OK) {
        rv = p11_rule_create(CKO_SECRET_KEY, attributes, count);
    }
    if (rv == CKR_OK) {
        rv = p11_generation_check(mechanism, attributes, count);
    }
    if (rv == CKR_OK) {
        rv = p11_attr_key_to_tlv(attributes, count, NULL, &tlv);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_rule_narrow(&tlv));
    }
    if (rv == CKR_OK) {
        rv = p11_made_result(&m, p11_generate_secret(&m, mechanism->mechanism, buf_bytes(&tlv)), 1);
    }
    if (rv == CKR_OK) {
        *key = m.handles[0];
    }
    return rv;
}

CK_RV p11_GenerateKey(CK_SESSION_HANDLE session,
                      CK_MECHANISM_PTR mechanism,
                      CK_ATTRIBUTE_PTR attributes,
                      CK_ULONG count,
                      CK_OBJECT_HANDLE_PTR key)
{
    P11_ENTER(s, session);
    if (mechanism == NULL || key == NULL || (attributes == NULL && count > 0)) {
        return CKR_ARGUMENTS_BAD;
    }
    return generate_key(s, mechanism, attributes, count, key);
}

/* -- pairs ----------------------------------------------------------------------------- */

struct pair_template {
    const CK_ATTRIBUTE *attributes;
    CK_ULONG count;
};

static bool is_token_object(struct pair_template t, bool fallback)
{
    return p11_flag_of(t.attributes, t.count, CKA_TOKEN, fallback);
}

static CK_RV to_lists(struct pair_template public_one,
                      struct pair_template private_one,
                      struct buf *public_tlv,
                      struct buf *private_tlv)
{
    const bool token = is_token_object(private_one, false);
    CK_RV rv = p11_attr_to_tlv(public_one.attributes, public_one.count, NULL, public_tlv);
    if (rv == CKR_OK) {
        /* A session public key is made private, so that the core seals it for this login and can
         * use it later. */
        rv = rv_from_err(token ? (int)template_put_bool(public_tlv, CKA_TOKEN, true)
                               : (int)p11_narrow_private(public_tlv));
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_rule_narrow(public_tlv));
    }
    if (rv == CKR_OK) {
        rv = p11_attr_key_to_tlv(private_one.attributes, private_one.count, NULL, private_tlv);
    }
    if (rv != CKR_OK) {
        return rv;
    }
    return rv_from_err((int)p11_rule_narrow(private_tlv));
}

/* The attributes copied from the generated public key. All others come from the template. */
static const CK_ATTRIBUTE_TYPE material[] = { CKA_CLASS,           CKA_KEY_TYPE,  CKA_MODULUS,
                                              CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_EC_POINT,
                                              CKA_PARAMETER_SET,   CKA_VALUE };

static enum err take_material(const struct p11_object *made,
                              CK_ATTRIBUTE_TYPE type,
                              struct buf *out)
{
    struct bytes value = { 0 };
    if (template_get(buf_bytes(&made->attributes), (uint32_t)type, &value) != ERR_OK) {
        return ERR_OK; /* this key type lacks the attribute */
    }
    return template_put(out, (uint32_t)type, value);
}

static enum err import_list(struct pair_template t, const struct p11_object *made, struct buf *out)
{
    if (p11_attr_to_tlv(t.attributes, t.count, NULL, out) != CKR_OK) {
        return ERR_TEMPLATE; /* unexpected: to_lists already encoded it */
    }
    for (size_t i = 0; i < sizeof(material) / sizeof(material[0]); i++) {
        TRY(take_material(made, material[i], out));
    }
    TRY(template_remove(out, CKA_MODULUS_BITS));
    TRY(p11_rule_narrow(out));
    TRY(template_put_bool(out, CKA_TOKEN, false));
    return p11_narrow_private(out);
}

/* Replaces the stored public key with a session object, and updates *handle. OpenDNSSEC requests
 * such pairs, to keep no public keys in the token. */
static CK_RV to_session(struct p11_session *s, struct pair_template t, CK_OBJECT_HANDLE *handle)
{
    struct p11_object made = { 0 };
    BUF_SCOPED tlv = { 0 };
    struct p11_made m = { .session = s };
    CK_RV rv = p11_object_get(s, *handle, &made);
    if (rv == CKR_OK) {
        rv = rv_from_err((int)import_list(t, &made, &tlv));
    }
    if (rv == CKR_OK) {
        rv = p11_made_result(&m,
                             ringkeep_import(p11_client(), s->slot->info.keyring_id, tlv.data,
                                             tlv.size, NULL, 0, false, p11_on_made, &m),
                             1);
    }
    if (rv == CKR_OK) {
        rv = p11_destroy(s, *handle);
    }
    if (rv == CKR_OK) {
        *handle = m.handles[0];
    }
    p11_object_clear(&made);
    return rv;
}

static CK_RV check_templates(const CK_MECHANISM *mechanism,
                             struct pair_template public_one,
                             struct pair_template private_one)
{
    CK_RV rv = p11_rule_create(CKO_PUBLIC_KEY, public_one.attributes, public_one.count);
    if (rv == CKR_OK) {
        rv = p11_rule_create(CKO_PRIVATE_KEY, private_one.attributes, private_one.count);
    }
    if (rv != CKR_OK) {
        return rv;
    }
    return p11_generation_check(mechanism, public_one.attributes, public_one.count);
}

static CK_RV generate_pair(struct p11_session *s,
                           const CK_MECHANISM *mechanism,
                           struct pair_template public_one,
                           struct pair_template private_one,
                           CK_OBJECT_HANDLE *handles)
{
    BUF_SCOPED public_tlv = { 0 };
    BUF_SCOPED private_tlv = { 0 };
    const bool token = is_token_object(private_one, false);
    struct p11_made m = { .session = s, .token = token };
    if (!p11_generation_known(mechanism->mechanism, true)) {
        return CKR_MECHANISM_INVALID;
    }
    CK_RV rv = p11_write_allowed(s, token);
    if (rv == CKR_OK) {
        rv = check_templates(mechanism, public_one, private_one);
    }
    if (rv == CKR_OK && !token && is_token_object(public_one, false)) {
        rv = CKR_TEMPLATE_INCONSISTENT; /* the public key would outlive the private key */
    }
    if (rv == CKR_OK) {
        rv = to_lists(public_one, private_one, &public_tlv, &private_tlv);
    }
    if (rv == CKR_OK) {
        rv = p11_made_result(&m,
                             ringkeep_generate(p11_client(), s->slot->info.keyring_id,
                                               mechanism->mechanism, private_tlv.data,
                                               private_tlv.size, public_tlv.data, public_tlv.size,
                                               token, p11_on_made, &m),
                             2);
    }
    if (rv == CKR_OK && token && !is_token_object(public_one, true)) {
        rv = to_session(s, public_one, &m.handles[1]);
    }
    if (rv == CKR_OK) {
        handles[0] = m.handles[0];
        handles[1] = m.handles[1];
    }
    return rv;
}

CK_RV p11_GenerateKeyPair(CK_SESSION_HANDLE session,
                          CK_MECHANISM_PTR mechanism,
                          CK_ATTRIBUTE_PTR public_attributes,
                          CK_ULONG public_count,
                          CK_ATTRIBUTE_PTR private_attributes,
                          CK_ULONG private_count,
                          CK_OBJECT_HANDLE_PTR public_key,
                          CK_OBJECT_HANDLE_PTR private_key)
{
    CK_OBJECT_HANDLE handles[2] = { 0, 0 };
    const struct pair_template public_one = { public_attributes, public_count };
    const struct pair_template private_one = { private_attributes, private_count };
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (mechanism == NULL || public_key == NULL || private_key == NULL ||
        (public_attributes == NULL && public_count > 0) ||
        (private_attributes == NULL && private_count > 0)) {
        rv = CKR_ARGUMENTS_BAD;
    } else {
        rv = generate_pair(s, mechanism, public_one, private_one, handles);
    }
    if (rv == CKR_OK) {
        *private_key = handles[0];
        *public_key = handles[1];
    }
    return rv;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The module's view of proto/table/attribute.def: each attribute's form, object classes, mutability
 * and default. The core has the final say; these checks give the standard's error codes without a
 * request. No side effects.
 *
 * The entry points in this directory (object.c, generation.c, key.c) convert a template with
 * attribute.c, check it here, and call libringkeep. An import also passes through key_check.c and
 * material.c. Applications read attributes one call at a time, so table.c caches each slot's
 * objects and answers without a request. Public session objects that need no core stay in this
 * process (local.c). */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_RULE_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_RULE_H

#include "client/pkcs11/p11.h"

enum p11_form { P11_RAW, P11_BOOL, P11_U64, P11_DATE, P11_MECHANISMS, P11_LIST };

struct p11_rule {
    CK_ATTRIBUTE_TYPE type;
    enum p11_form form;
    bool fixed; /* C_SetAttributeValue cannot change it */
    bool given; /* may appear in a template */
    bool has_default;
    unsigned classes; /* classes that have it, as a mask of 1 << CKO_ */
};
/* Returns the attribute's rule, or NULL for an unknown attribute. */
const struct p11_rule *p11_rule_find(CK_ATTRIBUTE_TYPE type);
/* Gets an attribute's stored or default value. Returns ERR_NOTFOUND if it has neither. */
enum err p11_rule_value(struct bytes tlv, CK_ATTRIBUTE_TYPE type, struct bytes *out) MUST_USE;
/* Returns true if the attribute is a secret component of this key. */
bool p11_rule_secret(struct bytes tlv, CK_ATTRIBUTE_TYPE type);
/* Checks that a new object's template has no duplicates, and only attributes of its class. */
CK_RV p11_rule_create(CK_OBJECT_CLASS class_number, const CK_ATTRIBUTE *list, CK_ULONG count);
/* Checks that the object's class has each listed attribute, and that none is read-only. */
CK_RV p11_rule_change(struct bytes tlv, const CK_ATTRIBUTE *list, CK_ULONG count);
/* Checks a copy's template: CKR_ACTION_PROHIBITED, or the errors of a change. It may change where
 * the object is stored and repeat existing values, but may not turn a flag on. */
CK_RV p11_rule_copy(struct bytes tlv, const CK_ATTRIBUTE *list, CK_ULONG count);
/* A wrapping key may have no other usage (docs/reference/objects.md), but applications often
 * request every usage. If a template has another usage, this turns WRAP and UNWRAP off, as the
 * object's attributes then show. */
enum err p11_rule_narrow(struct buf *tlv) MUST_USE;
/* Whether the attributes turn any usage on. */
bool p11_rule_has_usage(struct bytes tlv);
/* Returns true if the template's CKA_WRAP would still be set after p11_rule_narrow. */
bool p11_rule_wraps(const CK_ATTRIBUTE *list, CK_ULONG count);
/* operation/mechanism.c: whether the mechanism exists. Checked before the template, login and keys,
 * because applications probe for mechanisms this way. */
bool p11_mechanism_known(CK_MECHANISM_TYPE type);

#endif

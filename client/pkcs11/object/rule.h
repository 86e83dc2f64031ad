/* SPDX-License-Identifier: Apache-2.0 */
/* What the module knows of an attribute (proto/table/attribute.def): its form, where it may stand,
 * whether it can be changed, what it is where nobody said so. The core decides; this gives
 * the standard's error codes without a request. Pure. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_RULE_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_RULE_H

#include "client/pkcs11/p11.h"

enum p11_form { P11_RAW, P11_BOOL, P11_U64, P11_DATE, P11_MECHANISMS, P11_LIST };

struct p11_rule {
    CK_ATTRIBUTE_TYPE type;
    enum p11_form form;
    bool fixed;       /* C_SetAttributeValue: CKR_ATTRIBUTE_READ_ONLY */
    bool given;       /* a template may name it */
    bool usual;       /* has a value where none was given */
    unsigned classes; /* 1 << CKO_ */
};
/* NULL: nobody has it. */
const struct p11_rule *p11_rule_find(CK_ATTRIBUTE_TYPE type);
/* The object's value of the attribute, or what it is by default. ERR_NOTFOUND. */
enum err p11_rule_value(struct bytes tlv, CK_ATTRIBUTE_TYPE type, struct bytes *out) MUST_USE;
/* A part of the key that never leaves the core in clear. */
bool p11_rule_secret(struct bytes tlv, CK_ATTRIBUTE_TYPE type);
/* Of a template for an object of the class: CKR_ATTRIBUTE_TYPE_INVALID. */
CK_RV p11_rule_create(CK_OBJECT_CLASS class_number, const CK_ATTRIBUTE *list, CK_ULONG count);
/* Of what is to change in the object: CKR_ATTRIBUTE_TYPE_INVALID, CKR_ATTRIBUTE_READ_ONLY. */
CK_RV p11_rule_change(struct bytes tlv, const CK_ATTRIBUTE *list, CK_ULONG count);
/* Of what a copy is to have otherwise: CKR_ACTION_PROHIBITED, and what a change says; it may
 * lie elsewhere and say what the object says, and no flag goes on. */
CK_RV p11_rule_copy(struct bytes tlv, const CK_ATTRIBUTE *list, CK_ULONG count);
/* A key that wraps does nothing else (docs/reference/objects.md), and programs name every usage:
 * where a template has another one, WRAP and UNWRAP go off. The object's attributes say so. */
enum err p11_rule_narrow(struct buf *tlv) MUST_USE;
/* Whether the attributes turn any usage on. */
bool p11_rule_has_usage(struct bytes tlv);
/* What p11_rule_narrow leaves of CKA_WRAP. */
bool p11_rule_wraps(const CK_ATTRIBUTE *list, CK_ULONG count);
/* operation/mechanism.c: whether there is such a mechanism at all: asked before template, login and
 * keys are looked at, since programs probe so. */
bool p11_mechanism_known(CK_MECHANISM_TYPE type);
/* object/generation.c: the same. */
bool p11_generation_known(CK_MECHANISM_TYPE mechanism, bool pair);

#endif

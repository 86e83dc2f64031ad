/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the sizes, exponents, curves and parameter sets that a key template names. The core
 * decides about every key that it uses; this names the rule for RINGKEEP_DEBUG, and validates
 * public keys that no core has seen yet. Pure. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_KEY_CHECK_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_KEY_CHECK_H

#include "client/pkcs11/p11.h"

struct p11_key_template {
    const CK_ATTRIBUTE *list;
    CK_ULONG count;
    const CK_MECHANISM *mechanism; /* the creating mechanism, or NULL for an import */
};
struct p11_key_verdict {
    CK_RV rv;
    const char *rule; /* static text of the broken rule, or NULL */
};
struct p11_key_verdict p11_key_check_one(const struct p11_key_template *t, const CK_ATTRIBUTE *a);
/* Checks the template's attribute of this type, if present. */
CK_RV p11_key_check(const struct p11_key_template *t, CK_ATTRIBUTE_TYPE type);
/* The number of significant bits of a big-endian number. */
size_t p11_number_bits(struct bytes number);

#endif

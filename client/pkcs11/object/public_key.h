/* SPDX-License-Identifier: Apache-2.0 */
/* Derives attributes from the public parts of a key. These functions do no I/O. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_PUBLIC_KEY_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_PUBLIC_KEY_H

#include "client/pkcs11/p11.h"
#include "proto/key/curve.h"

/* CKA_EC_POINT without its DER OCTET STRING, if it has one; empty if it does not fit the curve. */
struct bytes p11_raw_point(const struct curve_row *curve, struct bytes value);
/* CKA_PUBLIC_KEY_INFO of a key or certificate. `out` stays empty if the attributes do not hold the
 * public key. */
enum err p11_public_key_info(struct bytes tlv, struct buf *out) MUST_USE;
/* Returns CKR_TEMPLATE_INCONSISTENT if the template's CKA_PUBLIC_KEY_INFO does not match its
 * key. */
CK_RV p11_public_key_info_check(const CK_ATTRIBUTE *list, CK_ULONG count);
/* Validates the template of a public key that is kept in this process, and adds the attributes that
 * a core would compute. */
CK_RV p11_public_key_complete(const CK_ATTRIBUTE *list, CK_ULONG count, struct buf *tlv);

#endif

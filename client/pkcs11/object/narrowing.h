/* SPDX-License-Identifier: Apache-2.0 */
/* Narrows templates that ask for more than a key may have, and tells the user on stderr. Many
 * applications ask for every usage, so a process reports each cause once for a new stored key, and
 * once for each attribute that a refused call needs. RINGKEEP_DEBUG prints all the others. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_NARROWING_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_NARROWING_H

#include "client/base/narrowing.h"

/* Turns off CKA_WRAP and CKA_UNWRAP. */
enum err p11_narrow_wrapping(struct buf *tlv, enum narrowing_cause cause) MUST_USE;
/* Sets CKA_PRIVATE. */
enum err p11_narrow_private(struct buf *tlv) MUST_USE;
/* Reports what the module or the core took from a new key. */
void p11_narrowing_report(struct bytes attributes, bool token);
/* For a refused call that needs this attribute of the key: reports if it was narrowed. */
void p11_narrowing_explain(struct bytes attributes, uint32_t type);

#endif

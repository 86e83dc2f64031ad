/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the application's session copies of a stored key that it destroys. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_COPIES_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_COPIES_H

#include "client/pkcs11/p11.h"

/* Has a core seal each copy of this key again. Before the destruction, that puts the copy under the
 * current SMK. Afterwards, it makes it an ordinary session key. A copy that has ended is skipped.
 * Call it without the lock. */
CK_RV p11_copies_reseal(struct p11_session *s, const uint8_t object_id[ID_SIZE]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The default CKA_ID of new keys. Applications such as OpenSSH find a private key by the CKA_ID of
 * its public key, so keys that share an empty one are confused with each other. Any thread. */
#ifndef RINGKEEP_CLIENT_BASE_KEY_ID_H
#define RINGKEEP_CLIENT_BASE_KEY_ID_H

#include "proto/key/template.h"

/* Returns the CKA_ID of an attribute list, which is empty if the list has none. */
struct bytes client_key_id(struct bytes list);
/* Unless `own` has a CKA_ID, puts the same random one into both templates. public_part is NULL or
 * empty for a single key. */
enum err client_key_id_default(struct buf *own, struct buf *public_part) MUST_USE;

#endif

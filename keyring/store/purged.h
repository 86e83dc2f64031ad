/* SPDX-License-Identifier: Apache-2.0 */
/* What was purged by command (docs/internals/replication.md 19). These rows have a bound of their
 * own, so that ordinary destructions never displace them, and they outlive their keyring.
 *
 * STORE_PURGED        keyring id || id. The id is an object's, or the key_state_id of a named key,
 *                     which tells its record from that of a namesake.
 * STORE_PURGED_ORDER  purged_s u64 || keyring id || id. The value is empty. */
#ifndef RINGKEEP_KEYRING_STORE_PURGED_H
#define RINGKEEP_KEYRING_STORE_PURGED_H

#include "sks/blob.h"

/* The id under which a purge of this stored object is remembered. */
static inline const uint8_t *purged_id_of(const struct blob_header *h)
{
    return bytes_all_zero(bytes_of(h->bind, ID_SIZE)) ? h->object_id : h->bind;
}

#endif

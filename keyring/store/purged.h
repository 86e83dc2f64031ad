/* SPDX-License-Identifier: Apache-2.0 */
/* What was purged by command (docs/internals/replication.md 19). These rows have a bound of their
 * own, so that ordinary destructions never displace them, and they outlive their keyring.
 *
 * STORE_PURGED        keyring id || id. The id is an object's, or the key_state_id of a named key,
 *                     which tells its record from that of a namesake.
 * STORE_PURGED_ORDER  purged_s u64 || keyring id || id. The value is empty.
 * STORE_PURGED_IDS    id || keyring id. The value is empty. */
#ifndef RINGKEEP_KEYRING_STORE_PURGED_H
#define RINGKEEP_KEYRING_STORE_PURGED_H

#include "keyring/store/query.h"
#include "sks/blob.h"

#define PURGED_COPIES_NAMED 16u

/* The id under which a purge of this stored object is remembered. */
static inline const uint8_t *purged_id_of(const struct blob_header *h)
{
    return bytes_all_zero(bytes_of(h->bind, ID_SIZE)) ? h->object_id : h->bind;
}

/* The other keyrings, even deleted ones, that can still use or undelete the object that this
 * keyring has purged. It costs a few look-ups for each keyring of the cluster. */
struct purged_copies {
    char label[PURGED_COPIES_NAMED][LIMIT_LABEL + 1];
    unsigned count;
    bool is_ending; /* one is in a destroyed keyring, whose rows are still being erased */
};
enum err purged_find_copies(const struct store_view *v,
                            const uint8_t keyring_id[ID_SIZE],
                            const uint8_t id[ID_SIZE],
                            struct purged_copies *out) MUST_USE;
/* For an object that is known to have been purged: whether the id, which for a named key stands for
 * its name, has had an object since. */
enum err purged_is_back(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        const uint8_t id[ID_SIZE],
                        bool *out) MUST_USE;

#endif

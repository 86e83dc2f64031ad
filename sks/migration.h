/* SPDX-License-Identifier: Apache-2.0 */
/* What a core seals to the core of another cluster with a keyring (docs/internals/formats.md 12):
 * its record, and the share of the old SMK by which the objects open there, too. The keyring's key
 * stays wrapped by the passwords of its roles. The struct holds keys: wipe it. Any thread, no I/O.
 */
#ifndef RINGKEEP_SKS_MIGRATION_H
#define RINGKEEP_SKS_MIGRATION_H

#include "base/crypt/crypt.h"
#include "base/limits.h"

struct migration_box {
    uint8_t rows_key[CRYPT_KEY];   /* of the pieces */
    uint8_t record_key[CRYPT_KEY]; /* drawn for this one; the record is sealed under it */
    uint8_t ks[CRYPT_KEY], pub[CRYPT_KEY];
    size_t record_size;
    uint8_t record[LIMIT_RECORD];
};
void migration_box_wipe(struct migration_box *b);
size_t migration_box_size(const struct migration_box *b); /* sealed */
/* clear: head and request, which say this size. out: that many bytes. */
enum err migration_box_seal(const struct migration_box *b,
                            const uint8_t ak_pub[32],
                            struct bytes clear,
                            uint8_t *out) MUST_USE;
/* ERR_MALFORMED, ERR_BAD_TAG. */
enum err migration_box_open(struct bytes sealed,
                            const uint8_t ak_private[32],
                            struct bytes clear,
                            struct migration_box *out) MUST_USE;

#endif

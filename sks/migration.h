/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a keyring migration that a core seals to a core of the destination cluster
 * (docs/internals/formats.md 12): the keyring's record, and its share of the source SMK, which the
 * destination needs to open the objects. The keyring's key stays wrapped under its roles'
 * passwords. The struct holds keys, so wipe it. No I/O; thread-safe. */
#ifndef RINGKEEP_SKS_MIGRATION_H
#define RINGKEEP_SKS_MIGRATION_H

#include "base/crypt/hybrid.h"
#include "base/limits.h"

struct migration_box {
    uint8_t rows_key[CRYPT_KEY];   /* encrypts the chunks of rows */
    uint8_t record_key[CRYPT_KEY]; /* generated per migration; seals the record */
    uint8_t ks[CRYPT_KEY], pub[CRYPT_KEY];
    size_t record_size;
    uint8_t record[LIMIT_RECORD];
};
void migration_box_wipe(struct migration_box *b);
size_t migration_box_size(const struct migration_box *b, bool hybrid); /* size when sealed */
/* `clear` is the file's header and request, which record migration_box_size. out receives that many
 * bytes. */
enum err migration_box_seal(const struct migration_box *b,
                            struct hybrid_public to,
                            struct bytes clear,
                            uint8_t *out) MUST_USE;
/* Decrypts the box with the destination core's private key. ERR_MALFORMED, ERR_BAD_TAG. */
enum err migration_box_open(struct bytes sealed,
                            struct hybrid_private own,
                            struct bytes clear,
                            struct migration_box *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts data so that only the owner of a private key can open it. Backups and keyring migration
 * files use this for the part that is meant for a core (docs/internals/formats.md 10, 12). No I/O;
 * thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_KEY_BOX_H
#define RINGKEEP_BASE_CRYPT_KEY_BOX_H

#include "base/crypt/hybrid.h"

/* Returns the bytes that sealing adds: the sender's key share and the tag. */
static inline size_t key_box_around(bool hybrid)
{
    return hybrid_share_size(hybrid) + CRYPT_TAG;
}

/* `ephemeral` must be NULL, which generates a key, except in known-answer tests.
 * `clear` is associated data: authenticated, but not encrypted. out
 * receives plain.size + key_box_around bytes. */
enum err key_box_seal(const struct hybrid_use *use,
                      struct hybrid_public to,
                      const uint8_t *ephemeral,
                      struct bytes clear,
                      struct bytes plain,
                      uint8_t *out) MUST_USE;
/* sealed.size must exceed key_box_around, and out receives the difference. ERR_BAD_TAG. */
enum err key_box_open(const struct hybrid_use *use,
                      struct hybrid_private own,
                      struct bytes clear,
                      struct bytes sealed,
                      uint8_t *out) MUST_USE;

#endif

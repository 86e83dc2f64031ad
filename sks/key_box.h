/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts data so that only the owner of an X25519 key can open it. Backups and keyring migration
 * files use this for the part that is meant for a core (docs/internals/formats.md 10, 12). No I/O;
 * thread-safe. */
#ifndef RINGKEEP_SKS_KEY_BOX_H
#define RINGKEEP_SKS_KEY_BOX_H

#include "base/crypt/crypt.h"

#define KEY_BOX_AROUND (32u + CRYPT_TAG) /* overhead: the ephemeral X25519 key and the tag */

/* `label` names the purpose. `clear` is associated data: authenticated, but not encrypted. out
 * receives plain.size + KEY_BOX_AROUND bytes. */
enum err key_box_seal(const char *label,
                      const uint8_t ak_pub[32],
                      struct bytes clear,
                      struct bytes plain,
                      uint8_t *out) MUST_USE;
/* sealed.size must exceed KEY_BOX_AROUND, and out receives the difference. ERR_BAD_TAG. */
enum err key_box_open(const char *label,
                      const uint8_t ak_private[32],
                      struct bytes clear,
                      struct bytes sealed,
                      uint8_t *out) MUST_USE;

#endif

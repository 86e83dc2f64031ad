/* SPDX-License-Identifier: Apache-2.0 */
/* Bytes that only the owner of an X25519 key opens (docs/internals/formats.md 10, 12): what
 * backups and keyrings on their way hold for a core. Any thread, no I/O. */
#ifndef RINGKEEP_SKS_KEY_BOX_H
#define RINGKEEP_SKS_KEY_BOX_H

#include "base/crypt/crypt.h"

#define KEY_BOX_AROUND (32u + CRYPT_TAG) /* a fresh X25519 key, and the tag */

/* label: what it is for. clear: stands beside it and is bound to it. out: plain.size and
 * KEY_BOX_AROUND bytes. */
enum err key_box_seal(const char *label,
                      const uint8_t ak_pub[32],
                      struct bytes clear,
                      struct bytes plain,
                      uint8_t *out) MUST_USE;
/* out: KEY_BOX_AROUND bytes less than sealed, which has more than that. ERR_BAD_TAG. */
enum err key_box_open(const char *label,
                      const uint8_t ak_private[32],
                      struct bytes clear,
                      struct bytes sealed,
                      uint8_t *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* What the command line, the daemon and the core share about an unseal key. Thread-safe. */
#ifndef RINGKEEP_PROTO_UNSEAL_KEY_H
#define RINGKEEP_PROTO_UNSEAL_KEY_H

#include "base/crypt/crypt.h"
#include "base/limits.h"

#define UNSEAL_KEY_SIZE 32u
#define UNSEAL_KEY_ID 8u
#define UNSEAL_KEY_ID_TEXT (2u * UNSEAL_KEY_ID + 1u)

/* Derives the key's public id, which differs on each core. */
MUST_USE static inline enum err unseal_key_derive_id(const uint8_t key[UNSEAL_KEY_SIZE],
                                                     const uint8_t core_id[ID_SIZE],
                                                     uint8_t out[UNSEAL_KEY_ID])
{
    return crypt_hk(bytes_of(key, UNSEAL_KEY_SIZE), bytes_of(NULL, 0), "unseal-key-id",
                    bytes_of(core_id, ID_SIZE), out, UNSEAL_KEY_ID);
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* AES-256-GCM in place, for many short messages: the key schedule is kept while the key stays the
 * same. Each context belongs to one thread at a time. */
#ifndef RINGKEEP_BASE_CRYPT_AEAD_H
#define RINGKEEP_BASE_CRYPT_AEAD_H

#include "base/crypt/crypt.h"

#define AEAD_NONCE 12u

struct aead;
enum err aead_open(struct aead **out) MUST_USE;
void aead_close(struct aead *a); /* wipes the key; accepts NULL */
enum err aead_key(struct aead *a, const uint8_t key[CRYPT_KEY]) MUST_USE;
/* Encrypts `size` bytes of text in place and appends the tag, for which text must have space. */
enum err aead_seal(struct aead *a,
                   const uint8_t nonce[AEAD_NONCE],
                   struct bytes aad,
                   uint8_t *text,
                   size_t size) MUST_USE;
/* Decrypts in place and verifies the tag that follows the text. ERR_BAD_TAG wipes the text. */
enum err aead_unseal(struct aead *a,
                     const uint8_t nonce[AEAD_NONCE],
                     struct bytes aad,
                     uint8_t *text,
                     size_t size) MUST_USE;

#endif

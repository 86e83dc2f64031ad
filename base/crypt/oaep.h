/* SPDX-License-Identifier: Apache-2.0 */
/* RSA-OAEP encryption for a key on a PKCS#11 token. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_OAEP_H
#define RINGKEEP_BASE_CRYPT_OAEP_H

#include "base/bytes.h"

/* Uses SHA-1, which tokens commonly support; OAEP needs no collision resistance. *size gives the
 * capacity of out and receives the length. Keys below 2048 bits fail with ERR_CRYPTO. */
enum err oaep_encrypt(struct bytes modulus,
                      struct bytes exponent,
                      struct bytes plain,
                      uint8_t *out,
                      size_t *size) MUST_USE;

#endif

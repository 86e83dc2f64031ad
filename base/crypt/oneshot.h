/* SPDX-License-Identifier: Apache-2.0 */
/* Authenticated encryption of one message under a key that is not kept: the key schedule is wiped
 * before each call returns. Thread-safe. Call crypt_init first. A failure may leave entries in
 * OpenSSL's error queue (base/crypt/ossl.h). */
#ifndef RINGKEEP_BASE_CRYPT_ONESHOT_H
#define RINGKEEP_BASE_CRYPT_ONESHOT_H

#include "base/bytes.h"

enum oneshot_cipher {
    ONESHOT_AES128_GCM,
    ONESHOT_AES192_GCM,
    ONESHOT_AES256_GCM,
    ONESHOT_CHACHA20_POLY1305,
    ONESHOT_CIPHERS
};
struct oneshot {
    enum oneshot_cipher cipher;
    struct bytes key, iv, aad;
};

/* out receives in.size bytes, and is wiped on failure. The caller enforces a minimum tag size.
 * ERR_UNSUPPORTED: the cipher has no such key or IV size. */
enum err oneshot_seal(
    const struct oneshot *o, struct bytes in, uint8_t *out, uint8_t *tag, size_t tag_size) MUST_USE;
/* Decrypts under the same rules as oneshot_seal. Returns ERR_BAD_TAG if authentication fails. */
enum err oneshot_unseal(const struct oneshot *o,
                        struct bytes in,
                        uint8_t *out,
                        struct bytes tag) MUST_USE;

/* Looks up the provider's cipher functions, for crypt_init. The provider must stay loaded. */
struct ossl_provider_st;
enum err oneshot_init(const struct ossl_provider_st *provider) MUST_USE;

#endif

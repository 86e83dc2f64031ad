/* SPDX-License-Identifier: Apache-2.0 */
/* Key agreement with the owner of a public key: X25519 (suite 1), or X25519 combined with
 * ML-KEM-768 (suite 2). See docs/internals/hybrid.md. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_HYBRID_H
#define RINGKEEP_BASE_CRYPT_HYBRID_H

#include "base/crypt/crypt.h"
#include "base/limits.h"

#define HYBRID_SEED 64u /* an ML-KEM private key; never derive it from an X25519 key */

/* These two structs point to the caller's keys. A NULL ML-KEM key or seed selects suite 1. */
struct hybrid_public {
    const uint8_t *x25519, *kem;
};
struct hybrid_private {
    const uint8_t *x25519, *seed;
};
/* The HKDF label and context that bind the agreed key to its purpose. */
struct hybrid_use {
    const char *label;
    struct bytes context;
};

/* The sender's share is the ML-KEM ciphertext, if any, and then its ephemeral X25519 key. */
#define HYBRID_SHARE (LIMIT_KEM_CIPHERTEXT + 32u)
static inline size_t hybrid_share_size(bool hybrid)
{
    return hybrid ? HYBRID_SHARE : 32;
}

/* Whether this OpenSSL has ML-KEM. Without it, suite 2 fails with ERR_SUITE. */
bool hybrid_available(void);
enum err hybrid_kem_public(const uint8_t seed[HYBRID_SEED], uint8_t out[LIMIT_KEM_PUBLIC]) MUST_USE;
/* Derives a key and the share to send. Returns ERR_REFUSED if the recipient's key is invalid. */
enum err hybrid_send(struct hybrid_public to,
                     const uint8_t ephemeral[32],
                     const struct hybrid_use *use,
                     uint8_t *share,
                     uint8_t key[CRYPT_KEY]) MUST_USE;
/* Derives the sender's key from its share. An altered share gives another key or ERR_REFUSED. */
enum err hybrid_receive(struct hybrid_private own,
                        const uint8_t *share,
                        const struct hybrid_use *use,
                        uint8_t key[CRYPT_KEY]) MUST_USE;

/* A variable-size message of suite 2 has a prefix: a marker, then the ML-KEM ciphertext. */
#define HYBRID_MARK (LIMIT_KEM_LEAD - LIMIT_KEM_CIPHERTEXT)
void hybrid_mark(uint8_t out[HYBRID_MARK]);
/* Returns the size of the message's prefix: LIMIT_KEM_LEAD for suite 2, or 0 for suite 1. */
size_t hybrid_lead(struct bytes message);

#endif

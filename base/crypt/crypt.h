/* SPDX-License-Identifier: Apache-2.0 */
/* The primitives of cipher suite 1 (docs/internals/formats.md): HKDF, XAES-256-GCM, plain GCM with
 * a single-use key, X25519, Ed25519, scrypt, and randomness for keys and for nonces.
 *
 * crypt_init fetches the algorithms once. Each context belongs to one thread. OpenSSL 3.0 lacks
 * XAES-256-GCM (C2SP), so it is built here from OpenSSL's AES. Its long nonces can be random, so
 * members need no shared counter. */
#ifndef RINGKEEP_BASE_CRYPT_CRYPT_H
#define RINGKEEP_BASE_CRYPT_CRYPT_H

#include "base/bytes.h"

#define CRYPT_KEY 32u
#define CRYPT_TAG 16u
#define CRYPT_NONCE 24u

/* Fetches the algorithms. If this is the first use of OpenSSL, no configuration file is read
 * (OPENSSL_INIT_NO_LOAD_CONFIG). Idempotent; call it before starting any thread. */
enum err crypt_init(void) MUST_USE;
/* Like crypt_init, for the client library and the PKCS#11 module. It leaves the application's
 * OpenSSL state alone, so the application can still load its own configuration. Both functions use
 * a private library context, and only the first call of either takes effect. */
enum err crypt_init_guest(void) MUST_USE;

/* HK(key, salt, label, ctx, n) of docs/internals/formats.md: HKDF-SHA-256 (RFC 5869) with
 *   info = "ringkeep/1/" || label || 0x00 || ctx
 * An empty salt means 32 zero bytes. n <= 8160. ERR_TOO_LARGE: info exceeds 1024 bytes. */
enum err crypt_hk(struct bytes key,
                  struct bytes salt,
                  const char *label,
                  struct bytes ctx,
                  uint8_t *out,
                  size_t n) MUST_USE;
/* Bare RFC 5869 steps for the clone handshake. */
enum err crypt_hkdf_extract(struct bytes salt, struct bytes ikm, uint8_t prk[32]) MUST_USE;
enum err crypt_hkdf_expand(const uint8_t prk[32],
                           struct bytes info,
                           uint8_t *out,
                           size_t n) MUST_USE;
enum err crypt_hmac_sha256(struct bytes key, struct bytes data, uint8_t out[32]) MUST_USE;

/* XAES-256-GCM. Use one struct per key and thread. It caches K1 and the AES key schedule that
 * derives the subkeys. */
struct xaes;
enum err xaes_open(const uint8_t key[CRYPT_KEY], struct xaes **out) MUST_USE;
void xaes_close(struct xaes *x); /* wipes the key; accepts NULL */
/* The subkey Kx and the 12-byte GCM IV, nonce[12:24], that xaes_derive computes for a nonce. They
 * encrypt or decrypt the sections of one sealed object with gcm_seal and gcm_unseal. The sections
 * differ in the last byte of the IV. */
struct xaes_seal_key {
    uint8_t kx[CRYPT_KEY];
    uint8_t iv[12];
};
enum err xaes_derive(struct xaes *x,
                     const uint8_t nonce[CRYPT_NONCE],
                     struct xaes_seal_key *out) MUST_USE;
/* Derives the subkey and seals or unseals in one call. out receives as many bytes as the input and
 * must not overlap it; the tag is separate. On ERR_BAD_TAG, out is wiped. */
enum err xaes_seal(struct xaes *x,
                   const uint8_t nonce[CRYPT_NONCE],
                   struct bytes aad,
                   struct bytes plain,
                   uint8_t *out,
                   uint8_t tag[CRYPT_TAG]) MUST_USE;
enum err xaes_unseal(struct xaes *x,
                     const uint8_t nonce[CRYPT_NONCE],
                     struct bytes aad,
                     struct bytes sealed,
                     const uint8_t tag[CRYPT_TAG],
                     uint8_t *out) MUST_USE;
/* Like xaes_seal and xaes_unseal, with a temporary context for a key that is used once. */
enum err xaes_seal_once(const uint8_t key[CRYPT_KEY],
                        const uint8_t nonce[CRYPT_NONCE],
                        struct bytes aad,
                        struct bytes plain,
                        uint8_t *out,
                        uint8_t tag[CRYPT_TAG]) MUST_USE;
enum err xaes_unseal_once(const uint8_t key[CRYPT_KEY],
                          const uint8_t nonce[CRYPT_NONCE],
                          struct bytes aad,
                          struct bytes sealed,
                          const uint8_t tag[CRYPT_TAG],
                          uint8_t *out) MUST_USE;

/* AES-256-GCM with a 12-byte iv (SP 800-38D). On ERR_BAD_TAG, out is wiped. */
enum err gcm_seal(const uint8_t key[CRYPT_KEY],
                  const uint8_t iv[12],
                  struct bytes aad,
                  struct bytes plain,
                  uint8_t *out,
                  uint8_t tag[CRYPT_TAG]) MUST_USE;
enum err gcm_unseal(const uint8_t key[CRYPT_KEY],
                    const uint8_t iv[12],
                    struct bytes aad,
                    struct bytes sealed,
                    const uint8_t tag[CRYPT_TAG],
                    uint8_t *out) MUST_USE;

/* X25519 (RFC 7748). x25519_shared returns ERR_REFUSED if the shared secret is all zero. */
enum err x25519_public(const uint8_t priv[32], uint8_t pub[32]) MUST_USE;
enum err x25519_shared(const uint8_t priv[32], const uint8_t pub[32], uint8_t out[32]) MUST_USE;
/* Ed25519 (RFC 8032); priv is the 32-byte seed. An invalid signature gives ERR_BAD_TAG. */
enum err ed25519_public(const uint8_t priv[32], uint8_t pub[32]) MUST_USE;
enum err ed25519_sign(const uint8_t priv[32], struct bytes message, uint8_t sig[64]) MUST_USE;
enum err ed25519_verify(const uint8_t pub[32],
                        struct bytes message,
                        const uint8_t sig[64]) MUST_USE;
/* scrypt (RFC 7914) with r=8 and p=1. ERR_UNSUPPORTED unless log_n is in 1..20; the memory limit is
 * set high enough for 20. */
enum err crypt_scrypt(
    struct bytes password, struct bytes salt, unsigned log_n, uint8_t *out, size_t n) MUST_USE;

/* Random bytes from OpenSSL's private generator. Each call mixes in fresh kernel randomness
 * (base/crypt/fresh.h). */
enum err crypt_random(void *out, size_t size) MUST_USE;
/* Generates a nonce for sealing: crypt_random, with the first 8 bytes XORed with CLOCK_REALTIME in
 * ns (docs/internals/formats.md, "Notation"). size is 23 or 24. */
enum err crypt_nonce(uint8_t *out, size_t size) MUST_USE;
/* XORs the time into a nonce, as crypt_nonce does. Exported for the known-answer test. */
void crypt_nonce_mix(uint8_t *nonce, uint64_t realtime_ns);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Signs messages with a TLS key outside of TLS, using the key type's default digest (SHA-256 for EC
 * and RSA). A message must begin with a label, so that it cannot be mistaken for the content that
 * TLS 1.3 signs, which begins with 64 spaces. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_TLS_IDENTITY_H
#define RINGKEEP_BASE_CRYPT_TLS_IDENTITY_H

#include "base/bytes.h"

#define TLS_IDENTITY_MAX 1024u /* maximum bytes in a public key or a signature */

struct tls_context;
struct evp_pkey_st;
/* Returns the context's private key, borrowed. Defined in tls.c, so the core needs no libssl. */
struct evp_pkey_st *tls_context_key(const struct tls_context *c);

/* Appends the key's SubjectPublicKeyInfo. */
enum err tls_identity_spki(const struct evp_pkey_st *key, struct buf *out) MUST_USE;
enum err tls_identity_sign(struct evp_pkey_st *key, struct bytes message, struct buf *out) MUST_USE;
/* Returns ERR_BAD_TAG if the public key or the signature is invalid. */
enum err tls_identity_verify(struct bytes spki,
                             struct bytes message,
                             struct bytes signature) MUST_USE;

#endif

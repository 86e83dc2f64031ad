/* SPDX-License-Identifier: Apache-2.0 */
/* Signatures by a TLS key outside of TLS, with the key type's default digest (SHA-256 for EC and
 * RSA). A message must begin with a label, which keeps it apart from TLS 1.3's own: those begin
 * with 64 spaces. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_TLS_IDENTITY_H
#define RINGKEEP_BASE_CRYPT_TLS_IDENTITY_H

#include "base/bytes.h"

#define TLS_IDENTITY_MAX 1024u /* bytes of a public key, and of a signature */

struct tls_context;
struct evp_pkey_st;
/* Borrowed. Defined in tls.c, so that the core links the rest without libssl. */
struct evp_pkey_st *tls_context_key(const struct tls_context *c);

/* Appends the key's SubjectPublicKeyInfo. */
enum err tls_identity_spki(const struct evp_pkey_st *key, struct buf *out) MUST_USE;
enum err tls_identity_sign(struct evp_pkey_st *key, struct bytes message, struct buf *out) MUST_USE;
/* ERR_BAD_TAG. */
enum err tls_identity_verify(struct bytes spki,
                             struct bytes message,
                             struct bytes signature) MUST_USE;

#endif

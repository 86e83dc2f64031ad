/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies other parties' signatures and certificates. No secrets; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_PUBLIC_KEY_H
#define RINGKEEP_BASE_CRYPT_PUBLIC_KEY_H

#include "base/crypt/x509_keyfile.h"

enum public_scheme { PUBLIC_PKCS1, PUBLIC_PSS, PUBLIC_ECDSA, PUBLIC_EDDSA };

struct public_key;
/* ERR_DATA_INVALID: not a key. ERR_KEY_SIZE: weaker than RSA-2048. */
enum err public_key_from_parts(const struct keyfile_public *parts,
                               struct public_key **out) MUST_USE;
/* The same for a public key or certificate in PEM. */
enum err public_key_from_pem(struct bytes pem, struct public_key **out) MUST_USE;
void public_key_close(struct public_key *key); /* NULL is fine */

/* `data` is the digest by `hash` (OpenSSL's name), or the message for EdDSA. An ECDSA signature is
 * r || s. PSS accepts any salt length. False also if the key does not suit the scheme. */
bool public_key_verify(struct public_key *key,
                       enum public_scheme scheme,
                       const char *hash,
                       struct bytes data,
                       struct bytes signature);

/* Whether the text has at least one PEM certificate. */
bool public_has_certificate(struct bytes pem);
enum public_name { PUBLIC_COMMON_NAME, PUBLIC_UNIT, PUBLIC_DNS, PUBLIC_EMAIL, PUBLIC_URI };
typedef void (*public_name_cb)(void *arg, enum public_name kind, struct bytes name);
/* Verifies a TLS client's chain (DER, leaf first) against trusted CA or leaf certificates, then
 * reports the leaf's names. ERR_IDENTITY. */
enum err public_verify_client(struct bytes chain,
                              struct bytes trusted_pem,
                              uint64_t now_s,
                              public_name_cb cb,
                              void *arg) MUST_USE;

#endif

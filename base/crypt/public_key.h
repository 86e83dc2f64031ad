/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies other parties' signatures and certificates. No secrets; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_PUBLIC_KEY_H
#define RINGKEEP_BASE_CRYPT_PUBLIC_KEY_H

#include "base/crypt/x509_keyfile.h"

enum public_scheme { PUBLIC_PKCS1, PUBLIC_PSS, PUBLIC_ECDSA, PUBLIC_EDDSA };

struct public_key;
/* Returns ERR_DATA_INVALID for an invalid key, and ERR_KEY_SIZE for one weaker than RSA-2048. */
enum err public_key_from_parts(const struct keyfile_public *parts,
                               struct public_key **out) MUST_USE;
/* Like public_key_from_parts, for a public key or certificate in PEM. */
enum err public_key_from_pem(struct bytes pem, struct public_key **out) MUST_USE;
void public_key_close(struct public_key *key); /* accepts NULL */

/* `data` is the digest computed with `hash` (OpenSSL's name), or the message for EdDSA. ECDSA
 * signatures are r || s, and PSS accepts any salt length. A key of the wrong type gives false. */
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
 * passes the leaf's names to cb. Returns ERR_IDENTITY if the chain is not trusted. */
enum err public_verify_client(struct bytes chain,
                              struct bytes trusted_pem,
                              uint64_t now_s,
                              public_name_cb cb,
                              void *arg) MUST_USE;

#endif

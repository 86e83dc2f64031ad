/* SPDX-License-Identifier: Apache-2.0 */
/* What x509_keyfile.c and x509_keyparts.c share. */
#ifndef RINGKEEP_BASE_CRYPT_X509_KEYPARTS_H
#define RINGKEEP_BASE_CRYPT_X509_KEYPARTS_H

#include "base/crypt/x509_keyfile.h"

struct evp_pkey_st;
struct x509_st;

/* ERR_KEY_TYPE, ERR_CURVE: not a key that Ringkeep has. ERR_DATA_INVALID: parts of it are missing.
 */
enum err keyparts_key(struct evp_pkey_st *key, bool private, struct keyfile_item *out) MUST_USE;
enum err keyparts_certificate(struct x509_st *cert, struct keyfile_item *out) MUST_USE;
/* Of ML-KEM and ML-DSA by the seed, of SLH-DSA by the whole key. name: OpenSSL's. ERR_ALGORITHM:
 * this OpenSSL does not have it, or the seed is no key. */
enum err keyparts_seeded(const char *name, struct bytes seed, struct keyfile_item *out) MUST_USE;
/* The one key of an "OPENSSH PRIVATE KEY" in a PEM text. */
enum err keyparts_openssh(struct bytes text, struct keyfile *f) MUST_USE;

#endif

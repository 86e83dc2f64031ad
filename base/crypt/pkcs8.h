/* SPDX-License-Identifier: Apache-2.0 */
/* The only reader of unencrypted private keys in ASN.1. Key files, KMIP's Register and the core's
 * unwrapping, which serves the transit API's import, therefore take the same forms of PKCS#8:
 * versions 1 and 2 (RFC 5958), in DER or BER. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_PKCS8_H
#define RINGKEEP_BASE_CRYPT_PKCS8_H

#include "base/bytes.h"

struct evp_pkey_st;
struct pkcs8 {
    struct evp_pkey_st *key; /* owned */
    size_t size;             /* of the encoding */
    bool has_usage;
    uint8_t usage; /* the first byte of the attribute keyUsage (RFC 5280) */
};
void pkcs8_drop(struct pkcs8 *p);
#define PKCS8_SCOPED __attribute__((cleanup(pkcs8_drop))) struct pkcs8

/* Reads the PKCS#8 at the start of `der` into a zeroed *out. ERR_NOTFOUND: it is none, or has a
 * type of key that Ringkeep lacks. ERR_ALGORITHM: OpenSSL cannot read this post-quantum key. */
enum err pkcs8_read(struct bytes der, struct pkcs8 *out) MUST_USE;
/* Also takes PKCS#1, SEC 1 and other types of key, for which it sets only `key`. */
enum err pkcs8_read_any(struct bytes der, struct pkcs8 *out) MUST_USE;
/* Counts the zeros and white space at the start, which tokens and editors append to DER. */
size_t pkcs8_padding_size(struct bytes rest);

#endif

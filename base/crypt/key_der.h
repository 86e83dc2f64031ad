/* SPDX-License-Identifier: Apache-2.0 */
/* Converts RSA and EC keys between their DER encodings and their components, for keys whose values
 * a client is allowed to hold. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_KEY_DER_H
#define RINGKEEP_BASE_CRYPT_KEY_DER_H

#include "base/crypt/x509_keyfile.h"

#define KEY_DER_RSA_NUMBERS 8u /* n, e, d, p, q, dp, dq, qi */

enum key_der_form {
    KEY_DER_PRIVATE, /* PKCS#1 or SEC 1 */
    KEY_DER_PKCS8,
    KEY_DER_RSA_PUBLIC, /* PKCS#1 */
    KEY_DER_SPKI
};

struct key_der {
    struct evp_pkey_st *key;
    struct keyfile_item parts;
};
void key_der_drop(struct key_der *k);
#define KEY_DER_SCOPED __attribute__((cleanup(key_der_drop))) struct key_der

/* These fill a zeroed *out. ERR_DATA_INVALID: the input is no RSA or EC key. */
enum err key_der_read(struct bytes der, enum keyfile_kind kind, struct key_der *out) MUST_USE;
/* Takes 2 big-endian numbers for a public key, or KEY_DER_RSA_NUMBERS for a private one. */
enum err key_der_from_rsa(const struct bytes *numbers, size_t count, struct key_der *out) MUST_USE;
enum err key_der_from_public(const struct keyfile_public *parts, struct key_der *out) MUST_USE;
/* Generates an RSA key, or a key on the NIST prime curve of that size. */
enum err key_der_generate(bool rsa, unsigned bits, struct key_der *out) MUST_USE;

unsigned key_der_bits(const struct key_der *k);
enum err key_der_write(const struct key_der *k, enum key_der_form form, struct buf *out) MUST_USE;
/* Writes the SHA-256 of a DER certificate's public key in hex. */
#define KEY_DER_PUBLIC_NAME 65u
enum err key_der_public_name(struct bytes certificate, char out[KEY_DER_PUBLIC_NAME]) MUST_USE;
/* Writes the subject of a DER certificate as ASCII in the form of RFC 2253. If that is empty or too
 * long, it writes key_der_public_name, for which `out` must have space. */
enum err key_der_subject(struct bytes certificate, char *out, size_t capacity) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Signature operations that need no secret: converting between the ECDSA formats, and recovering
 * the data from an RSA signature. Pure functions; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_SIGNATURE_H
#define RINGKEEP_BASE_CRYPT_SIGNATURE_H

#include "base/bytes.h"

/* An ECDSA signature is either raw, r || s as in PKCS#11, or a DER sequence of r and s, as OpenSSL,
 * X.509 and most applications expect. */
#define ECDSA_DER_MAX 160u

/* Returns the number of bytes written, or 0 if raw is malformed. */
size_t ecdsa_to_der(struct bytes raw, uint8_t out[ECDSA_DER_MAX]);
/* Converts DER to r || s, each of `half` bytes. Returns false if der is malformed. */
bool ecdsa_from_der(struct bytes der, size_t half, uint8_t *out);

/* The RSA public operation (RFC 8017, 5.2.2 and 8.2.2). out must hold modulus.size bytes, and *size
 * receives the number written. With pkcs1, block type 1 padding is checked and removed; otherwise
 * all modulus.size bytes are returned. ERR_KEY_SIZE: the modulus is not 2048 to 8192 bits, or the
 * exponent is invalid; ERR_SIGNATURE_LENGTH; ERR_SIGNATURE_INVALID; ERR_NOMEM. */
enum err crypt_rsa_recover(struct bytes modulus,
                           struct bytes exponent,
                           bool pkcs1,
                           struct bytes signature,
                           uint8_t *out,
                           size_t *size) MUST_USE;

#endif

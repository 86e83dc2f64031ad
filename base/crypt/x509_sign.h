/* SPDX-License-Identifier: Apache-2.0 */
/* Signs a certificate in two steps, for a signing key that OpenSSL cannot access. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SIGN_H
#define RINGKEEP_BASE_CRYPT_X509_SIGN_H

#include "base/bytes.h"

#define X509_SIGN_FILE 131072u /* the largest signature has 49,856 bytes */

/* file is a PEM or DER certificate with any signature, and algorithm is the DER AlgorithmIdentifier
 * of the new signature. draft receives the certificate with that algorithm, and body the bytes to
 * sign. ERR_DATA_INVALID: file is not a certificate. */
enum err x509_sign_begin(struct bytes file,
                         struct bytes algorithm,
                         struct buf *draft,
                         struct buf *body) MUST_USE;
/* Adds the signature to the draft and encodes it as PEM. */
enum err x509_sign_end(struct bytes draft, struct bytes signature, struct buf *pem) MUST_USE;

#endif

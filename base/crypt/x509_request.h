/* SPDX-License-Identifier: Apache-2.0 */
/* Builds a certificate request (PKCS#10) in steps, for a key that OpenSSL cannot access. */
#ifndef RINGKEEP_BASE_CRYPT_X509_REQUEST_H
#define RINGKEEP_BASE_CRYPT_X509_REQUEST_H

#include "base/bytes.h"

/* Encodes "/O=Example/CN=host", or "CN=host,O=Example" in the reverse order of RFC 4514. A
 * backslash escapes the next character. ERR_DATA_INVALID. */
enum err x509_request_subject(const char *text, struct buf *out) MUST_USE;
/* Appends a name that starts with DNS:, IP:, email: or URI:, or a bare host name or address.
 * ERR_DATA_INVALID. */
enum err x509_request_alt_name(const char *text, struct buf *out) MUST_USE;
/* out receives the bytes to sign. */
enum err x509_request_body(struct bytes subject,
                           struct bytes public_pem,
                           struct bytes alt_names,
                           struct buf *out) MUST_USE;
/* algorithm is the signature's DER AlgorithmIdentifier. */
enum err x509_request_end(struct bytes body,
                          struct bytes algorithm,
                          struct bytes signature,
                          struct buf *pem) MUST_USE;

#endif

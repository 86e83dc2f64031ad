/* SPDX-License-Identifier: Apache-2.0 */
/* Builds a certificate request (PKCS#10) in steps, for a key that OpenSSL cannot access. */
#ifndef RINGKEEP_BASE_CRYPT_X509_REQUEST_H
#define RINGKEEP_BASE_CRYPT_X509_REQUEST_H

#include "base/bytes.h"

/* Encodes a subject given as "/O=Example/CN=host", or as "CN=host,O=Example" in RFC 4514's reverse
 * order. A backslash escapes the next character. Bad syntax gives ERR_DATA_INVALID. */
enum err x509_request_subject(const char *text, struct buf *out) MUST_USE;
/* Appends a subject alternative name in DER. text starts with DNS:, IP:, email: or URI:, or is a
 * bare host name or address. Anything else gives ERR_DATA_INVALID. */
enum err x509_request_alt_name(const char *text, struct buf *out) MUST_USE;
/* Builds the CertificationRequestInfo, which the caller must sign. */
enum err x509_request_body(struct bytes subject,
                           struct bytes public_pem,
                           struct bytes alt_names,
                           struct buf *out) MUST_USE;
/* Encodes the signed request as PEM. algorithm is the signature's DER AlgorithmIdentifier. */
enum err x509_request_end(struct bytes body,
                          struct bytes algorithm,
                          struct bytes signature,
                          struct buf *pem) MUST_USE;

#endif

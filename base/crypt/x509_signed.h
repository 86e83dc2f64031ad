/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the signed bytes and the signature of certificates, revocation lists, requests and OCSP
 * responses, exactly as they are encoded. Nothing is verified. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SIGNED_H
#define RINGKEEP_BASE_CRYPT_X509_SIGNED_H

#include "base/bytes.h"

/* The bytes point into the input. */
struct x509_signed {
    const char *kind; /* "certificate", "revocation list", "request" or "OCSP response" */
    struct bytes body, signature;
    struct bytes serial; /* of a certificate, without a leading zero */
};
typedef enum err (*x509_signed_cb)(void *arg, const struct x509_signed *found);

/* Calls cb for each of them in a series of DER values, also inside containers such as PKCS#7.
 * Returns ERR_MALFORMED at the first bytes that are no complete SEQUENCE. */
enum err x509_signed_each(struct bytes der, x509_signed_cb cb, void *arg) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Makes keys and certificates for TLS clients whose server knows them by their public keys. Each
 * certificate has a CA of its own, whose key is discarded, because some devices accept no
 * certificate without its issuer's. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_CLIENT_H
#define RINGKEEP_BASE_CRYPT_X509_CLIENT_H

#include "base/crypt/x509_sign.h"

/* Appends a new P-256 key in PEM. */
enum err x509_client_key(struct buf *pem) MUST_USE;
/* Makes a DER request for CN=name. ERR_DATA_INVALID: x509_client_key did not make such a key. */
enum err x509_client_request(struct bytes key_pem, const char *name, struct buf *der) MUST_USE;
/* Whether this is the unencrypted key of the DER certificate. */
bool x509_client_key_fits(struct bytes key_pem, struct bytes certificate);

struct x509_client {
    struct buf certificate, issuer; /* DER */
    char why[X509_WHY];             /* the cause of ERR_DATA_INVALID */
};
/* Verifies the DER request, and certifies its key and names. The caller drops both buffers. */
enum err x509_client_issue(struct bytes request,
                           int64_t now_s,
                           int64_t ends_s,
                           struct x509_client *out) MUST_USE;

#endif

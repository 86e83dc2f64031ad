/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the identifiers of RSA and ECDSA signatures. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_ALGORITHM_H
#define RINGKEEP_BASE_CRYPT_X509_ALGORITHM_H

#include "base/crypt/digest.h"

enum x509_scheme { X509_SCHEME_OTHER, X509_SCHEME_PKCS1, X509_SCHEME_PSS, X509_SCHEME_ECDSA };

struct x509_algorithm {
    enum x509_scheme scheme;
    enum digest_kind hash, mgf; /* DIGEST_KINDS if unknown */
    size_t salt_size;           /* only PSS has mgf and salt_size */
};

/* Describes the signature of a certificate, revocation list or request, and copies its
 * AlgorithmIdentifier. Anything else has X509_SCHEME_OTHER. */
struct x509_algorithm x509_algorithm_of(struct bytes der, struct buf *identifier);
/* Replaces *out with the AlgorithmIdentifier. ERR_ALGORITHM: this OpenSSL knows none. */
enum err x509_algorithm_encode(const struct x509_algorithm *a, struct buf *out) MUST_USE;

/* What a certificate for an RSA-PSS key demands of that key's signatures (RFC 4055). */
struct x509_demand {
    bool needs_pss, has_parameters;
    struct x509_algorithm parameters; /* the salt may be longer */
};
struct x509_demand x509_algorithm_demand(struct bytes certificate);

#endif

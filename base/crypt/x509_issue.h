/* SPDX-License-Identifier: Apache-2.0 */
/* Drafts a new certificate under a profile, or the renewal of an old one. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_ISSUE_H
#define RINGKEEP_BASE_CRYPT_X509_ISSUE_H

#include "base/crypt/x509_request.h"

struct x509_profile {
    const char *name;
    const char *purpose; /* the extended key usage, or NULL */
    bool is_ca, is_server;
};
const struct x509_profile *x509_profile_named(const char *name); /* NULL if unknown */

enum x509_serial { X509_SERIAL_AS_NEEDED, X509_SERIAL_KEEP, X509_SERIAL_NEW };

/* Who signed the old certificate. */
enum x509_origin {
    X509_BY_SIGNER,
    X509_BY_SIBLING /* another CA key of its keyring */,
    X509_BY_STRANGER
};

struct x509_order {
    const struct x509_profile *profile; /* may be NULL for a renewal */
    const struct x509_names *names;     /* override those of `renewed` and of the request */
    struct bytes request;               /* empty for a self-signed certificate */
    struct bytes renewed;               /* the old certificate, or empty */
    enum x509_origin origin;
    int64_t now_s, ends_s;
    long path_length;       /* the levels of CAs allowed below a CA; -1 for no limit */
    bool keeps_path_length; /* that of `renewed` overrides path_length */
    enum x509_serial serial;
    const char *const *extensions; /* NAME=VALUE in OpenSSL's syntax */
    size_t extension_count;
};
/* Whether the draft's signer signed the certificate. ERR_ALGORITHM: this OpenSSL cannot tell.
 * ERR_DATA_INVALID: it did not. */
enum err x509_issue_signed(const struct x509_draft *d, struct bytes old) MUST_USE;
/* Whether `old` has the order's key, was signed by the draft's signer, and is a CA's certificate
 * if the profile is for one. A Crypto User can store any other certificate. */
bool x509_issue_renews(const struct x509_draft *d, const struct x509_order *o, struct bytes old);
/* Verifies the request, and takes only its key and names. A renewal starts as a copy of the old
 * certificate, less what another issuer may not pass on. d->why also explains ERR_USAGE. */
enum err x509_issue_draft(struct x509_draft *d, const struct x509_order *o) MUST_USE;

#endif

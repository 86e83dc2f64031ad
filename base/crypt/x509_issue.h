/* SPDX-License-Identifier: Apache-2.0 */
/* Drafts a new certificate under a profile. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_ISSUE_H
#define RINGKEEP_BASE_CRYPT_X509_ISSUE_H

#include "base/crypt/x509_request.h"

struct x509_profile {
    const char *name;
    const char *purpose; /* the extended key usage, or NULL */
    unsigned days;       /* the default validity */
    bool is_ca, is_server;
};
const struct x509_profile *x509_profile_named(const char *name); /* NULL if unknown */

struct x509_order {
    const struct x509_profile *profile;
    struct x509_names *names; /* its empty parts are filled in from the request */
    struct bytes request;     /* empty for a self-signed certificate */
    int64_t now_s, ends_s;
    long path_length;       /* the levels of CAs allowed below a CA; -1 for no limit */
    struct bytes renewed;   /* the CA's old certificate, or empty */
    bool keeps_path_length; /* that of `renewed` overrides path_length */
};
/* Whether `old` is a CA's certificate with the order's key and subject. Unless it is trusted, the
 * draft's signer must have signed it. */
bool x509_issue_renews(const struct x509_draft *d,
                       const struct x509_order *o,
                       struct bytes old,
                       bool is_trusted);
/* Whether both are certificates of one CA, by key and subject, and `fresh` lacks the key identifier
 * of `old`. What the CA issued under `old` then does not chain to `fresh`. */
bool x509_issue_changes_key_id(struct bytes old, struct bytes fresh);
/* Verifies the request, and takes only its key and names. */
enum err x509_issue_draft(struct x509_draft *d, const struct x509_order *o) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a CA's old certificate, and says which chains the new one breaks. */
#ifndef RINGKEEP_CLI_KEY_CERT_RENEWAL_H
#define RINGKEEP_CLI_KEY_CERT_RENEWAL_H

#include "base/crypt/x509_issue.h"
#include "cli/key/cert_signing.h"

/* Returns the newest certificate with this encoded subject that the order may renew, or nothing. */
struct bytes cert_renewal_source(const struct cert_signing *x,
                                 const struct cert_set *stored,
                                 const struct x509_order *order,
                                 struct bytes subject);
/* Returns the certificate of the drafted CA that is most like the draft, or nothing. Anybody may
 * have stored it, so it serves only for comparison. */
struct bytes cert_renewal_predecessor(const struct cert_signing *x, const struct cert_set *stored);
/* Finds out who signed the certificate of --from, and says so unless it was the signing key. */
enum err cert_renewal_origin(struct cert_signing *x, struct x509_order *order) MUST_USE;
/* Whether the draft renews the CA of `old` with the same key identifier and constraints. */
bool cert_renewal_keeps_limits(const struct cert_signing *x, struct bytes old);
/* Prints what becomes of the certificates that were issued under `old`, which may be empty. */
enum err cert_renewal_advise(const struct cert_signing *x,
                             const struct cert_set *stored,
                             struct bytes old) MUST_USE;

#endif

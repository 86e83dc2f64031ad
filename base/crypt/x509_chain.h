/* SPDX-License-Identifier: Apache-2.0 */
/* Checks how certificates are related and writes chain files. Defined in x509.c; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_CHAIN_H
#define RINGKEEP_BASE_CRYPT_X509_CHAIN_H

#include "base/crypt/x509.h"

bool x509_cert_same_key(struct bytes one, struct bytes other);
/* Whether the issuer's key signed the certificate. Names and dates are not checked. */
bool x509_cert_signed_by(struct bytes der, struct bytes issuer);
/* Whether `link` is a CA certificate that `previous` issued for the key of the root `next`. */
bool x509_cert_links(struct bytes link, struct bytes previous, struct bytes next);
/* Writes the nonempty entries as PEM and sets *changed, unless the file already matches them. */
enum err x509_chain_write(const char *path,
                          const struct bytes *der,
                          size_t count,
                          bool *changed) MUST_USE;
/* Reads when a PEM file's first certificate expires, and when the earliest of all does, as Unix
 * times. Both are unchanged if the file has no certificate. */
void x509_chain_expiry(const char *path, int64_t *first_s, int64_t *earliest_s);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Relations between certificates, and files with several of them (x509.c). Any thread. */
#ifndef RINGKEEP_BASE_CRYPT_X509_CHAIN_H
#define RINGKEEP_BASE_CRYPT_X509_CHAIN_H

#include "base/crypt/x509.h"

bool x509_cert_same_key(struct bytes one, struct bytes other);
/* Checks only the signature. */
bool x509_cert_signed_by(struct bytes der, struct bytes issuer);
/* Whether `link` is a CA certificate by `previous` for the key of the self-signed `next`. */
bool x509_cert_links(struct bytes link, struct bytes previous, struct bytes next);
/* Replaces the file and sets *changed, unless it holds exactly these. Skips empty entries. */
enum err x509_chain_write(const char *path,
                          const struct bytes *der,
                          size_t count,
                          bool *changed) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Extracts a certificate's encoded public key. Defined in x509.c; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SPKI_H
#define RINGKEEP_BASE_CRYPT_X509_SPKI_H

#include "base/bytes.h"

/* Appends the SubjectPublicKeyInfo in DER. ERR_MALFORMED: not a certificate. */
enum err x509_cert_spki(struct bytes der, struct buf *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The public key of a certificate, as it is encoded there (x509.c). Any thread. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SPKI_H
#define RINGKEEP_BASE_CRYPT_X509_SPKI_H

#include "base/bytes.h"

/* Appends the SubjectPublicKeyInfo in DER. ERR_MALFORMED: not a certificate. */
enum err x509_cert_spki(struct bytes der, struct buf *out) MUST_USE;

#endif

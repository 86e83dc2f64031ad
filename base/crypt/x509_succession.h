/* SPDX-License-Identifier: Apache-2.0 */
/* Judges whether what a CA has issued still chains to its new certificate. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SUCCESSION_H
#define RINGKEEP_BASE_CRYPT_X509_SUCCESSION_H

#include "base/bytes.h"

/* The first of these that applies. */
enum x509_succession {
    X509_NO_CA, /* one of the two is not a CA's certificate */
    X509_OTHER_SUBJECT,
    X509_OTHER_KEY,
    X509_OTHER_KEY_ID,
    X509_OTHER_ENCODING, /* of the subject, which Go compares byte by byte */
    X509_OTHER_ISSUER,
    X509_OTHER_SERIAL,
    X509_SAME_SERIAL
};
enum x509_succession x509_succession_of(struct bytes old, struct bytes fresh);
/* Whether what this CA has issued is likely to name its serial number: it names its own issuer in
 * that way, as with Easy-RSA, or has no key identifier to be named by. */
bool x509_succession_needs_serial(struct bytes ca);
/* Whether a CA keeps its subject, key, key identifier, path length and other constraints. */
bool x509_succession_keeps_limits(struct bytes old, struct bytes fresh);

/* `openssl req -x509` sets CA:TRUE in every certificate, so that flag alone does not show a CA. */
enum x509_role {
    X509_ROLE_END_ENTITY, /* it has a host's name, or an extended key usage */
    X509_ROLE_UNCLEAR,
    X509_ROLE_NAMED_CA, /* only a word of its common name, such as "CA" or "Root", says so */
    X509_ROLE_CA        /* it has the usage to sign certificates, or limits for them */
};
enum x509_role x509_succession_role(struct bytes der);

#endif

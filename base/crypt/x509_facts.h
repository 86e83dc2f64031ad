/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a certificate for lists and reports. Nothing is verified. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_FACTS_H
#define RINGKEEP_BASE_CRYPT_X509_FACTS_H

#include "base/bytes.h"

#define X509_DAYS_MAX 36500u
#define X509_DATE 24u

/* All texts are UTF-8 without control characters. */
struct x509_facts {
    char *subject, *issuer; /* RFC 4514 */
    char *serial;           /* hexadecimal */
    char *names;            /* alternative names, such as DNS:host, separated by spaces */
    int64_t starts_s, ends_s;
    char starts[X509_DATE], ends[X509_DATE]; /* RFC 3339, and not before 1970 */
    bool is_ca;
};
void x509_facts_drop(struct x509_facts *f);
#define X509_FACTS_SCOPED __attribute__((cleanup(x509_facts_drop))) struct x509_facts

/* *out must be zero at first. ERR_DATA_INVALID: not a certificate. */
enum err x509_facts_read(struct bytes der, struct x509_facts *out) MUST_USE;
/* Whether the certificate is for the key in this SubjectPublicKeyInfo. */
bool x509_facts_has_key(struct bytes der, struct bytes key);
/* Whether it has an extended key usage, and that includes TLS servers. */
bool x509_facts_names_server_purpose(struct bytes der);
/* Whether its key has a compressed point or an unnamed curve, which Java cannot read. */
bool x509_facts_has_rare_ec_form(struct bytes der);
/* Whether the certificate's subject equals this encoded name, by the rules of path building. */
bool x509_facts_has_subject(struct bytes der, struct bytes name);
/* Whether its authority key identifier names the certificate `ca` by its serial number. */
bool x509_facts_names_serial(struct bytes der, struct bytes ca);

#endif

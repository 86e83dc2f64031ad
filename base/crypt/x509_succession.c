/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the fields by which verifiers find an issuer. */
#include "base/crypt/x509_succession.h"

#include "base/crypt/x509_build.h"

static struct bytes encoded_subject(const X509 *cert)
{
    struct bytes der = { NULL, 0 };
    (void)X509_NAME_get0_der(X509_get_subject_name(cert), &der.data, &der.size);
    return der;
}

enum x509_succession x509_succession_of(struct bytes old, struct bytes fresh)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *a = X509_DECODE(X509, old);
    CERT_SCOPED *b = X509_DECODE(X509, fresh);
    if (a == NULL || b == NULL || X509_check_ca(a) == 0 || X509_check_ca(b) == 0) {
        return X509_NO_CA;
    }
    if (X509_subject_name_cmp(a, b) != 0) {
        return X509_OTHER_SUBJECT;
    }
    if (!x509_is_for_key(old, X509_get_X509_PUBKEY(b))) {
        return X509_OTHER_KEY;
    }
    const ASN1_OCTET_STRING *was = X509_get0_subject_key_id(a), *is = X509_get0_subject_key_id(b);
    if (was != NULL && (is == NULL || ASN1_OCTET_STRING_cmp(was, is) != 0)) {
        return X509_OTHER_KEY_ID;
    }
    if (!bytes_equal(encoded_subject(a), encoded_subject(b))) {
        return X509_OTHER_ENCODING;
    }
    if (X509_issuer_name_cmp(a, b) != 0) {
        return X509_OTHER_ISSUER;
    }
    return X509_issuer_and_serial_cmp(a, b) == 0 ? X509_SAME_SERIAL : X509_OTHER_SERIAL;
}

bool x509_succession_needs_serial(struct bytes ca)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, ca);
    return cert != NULL &&
           (X509_get0_authority_serial(cert) != NULL || X509_get0_subject_key_id(cert) == NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the fields by which verifiers find an issuer. */
#include "base/crypt/x509_succession.h"

#include <ctype.h>
#include <strings.h>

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

static struct bytes extension_of(const X509 *cert, int nid)
{
    const int at = X509_get_ext_by_NID(cert, nid, -1);
    if (at < 0) {
        return bytes_of(NULL, 0);
    }
    return x509_string(X509_EXTENSION_get_data(X509_get_ext(cert, at)));
}

bool x509_succession_keeps_limits(struct bytes old, struct bytes fresh)
{
    static const int limits[] = { NID_name_constraints,     NID_ext_key_usage,
                                  NID_certificate_policies, NID_policy_mappings,
                                  NID_policy_constraints,   NID_inhibit_any_policy };
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *a = X509_DECODE(X509, old);
    CERT_SCOPED *b = X509_DECODE(X509, fresh);
    bool keeps = x509_succession_of(old, fresh) > X509_OTHER_KEY_ID &&
                 X509_get_pathlen(a) == X509_get_pathlen(b);
    for (size_t i = 0; keeps && i < sizeof limits / sizeof limits[0]; i++) {
        keeps = bytes_equal(extension_of(a, limits[i]), extension_of(b, limits[i]));
    }
    return keeps;
}

static bool has_host_name(const X509 *cert)
{
    ALT_NAMES_SCOPED *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const int type = sk_GENERAL_NAME_value(names, i)->type;
        if (type == GEN_DNS || type == GEN_IPADD) {
            return true;
        }
    }
    return false;
}

static bool is_ca_word(const uint8_t *word, size_t size)
{
    static const char *const words[] = { "ca",  "root",    "rootca",       "subca",
                                         "pki", "issuing", "intermediate", "authority" };
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (size == strlen(words[i]) && strncasecmp((const char *)word, words[i], size) == 0) {
            return true;
        }
    }
    return size > 2 && memcmp(word + size - 2, "CA", 2) == 0; /* as in ExampleCA */
}

/* Only the first label of a host's name counts, since "ca" is also a country's domain. */
static enum x509_role role_by_name(const X509 *cert)
{
    const X509_NAME *subject = X509_get_subject_name(cert);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0) {
        return X509_ROLE_NAMED_CA; /* a server or person would have one */
    }
    const struct bytes name =
        x509_string(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    const bool is_one_word = name.size > 0 && memchr(name.data, ' ', name.size) == NULL;
    for (size_t begin = 0, end = 0; end <= name.size; end++) {
        if (end < name.size && isalpha(name.data[end])) {
            continue;
        }
        if (is_ca_word(name.data + begin, end - begin)) {
            return X509_ROLE_NAMED_CA;
        }
        if (is_one_word && end < name.size && name.data[end] == '.') {
            return X509_ROLE_END_ENTITY;
        }
        begin = end + 1;
    }
    return bytes_equal(name, bytes_of_text("localhost")) ? X509_ROLE_END_ENTITY : X509_ROLE_UNCLEAR;
}

enum x509_role x509_succession_role(struct bytes der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    if (cert == NULL || X509_check_ca(cert) == 0) {
        return X509_ROLE_END_ENTITY;
    }
    /* X509_check_ca has refused a key usage without keyCertSign. */
    if (x509_has_extension(cert, NID_key_usage) || X509_get_pathlen(cert) >= 0 ||
        x509_has_extension(cert, NID_name_constraints)) {
        return X509_ROLE_CA;
    }
    if (has_host_name(cert) || x509_has_extension(cert, NID_ext_key_usage)) {
        return X509_ROLE_END_ENTITY;
    }
    return role_by_name(cert);
}

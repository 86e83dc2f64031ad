/* SPDX-License-Identifier: Apache-2.0 */
/* The certificate profiles, and the checks of a request. */
#include "base/crypt/x509_issue.h"

#include <openssl/core_names.h>

#include "base/crypt/crypt.h"
#include "base/crypt/x509_build.h"
#include "base/crypt/x509_facts.h"

#define SERIAL_SIZE 16u
#define BACKDATE_S 300        /* for verifiers whose clocks are slow */
#define SECURITY_BITS_MIN 112 /* RSA-2048 */

static const struct x509_profile profiles[] = {
    { "ca", NULL, 3650, .is_ca = true },
    { "server", "serverAuth", 365, .is_server = true },
    { "client", "clientAuth", 365, .is_ca = false },
    { "code-signing", "codeSigning", 365, .is_ca = false },
};

const struct x509_profile *x509_profile_named(const char *name)
{
    for (size_t i = 0; name != NULL && i < sizeof profiles / sizeof profiles[0]; i++) {
        if (strcmp(name, profiles[i].name) == 0) {
            return &profiles[i];
        }
    }
    return NULL;
}

static bool has_explicit_curve(const X509_PUBKEY *key)
{
    X509_ALGOR *algorithm = NULL;
    return X509_PUBKEY_get0_param(NULL, NULL, NULL, &algorithm, key) == 1 &&
           OBJ_obj2nid(algorithm->algorithm) == NID_X9_62_id_ecPublicKey &&
           (algorithm->parameter == NULL || algorithm->parameter->type != V_ASN1_OBJECT);
}

/* X509_set_pubkey takes only keys that OpenSSL can decode. OpenSSL 4 returns the field as const. */
static enum err set_encoded_key(X509 *cert, const X509_PUBKEY *key)
{
    return x509_copy_key((X509_PUBKEY *)(uintptr_t)X509_get_X509_PUBKEY(cert), key);
}

static enum err take_request(struct x509_draft *d, const struct x509_order *o, X509 *cert)
{
    CSR_SCOPED *request = X509_DECODE(X509_REQ, o->request);
    REQUIRE(request != NULL && x509_names_copy(o->request, o->names) == ERR_OK,
            x509_refuse(d, "the request's extensions are malformed; ask for a new request"));
    EVP_PKEY *key = X509_REQ_get0_pubkey(request);
    REQUIRE(key != NULL, x509_refuse(d, "this machine's OpenSSL cannot read the request's key; "
                                        "post-quantum keys need OpenSSL 3.5"));
    REQUIRE(X509_REQ_verify_ex(request, key, crypt_ossl_library(), NULL) == 1,
            x509_refuse(d, "the request's signature is invalid; ask for a new request"));
    REQUIRE(EVP_PKEY_get_security_bits(key) >= SECURITY_BITS_MIN,
            x509_refuse(d, "the request's key is weaker than RSA-2048; ask for a stronger key"));
    REQUIRE(!has_explicit_curve(X509_REQ_get_X509_PUBKEY(request)),
            x509_refuse(d, "the request's key has explicit curve parameters, which verifiers "
                           "refuse; ask for a named curve"));
    if (EVP_PKEY_is_a(key, "EC")) { /* Go and Java cannot read a compressed point */
        TRY(from_ossl(EVP_PKEY_set_utf8_string_param(
            key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "uncompressed")));
        return from_ossl(X509_set_pubkey(cert, key));
    }
    return set_encoded_key(cert, X509_REQ_get_X509_PUBKEY(request));
}

/* TLS clients ignore the common name, so it must be repeated as an alternative name. */
static enum err name_host(const X509_NAME *subject, struct buf *alt_names)
{
    DER_SCOPED *text = NULL;
    const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    REQUIRE(index >= 0, ERR_NOTFOUND);
    const int size =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
    REQUIRE(size > 0 && strcspn((const char *)text, ":") == (size_t)size, ERR_DATA_INVALID);
    return x509_request_alt_name((const char *)text, alt_names);
}

static enum err set_names(struct x509_draft *d, const struct x509_order *o, X509 *cert)
{
    struct buf *alt_names = &o->names->alt_names;
    NAME_SCOPED *subject = X509_DECODE(X509_NAME, buf_bytes(&o->names->subject));
    const bool is_empty = X509_NAME_entry_count(subject) == 0;
    REQUIRE(!is_empty || (alt_names->size > 0 && !o->profile->is_ca && o->request.size > 0),
            x509_refuse(d, "the certificate needs a subject; add --subject"));
    TRY(from_ossl(X509_set_subject_name(cert, subject)));
    if (o->profile->is_server && alt_names->size == 0 && name_host(subject, alt_names) != ERR_OK) {
        return x509_refuse(d, "a server's certificate needs a host name or address; add --san");
    }
    if (alt_names->size == 0) {
        return ERR_OK;
    }
    ALT_NAMES_SCOPED *names = X509_DECODE(GENERAL_NAMES, buf_bytes(alt_names));
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        REQUIRE(x509_alt_name_is_valid(sk_GENERAL_NAME_value(names, i)),
                x509_refuse(d, "an alternative name is not a valid host name, address, email "
                               "address or URI; give the names with --san"));
    }
    return from_ossl(X509_add1_ext_i2d(cert, NID_subject_alt_name, names, is_empty, 0));
}

static enum err set_issuer(struct x509_draft *d, const struct x509_order *o, X509 *cert)
{
    CERT_SCOPED *issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
    if (o->request.size == 0) {
        return from_ossl(X509_set_issuer_name(cert, X509_get_subject_name(cert)));
    }
    REQUIRE(issuer != NULL, ERR_DATA_INVALID);
    const long levels = X509_get_pathlen(issuer);
    REQUIRE(ASN1_TIME_cmp_time_t(X509_get0_notBefore(issuer), (time_t)o->now_s + BACKDATE_S) < 0 &&
                ASN1_TIME_cmp_time_t(X509_get0_notAfter(issuer), (time_t)o->now_s) > 0,
            x509_refuse(d, "the issuer's certificate has expired or is not valid yet; renew it, or "
                           "check this machine's clock"));
    REQUIRE(!o->profile->is_ca || levels < 0 || (levels > 0 && o->path_length < levels),
            x509_refuse(d, "the issuer's path length does not allow this CA below it"));
    REQUIRE(
        o->profile->is_ca ||
            X509_NAME_cmp(X509_get_subject_name(cert), X509_get_subject_name(issuer)) != 0,
        x509_refuse(d, "the request has the issuer's own subject; give another with --subject"));
    return from_ossl(X509_set_issuer_name(cert, X509_get_subject_name(issuer)));
}

static enum err add_extension(X509 *cert, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, NULL, nid, value);
    const bool added = extension != NULL && X509_add_ext(cert, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return from_ossl(added);
}

static enum err apply_profile(const struct x509_order *o, X509 *cert)
{
    STRING_SCOPED *id = x509_key_identifier(X509_get_X509_PUBKEY(cert));
    ASN1_OBJECT *type = NULL;
    char limited[64];
    const char *constraints = "critical,CA:false", *usage = "critical,digitalSignature";
    REQUIRE(id != NULL, ERR_NOMEM);
    TRY(from_ossl(X509_PUBKEY_get0_param(&type, NULL, NULL, NULL, X509_get_X509_PUBKEY(cert))));
    if (o->profile->is_ca) {
        (void)snprintf(limited, sizeof limited, "critical,CA:true,pathlen:%ld", o->path_length);
        constraints = o->path_length < 0 ? "critical,CA:true" : limited;
        usage = "critical,digitalSignature,keyCertSign,cRLSign";
    } else if (o->profile->is_server && OBJ_obj2nid(type) == NID_rsaEncryption) {
        usage = "critical,digitalSignature,keyEncipherment";
    }
    TRY(add_extension(cert, NID_basic_constraints, constraints));
    TRY(add_extension(cert, NID_key_usage, usage));
    if (o->profile->purpose != NULL) {
        TRY(add_extension(cert, NID_ext_key_usage, o->profile->purpose));
    }
    return from_ossl(X509_add1_ext_i2d(cert, NID_subject_key_identifier, id, 0, 0));
}

bool x509_issue_renews(const struct x509_draft *d,
                       const struct x509_order *o,
                       struct bytes old,
                       bool is_trusted)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    if (!x509_facts_has_subject(old, buf_bytes(&o->names->subject))) {
        return false;
    }
    CERT_SCOPED *cert = X509_DECODE(X509, old);
    CSR_SCOPED *request = X509_DECODE(X509_REQ, o->request);
    SPKI_SCOPED *signer = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    BUF_SCOPED key = { 0 };
    const X509_PUBKEY *subject = signer;
    if (request != NULL) {
        subject = X509_REQ_get_X509_PUBKEY(request);
    }
    return cert != NULL && X509_check_ca(cert) != 0 &&
           X509_ENCODE(X509_PUBKEY, subject, &key) == ERR_OK &&
           x509_facts_has_key(old, buf_bytes(&key)) &&
           (is_trusted || X509_verify(cert, X509_PUBKEY_get0(signer)) == 1);
}

bool x509_issue_changes_key_id(struct bytes old, struct bytes fresh)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *a = X509_DECODE(X509, old);
    CERT_SCOPED *b = X509_DECODE(X509, fresh);
    BUF_SCOPED key = { 0 };
    if (a == NULL || b == NULL || X509_check_ca(a) == 0 || X509_check_ca(b) == 0 ||
        X509_NAME_cmp(X509_get_subject_name(a), X509_get_subject_name(b)) != 0 ||
        X509_ENCODE(X509_PUBKEY, X509_get_X509_PUBKEY(b), &key) != ERR_OK ||
        !x509_facts_has_key(old, buf_bytes(&key))) {
        return false;
    }
    const ASN1_OCTET_STRING *was = X509_get0_subject_key_id(a), *is = X509_get0_subject_key_id(b);
    return was != NULL && (is == NULL || ASN1_OCTET_STRING_cmp(was, is) != 0);
}

/* What a CA has issued refers to its key identifier, and a renewal must not lift its limits. */
static enum err inherit(const X509 *old, X509 *cert)
{
    static const int kept[] = { NID_subject_key_identifier, NID_name_constraints,
                                NID_ext_key_usage,          NID_certificate_policies,
                                NID_policy_mappings,        NID_policy_constraints,
                                NID_inhibit_any_policy };
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        const int at = X509_get_ext_by_NID(old, kept[i], -1);
        if (at >= 0) {
            X509_EXTENSION_free(X509_delete_ext(cert, X509_get_ext_by_NID(cert, kept[i], -1)));
            TRY(from_ossl(X509_add_ext(cert, X509_get_ext(old, at), -1)));
        }
    }
    return ERR_OK;
}

static enum err set_serial(X509 *cert)
{
    uint8_t serial[SERIAL_SIZE];
    TRY(crypt_random(serial, sizeof serial));
    serial[0] = (serial[0] & 0x3f) | 0x40; /* positive, and always of the same length */
    return from_ossl(ASN1_STRING_set(X509_get_serialNumber(cert), serial, sizeof serial));
}

enum err x509_issue_draft(struct x509_draft *d, const struct x509_order *o)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SPKI_SCOPED *own = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    CERT_SCOPED *cert = X509_new();
    REQUIRE(cert != NULL, ERR_NOMEM);
    if (o->request.size > 0) {
        TRY(take_request(d, o, cert));
    } else {
        TRY(set_encoded_key(cert, own));
    }
    TRY(from_ossl(X509_set_version(cert, X509_VERSION_3)));
    TRY(set_serial(cert));
    REQUIRE(ASN1_TIME_set(X509_getm_notBefore(cert), (time_t)(o->now_s - BACKDATE_S)) != NULL &&
                ASN1_TIME_set(X509_getm_notAfter(cert), (time_t)o->ends_s) != NULL,
            ERR_CRYPTO);
    CERT_SCOPED *old = X509_DECODE(X509, o->renewed);
    struct x509_order settled = *o;
    if (old != NULL && o->keeps_path_length) {
        settled.path_length = X509_get_pathlen(old);
    }
    TRY(apply_profile(&settled, cert));
    if (old != NULL) {
        TRY(inherit(old, cert));
    }
    TRY(set_names(d, o, cert));
    TRY(set_issuer(d, &settled, cert));
    return x509_draft_certificate(d, cert);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Fits a drafted certificate or revocation list to the key that will sign it. */
#include "base/crypt/x509_build.h"

static const char other_issuer[] = "the draft names another issuer than this key's certificate";

/* Returns a new authority key identifier, or NULL. `issuer` may be NULL. */
static AUTHORITY_KEYID *authority_of(const struct x509_draft *d, const X509 *issuer)
{
    SPKI_SCOPED *key = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    AUTHORITY_KEYID *id = AUTHORITY_KEYID_new();
    if (id == NULL) {
        return NULL;
    }
    if (issuer != NULL) {
        id->keyid = X509_get_ext_d2i(issuer, NID_subject_key_identifier, NULL, NULL);
    }
    if (id->keyid == NULL) {
        id->keyid = x509_key_identifier(key);
    }
    if (id->keyid == NULL) {
        AUTHORITY_KEYID_free(id);
        return NULL;
    }
    return id;
}

/* Whether the extensions have an authority key identifier, all of whose parts fit the issuer. */
static bool identifies(const X509_EXTENSIONS *extensions,
                       const X509 *issuer,
                       const AUTHORITY_KEYID *usual)
{
    AUTHORITY_SCOPED *id = X509V3_get_d2i(extensions, NID_authority_key_identifier, NULL, NULL);
    if (id == NULL || (id->keyid != NULL && ASN1_STRING_cmp(id->keyid, usual->keyid) != 0)) {
        return false;
    }
    return (id->keyid != NULL || id->serial != NULL) && X509_check_akid(issuer, id) == X509_V_OK;
}

/* Without the issuer's certificate its identifier is unknown, and a wrong one breaks the chain. */
static enum err check_without_issuer(struct x509_draft *d, const X509_EXTENSIONS *extensions)
{
    AUTHORITY_SCOPED *usual = authority_of(d, NULL);
    AUTHORITY_SCOPED *given = X509V3_get_d2i(extensions, NID_authority_key_identifier, NULL, NULL);
    REQUIRE(usual != NULL, ERR_NOMEM);
    if (given == NULL ||
        (given->keyid != NULL && ASN1_STRING_cmp(given->keyid, usual->keyid) == 0)) {
        return ERR_OK;
    }
    return x509_refuse(d,
                       "the draft's authority key identifier is not this key's; to replace it, "
                       "give the key's certificate with --issuer, or store it with 'cert import'");
}

/* -- certificates -- */

static enum err set_authority(const struct x509_draft *d, X509 *cert, const X509 *issuer)
{
    AUTHORITY_SCOPED *id = authority_of(d, issuer);
    REQUIRE(id != NULL, ERR_NOMEM);
    if (identifies(X509_get0_extensions(cert), issuer, id)) {
        return ERR_OK;
    }
    TRY(from_ossl(X509_set_version(cert, X509_VERSION_3)));
    return from_ossl(
        X509_add1_ext_i2d(cert, NID_authority_key_identifier, id, 0, X509V3_ADD_REPLACE));
}

static enum err fit_to_itself(struct x509_draft *d, X509 *cert)
{
    SPKI_SCOPED *key = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    STRING_SCOPED *signer = x509_key_identifier(key);
    STRING_SCOPED *subject = x509_key_identifier(X509_get_X509_PUBKEY(cert));
    REQUIRE(signer != NULL && subject != NULL, ERR_NOMEM);
    REQUIRE(ASN1_STRING_cmp(signer, subject) == 0 ||
                X509_PUBKEY_eq(key, X509_get_X509_PUBKEY(cert)) == 1, /* a compressed point */
            x509_refuse(d, "the draft is self-signed, but for another key; sign it with that key, "
                           "or draft it with -force_pubkey"));
    if (X509_get_ext_by_NID(cert, NID_authority_key_identifier, -1) < 0) {
        return ERR_OK; /* a root needs none */
    }
    return set_authority(d, cert, cert);
}

static enum err fit_to_issuer(struct x509_draft *d, X509 *cert, X509 *issuer)
{
    REQUIRE(X509_NAME_cmp(X509_get_issuer_name(cert), X509_get_subject_name(issuer)) == 0,
            x509_refuse(d, other_issuer));
    REQUIRE(X509_check_ca(issuer) != 0,
            x509_refuse(d, "this key's certificate is not that of a CA; choose the CA's key"));
    /* Go compares the two names byte by byte. */
    TRY(from_ossl(X509_set_issuer_name(cert, X509_get_subject_name(issuer))));
    return set_authority(d, cert, issuer);
}

enum err x509_draft_certificate(struct x509_draft *d, X509 *cert)
{
    CERT_SCOPED *issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
    DER_SCOPED *der = NULL;
    if (issuer != NULL) {
        TRY(fit_to_issuer(d, cert, issuer));
    } else if (X509_NAME_cmp(X509_get_issuer_name(cert), X509_get_subject_name(cert)) == 0) {
        TRY(fit_to_itself(d, cert));
    } else {
        TRY(check_without_issuer(d, X509_get0_extensions(cert)));
    }
    /* OpenSSL has no setter for the algorithm, but its getter points into the certificate. */
    X509_ALGOR *algorithm = X509_DECODE(X509_ALGOR, buf_bytes(&d->algorithm));
    const int rc = X509_ALGOR_copy((X509_ALGOR *)(uintptr_t)X509_get0_tbs_sigalg(cert), algorithm);
    X509_ALGOR_free(algorithm);
    TRY(from_ossl(rc));
    d->kind = X509_KIND_CERTIFICATE;
    const int size = i2d_re_X509_tbs(cert, &der);
    return x509_set_body(d, der, size);
}

static enum err adopt_certificate(struct x509_draft *d, X509 *cert)
{
    DER_SCOPED *old = NULL;
    const int size = i2d_re_X509_tbs(cert, &old);
    REQUIRE(size > 0, ERR_CRYPTO);
    TRY(x509_draft_certificate(d, cert));
    if (x509_has_extension(cert, NID_ct_precert_scts) &&
        !bytes_equal(bytes_of(old, (size_t)size), buf_bytes(&d->body))) {
        return x509_warn(d, "the draft's precertificate timestamps stay valid only if the logged "
                            "precertificate has the same changes");
    }
    return ERR_OK;
}

/* -- revocation lists -- */

static enum err fit_list(struct x509_draft *d, X509_CRL *list, X509 *issuer)
{
    AUTHORITY_SCOPED *id = authority_of(d, issuer);
    REQUIRE(id != NULL, ERR_NOMEM);
    REQUIRE(X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(issuer)) == 0,
            x509_refuse(d, other_issuer));
    REQUIRE((X509_get_key_usage(issuer) & KU_CRL_SIGN) != 0,
            x509_refuse(d, "this key's certificate lacks the key usage cRLSign"));
    TRY(from_ossl(X509_CRL_set_version(list, X509_CRL_VERSION_2)));
    TRY(from_ossl(X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer))));
    if (identifies(X509_CRL_get0_extensions(list), issuer, id)) {
        return ERR_OK;
    }
    return from_ossl(
        X509_CRL_add1_ext_i2d(list, NID_authority_key_identifier, id, 0, X509V3_ADD_REPLACE));
}

static enum err draft_list(struct x509_draft *d, X509_CRL *list)
{
    CERT_SCOPED *issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
    DER_SCOPED *der = NULL;
    REQUIRE(issuer != NULL, x509_refuse(d, "a revocation list needs the key's certificate; give it "
                                           "with --issuer, or store it with 'cert import'"));
    TRY(fit_list(d, list, issuer));
    const int size = i2d_re_X509_CRL_tbs(list, &der);
    REQUIRE(size > 0, ERR_CRYPTO);
    /* OpenSSL has no accessor for a list's algorithm, the field after the version. */
    SEQUENCE_SCOPED *fields = X509_DECODE(ASN1_SEQUENCE_ANY, bytes_of(der, (size_t)size));
    const ASN1_TYPE *algorithm = sk_ASN1_TYPE_value(fields, 1);
    REQUIRE(algorithm != NULL && algorithm->type == V_ASN1_SEQUENCE, ERR_CRYPTO);
    TRY(from_ossl(
        ASN1_STRING_set(algorithm->value.sequence, d->algorithm.data, (int)d->algorithm.size)));
    d->kind = X509_KIND_CRL;
    return X509_ENCODE(ASN1_SEQUENCE_ANY, fields, &d->body);
}

/* -- either -- */

enum err x509_draft_issuer_name(struct bytes der, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    CRL_SCOPED *list = X509_DECODE(X509_CRL, der);
    if (cert != NULL) {
        return X509_ENCODE(X509_NAME, X509_get_issuer_name(cert), out);
    }
    REQUIRE(list != NULL, ERR_DATA_INVALID);
    return X509_ENCODE(X509_NAME, X509_CRL_get_issuer(list), out);
}

enum err x509_draft_adopt(struct x509_draft *d, struct bytes der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    CRL_SCOPED *list = X509_DECODE(X509_CRL, der);
    if (cert != NULL) {
        return adopt_certificate(d, cert);
    }
    REQUIRE(list != NULL, ERR_DATA_INVALID);
    return draft_list(d, list);
}

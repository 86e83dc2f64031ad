/* SPDX-License-Identifier: Apache-2.0 */
/* Joins a body and a signature that was computed elsewhere, and verifies the result. */
#include "base/crypt/x509_sign.h"

#include <openssl/pem.h>

#include "base/crypt/pem.h"
#include "base/crypt/x509_build.h"

void x509_draft_drop(struct x509_draft *d)
{
    buf_drop(&d->algorithm);
    buf_drop(&d->key);
    buf_drop(&d->issuer);
    buf_drop(&d->body);
    buf_drop(&d->notes);
}

/* -- files -- */

enum x509_kind x509_kind_of(struct bytes der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    CRL_SCOPED *list = X509_DECODE(X509_CRL, der);
    CSR_SCOPED *request = X509_DECODE(X509_REQ, der);
    if (cert != NULL) {
        return X509_KIND_CERTIFICATE;
    }
    if (list != NULL) {
        return X509_KIND_CRL;
    }
    return request != NULL ? X509_KIND_REQUEST : X509_KIND_NONE;
}

enum err x509_each_block(struct bytes file, x509_block_cb cb, void *arg)
{
    PEM_BLOCK_SCOPED block = { 0 };
    for (enum err e = pem_next(&file, &block); e != ERR_NOTFOUND; e = pem_next(&file, &block)) {
        TRY(e);
        TRY(cb(arg, secret_bytes(&block.der)));
    }
    return ERR_OK;
}

enum err x509_append_pem(enum x509_kind kind, struct bytes der, struct buf *pem)
{
    static const char *const titles[] = { [X509_KIND_CERTIFICATE] = PEM_STRING_X509,
                                          [X509_KIND_CRL] = PEM_STRING_X509_CRL,
                                          [X509_KIND_REQUEST] = PEM_STRING_X509_REQ };
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    REQUIRE(bio != NULL && kind != X509_KIND_NONE &&
                PEM_write_bio(bio, titles[kind], "", der.data, (long)der.size) > 0,
            ERR_CRYPTO);
    const long size = BIO_get_mem_data(bio, &text);
    return buf_append(pem, bytes_of(text, (size_t)size), 2 * (size_t)X509_SIGN_FILE);
}

/* -- the result -- */

/* A bit string keeps its trailing zero bits, which a signature needs. */
static bool set_string(ASN1_STRING *string, struct bytes value)
{
#if OPENSSL_VERSION_MAJOR >= 4
    if (ASN1_STRING_type(string) == V_ASN1_BIT_STRING) {
        return ASN1_BIT_STRING_set1(string, value.data, value.size, 0) == 1;
    }
#else
    string->flags |= ASN1_STRING_FLAG_BITS_LEFT;
#endif
    return ASN1_STRING_set(string, value.data, (int)value.size) == 1;
}

static enum err push_part(ASN1_SEQUENCE_ANY *parts, int type, struct bytes value)
{
    STRING_SCOPED *string = ASN1_STRING_type_new(type);
    REQUIRE(string != NULL && set_string(string, value), ERR_NOMEM);
    ASN1_TYPE *part = ASN1_TYPE_new();
    if (part == NULL || ASN1_TYPE_set1(part, type, string) != 1 ||
        sk_ASN1_TYPE_push(parts, part) <= 0) {
        ASN1_TYPE_free(part);
        return ERR_NOMEM;
    }
    return ERR_OK;
}

enum err x509_sign_finish(const struct x509_draft *d, struct bytes signature, struct buf *der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SEQUENCE_SCOPED *parts = sk_ASN1_TYPE_new_null();
    REQUIRE(parts != NULL, ERR_NOMEM);
    TRY(push_part(parts, V_ASN1_SEQUENCE, buf_bytes(&d->body)));
    TRY(push_part(parts, V_ASN1_SEQUENCE, buf_bytes(&d->algorithm)));
    TRY(push_part(parts, V_ASN1_BIT_STRING, signature));
    return X509_ENCODE(ASN1_SEQUENCE_ANY, parts, der);
}

enum err x509_sign_blank(const struct x509_draft *d, struct buf *der)
{
    return x509_sign_finish(d, bytes_of_text("draft"), der);
}

static int ignore_signature(int ok, X509_STORE_CTX *path)
{
    return ok == 1 || X509_STORE_CTX_get_error(path) == X509_V_ERR_CERT_SIGNATURE_FAILURE;
}

/* Returns OpenSSL's objection, or NULL. Dates and private extensions are the CA's own choice. */
static const char *path_flaw(X509 *cert, X509 *issuer, unsigned long flags)
{
    X509_STORE *trusted = X509_STORE_new();
    X509_STORE_CTX *path = X509_STORE_CTX_new_ex(crypt_ossl_library(), NULL);
    const char *flaw = "out of memory";
    if (trusted != NULL && path != NULL && X509_STORE_add_cert(trusted, issuer) == 1 &&
        X509_STORE_CTX_init(path, trusted, cert, NULL) == 1) {
        X509_STORE_CTX_set_flags(path, flags | X509_V_FLAG_PARTIAL_CHAIN |
                                           X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_IGNORE_CRITICAL);
        X509_STORE_CTX_set_verify_cb(path, ignore_signature);
        flaw = NULL;
        if (X509_verify_cert(path) != 1) {
            flaw = X509_verify_cert_error_string(X509_STORE_CTX_get_error(path));
        }
    }
    X509_STORE_CTX_free(path);
    X509_STORE_free(trusted);
    return flaw;
}

enum err x509_sign_verify(struct x509_draft *d, struct bytes der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SPKI_SCOPED *signer = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    CERT_SCOPED *issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    CRL_SCOPED *list = X509_DECODE(X509_CRL, der);
    CSR_SCOPED *request = X509_DECODE(X509_REQ, der);
    EVP_PKEY *key = X509_PUBKEY_get0(signer);
    REQUIRE(key != NULL, ERR_ALGORITHM);
    if (issuer != NULL) {
        key = X509_get0_pubkey(issuer); /* it may restrict the key to another padding */
    }
    const bool is_signed =
        (cert != NULL && X509_verify(cert, key) == 1) ||
        (list != NULL && X509_CRL_verify(list, key) == 1) ||
        (request != NULL && X509_REQ_verify_ex(request, key, crypt_ossl_library(), NULL) == 1);
    REQUIRE(is_signed, x509_refuse(d, "the signature does not verify: check that the stored "
                                      "public key and certificate belong to this key"));
    return ERR_OK;
}

enum err x509_sign_check_path(struct x509_draft *d)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BUF_SCOPED blank = { 0 };
    if (d->kind != X509_KIND_CERTIFICATE) {
        return ERR_OK;
    }
    TRY(x509_sign_blank(d, &blank));
    CERT_SCOPED *issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
    CERT_SCOPED *cert = X509_DECODE(X509, buf_bytes(&blank));
    /* OpenSSL builds no path with a key that it cannot read. */
    if (cert == NULL || issuer == NULL || X509_get0_pubkey(cert) == NULL ||
        X509_get0_pubkey(issuer) == NULL) {
        return ERR_OK;
    }
    const char *flaw = path_flaw(cert, issuer, 0);
    if (flaw != NULL) {
        (void)snprintf(d->why, sizeof d->why,
                       "the result would not verify under the issuer's certificate: %s", flaw);
        return ERR_DATA_INVALID;
    }
    d->strict_flaw = path_flaw(cert, issuer, X509_V_FLAG_X509_STRICT);
    const uint32_t allowed = X509_get_extended_key_usage(issuer);
    if ((X509_get_extension_flags(cert) & EXFLAG_XKUSAGE) != 0 && (allowed & XKU_ANYEKU) == 0 &&
        (X509_get_extended_key_usage(cert) & ~allowed) != 0) {
        d->strict_flaw = "the issuer's extended key usage excludes this purpose";
    }
    return ERR_OK;
}

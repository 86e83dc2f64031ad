/* SPDX-License-Identifier: Apache-2.0 */
/* Signature and certificate chain verification with OpenSSL. */
#include "base/crypt/public_key.h"

#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/crypt/signature.h"
#include "base/crypt/x509_keyparts.h"

#define MIN_SECURITY_BITS 112
#define SECURITY_LEVEL 2 /* the OpenSSL level that requires 112 bits */
#define CHAIN_DEPTH 8

static char no_password[] = ""; /* keeps OpenSSL from prompting for encrypted PEM */

static BIO *reader(struct bytes text)
{
    return BIO_new_mem_buf(text.data, (int)text.size);
}

static X509 *next_certificate(BIO *bio)
{
    if (bio == NULL) {
        return NULL;
    }
    return PEM_read_bio_X509(bio, NULL, NULL, no_password);
}

static enum err adopt(EVP_PKEY *key, struct public_key **out)
{
    if (key == NULL) {
        return ERR_DATA_INVALID;
    }
    if (EVP_PKEY_get_security_bits(key) < MIN_SECURITY_BITS) {
        EVP_PKEY_free(key);
        return ERR_KEY_SIZE;
    }
    *out = (struct public_key *)key;
    return ERR_OK;
}

enum err public_key_from_parts(const struct keyfile_public *parts, struct public_key **out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    EVP_PKEY *key = NULL;
    TRY(crypt_init());
    REQUIRE(keyparts_public(parts, &key) == ERR_OK, ERR_DATA_INVALID);
    return adopt(key, out);
}

enum err public_key_from_pem(struct bytes pem, struct public_key **out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_init());
    BIO_SCOPED *first = reader(pem);
    BIO_SCOPED *second = reader(pem);
    CERT_SCOPED *certificate = next_certificate(first);
    if (certificate != NULL) {
        return adopt(X509_get_pubkey(certificate), out);
    }
    return adopt(second == NULL ? NULL : PEM_read_bio_PUBKEY(second, NULL, NULL, no_password), out);
}

void public_key_close(struct public_key *key)
{
    EVP_PKEY_free((EVP_PKEY *)key);
}

static bool verify_eddsa(EVP_PKEY *key, struct bytes data, struct bytes signature)
{
    MD_SCOPED *ctx = EVP_MD_CTX_new();
    return ctx != NULL && EVP_PKEY_is_a(key, "ED25519") == 1 &&
           EVP_DigestVerifyInit_ex(ctx, NULL, NULL, crypt_ossl_library(), NULL, key, NULL) == 1 &&
           EVP_DigestVerify(ctx, signature.data, signature.size, data.data, data.size) == 1;
}

static bool set_padding(EVP_PKEY_CTX *ctx, bool pss, const char *hash)
{
    EVP_MD *md = EVP_MD_fetch(crypt_ossl_library(), hash, NULL);
    const bool good =
        md != NULL &&
        EVP_PKEY_CTX_set_rsa_padding(ctx, pss ? RSA_PKCS1_PSS_PADDING : RSA_PKCS1_PADDING) == 1 &&
        EVP_PKEY_CTX_set_signature_md(ctx, md) == 1 &&
        (!pss || EVP_PKEY_CTX_set_rsa_pss_saltlen(ctx, RSA_PSS_SALTLEN_AUTO) == 1);
    EVP_MD_free(md);
    return good;
}

bool public_key_verify(struct public_key *key,
                       enum public_scheme scheme,
                       const char *hash,
                       struct bytes data,
                       struct bytes signature)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    EVP_PKEY *pkey = (EVP_PKEY *)key;
    const size_t size = ((size_t)EVP_PKEY_get_bits(pkey) + 7) / 8;
    uint8_t der[ECDSA_DER_MAX];
    if (scheme == PUBLIC_EDDSA) {
        return verify_eddsa(pkey, data, signature);
    }
    const bool ec = scheme == PUBLIC_ECDSA;
    if (EVP_PKEY_is_a(pkey, ec ? "EC" : "RSA") != 1 || signature.size != (ec ? 2 * size : size)) {
        return false;
    }
    if (ec) {
        signature = bytes_of(der, ecdsa_to_der(signature, der));
    }
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_pkey(crypt_ossl_library(), pkey, NULL);
    return ctx != NULL && EVP_PKEY_verify_init(ctx) == 1 &&
           (ec || set_padding(ctx, scheme == PUBLIC_PSS, hash)) &&
           EVP_PKEY_verify(ctx, signature.data, signature.size, data.data, data.size) == 1;
}

/* -- certificates ----------------------------------------------------------------------- */

bool public_has_certificate(struct bytes pem)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *bio = reader(pem);
    CERT_SCOPED *certificate = next_certificate(bio);
    return certificate != NULL;
}

static void report(const ASN1_STRING *name, enum public_name kind, public_name_cb cb, void *arg)
{
    DER_SCOPED *text = NULL;
    const int size = ASN1_STRING_to_UTF8(&text, name);
    if (size > 0) {
        cb(arg, kind, bytes_of(text, (size_t)size));
    }
}

static void report_names(X509 *leaf, public_name_cb cb, void *arg)
{
    const X509_NAME *subject = X509_get_subject_name(leaf);
    for (int i = 0; i < X509_NAME_entry_count(subject); i++) {
        const X509_NAME_ENTRY *entry = X509_NAME_get_entry(subject, i);
        const int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));
        if (nid == NID_commonName || nid == NID_organizationalUnitName) {
            report(X509_NAME_ENTRY_get_data(entry),
                   nid == NID_commonName ? PUBLIC_COMMON_NAME : PUBLIC_UNIT, cb, arg);
        }
    }
    GENERAL_NAMES *names = X509_get_ext_d2i(leaf, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        switch (name->type) {
            case GEN_DNS: report(name->d.ia5, PUBLIC_DNS, cb, arg); break;
            case GEN_EMAIL: report(name->d.ia5, PUBLIC_EMAIL, cb, arg); break;
            case GEN_URI: report(name->d.ia5, PUBLIC_URI, cb, arg); break;
            default: break;
        }
    }
    GENERAL_NAMES_free(names);
}

static bool read_chain(struct bytes der, STACK_OF(X509) * out)
{
    for (size_t used = 0; used < der.size;) {
        const uint8_t *at = der.data + used;
        X509 *certificate = d2i_X509(NULL, &at, (long)(der.size - used));
        if (certificate == NULL || sk_X509_push(out, certificate) <= 0) {
            X509_free(certificate);
            return false;
        }
        used = (size_t)(at - der.data);
    }
    return der.size > 0;
}

static void read_trusted(struct bytes pem, X509_STORE *out)
{
    BIO_SCOPED *bio = reader(pem);
    for (X509 *one = next_certificate(bio); one != NULL; one = next_certificate(bio)) {
        (void)X509_STORE_add_cert(out, one); /* a failure leaves it untrusted */
        X509_free(one);
    }
}

enum err public_verify_client(
    struct bytes chain, struct bytes trusted_pem, uint64_t now_s, public_name_cb cb, void *arg)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    STACK_OF(X509) *sent = sk_X509_new_null();
    X509_STORE *trusted = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    bool good = sent != NULL && trusted != NULL && ctx != NULL && read_chain(chain, sent) &&
                X509_STORE_CTX_init(ctx, trusted, sk_X509_value(sent, 0), sent) == 1 &&
                X509_STORE_CTX_set_purpose(ctx, X509_PURPOSE_SSL_CLIENT) == 1;
    if (good) {
        read_trusted(trusted_pem, trusted);
        X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN);
        X509_STORE_CTX_set_depth(ctx, CHAIN_DEPTH);
        X509_STORE_CTX_set_time(ctx, 0, (time_t)now_s);
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(ctx), SECURITY_LEVEL);
        good = X509_verify_cert(ctx) == 1;
    }
    if (good) {
        report_names(sk_X509_value(sent, 0), cb, arg);
    }
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(trusted);
    sk_X509_pop_free(sent, X509_free);
    REQUIRE(good, ERR_IDENTITY);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts and decrypts files as CMS AuthEnvelopedData. Like the key file reader, it uses OpenSSL's
 * default library context. */
#include "base/crypt/cms.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/cms.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"

#define RSA_MIN_BITS 2048

/* -- keys ------------------------------------------------------------------------------------- */

void cms_key_drop(struct keyfile_objects *key)
{
    EVP_PKEY_free(key->key);
    X509_free(key->certificate);
    *key = (struct keyfile_objects){ NULL, NULL };
}

static EVP_PKEY *key_of(const struct keyfile_objects *k)
{
    if (k->certificate != NULL) {
        return X509_get0_pubkey(k->certificate);
    }
    return k->key;
}

enum err cms_key_load(struct bytes file,
                      bool is_private,
                      keyfile_password_cb ask,
                      void *arg,
                      struct keyfile_objects *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_init());
    TRY(x509_keyfile_objects(file, is_private, ask, arg, out));
    const EVP_PKEY *key = key_of(out);
    if (key != NULL &&
        (EVP_PKEY_is_a(key, "EC") == 1 ||
         (EVP_PKEY_is_a(key, "RSA") == 1 && EVP_PKEY_get_bits(key) >= RSA_MIN_BITS))) {
        return ERR_OK;
    }
    return ERR_ALGORITHM;
}

bool cms_key_x25519(const struct keyfile_objects *k, uint8_t public_key[32], uint8_t *private_key)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const EVP_PKEY *key = key_of(k);
    size_t size = 32;
    return key != NULL && EVP_PKEY_is_a(key, "X25519") == 1 &&
           EVP_PKEY_get_raw_public_key(key, public_key, &size) == 1 &&
           (private_key == NULL || EVP_PKEY_get_raw_private_key(key, private_key, &size) == 1);
}

/* Wraps a public key in a certificate, because OpenSSL accepts recipients only in that form. Only
 * the key identifier (RFC 5280, 4.2.1.2) is written to the file. A throwaway key signs the
 * certificate, because OpenSSL reads extensions only from a complete one. */
static X509 *wrap_in_certificate(EVP_PKEY *key)
{
    uint8_t id[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    PKEY_SCOPED *signer = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *certificate = X509_new();
    ASN1_OCTET_STRING *octets = ASN1_OCTET_STRING_new();
    const bool made =
        certificate != NULL && octets != NULL && X509_set_pubkey(certificate, key) == 1 &&
        X509_set_version(certificate, X509_VERSION_3) == 1 &&
        X509_pubkey_digest(certificate, EVP_sha1(), id, &size) == 1 &&
        ASN1_OCTET_STRING_set(octets, id, (int)size) == 1 &&
        X509_add1_ext_i2d(certificate, NID_subject_key_identifier, octets, 0, 0) == 1 &&
        X509_gmtime_adj(X509_getm_notBefore(certificate), 0) != NULL &&
        X509_gmtime_adj(X509_getm_notAfter(certificate), 0) != NULL && signer != NULL &&
        X509_sign(certificate, signer, NULL) > 0;
    ASN1_OCTET_STRING_free(octets);
    if (!made) {
        X509_free(certificate);
        return NULL;
    }
    return certificate;
}

/* -- encrypting ------------------------------------------------------------------------------- */

struct cms_writer {
    CMS_ContentInfo *cms;
    BIO *file, *stream; /* stream is a chain of filters that ends in file */
};

static bool add_recipient(CMS_ContentInfo *cms, const struct keyfile_objects *to)
{
    CERT_SCOPED *wrapper = NULL;
    if (to->certificate == NULL) {
        wrapper = wrap_in_certificate(to->key);
    }
    X509 *certificate = to->certificate != NULL ? to->certificate : wrapper;
    const unsigned flags = CMS_KEY_PARAM | (wrapper != NULL ? CMS_USE_KEYID : 0);
    CMS_RecipientInfo *info = NULL;
    if (certificate != NULL) {
        info = CMS_add1_recipient_cert(cms, certificate, flags);
    }
    EVP_PKEY_CTX *ctx = NULL;
    if (info != NULL) {
        ctx = CMS_RecipientInfo_get0_pkey_ctx(info);
    }
    if (ctx == NULL) {
        return false;
    }
    if (EVP_PKEY_is_a(key_of(to), "RSA") != 1) {
        return EVP_PKEY_CTX_set_ecdh_kdf_md(ctx, EVP_sha256()) == 1;
    }
    return EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
           EVP_PKEY_CTX_set_rsa_oaep_md(ctx, EVP_sha256()) == 1 &&
           EVP_PKEY_CTX_set_rsa_mgf1_md(ctx, EVP_sha256()) == 1;
}

enum err cms_writer_open(const struct keyfile_objects *to, FILE *file, struct cms_writer **out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    struct cms_writer *w = calloc(1, sizeof *w);
    if (w == NULL) {
        return ERR_NOMEM;
    }
    w->cms = CMS_encrypt(NULL, NULL, EVP_aes_256_gcm(), CMS_BINARY | CMS_STREAM | CMS_PARTIAL);
    w->file = BIO_new_fp(file, BIO_NOCLOSE);
    if (w->cms != NULL && w->file != NULL && add_recipient(w->cms, to)) {
        w->stream = BIO_new_CMS(w->file, w->cms);
    }
    if (w->stream == NULL) {
        cms_writer_close(w);
        return ERR_CRYPTO;
    }
    *out = w;
    return ERR_OK;
}

enum err cms_writer_put(struct cms_writer *w, struct bytes plain)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    size_t written = 0;
    const bool done =
        plain.size == 0 || BIO_write_ex(w->stream, plain.data, plain.size, &written) == 1;
    REQUIRE(done && written == plain.size, ERR_IO);
    return ERR_OK;
}

enum err cms_writer_finish(struct cms_writer *w)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    REQUIRE(BIO_flush(w->stream) == 1, ERR_IO);
    return ERR_OK;
}

void cms_writer_close(struct cms_writer *w)
{
    if (w != NULL) {
        BIO_free_all(w->stream != NULL ? w->stream : w->file);
        CMS_ContentInfo_free(w->cms);
        free(w);
    }
}

/* -- decrypting ------------------------------------------------------------------------------- */

bool cms_is_encrypted(struct bytes start)
{
    static const uint8_t oid[] = { 0x06, 0x0b, 0x2a, 0x86, 0x48, 0x86, 0xf7,
                                   0x0d, 0x01, 0x09, 0x10, 0x01, 0x17 };
    const size_t header = 6 + sizeof oid; /* a SEQUENCE with up to four bytes of length */
    return start.size >= header && start.data[0] == 0x30 &&
           memmem(start.data, header, oid, sizeof oid) != NULL;
}

enum err cms_decrypt(const struct keyfile_objects *key,
                     struct buf *message,
                     enum err (*cb)(void *arg, struct bytes plain),
                     void *arg)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *plain = BIO_new(BIO_s_mem());
    const uint8_t *at = message->data;
    char *text = NULL;
    if (plain == NULL || message->size > INT_MAX) {
        return ERR_NOMEM;
    }
    CMS_ContentInfo *cms = d2i_CMS_ContentInfo(NULL, &at, (long)message->size);
    const bool complete = cms != NULL && at == message->data + message->size;
    buf_drop(message);
    const bool opened = complete && CMS_decrypt(cms, key->key, NULL, NULL, plain, CMS_BINARY) == 1;
    CMS_ContentInfo_free(cms);
    if (!opened) {
        return ERR_BAD_TAG;
    }
    const long size = BIO_get_mem_data(plain, &text);
    if (size > 0) {
        return cb(arg, bytes_of(text, (size_t)size));
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces a certificate's signature with one that was computed elsewhere. OpenSSL can parse and
 * encode certificates even for algorithms that it lacks. The signature fields are changed through
 * the getters' const pointers, which point into the certificate itself. */
#include "base/crypt/x509_sign.h"

#include <openssl/pem.h>
#include <openssl/x509.h>

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"

static X509 *read_certificate(struct bytes file)
{
    BIO_SCOPED *bio = BIO_new_mem_buf(file.data, (int)file.size);
    const unsigned char *at = file.data;
    if (bio == NULL || file.size == 0) {
        return NULL;
    }
    if (at[0] == 0x30) {
        return d2i_X509(NULL, &at, (long)file.size);
    }
    return PEM_read_bio_X509(bio, NULL, NULL, NULL);
}

static bool set_algorithm(const X509_ALGOR *to, struct bytes der)
{
    const unsigned char *at = der.data;
    const ASN1_OBJECT *oid = NULL;
    const void *value = NULL;
    int type = V_ASN1_UNDEF;
    X509_ALGOR *from = d2i_X509_ALGOR(NULL, &at, (long)der.size);
    if (from == NULL) {
        return false;
    }
    X509_ALGOR_get0(&oid, &type, &value, from);
    const bool good = X509_ALGOR_set0((X509_ALGOR *)(uintptr_t)to, OBJ_dup(oid), type, NULL) == 1;
    X509_ALGOR_free(from);
    return good;
}

static enum err append_der(int size, unsigned char *der, struct buf *out)
{
    enum err e = ERR_CRYPTO;
    if (size > 0) {
        e = buf_append(out, bytes_of(der, (size_t)size), X509_SIGN_FILE);
    }
    OPENSSL_free(der);
    return e;
}

enum err x509_sign_begin(struct bytes file,
                         struct bytes algorithm,
                         struct buf *draft,
                         struct buf *body)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    unsigned char *der = NULL, *cert_der = NULL;
    const ASN1_BIT_STRING *signature = NULL;
    const X509_ALGOR *outer = NULL;
    TRY(crypt_init());
    CERT_SCOPED *cert = read_certificate(file);
    if (cert == NULL) {
        return ERR_DATA_INVALID;
    }
    X509_get0_signature(&signature, &outer, cert);
    if (!set_algorithm(outer, algorithm) || !set_algorithm(X509_get0_tbs_sigalg(cert), algorithm)) {
        return ERR_CRYPTO;
    }
    int size = i2d_re_X509_tbs(cert, &der);
    TRY(append_der(size, der, body));
    size = i2d_X509(cert, &cert_der);
    return append_der(size, cert_der, draft);
}

enum err x509_sign_end(struct bytes draft, struct bytes signature, struct buf *pem)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    const ASN1_BIT_STRING *field = NULL;
    const X509_ALGOR *unused = NULL;
    char *text = NULL;
    CERT_SCOPED *cert = read_certificate(draft);
    if (cert == NULL || bio == NULL) {
        if (cert == NULL) {
            return ERR_DATA_INVALID;
        }
        return ERR_NOMEM;
    }
    X509_get0_signature(&field, &unused, cert);
    ASN1_BIT_STRING *to = (ASN1_BIT_STRING *)(uintptr_t)field;
    if (ASN1_STRING_set(to, signature.data, (int)signature.size) != 1) {
        return ERR_NOMEM;
    }
    to->flags = (to->flags & ~(ASN1_STRING_FLAG_BITS_LEFT | 7L)) |
                ASN1_STRING_FLAG_BITS_LEFT; /* no unused bits in the last byte */
    if (PEM_write_bio_X509(bio, cert) != 1) {
        return ERR_CRYPTO;
    }
    const long size = BIO_get_mem_data(bio, &text);
    return buf_append(pem, bytes_of(text, (size_t)size), X509_SIGN_FILE);
}

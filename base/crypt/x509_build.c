/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes, encodes and copies OpenSSL's X.509 objects. */
#include "base/crypt/x509_build.h"

#include <stdarg.h>

#include "base/crypt/crypt.h"
#include "base/text.h"

#define WARNING_MAX 1024u

void *x509_decode(const ASN1_ITEM *type, struct bytes der)
{
    const uint8_t *at = der.data;
    if (der.size == 0 || der.size > X509_SIGN_FILE || crypt_init() != ERR_OK) {
        return NULL;
    }
    ASN1_VALUE *value =
        ASN1_item_d2i_ex(NULL, &at, (long)der.size, type, crypt_ossl_library(), NULL);
    if (at != der.data + der.size) {
        ASN1_item_free(value, type);
        return NULL;
    }
    return value;
}

enum err x509_encode(const ASN1_ITEM *type, const void *value, struct buf *out)
{
    DER_SCOPED *der = NULL;
    const int size = ASN1_item_i2d(value, &der, type);
    REQUIRE(size > 0, ERR_CRYPTO);
    buf_clear(out);
    return buf_append(out, bytes_of(der, (size_t)size), X509_SIGN_FILE);
}

enum err x509_copy_key(X509_PUBKEY *to, const X509_PUBKEY *from)
{
    const uint8_t *bits = NULL;
    X509_ALGOR *algorithm = NULL, *target = NULL;
    int size = 0;
    REQUIRE(from != NULL, ERR_CRYPTO);
    TRY(from_ossl(X509_PUBKEY_get0_param(NULL, &bits, &size, &algorithm, from)));
    DER_SCOPED *copy = OPENSSL_memdup(bits, (size_t)size);
    REQUIRE(copy != NULL, ERR_NOMEM);
    TRY(from_ossl(X509_PUBKEY_set0_param(to, NULL, V_ASN1_UNDEF, NULL, copy, size)));
    copy = NULL;
    TRY(from_ossl(X509_PUBKEY_get0_param(NULL, NULL, NULL, &target, to)));
    return from_ossl(X509_ALGOR_copy(target, algorithm));
}

ASN1_OCTET_STRING *x509_key_identifier(const X509_PUBKEY *key)
{
    const uint8_t *bits = NULL;
    uint8_t hash[SHA_DIGEST_LENGTH];
    int size = 0;
    ASN1_OCTET_STRING *id = ASN1_OCTET_STRING_new();
    if (id == NULL || key == NULL || X509_PUBKEY_get0_param(NULL, &bits, &size, NULL, key) != 1 ||
        EVP_Q_digest(crypt_ossl_library(), "SHA1", NULL, bits, (size_t)size, hash, NULL) != 1 ||
        ASN1_OCTET_STRING_set(id, hash, sizeof hash) != 1) {
        ASN1_OCTET_STRING_free(id);
        return NULL;
    }
    return id;
}

enum err x509_refuse(struct x509_draft *d, const char *why)
{
    (void)snprintf(d->why, sizeof d->why, "%s", why);
    return ERR_DATA_INVALID;
}

enum err x509_note(struct x509_draft *d, struct bytes text)
{
    BUF_SCOPED line = { 0 };
    BUF_SCOPED printable = { 0 };
    uint8_t *at = NULL;
    bool has_gap = false;
    for (size_t i = 0; i < text.size; i++) {
        const bool is_blank = text.data[i] == ' ' || text.data[i] == '\n';
        if (!is_blank) {
            TRY(buf_append(&line, bytes_of(" ", has_gap), X509_SIGN_FILE));
            TRY(buf_append(&line, bytes_of(text.data + i, 1), X509_SIGN_FILE));
        }
        has_gap = is_blank;
    }
    TRY(buf_reserve(&printable, line.size + 1, X509_SIGN_FILE, &at));
    const char *clean = text_printable(buf_bytes(&line), (char *)at, line.size + 1);
    return buf_append(&d->notes, bytes_of(clean, strlen(clean) + 1), X509_SIGN_FILE);
}

enum err x509_warn(struct x509_draft *d, const char *format, ...)
{
    char text[WARNING_MAX] = "warning: ";
    const size_t start = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + start, sizeof text - start, format, arguments);
    va_end(arguments);
    return x509_note(d, bytes_of_text(text));
}

enum err x509_set_body(struct x509_draft *d, const uint8_t *der, int size)
{
    REQUIRE(size > 0, ERR_CRYPTO);
    buf_clear(&d->body);
    return buf_append(&d->body, bytes_of(der, (size_t)size), X509_SIGN_FILE);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the binary structures in a key file, and collects their keys and certificates. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <openssl/core_names.h>

#include "base/crypt/crypt.h"
#include "base/crypt/keyfile_reader.h"
#include "base/crypt/ossl.h"
#include "base/crypt/pkcs8.h"
#include "base/crypt/scoped.h"
#include "base/crypt/x509_keyparts.h"

#define NOTE_SIZE 256u

/* -- results -- */

enum err keyfile_refuse(struct keyfile_reader *r, enum err e, const char *format, ...)
{
    va_list arguments;
    const size_t used = strlen(r->part);
    memcpy(r->file->why, r->part, used);
    va_start(arguments, format);
    (void)vsnprintf(r->file->why + used, sizeof r->file->why - used, format, arguments);
    va_end(arguments);
    return e;
}

enum err keyfile_note(struct keyfile_reader *r, const char *text)
{
    char note[NOTE_SIZE];
    (void)snprintf(note, sizeof note, "%s%s", r->part, text);
    return buf_append(&r->file->notes, bytes_of(note, strlen(note) + 1),
                      (size_t)KEYFILE_ITEMS * NOTE_SIZE);
}

enum err keyfile_add(struct keyfile_reader *r, struct keyfile_item **out)
{
    struct keyfile *f = r->file;
    if (f->count == KEYFILE_ITEMS) {
        (void)snprintf(f->why, sizeof f->why, "has more than %u keys and certificates: split it",
                       KEYFILE_ITEMS);
        return ERR_TOO_LARGE;
    }
    if ((f->count & (f->count - 1)) == 0) { /* the array doubles at each power of two */
        struct keyfile_item *larger = realloc(f->item, (2 * f->count + 1) * sizeof *larger);
        REQUIRE(larger != NULL, ERR_NOMEM);
        f->item = larger;
    }
    *out = &f->item[f->count++];
    memset(*out, 0, sizeof **out);
    memcpy((*out)->name, r->alias, KEYFILE_NAME);
    return ERR_OK;
}

static bool has_third_prime(const EVP_PKEY *key)
{
    BIGNUM *prime = NULL;
    const bool found = EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_FACTOR3, &prime) == 1;
    BN_clear_free(prime);
    return found;
}

enum err keyfile_add_key(struct keyfile_reader *r, EVP_PKEY *key, bool is_private)
{
    struct keyfile_item *item = NULL;
    const char *type = EVP_PKEY_get0_type_name(key);
    if (r->objects != NULL) {
        if (r->objects->key == NULL && is_private == r->wants_private &&
            EVP_PKEY_up_ref(key) == 1) {
            r->objects->key = key;
        }
        return ERR_OK;
    }
    REQUIRE(type != NULL, ERR_NOTFOUND);
    REQUIRE(!has_third_prime(key), keyfile_refuse(r, ERR_DATA_INVALID,
                                                  "has an RSA key with more than two primes, which "
                                                  "PKCS#11 cannot hold: replace the key"));
    TRY(keyfile_add(r, &item));
    const enum err e = keyparts_key(key, is_private, item);
    if (e == ERR_DATA_INVALID && strncmp(type, "ML-", 3) == 0) {
        return keyfile_refuse(
            r, e, "has a key without its seed, which is required: openssl genpkey includes it");
    }
    REQUIRE(e == ERR_OK, keyfile_refuse(r, e, "has an unsupported %s key: %s", type, err_text(e)));
    if (EVP_PKEY_is_a(key, "RSA-PSS")) {
        return keyfile_note(r, "has an RSA-PSS key, which becomes an RSA key for any padding");
    }
    return ERR_OK;
}

enum err keyfile_add_certificate(struct keyfile_reader *r, X509 *certificate)
{
    struct keyfile_item *item = NULL;
    if (r->objects != NULL) {
        if (r->objects->certificate == NULL && !r->wants_private && X509_up_ref(certificate) == 1) {
            r->objects->certificate = certificate;
        }
        return ERR_OK;
    }
    TRY(keyfile_add(r, &item));
    const enum err e = keyparts_certificate(certificate, item);
    REQUIRE(e == ERR_OK,
            keyfile_refuse(r, e, "has a certificate that cannot be stored: %s", err_text(e)));
    return ERR_OK;
}

/* -- keys -- */

enum err keyfile_read_private(struct keyfile_reader *r, struct bytes der)
{
    PKCS8_SCOPED read = { 0 };
    const enum err e = pkcs8_read_any(der, &read);
    REQUIRE(e != ERR_ALGORITHM,
            keyfile_refuse(r, ERR_DATA_INVALID,
                           "is an ML-KEM, ML-DSA or SLH-DSA key, which this machine's OpenSSL "
                           "cannot read: " KEYFILE_PQC_HINT));
    TRY(e);
    return keyfile_add_key(r, read.key, true);
}

static enum err read_key(struct keyfile_reader *r, struct bytes der)
{
    const uint8_t *at = der.data;
    PKEY_SCOPED *key = d2i_PUBKEY_ex(NULL, &at, (long)der.size, crypt_ossl_library(), NULL);
    if (key == NULL) {
        at = der.data;
        key = d2i_PublicKey(EVP_PKEY_RSA, NULL, &at, (long)der.size);
    }
    if (key == NULL) {
        return keyfile_read_private(r, der);
    }
    return keyfile_add_key(r, key, false);
}

/* -- other structures -- */

static enum err take_certificate(struct keyfile_reader *r, void *value)
{
    return keyfile_add_certificate(r, value);
}

static enum err take_encrypted_key(struct keyfile_reader *r, void *value)
{
    SECRET_SCOPED der = { 0 };
    TRY(keyfile_decrypt_key(r, value, &der));
    return keyfile_read_private(r, secret_bytes(&der));
}

static enum err take_pkcs12(struct keyfile_reader *r, void *value)
{
    return keyfile_read_pkcs12(r, value);
}

static enum err take_request(struct keyfile_reader *r, void *value)
{
    (void)value;
    return keyfile_note(r, "has a certificate request, which is left out");
}

static enum err take_revocations(struct keyfile_reader *r, void *value)
{
    (void)value;
    return keyfile_note(r, "has a revocation list, which is left out");
}

static enum err take_pkcs7(struct keyfile_reader *r, void *value)
{
    const PKCS7 *p7 = value;
    REQUIRE(PKCS7_type_is_signed(p7) && p7->d.sign != NULL, ERR_NOTFOUND);
    for (int i = 0; i < sk_X509_num(p7->d.sign->cert); i++) {
        TRY(keyfile_add_certificate(r, sk_X509_value(p7->d.sign->cert, i)));
    }
    if (sk_X509_CRL_num(p7->d.sign->crl) > 0) {
        return take_revocations(r, NULL);
    }
    return ERR_OK;
}

/* Reads the structure at the start of *der, and sets der->size to its size. */
static enum err read_structure(struct keyfile_reader *r, struct bytes *der)
{
    static const struct {
        const ASN1_ITEM *(*type)(void);
        enum err (*take)(struct keyfile_reader *r, void *value);
    } kinds[] = { { X509_it, take_certificate }, { X509_SIG_it, take_encrypted_key },
                  { PKCS12_it, take_pkcs12 },    { PKCS7_it, take_pkcs7 },
                  { X509_REQ_it, take_request }, { X509_CRL_it, take_revocations } };
    der->size = keyfile_sequence_size(*der);
    REQUIRE(der->size > 0, ERR_NOTFOUND);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const uint8_t *at = der->data;
        ASN1_VALUE *value = ASN1_item_d2i(NULL, &at, (long)der->size, kinds[i].type());
        if (value != NULL) {
            const enum err e = kinds[i].take(r, value);
            ASN1_item_free(value, kinds[i].type());
            der->size = (size_t)(at - der->data);
            return e;
        }
    }
    return read_key(r, *der);
}

size_t keyfile_sequence_size(struct bytes der)
{
    const uint8_t *at = der.data;
    long size = 0;
    int tag = 0, class = 0;
    if (der.size == 0 || der.data[0] != (V_ASN1_CONSTRUCTED | V_ASN1_SEQUENCE)) {
        return 0;
    }
    switch (ASN1_get_object(&at, &size, &tag, &class, (long)der.size)) {
        case V_ASN1_CONSTRUCTED: return (size_t)(at - der.data) + (size_t)size;
        case V_ASN1_CONSTRUCTED | 1: return der.size;
        default: return 0;
    }
}

enum err keyfile_read_der(struct keyfile_reader *r, struct bytes der)
{
    for (size_t at = 0; at < der.size;) {
        struct bytes next = bytes_of(der.data + at, der.size - at);
        const enum err e = read_structure(r, &next);
        REQUIRE(e != ERR_NOTFOUND || at == 0,
                keyfile_refuse(r, ERR_DATA_INVALID,
                               "has unreadable data after byte %zu: import its parts separately",
                               at));
        TRY(e);
        at += next.size;
        at += pkcs8_padding_size(bytes_of(der.data + at, der.size - at));
    }
    return ERR_OK;
}

enum err x509_keyfile_certificate(struct bytes der, struct keyfile_item *out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *certificate = d2i_X509(NULL, &der.data, (long)der.size);
    REQUIRE(certificate != NULL, ERR_DATA_INVALID);
    return keyparts_certificate(certificate, out);
}

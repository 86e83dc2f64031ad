/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes, generates and encodes RSA and EC keys with OpenSSL. */
#include "base/crypt/key_der.h"

#include <stdio.h>

#include <openssl/core_names.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/crypt/key_material.h"
#include "base/crypt/ossl.h"
#include "base/crypt/pkcs8.h"
#include "base/crypt/scoped.h"
#include "base/crypt/x509_keyparts.h"
#include "base/limits.h"

#define RSA_E 8u /* bytes of the exponent in a key's material */

void key_der_drop(struct key_der *k)
{
    EVP_PKEY_free(k->key);
    x509_keyfile_drop_public(&k->parts.pub);
    secret_drop(&k->parts.material);
    k->key = NULL;
}

static enum err take_parts(struct key_der *k, bool is_private)
{
    REQUIRE(k->key != NULL && (EVP_PKEY_is_a(k->key, "RSA") || EVP_PKEY_is_a(k->key, "EC")),
            ERR_DATA_INVALID);
    return keyparts_key(k->key, is_private, &k->parts);
}

/* An RSA-PSS key becomes an RSA key for any padding, which alone has a PKCS#1 form. */
static enum err from_rsa_pss(EVP_PKEY *key, struct key_der *out)
{
    KEY_MATERIAL_SCOPED parts = { 0 };
    struct bytes numbers[KEY_DER_RSA_NUMBERS];
    TRY(key_material_take(key, true, &parts));
    const size_t k = parts.pub.modulus.size, half = (k + 1) / 2;
    const size_t sizes[KEY_DER_RSA_NUMBERS] = { k, RSA_E, k, half, half, half, half, half };
    for (size_t i = 0, at = 0; i < KEY_DER_RSA_NUMBERS; at += sizes[i++]) {
        numbers[i] = bytes_of(parts.material.data + at, sizes[i]);
    }
    return key_der_from_rsa(numbers, KEY_DER_RSA_NUMBERS, out);
}

static enum err read_private(struct bytes der, struct key_der *out)
{
    PKCS8_SCOPED read = { 0 };
    REQUIRE(pkcs8_read_any(der, &read) == ERR_OK, ERR_DATA_INVALID);
    if (EVP_PKEY_is_a(read.key, "RSA-PSS")) {
        return from_rsa_pss(read.key, out);
    }
    out->key = read.key;
    read.key = NULL;
    return take_parts(out, true);
}

enum err key_der_read(struct bytes der, enum keyfile_kind kind, struct key_der *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_init());
    const uint8_t *at = der.data;
    const long size = (long)der.size;
    if (size == 0) {
        return ERR_DATA_INVALID;
    }
    if (kind == KEYFILE_CERTIFICATE) {
        CERT_SCOPED *certificate = d2i_X509(NULL, &at, size);
        if (certificate == NULL) {
            out->key = NULL;
        } else {
            out->key = X509_get_pubkey(certificate);
        }
    } else if (kind == KEYFILE_PRIVATE) {
        return read_private(der, out);
    } else {
        out->key = d2i_PUBKEY_ex(NULL, &at, size, crypt_ossl_library(), NULL);
        if (out->key == NULL) {
            out->key = d2i_PublicKey(EVP_PKEY_RSA, NULL, &der.data, size);
        }
    }
    return take_parts(out, false);
}

enum err key_der_from_rsa(const struct bytes *numbers, size_t count, struct key_der *out)
{
    static const char *const names[KEY_DER_RSA_NUMBERS] = {
        OSSL_PKEY_PARAM_RSA_N,         OSSL_PKEY_PARAM_RSA_E,
        OSSL_PKEY_PARAM_RSA_D,         OSSL_PKEY_PARAM_RSA_FACTOR1,
        OSSL_PKEY_PARAM_RSA_FACTOR2,   OSSL_PKEY_PARAM_RSA_EXPONENT1,
        OSSL_PKEY_PARAM_RSA_EXPONENT2, OSSL_PKEY_PARAM_RSA_COEFFICIENT1
    };
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_init());
    BN_CTX_SCOPED *pool = BN_CTX_secure_new();
    BUILDER_SCOPED *builder = OSSL_PARAM_BLD_new();
    PKEY_CTX_SCOPED *context = EVP_PKEY_CTX_new_from_name(crypt_ossl_library(), "RSA", NULL);
    const bool is_private = count == KEY_DER_RSA_NUMBERS;
    bool good = true;
    if (pool == NULL || builder == NULL || context == NULL) {
        return ERR_NOMEM;
    }
    BN_CTX_start(pool);
    for (size_t i = 0; good && i < count; i++) {
        BIGNUM *n = BN_CTX_get(pool);
        good = n != NULL && !bytes_all_zero(numbers[i]) &&
               BN_bin2bn(numbers[i].data, (int)numbers[i].size, n) != NULL &&
               OSSL_PARAM_BLD_push_BN(builder, names[i], n) == 1;
    }
    PARAMS_SCOPED *params = NULL;
    if (good) {
        params = OSSL_PARAM_BLD_to_param(builder);
    }
    BN_CTX_end(pool);
    good = params != NULL && EVP_PKEY_fromdata_init(context) == 1 &&
           EVP_PKEY_fromdata(context, &out->key,
                             is_private ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY, params) == 1;
    REQUIRE(good, ERR_DATA_INVALID);
    return take_parts(out, is_private);
}

enum err key_der_from_public(const struct keyfile_public *parts, struct key_der *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_init());
    TRY(keyparts_public(parts, &out->key));
    return take_parts(out, false);
}

enum err key_der_generate(bool rsa, unsigned bits, struct key_der *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_init());
    char curve[16];
    (void)snprintf(curve, sizeof curve, "P-%u", bits);
    if (rsa) {
        out->key = EVP_PKEY_Q_keygen(crypt_ossl_library(), NULL, "RSA", (size_t)bits);
    } else {
        out->key = EVP_PKEY_Q_keygen(crypt_ossl_library(), NULL, "EC", curve);
    }
    REQUIRE(out->key != NULL, ERR_CRYPTO);
    return take_parts(out, true);
}

unsigned key_der_bits(const struct key_der *k)
{
    return (unsigned)EVP_PKEY_get_bits(k->key);
}

static int write_pkcs8(const EVP_PKEY *key, uint8_t **der)
{
    PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(key);
    int size = 0;
    if (info != NULL) {
        size = i2d_PKCS8_PRIV_KEY_INFO(info, der);
    }
    PKCS8_PRIV_KEY_INFO_free(info);
    return size;
}

enum err key_der_write(const struct key_der *k, enum key_der_form form, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    uint8_t *der = NULL;
    int size = 0;
    switch (form) {
        case KEY_DER_PRIVATE: size = i2d_PrivateKey(k->key, &der); break;
        case KEY_DER_PKCS8: size = write_pkcs8(k->key, &der); break;
        case KEY_DER_RSA_PUBLIC: size = i2d_PublicKey(k->key, &der); break;
        case KEY_DER_SPKI: size = i2d_PUBKEY(k->key, &der); break;
    }
    if (size <= 0) {
        return ERR_CRYPTO;
    }
    const enum err e = buf_append(out, bytes_of(der, (size_t)size), LIMIT_TEMPLATE);
    OPENSSL_clear_free(der, (size_t)size);
    return e;
}

enum err key_der_public_name(struct bytes certificate, char out[KEY_DER_PUBLIC_NAME])
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *parsed = d2i_X509(NULL, &certificate.data, (long)certificate.size);
    uint8_t hash[DIGEST_SIZE];
    REQUIRE(parsed != NULL, ERR_DATA_INVALID);
    TRY(from_ossl(X509_pubkey_digest(parsed, crypt_ossl_sha256(), hash, NULL)));
    (void)hex_from(bytes_of(hash, sizeof hash), out);
    return ERR_OK;
}

enum err key_der_subject(struct bytes certificate, char *out, size_t capacity)
{
    const uint8_t *der = certificate.data;
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *parsed = d2i_X509(NULL, &der, (long)certificate.size);
    BIO_SCOPED *text = BIO_new(BIO_s_mem());
    if (parsed == NULL || text == NULL ||
        X509_NAME_print_ex(text, X509_get_subject_name(parsed), 0, XN_FLAG_RFC2253) < 0) {
        return ERR_DATA_INVALID;
    }
    const int size = BIO_read(text, out, (int)capacity);
    if (size > 0 && (size_t)size < capacity) {
        out[size] = '\0';
        return ERR_OK;
    }
    return key_der_public_name(certificate, out);
}

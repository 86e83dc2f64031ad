/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies benchmark results with OpenSSL, using the public key or a known secret key. */
#include <string.h>

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <p11-kit/pkcs11.h>

#include "bench/bench.h"
#include "proto/key/template.h"

#define POINT_P256 65u /* bytes */

static void free_key(EVP_PKEY **k)
{
    EVP_PKEY_free(*k);
}
#define PKEY_SCOPED __attribute__((cleanup(free_key))) EVP_PKEY
static void free_context(EVP_PKEY_CTX **c)
{
    EVP_PKEY_CTX_free(*c);
}
#define CONTEXT_SCOPED __attribute__((cleanup(free_context))) EVP_PKEY_CTX
static void free_digest(EVP_MD_CTX **c)
{
    EVP_MD_CTX_free(*c);
}
#define DIGEST_SCOPED __attribute__((cleanup(free_digest))) EVP_MD_CTX
static void free_cipher(EVP_CIPHER_CTX **c)
{
    EVP_CIPHER_CTX_free(*c);
}
#define CIPHER_SCOPED __attribute__((cleanup(free_cipher))) EVP_CIPHER_CTX

bool bench_public_read(const uint8_t *attributes, size_t size, struct bench_public *out)
{
    const struct bytes list = bytes_of(attributes, size);
    struct bytes a = { 0 }, b = { 0 };
    *out = (struct bench_public){ 0 };
    if (template_get(list, CKA_MODULUS, &a) == ERR_OK &&
        template_get(list, CKA_PUBLIC_EXPONENT, &b) == ERR_OK) {
        out->rsa = true;
    } else if (template_get(list, CKA_EC_POINT, &a) == ERR_OK && a.size > 2) {
        a = bytes_of(a.data + 2, a.size - 2); /* skip the OCTET STRING header */
    } else if (template_get(list, CKA_VALUE, &a) != ERR_OK) {
        return false;
    }
    if (a.size + b.size > sizeof(out->bytes)) {
        return false;
    }
    memcpy(out->bytes, a.data, a.size);
    if (b.size > 0) {
        memcpy(out->bytes + a.size, b.data, b.size);
    }
    out->n_size = a.size;
    out->size = a.size + b.size;
    return true;
}

static EVP_PKEY *make(const char *type, OSSL_PARAM *params)
{
    EVP_PKEY *key = NULL;
    CONTEXT_SCOPED *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (ctx == NULL || EVP_PKEY_fromdata_init(ctx) != 1 ||
        EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params) != 1) {
        return NULL;
    }
    return key;
}

static EVP_PKEY *make_ec(const struct bench_public *p)
{
    char group[] = "prime256v1", larger[] = "secp384r1";
    uint8_t point[sizeof(p->bytes)];
    memcpy(point, p->bytes, p->size);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME,
                                         p->size > POINT_P256 ? larger : group, 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point, p->size),
        OSSL_PARAM_construct_end()
    };
    return make("EC", params);
}

static EVP_PKEY *make_rsa(const struct bench_public *p)
{
    EVP_PKEY *key = NULL;
    BIGNUM *n = BN_bin2bn(p->bytes, (int)p->n_size, NULL);
    BIGNUM *e = BN_bin2bn(p->bytes + p->n_size, (int)(p->size - p->n_size), NULL);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    OSSL_PARAM *params = NULL;
    if (build != NULL && OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, e) == 1) {
        params = OSSL_PARAM_BLD_to_param(build);
        key = make("RSA", params);
    }
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(build);
    BN_free(n);
    BN_free(e);
    return key;
}

bool bench_verify_ec(const struct bench_public *p,
                     const uint8_t digest[32],
                     const uint8_t *signature,
                     size_t size)
{
    uint8_t der[120], *end = der;
    PKEY_SCOPED *key = make_ec(p);
    CONTEXT_SCOPED *ctx = key == NULL ? NULL : EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    ECDSA_SIG *sig = ECDSA_SIG_new();
    if (ctx == NULL || sig == NULL || size != p->size - 1 ||
        ECDSA_SIG_set0(sig, BN_bin2bn(signature, (int)size / 2, NULL),
                       BN_bin2bn(signature + size / 2, (int)size / 2, NULL)) != 1) {
        ECDSA_SIG_free(sig);
        return false;
    }
    const int der_size = i2d_ECDSA_SIG(sig, &end);
    ECDSA_SIG_free(sig);
    return der_size > 0 && EVP_PKEY_verify_init(ctx) == 1 &&
           EVP_PKEY_verify(ctx, der, (size_t)der_size, digest, 32) == 1;
}

bool bench_verify_rsa(const struct bench_public *p,
                      const uint8_t *data,
                      size_t data_size,
                      const uint8_t *signature,
                      size_t size)
{
    PKEY_SCOPED *key = make_rsa(p);
    DIGEST_SCOPED *ctx = EVP_MD_CTX_new();
    return key != NULL && ctx != NULL &&
           EVP_DigestVerifyInit_ex(ctx, NULL, "SHA256", NULL, NULL, key, NULL) == 1 &&
           EVP_DigestVerify(ctx, signature, size, data, data_size) == 1;
}

bool bench_verify_pure(const char *type,
                       const struct bench_public *p,
                       const uint8_t data[32],
                       const uint8_t *signature,
                       size_t size)
{
    PKEY_SCOPED *key = EVP_PKEY_new_raw_public_key_ex(NULL, type, NULL, p->bytes, p->size);
    DIGEST_SCOPED *ctx = EVP_MD_CTX_new();
    return key != NULL && ctx != NULL &&
           EVP_DigestVerifyInit_ex(ctx, NULL, NULL, NULL, NULL, key, NULL) == 1 &&
           EVP_DigestVerify(ctx, signature, size, data, 32) == 1;
}

bool bench_encrypt_oaep(const struct bench_public *p,
                        const uint8_t data[32],
                        uint8_t *out,
                        size_t *size)
{
    PKEY_SCOPED *key = make_rsa(p);
    CONTEXT_SCOPED *ctx = key == NULL ? NULL : EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    return ctx != NULL && EVP_PKEY_encrypt_init(ctx) == 1 &&
           EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
           EVP_PKEY_CTX_set_rsa_oaep_md(ctx, EVP_sha256()) == 1 &&
           EVP_PKEY_encrypt(ctx, out, size, data, 32) == 1;
}

static EVP_PKEY *ecdh_key; /* our side of the ECDH workload */

bool bench_ecdh_point(uint8_t point[65])
{
    size_t size = 0;
    ecdh_key = EVP_EC_gen("P-256");
    return ecdh_key != NULL &&
           EVP_PKEY_get_octet_string_param(ecdh_key, OSSL_PKEY_PARAM_PUB_KEY, point, POINT_P256,
                                           &size) == 1 &&
           size == POINT_P256;
}

static bool agree(const struct bench_public *p, uint8_t secret[32])
{
    size_t size = 32;
    PKEY_SCOPED *key = make_ec(p);
    CONTEXT_SCOPED *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, ecdh_key, NULL);
    return key != NULL && ctx != NULL && EVP_PKEY_derive_init(ctx) == 1 &&
           EVP_PKEY_derive_set_peer(ctx, key) == 1 && EVP_PKEY_derive(ctx, secret, &size) == 1 &&
           size == 32;
}

bool bench_verify_ecdh(const struct bench_public *p,
                       const uint8_t block[16],
                       const uint8_t sealed[16])
{
    uint8_t secret[32], expected[32];
    int size = 0;
    CIPHER_SCOPED *ctx = EVP_CIPHER_CTX_new();
    return ctx != NULL && agree(p, secret) &&
           EVP_EncryptInit_ex(ctx, EVP_aes_256_ecb(), NULL, secret, NULL) == 1 &&
           EVP_EncryptUpdate(ctx, expected, &size, block, 16) == 1 && size == 16 &&
           memcmp(expected, sealed, 16) == 0;
}

bool bench_verify_gcm(const uint8_t key[32],
                      const uint8_t iv[12],
                      const uint8_t *data,
                      size_t size,
                      const uint8_t *sealed,
                      size_t sealed_size)
{
    uint8_t plain[4096], tag[16];
    int n = 0, more = 0;
    CIPHER_SCOPED *ctx = EVP_CIPHER_CTX_new();
    if (ctx == NULL || sealed_size != size + sizeof(tag) || size > sizeof(plain) - 16) {
        return false;
    }
    memcpy(tag, sealed + size, sizeof(tag));
    return EVP_DecryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key, iv) == 1 &&
           EVP_DecryptUpdate(ctx, plain, &n, sealed, (int)size) == 1 &&
           EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, sizeof(tag), tag) == 1 &&
           EVP_DecryptFinal_ex(ctx, plain + n, &more) == 1 && memcmp(plain, data, size) == 0;
}

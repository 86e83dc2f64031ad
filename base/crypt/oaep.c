/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts to an RSA public key that is given as modulus and exponent. */
#include "base/crypt/oaep.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

static EVP_PKEY *public_key(struct bytes modulus, struct bytes exponent)
{
    EVP_PKEY *key = NULL;
    BIGNUM *n = BN_bin2bn(modulus.data, (int)modulus.size, NULL);
    BIGNUM *e = BN_bin2bn(exponent.data, (int)exponent.size, NULL);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    const bool pushed = n != NULL && e != NULL && build != NULL &&
                        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
                        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, e) == 1;
    OSSL_PARAM *parts = NULL;
    if (pushed) {
        parts = OSSL_PARAM_BLD_to_param(build);
    }
    if (parts != NULL && ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1) {
        (void)EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, parts);
    }
    OSSL_PARAM_free(parts);
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_BLD_free(build);
    BN_free(e);
    BN_free(n);
    return key;
}

enum err oaep_encrypt(
    struct bytes modulus, struct bytes exponent, struct bytes plain, uint8_t *out, size_t *size)
{
    EVP_PKEY *key = NULL;
    if (modulus.size <= *size) {
        key = public_key(modulus, exponent);
    }
    EVP_PKEY_CTX *ctx = NULL;
    if (key != NULL) {
        ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    }
    const bool done = ctx != NULL && EVP_PKEY_get_bits(key) >= 2048 &&
                      EVP_PKEY_encrypt_init(ctx) == 1 &&
                      EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
                      EVP_PKEY_encrypt(ctx, out, size, plain.data, plain.size) == 1;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
    REQUIRE(done, ERR_CRYPTO);
    return ERR_OK;
}

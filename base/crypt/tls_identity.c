/* SPDX-License-Identifier: Apache-2.0 */
/* Signs with a TLS key, and verifies such a signature. */
#include "base/crypt/tls_identity.h"

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"

enum err tls_identity_spki(const struct evp_pkey_st *key, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    DER_SCOPED *der = NULL;
    const int size = i2d_PUBKEY(key, &der);
    REQUIRE(size > 0, ERR_CRYPTO);
    return buf_append(out, bytes_of(der, (size_t)size), TLS_IDENTITY_MAX);
}

enum err tls_identity_sign(struct evp_pkey_st *key, struct bytes message, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    MD_SCOPED *ctx = EVP_MD_CTX_new();
    uint8_t signature[TLS_IDENTITY_MAX];
    size_t size = sizeof signature;
    if (ctx == NULL ||
        EVP_DigestSignInit_ex(ctx, NULL, NULL, crypt_ossl_library(), NULL, key, NULL) != 1 ||
        EVP_DigestSign(ctx, signature, &size, message.data, message.size) != 1) {
        return ERR_CRYPTO;
    }
    return buf_append(out, bytes_of(signature, size), TLS_IDENTITY_MAX);
}

enum err tls_identity_verify(struct bytes spki, struct bytes message, struct bytes signature)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const uint8_t *at = spki.data;
    PKEY_SCOPED *key = d2i_PUBKEY_ex(NULL, &at, (long)spki.size, crypt_ossl_library(), NULL);
    MD_SCOPED *ctx = EVP_MD_CTX_new();
    const bool valid =
        key != NULL && ctx != NULL &&
        EVP_DigestVerifyInit_ex(ctx, NULL, NULL, crypt_ossl_library(), NULL, key, NULL) == 1 &&
        EVP_DigestVerify(ctx, signature.data, signature.size, message.data, message.size) == 1;
    REQUIRE(valid, ERR_BAD_TAG);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* AES-256-GCM with an OpenSSL context that is reused from one message to the next. */
#include "base/crypt/aead.h"

#include <limits.h>
#include <string.h>

#include <openssl/evp.h>

#include "base/crypt/ossl.h"

struct aead {
    struct secret memory; /* the secret allocation that holds this struct */
    EVP_CIPHER_CTX *ctx;
    bool keyed;
    uint8_t key[CRYPT_KEY];
};

enum err aead_open(struct aead **out)
{
    struct secret memory = { 0 };
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(secret_alloc(&memory, sizeof(struct aead)));
    struct aead *a = (void *)memory.data;
    a->memory = memory;
    a->ctx = EVP_CIPHER_CTX_new();
    EVP_CIPHER *gcm = EVP_CIPHER_fetch(crypt_ossl_library(), "AES-256-GCM", NULL);
    const bool ready =
        a->ctx != NULL && gcm != NULL && EVP_CipherInit_ex2(a->ctx, gcm, NULL, NULL, 1, NULL) == 1;
    EVP_CIPHER_free(gcm);
    if (!ready) {
        aead_close(a);
        return ERR_CRYPTO;
    }
    *out = a;
    return ERR_OK;
}

void aead_close(struct aead *a)
{
    if (a != NULL) {
        struct secret memory = a->memory;
        EVP_CIPHER_CTX_free(a->ctx);
        secret_drop(&memory);
    }
}

enum err aead_key(struct aead *a, const uint8_t key[CRYPT_KEY])
{
    if (a->keyed && secret_equal(bytes_of(a->key, CRYPT_KEY), bytes_of(key, CRYPT_KEY))) {
        return ERR_OK;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    memcpy(a->key, key, CRYPT_KEY);
    a->keyed = EVP_CipherInit_ex2(a->ctx, NULL, key, NULL, 1, NULL) == 1;
    REQUIRE(a->keyed, ERR_CRYPTO);
    return ERR_OK;
}

static bool run(
    struct aead *a, int encrypt, const uint8_t *nonce, struct bytes aad, uint8_t *text, size_t size)
{
    int n = 0;
    return a->keyed && aad.size <= INT_MAX && size <= INT_MAX &&
           EVP_CipherInit_ex2(a->ctx, NULL, NULL, nonce, encrypt, NULL) == 1 &&
           (aad.size == 0 || EVP_CipherUpdate(a->ctx, NULL, &n, aad.data, (int)aad.size) == 1) &&
           EVP_CipherUpdate(a->ctx, text, &n, text, (int)size) == 1;
}

enum err aead_seal(
    struct aead *a, const uint8_t nonce[AEAD_NONCE], struct bytes aad, uint8_t *text, size_t size)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    uint8_t rest[16];
    int n = 0;
    if (run(a, 1, nonce, aad, text, size) && EVP_CipherFinal_ex(a->ctx, rest, &n) == 1 &&
        EVP_CIPHER_CTX_ctrl(a->ctx, EVP_CTRL_AEAD_GET_TAG, CRYPT_TAG, text + size) == 1) {
        return ERR_OK;
    }
    bytes_wipe(text, size);
    return ERR_CRYPTO;
}

enum err aead_unseal(
    struct aead *a, const uint8_t nonce[AEAD_NONCE], struct bytes aad, uint8_t *text, size_t size)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    uint8_t rest[16];
    int n = 0;
    if (run(a, 0, nonce, aad, text, size) &&
        EVP_CIPHER_CTX_ctrl(a->ctx, EVP_CTRL_AEAD_SET_TAG, CRYPT_TAG, text + size) == 1 &&
        EVP_CipherFinal_ex(a->ctx, rest, &n) == 1) {
        return ERR_OK;
    }
    bytes_wipe(text, size);
    return ERR_BAD_TAG;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the primitives of cipher suite 1 with OpenSSL 3.0. Fetched algorithms are kept in one
 * table, which is written once under a lock and read by all threads. Contexts belong to the
 * caller. */
#include "base/crypt/crypt.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/provider.h>

#include "base/crypt/oneshot.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"

#define HKDF_INFO_MAX 1024u /* OpenSSL's limit */
#define HKDF_OUT_MAX 8160u  /* RFC 5869: 255 blocks */
#define LABEL_PREFIX "ringkeep/1/"
#define SCRYPT_R 8u
#define SCRYPT_LOG_N_MAX 20u

struct fetched {
    OSSL_LIB_CTX *library;
    EVP_CIPHER *ecb;
    EVP_MD *sha256;
    EVP_MAC *hmac;
    EVP_KDF *hkdf;
    EVP_KDF *scrypt;
    EVP_MAC_CTX *hmac_sha256; /* a template, only ever duplicated */
};

struct xaes {
    EVP_CIPHER_CTX *ecb; /* owned; holds the key's schedule */
    uint8_t k1[16];
};

static struct fetched ossl;
static atomic_bool is_ready;
static pthread_mutex_t init_lock = PTHREAD_MUTEX_INITIALIZER;

WIPE_FUNCTION(wipe_seal_key, struct xaes_seal_key)
#define SEAL_KEY_SCOPED __attribute__((cleanup(wipe_seal_key))) struct xaes_seal_key

/* Casts away const for OpenSSL. Never returns NULL, which OpenSSL treats as a missing input. */
static void *input_pointer(struct bytes b)
{
    static const uint8_t nothing[1] = { 0 };
    return (void *)(uintptr_t)(b.data == NULL ? nothing : b.data);
}

static OSSL_PARAM octets(const char *name, struct bytes b)
{
    return OSSL_PARAM_construct_octet_string(name, input_pointer(b), b.size);
}

static OSSL_PARAM text_param(const char *name, const char *value)
{
    return OSSL_PARAM_construct_utf8_string(name, (char *)(uintptr_t)value, 0);
}

static enum err fetch_all(struct fetched *f)
{
    OSSL_PARAM params[] = { text_param(OSSL_MAC_PARAM_DIGEST, "SHA256"),
                            OSSL_PARAM_construct_end() };
    f->library = OSSL_LIB_CTX_new();
    const OSSL_PROVIDER *provider = NULL;
    if (f->library != NULL) {
        provider = OSSL_PROVIDER_load(f->library, "default");
    }
    if (provider == NULL) {
        return ERR_CRYPTO;
    }
    TRY(oneshot_init(provider));
    f->ecb = EVP_CIPHER_fetch(f->library, "AES-256-ECB", NULL);
    f->sha256 = EVP_MD_fetch(f->library, "SHA256", NULL);
    f->hmac = EVP_MAC_fetch(f->library, "HMAC", NULL);
    f->hkdf = EVP_KDF_fetch(f->library, "HKDF", NULL);
    f->scrypt = EVP_KDF_fetch(f->library, "SCRYPT", NULL);
    if (f->hmac == NULL) {
        f->hmac_sha256 = NULL;
    } else {
        f->hmac_sha256 = EVP_MAC_CTX_new(f->hmac);
    }
    if (f->ecb == NULL || f->sha256 == NULL || f->hkdf == NULL || f->scrypt == NULL ||
        f->hmac_sha256 == NULL) {
        return ERR_CRYPTO;
    }
    return from_ossl(EVP_MAC_CTX_set_params(f->hmac_sha256, params));
}

/* Idempotent. A failed attempt leaks what it fetched, since the process cannot continue anyway. */
static enum err init_once(bool own_process)
{
    enum err e = ERR_OK;
    if (atomic_load_explicit(&is_ready, memory_order_acquire)) {
        return ERR_OK;
    }
    pthread_mutex_lock(&init_lock);
    if (!atomic_load_explicit(&is_ready, memory_order_relaxed)) {
        if (own_process && OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL) != 1) {
            e = ERR_CRYPTO;
        } else {
            CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
            e = fetch_all(&ossl);
        }
        atomic_store_explicit(&is_ready, e == ERR_OK, memory_order_release);
    }
    pthread_mutex_unlock(&init_lock);
    return e;
}

enum err crypt_init(void)
{
    return init_once(true);
}

/* libssl loads the application's configuration, whose providers may call back into this library.
 * That must happen before any of our locks is taken. */
enum err crypt_init_guest(void)
{
    if (!atomic_load_explicit(&is_ready, memory_order_acquire)) {
        (void)OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL);
    }
    return init_once(false);
}

struct ossl_lib_ctx_st *crypt_ossl_library(void)
{
    assert(atomic_load(&is_ready));
    return ossl.library;
}

const struct evp_md_st *crypt_ossl_sha256(void)
{
    assert(atomic_load(&is_ready));
    return ossl.sha256;
}

static enum err run_hkdf(const char *mode,
                         struct bytes key,
                         struct bytes salt,
                         struct bytes info,
                         uint8_t *out,
                         size_t n)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    KDF_SCOPED *ctx = EVP_KDF_CTX_new(ossl.hkdf);
    static const uint8_t zeros[32];
    if (salt.size == 0) {
        salt = bytes_of(zeros, sizeof(zeros));
    }
    OSSL_PARAM params[] = {
        text_param(OSSL_KDF_PARAM_MODE, mode), text_param(OSSL_KDF_PARAM_DIGEST, "SHA256"),
        octets(OSSL_KDF_PARAM_KEY, key),       octets(OSSL_KDF_PARAM_SALT, salt),
        octets(OSSL_KDF_PARAM_INFO, info),     OSSL_PARAM_construct_end()
    };
    if (ctx == NULL) {
        return ERR_NOMEM;
    }
    return from_ossl(EVP_KDF_derive(ctx, out, n, params));
}

enum err crypt_hk(struct bytes key,
                  struct bytes salt,
                  const char *label,
                  struct bytes ctx,
                  uint8_t *out,
                  size_t n)
{
    uint8_t info[HKDF_INFO_MAX];
    const size_t prefix = sizeof(LABEL_PREFIX) - 1;
    const size_t label_size = strlen(label);
    assert(n > 0 && n <= HKDF_OUT_MAX);
    if (label_size > 64 || ctx.size > sizeof(info) - prefix - label_size - 1) {
        return ERR_TOO_LARGE;
    }
    memcpy(info, LABEL_PREFIX, prefix);
    memcpy(info + prefix, label, label_size + 1); /* including the NUL */
    bytes_copy(info + prefix + label_size + 1, ctx);
    const struct bytes all = bytes_of(info, prefix + label_size + 1 + ctx.size);
    return run_hkdf("EXTRACT_AND_EXPAND", key, salt, all, out, n);
}

enum err crypt_hkdf_extract(struct bytes salt, struct bytes ikm, uint8_t prk[32])
{
    return run_hkdf("EXTRACT_ONLY", ikm, salt, bytes_of(NULL, 0), prk, 32);
}

enum err crypt_hkdf_expand(const uint8_t prk[32], struct bytes info, uint8_t *out, size_t n)
{
    assert(n > 0 && n <= HKDF_OUT_MAX);
    if (info.size > HKDF_INFO_MAX) {
        return ERR_TOO_LARGE;
    }
    return run_hkdf("EXPAND_ONLY", bytes_of(prk, 32), bytes_of(NULL, 0), info, out, n);
}

enum err crypt_hmac_sha256(struct bytes key, struct bytes data, uint8_t out[32])
{
    size_t got = 0;
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    MAC_SCOPED *ctx = EVP_MAC_CTX_dup(ossl.hmac_sha256);
    if (ctx == NULL) {
        return ERR_NOMEM;
    }
    TRY(from_ossl(EVP_MAC_init(ctx, input_pointer(key), key.size, NULL)));
    TRY(from_ossl(EVP_MAC_update(ctx, input_pointer(data), data.size)));
    TRY(from_ossl(EVP_MAC_final(ctx, out, &got, 32)));
    REQUIRE(got == 32, ERR_CRYPTO);
    return ERR_OK;
}

/* Computes K1 of XAES-256-GCM (C2SP), which is the first CMAC subkey. */
static enum err make_k1(struct xaes *x)
{
    static const uint8_t zeros[16];
    uint8_t l[16];
    int n = 0;
    TRY(from_ossl(EVP_EncryptUpdate(x->ecb, l, &n, zeros, sizeof(zeros))));
    for (size_t i = 0; i < 16; i++) {
        const unsigned next = i < 15 ? l[i + 1] >> 7 : 0;
        x->k1[i] = (uint8_t)(l[i] << 1 | (int)next);
    }
    const uint8_t top = (uint8_t) - (l[0] >> 7); /* no branch on the secret */
    x->k1[15] ^= top & 0x87;
    bytes_wipe(l, sizeof(l));
    REQUIRE(n == 16, ERR_CRYPTO);
    return ERR_OK;
}

static enum err set_up(struct xaes *x, const uint8_t key[CRYPT_KEY])
{
    x->ecb = EVP_CIPHER_CTX_new();
    if (x->ecb == NULL) {
        return ERR_NOMEM;
    }
    TRY(from_ossl(EVP_EncryptInit_ex2(x->ecb, ossl.ecb, key, NULL, NULL)));
    TRY(from_ossl(EVP_CIPHER_CTX_set_padding(x->ecb, 0)));
    return make_k1(x);
}

static void tear_down(struct xaes *x)
{
    EVP_CIPHER_CTX_free(x->ecb);
    bytes_wipe(x, sizeof(*x));
}
#define XAES_SCOPED __attribute__((cleanup(tear_down))) struct xaes

enum err xaes_open(const uint8_t key[CRYPT_KEY], struct xaes **out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    struct xaes *x = calloc(1, sizeof(*x));
    if (x == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = set_up(x, key);
    if (e != ERR_OK) {
        xaes_close(x);
        return e;
    }
    *out = x;
    return ERR_OK;
}

void xaes_close(struct xaes *x)
{
    if (x != NULL) {
        tear_down(x);
        free(x);
    }
}

enum err xaes_derive(struct xaes *x, const uint8_t nonce[CRYPT_NONCE], struct xaes_seal_key *out)
{
    uint8_t blocks[32] = { 0 };
    int n = 0;
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    for (size_t i = 0; i < 2; i++) {
        uint8_t *block = blocks + 16 * i;
        block[1] = (uint8_t)(i + 1);
        block[2] = 'X';
        memcpy(block + 4, nonce, 12);
        for (size_t j = 0; j < 16; j++) {
            block[j] ^= x->k1[j];
        }
    }
    const int rc = EVP_EncryptUpdate(x->ecb, out->kx, &n, blocks, sizeof(blocks));
    memcpy(out->iv, nonce + 12, 12);
    bytes_wipe(blocks, sizeof(blocks));
    REQUIRE(rc == 1 && n == 32, ERR_CRYPTO);
    return ERR_OK;
}

enum err xaes_seal(struct xaes *x,
                   const uint8_t nonce[CRYPT_NONCE],
                   struct bytes aad,
                   struct bytes plain,
                   uint8_t *out,
                   uint8_t tag[CRYPT_TAG])
{
    SEAL_KEY_SCOPED k = { 0 };
    TRY(xaes_derive(x, nonce, &k));
    return gcm_seal(k.kx, k.iv, aad, plain, out, tag);
}

enum err xaes_unseal(struct xaes *x,
                     const uint8_t nonce[CRYPT_NONCE],
                     struct bytes aad,
                     struct bytes sealed,
                     const uint8_t tag[CRYPT_TAG],
                     uint8_t *out)
{
    SEAL_KEY_SCOPED k = { 0 };
    TRY(xaes_derive(x, nonce, &k));
    return gcm_unseal(k.kx, k.iv, aad, sealed, tag, out);
}

enum err xaes_seal_once(const uint8_t key[CRYPT_KEY],
                        const uint8_t nonce[CRYPT_NONCE],
                        struct bytes aad,
                        struct bytes plain,
                        uint8_t *out,
                        uint8_t tag[CRYPT_TAG])
{
    XAES_SCOPED x = { 0 };
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(set_up(&x, key));
    return xaes_seal(&x, nonce, aad, plain, out, tag);
}

enum err xaes_unseal_once(const uint8_t key[CRYPT_KEY],
                          const uint8_t nonce[CRYPT_NONCE],
                          struct bytes aad,
                          struct bytes sealed,
                          const uint8_t tag[CRYPT_TAG],
                          uint8_t *out)
{
    XAES_SCOPED x = { 0 };
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(set_up(&x, key));
    return xaes_unseal(&x, nonce, aad, sealed, tag, out);
}

enum err gcm_seal(const uint8_t key[CRYPT_KEY],
                  const uint8_t iv[12],
                  struct bytes aad,
                  struct bytes plain,
                  uint8_t *out,
                  uint8_t tag[CRYPT_TAG])
{
    const struct oneshot o = { ONESHOT_AES256_GCM, bytes_of(key, CRYPT_KEY), bytes_of(iv, 12),
                               aad };
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    return oneshot_seal(&o, plain, out, tag, CRYPT_TAG);
}

enum err gcm_unseal(const uint8_t key[CRYPT_KEY],
                    const uint8_t iv[12],
                    struct bytes aad,
                    struct bytes sealed,
                    const uint8_t tag[CRYPT_TAG],
                    uint8_t *out)
{
    const struct oneshot o = { ONESHOT_AES256_GCM, bytes_of(key, CRYPT_KEY), bytes_of(iv, 12),
                               aad };
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    return oneshot_unseal(&o, sealed, out, bytes_of(tag, CRYPT_TAG));
}

static EVP_PKEY *private_key(const char *type, const uint8_t priv[32])
{
    return EVP_PKEY_new_raw_private_key_ex(ossl.library, type, NULL, priv, 32);
}

static enum err public_of(const char *type, const uint8_t priv[32], uint8_t pub[32])
{
    size_t size = 32;
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = private_key(type, priv);
    if (key == NULL) {
        return ERR_CRYPTO;
    }
    return from_ossl(EVP_PKEY_get_raw_public_key(key, pub, &size));
}

enum err x25519_public(const uint8_t priv[32], uint8_t pub[32])
{
    return public_of("X25519", priv, pub);
}

enum err x25519_shared(const uint8_t priv[32], const uint8_t pub[32], uint8_t out[32])
{
    size_t size = 32;
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *own = private_key("X25519", priv);
    PKEY_SCOPED *peer = EVP_PKEY_new_raw_public_key_ex(ossl.library, "X25519", NULL, pub, 32);
    if (own == NULL || peer == NULL) {
        return ERR_CRYPTO;
    }
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_pkey(ossl.library, own, NULL);
    const int begun = ctx == NULL ? 0 : EVP_PKEY_derive_init(ctx);
    TRY(from_ossl(begun));
    TRY(from_ossl(EVP_PKEY_derive_set_peer(ctx, peer)));
    /* OpenSSL fails for a point of small order, which would give an all-zero secret. */
    if (EVP_PKEY_derive(ctx, out, &size) != 1 || bytes_all_zero(bytes_of(out, 32))) {
        bytes_wipe(out, 32);
        return ERR_REFUSED;
    }
    REQUIRE(size == 32, ERR_CRYPTO);
    return ERR_OK;
}

enum err ed25519_public(const uint8_t priv[32], uint8_t pub[32])
{
    return public_of("ED25519", priv, pub);
}

enum err ed25519_sign(const uint8_t priv[32], struct bytes message, uint8_t sig[64])
{
    size_t size = 64;
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = private_key("ED25519", priv);
    MD_SCOPED *ctx = EVP_MD_CTX_new();
    if (key == NULL || ctx == NULL) {
        return ERR_CRYPTO;
    }
    TRY(from_ossl(EVP_DigestSignInit_ex(ctx, NULL, NULL, ossl.library, NULL, key, NULL)));
    TRY(from_ossl(EVP_DigestSign(ctx, sig, &size, input_pointer(message), message.size)));
    REQUIRE(size == 64, ERR_CRYPTO);
    return ERR_OK;
}

enum err ed25519_verify(const uint8_t pub[32], struct bytes message, const uint8_t sig[64])
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = EVP_PKEY_new_raw_public_key_ex(ossl.library, "ED25519", NULL, pub, 32);
    MD_SCOPED *ctx = EVP_MD_CTX_new();
    if (key == NULL || ctx == NULL) {
        return ERR_CRYPTO;
    }
    TRY(from_ossl(EVP_DigestVerifyInit_ex(ctx, NULL, NULL, ossl.library, NULL, key, NULL)));
    const int rc = EVP_DigestVerify(ctx, sig, 64, input_pointer(message), message.size);
    REQUIRE(rc == 1, ERR_BAD_TAG);
    return ERR_OK;
}

enum err crypt_scrypt(
    struct bytes password, struct bytes salt, unsigned log_n, uint8_t *out, size_t n)
{
    if (log_n < 1 || log_n > SCRYPT_LOG_N_MAX) {
        return ERR_UNSUPPORTED; /* not asserted, since log_n may come from disk */
    }
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    KDF_SCOPED *ctx = EVP_KDF_CTX_new(ossl.scrypt);
    uint64_t cost = (uint64_t)1 << log_n;
    uint64_t memory = cost * 128u * SCRYPT_R + 1048576u;
    uint32_t r = SCRYPT_R;
    uint32_t p = 1;
    OSSL_PARAM params[] = { octets(OSSL_KDF_PARAM_PASSWORD, password),
                            octets(OSSL_KDF_PARAM_SALT, salt),
                            OSSL_PARAM_construct_uint64(OSSL_KDF_PARAM_SCRYPT_N, &cost),
                            OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_SCRYPT_R, &r),
                            OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_SCRYPT_P, &p),
                            OSSL_PARAM_construct_uint64(OSSL_KDF_PARAM_SCRYPT_MAXMEM, &memory),
                            OSSL_PARAM_construct_end() };
    if (ctx == NULL) {
        return ERR_NOMEM;
    }
    return from_ossl(EVP_KDF_derive(ctx, out, n, params));
}

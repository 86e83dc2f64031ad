/* SPDX-License-Identifier: Apache-2.0 */
/* Calls OpenSSL's ciphers through the provider interface, provider-cipher(7). EVP calls the same
 * functions, but its parameter lookups by name take longer than encrypting a short message. */
#include "base/crypt/oneshot.h"

#include <assert.h>
#include <string.h>

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/params.h>
#include <openssl/provider.h>

struct calls {
    OSSL_FUNC_cipher_newctx_fn *open;
    OSSL_FUNC_cipher_freectx_fn *close; /* also wipes the key schedule */
    OSSL_FUNC_cipher_encrypt_init_fn *encrypt;
    OSSL_FUNC_cipher_decrypt_init_fn *decrypt;
    OSSL_FUNC_cipher_update_fn *update;
    OSSL_FUNC_cipher_final_fn *final;
    OSSL_FUNC_cipher_get_ctx_params_fn *get;
    OSSL_FUNC_cipher_set_ctx_params_fn *set;
};
/* Written once, under crypt_init's lock. */
static struct calls ciphers[ONESHOT_CIPHERS];
static void *provider_context;

static bool load_dispatch_table(const OSSL_DISPATCH *d, struct calls *c)
{
    for (; d->function_id != 0; d++) {
        switch (d->function_id) {
            case OSSL_FUNC_CIPHER_NEWCTX: c->open = OSSL_FUNC_cipher_newctx(d); break;
            case OSSL_FUNC_CIPHER_FREECTX: c->close = OSSL_FUNC_cipher_freectx(d); break;
            case OSSL_FUNC_CIPHER_ENCRYPT_INIT:
                c->encrypt = OSSL_FUNC_cipher_encrypt_init(d);
                break;
            case OSSL_FUNC_CIPHER_DECRYPT_INIT:
                c->decrypt = OSSL_FUNC_cipher_decrypt_init(d);
                break;
            case OSSL_FUNC_CIPHER_UPDATE: c->update = OSSL_FUNC_cipher_update(d); break;
            case OSSL_FUNC_CIPHER_FINAL: c->final = OSSL_FUNC_cipher_final(d); break;
            case OSSL_FUNC_CIPHER_GET_CTX_PARAMS:
                c->get = OSSL_FUNC_cipher_get_ctx_params(d);
                break;
            case OSSL_FUNC_CIPHER_SET_CTX_PARAMS:
                c->set = OSSL_FUNC_cipher_set_ctx_params(d);
                break;
            default: break;
        }
    }
    return c->open != NULL && c->close != NULL && c->encrypt != NULL && c->decrypt != NULL &&
           c->update != NULL && c->final != NULL && c->get != NULL && c->set != NULL;
}

/* An algorithm's names are separated by colons, and the canonical one comes first. */
static bool find(const OSSL_ALGORITHM *a, const char *name, struct calls *out)
{
    for (; a->algorithm_names != NULL; a++) {
        const struct bytes first = bytes_of(a->algorithm_names, strcspn(a->algorithm_names, ":"));
        if (bytes_equal(first, bytes_of_text(name))) {
            return load_dispatch_table(a->implementation, out);
        }
    }
    return false;
}

enum err oneshot_init(const struct ossl_provider_st *provider)
{
    static const char *const names[ONESHOT_CIPHERS] = {
        [ONESHOT_AES128_GCM] = "AES-128-GCM",
        [ONESHOT_AES192_GCM] = "AES-192-GCM",
        [ONESHOT_AES256_GCM] = "AES-256-GCM",
        [ONESHOT_CHACHA20_POLY1305] = "ChaCha20-Poly1305",
    };
    int no_cache = 0;
    const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(provider, OSSL_OP_CIPHER, &no_cache);
    bool found = all != NULL && no_cache == 0;
    for (unsigned i = 0; i < ONESHOT_CIPHERS && found; i++) {
        found = find(all, names[i], &ciphers[i]);
    }
    OSSL_PROVIDER_unquery_operation(provider, OSSL_OP_CIPHER, all);
    provider_context = OSSL_PROVIDER_get0_provider_ctx(provider);
    REQUIRE(found, ERR_CRYPTO);
    return ERR_OK;
}

static enum err run_in(
    void *ctx, const struct oneshot *o, bool seal, struct bytes in, uint8_t *out, OSSL_PARAM *tag)
{
    const struct calls *c = &ciphers[o->cipher];
    uint8_t rest[16];
    size_t n = 0;
    /* Reject an empty key or IV here, because OpenSSL would assume that a later call sets it. */
    if (o->key.size == 0 || o->iv.size == 0 ||
        (seal ? c->encrypt : c->decrypt)(ctx, o->key.data, o->key.size, o->iv.data, o->iv.size,
                                         NULL) != 1) {
        return ERR_UNSUPPORTED;
    }
    if (o->aad.size > 0 && c->update(ctx, NULL, &n, o->aad.size, o->aad.data, o->aad.size) != 1) {
        return ERR_CRYPTO;
    }
    if (in.size > 0 && (c->update(ctx, out, &n, in.size, in.data, in.size) != 1 || n != in.size)) {
        return ERR_CRYPTO;
    }
    if (seal) {
        REQUIRE(c->final(ctx, rest, &n, 0) == 1 && c->get(ctx, tag) == 1, ERR_CRYPTO);
        return ERR_OK;
    }
    REQUIRE(c->set(ctx, tag) == 1 && c->final(ctx, rest, &n, 0) == 1, ERR_BAD_TAG);
    return ERR_OK;
}

static enum err run(
    const struct oneshot *o, bool seal, struct bytes in, uint8_t *out, void *tag, size_t tag_size)
{
    OSSL_PARAM params[] = { OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, tag, tag_size),
                            OSSL_PARAM_END };
    assert(provider_context != NULL && o->cipher < ONESHOT_CIPHERS && tag_size > 0);
    void *ctx = ciphers[o->cipher].open(provider_context);
    enum err e = ERR_NOMEM;
    if (ctx != NULL) {
        e = run_in(ctx, o, seal, in, out, params);
        ciphers[o->cipher].close(ctx);
    }
    if (e != ERR_OK) {
        bytes_wipe(out, in.size);
    }
    return e;
}

enum err oneshot_seal(
    const struct oneshot *o, struct bytes in, uint8_t *out, uint8_t *tag, size_t tag_size)
{
    return run(o, true, in, out, tag, tag_size);
}

/* Casting away const is safe, because OpenSSL only reads the tag when it decrypts. */
enum err oneshot_unseal(const struct oneshot *o, struct bytes in, uint8_t *out, struct bytes tag)
{
    return run(o, false, in, out, (void *)(uintptr_t)tag.data, tag.size);
}

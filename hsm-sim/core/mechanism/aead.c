/* SPDX-License-Identifier: Apache-2.0 */
/* AES-GCM (SP 800-38D), AES-CCM (SP 800-38C) and ChaCha20-Poly1305 (RFC 8439). The output is the
 * ciphertext, the tag, and the IV if the core generated it. No plaintext is released before the tag
 * is verified; unauthenticated plaintext is wiped. */
#include <openssl/evp.h>
#include <string.h>

#include "base/crypt/fresh.h"
#include "base/crypt/oneshot.h"
#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/mechanism.h"

#define GCM_TAG_BITS_MIN 96u
#define CCM_TAG_BITS_MIN 64u
#define TAG_BITS_MAX 128u
#define CORE_IV 12u
#define OPENSSL_IV_MAX 128u /* the longest IV that OpenSSL's GCM accepts */
#define CHACHA_KEY 32u
#define CCM_NONCE_MIN 7u
#define CCM_NONCE_MAX 13u
#define CCM_SIZE_MAX 65535u /* the maximum with a 13-byte nonce */

struct aead {
    struct mechanism_gcm p;
    size_t tag;
    uint8_t iv[CORE_IV]; /* the IV, if the core generated it */
    size_t iv_added;     /* bytes of IV appended after the tag */
};

static enum err parse(struct bytes parameter, unsigned min_tag_bits, struct aead *a)
{
    TRY(mechanism_gcm_parse(parameter, &a->p));
    if (a->p.gcm_tag_bits < min_tag_bits || a->p.gcm_tag_bits > TAG_BITS_MAX ||
        a->p.gcm_tag_bits % 8u != 0) {
        return ERR_MECHANISM_PARAM;
    }
    a->tag = a->p.gcm_tag_bits / 8u;
    a->iv_added = 0;
    return ERR_OK;
}

/* -- GCM ------------------------------------------------------------------------- */

static enum err gcm_cipher(const struct mech_call *c, enum oneshot_cipher *out)
{
    switch (mech_aes_size(c->key->material.size)) {
        case MECH_AES128: *out = ONESHOT_AES128_GCM; return ERR_OK;
        case MECH_AES192: *out = ONESHOT_AES192_GCM; return ERR_OK;
        case MECH_AES256: *out = ONESHOT_AES256_GCM; return ERR_OK;
        case MECH_AES_SIZES:
        default: return ERR_KEY_SIZE;
    }
}

static enum err mechanism_error(enum err e)
{
    REQUIRE(e != ERR_UNSUPPORTED, ERR_MECHANISM_PARAM);
    REQUIRE(e != ERR_BAD_TAG, ERR_DATA_INVALID);
    return e;
}

/* Generates an IV unless the caller supplied one. */
static enum err gcm_iv(const struct mech_call *c, struct aead *a)
{
    if (a->p.iv.size > 0) {
        return ERR_OK;
    }
    TRY(crypt_ivs_take(c->ivs, a->iv));
    a->p.iv = bytes_of(a->iv, sizeof a->iv);
    a->iv_added = sizeof a->iv;
    return ERR_OK;
}

static enum err encrypt_with(enum oneshot_cipher cipher, struct mech_call *c)
{
    struct aead a;
    TRY(parse(c->parameter, GCM_TAG_BITS_MIN, &a));
    if (c->capacity < c->data.size + a.tag + CORE_IV) {
        return ERR_TOO_LARGE;
    }
    TRY(gcm_iv(c, &a));
    const struct oneshot o = { cipher, c->key->material, a.p.iv, a.p.aad };
    TRY(mechanism_error(oneshot_seal(&o, c->data, c->out, c->out + c->data.size, a.tag)));
    memcpy(c->out + c->data.size + a.tag, a.iv, a.iv_added);
    c->size = c->data.size + a.tag + a.iv_added;
    return ERR_OK;
}

/* Finds the ciphertext's size. If the parameter has no IV, takes it from the end of the data. */
static enum err gcm_split(const struct mech_call *c, struct aead *a, size_t *size)
{
    a->iv_added = a->p.iv.size == 0 ? CORE_IV : 0;
    if (c->data.size < a->tag + a->iv_added) {
        return ERR_DATA_LENGTH;
    }
    *size = c->data.size - a->tag - a->iv_added;
    if (a->iv_added > 0) {
        a->p.iv = bytes_of(c->data.data + c->data.size - CORE_IV, CORE_IV);
    }
    REQUIRE(c->capacity >= *size, ERR_TOO_LARGE);
    return ERR_OK;
}

static enum err decrypt_with(enum oneshot_cipher cipher, struct mech_call *c)
{
    struct aead a;
    size_t size = 0;
    TRY(parse(c->parameter, GCM_TAG_BITS_MIN, &a));
    TRY(gcm_split(c, &a, &size));
    const struct oneshot o = { cipher, c->key->material, a.p.iv, a.p.aad };
    TRY(mechanism_error(oneshot_unseal(&o, bytes_of(c->data.data, size), c->out,
                                       bytes_of(c->data.data + size, a.tag))));
    c->size = size;
    return ERR_OK;
}

static bool has_long_iv(const struct mech_call *c)
{
    struct mechanism_gcm p;
    return mechanism_gcm_parse(c->parameter, &p) == ERR_OK && p.iv.size > OPENSSL_IV_MAX;
}

static enum err run_one_chunk(struct mech *m,
                              struct mech_call *c,
                              struct mech_stream *w,
                              uint8_t tag[MECH_BLOCK])
{
    struct mech_call chunk = *c;
    TRY(mech_gcm_stream_begin(m, c, w));
    if (w->decrypts && c->data.size < w->tag) {
        return ERR_DATA_LENGTH;
    }
    size_t size;
    if (w->decrypts) {
        size = c->data.size - w->tag;
    } else {
        size = c->data.size + w->tag;
    }
    if (c->capacity < size) {
        return ERR_TOO_LARGE;
    }
    chunk.data.size = w->decrypts ? size : c->data.size;
    c->size = size;
    TRY(mech_gcm_stream_chunk(m, &chunk, w));
    TRY(mech_gcm_stream_tag(m, c, w, tag));
    if (w->decrypts) {
        REQUIRE(secret_equal(bytes_of(tag, w->tag), bytes_of(c->data.data + size, w->tag)),
                ERR_DATA_INVALID);
        return ERR_OK;
    }
    memcpy(c->out + c->data.size, tag, w->tag);
    return ERR_OK;
}

/* The chunked form of GCM accepts an IV of any length. */
static enum err run_with_long_iv(struct mech *m, struct mech_call *c, bool decrypts)
{
    struct mech_stream w = { .decrypts = decrypts };
    uint8_t tag[MECH_BLOCK] = { 0 };
    c->size = 0;
    const enum err e = run_one_chunk(m, c, &w, tag);
    if (e != ERR_OK) {
        bytes_wipe(c->out, c->size);
        c->size = 0;
    }
    bytes_wipe(&w, sizeof w);
    bytes_wipe(tag, sizeof tag);
    return e;
}

enum err mech_gcm_encrypt(struct mech *m, struct mech_call *c)
{
    enum oneshot_cipher cipher;
    TRY(gcm_cipher(c, &cipher));
    if (has_long_iv(c)) {
        return run_with_long_iv(m, c, false);
    }
    return encrypt_with(cipher, c);
}

enum err mech_gcm_decrypt(struct mech *m, struct mech_call *c)
{
    enum oneshot_cipher cipher;
    TRY(gcm_cipher(c, &cipher));
    if (has_long_iv(c)) {
        return run_with_long_iv(m, c, true);
    }
    return decrypt_with(cipher, c);
}

/* -- ChaCha20-Poly1305: the steps of GCM, with fixed sizes ------------------------- */

static enum err chacha_check(const struct mech_call *c)
{
    struct aead a;
    TRY(parse(c->parameter, TAG_BITS_MAX, &a));
    if (a.p.iv.size != 0 && a.p.iv.size != CORE_IV) {
        return ERR_MECHANISM_PARAM;
    }
    if (c->key->material.size != CHACHA_KEY) {
        return ERR_KEY_SIZE;
    }
    return ERR_OK;
}

enum err mech_chacha_encrypt(struct mech *m, struct mech_call *c)
{
    (void)m;
    TRY(chacha_check(c));
    return encrypt_with(ONESHOT_CHACHA20_POLY1305, c);
}

enum err mech_chacha_decrypt(struct mech *m, struct mech_call *c)
{
    (void)m;
    TRY(chacha_check(c));
    return decrypt_with(ONESHOT_CHACHA20_POLY1305, c);
}

/* -- CCM ------------------------------------------------------------------------- */

/* `tag` is NULL when encrypting. `size` is the plaintext length, which CCM needs in advance. */
static enum err ccm_begin(
    EVP_CIPHER_CTX *ctx, const struct mech_call *c, const struct aead *a, uint8_t *tag, size_t size)
{
    int n = 0, encrypt = tag == NULL;
    if (EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_IVLEN, (int)a->p.iv.size, NULL) != 1 ||
        EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, (int)a->tag, tag) != 1 ||
        EVP_CipherInit_ex2(ctx, NULL, c->key->material.data, a->p.iv.data, encrypt, NULL) != 1 ||
        EVP_CipherUpdate(ctx, NULL, &n, NULL, (int)size) != 1 ||
        (a->p.aad.size > 0 &&
         EVP_CipherUpdate(ctx, NULL, &n, a->p.aad.data, (int)a->p.aad.size) != 1)) {
        return ERR_CRYPTO;
    }
    return ERR_OK;
}

static enum err ccm_parse(const struct mech_call *c, struct aead *a)
{
    TRY(parse(c->parameter, CCM_TAG_BITS_MIN, a));
    if (a->p.iv.size < CCM_NONCE_MIN || a->p.iv.size > CCM_NONCE_MAX || a->tag % 2 != 0) {
        return ERR_MECHANISM_PARAM;
    }
    return ERR_OK;
}

enum err mech_ccm_parameter(const struct mech_call *c, struct mechanism_gcm *out)
{
    struct aead a;
    TRY(ccm_parse(c, &a));
    *out = a.p;
    return ERR_OK;
}

enum err mech_ccm_encrypt(struct mech *m, struct mech_call *c)
{
    static const uint8_t none[1];
    MECH_AES_SCOPED *ctx = NULL;
    struct aead a;
    int n = 0;
    TRY(mech_aes_context(m, c, MECH_CCM, 1, &ctx));
    TRY(ccm_parse(c, &a));
    if (c->data.size > CCM_SIZE_MAX) {
        return ERR_DATA_LENGTH;
    }
    if (c->capacity < c->data.size + a.tag) {
        return ERR_TOO_LARGE;
    }
    TRY(ccm_begin(ctx, c, &a, NULL, c->data.size));
    if (EVP_EncryptUpdate(ctx, c->out, &n, c->data.size > 0 ? c->data.data : none,
                          (int)c->data.size) != 1 ||
        EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, (int)a.tag, c->out + c->data.size) != 1) {
        return ERR_CRYPTO;
    }
    c->size = c->data.size + a.tag;
    return ERR_OK;
}

enum err mech_ccm_decrypt(struct mech *m, struct mech_call *c)
{
    static const uint8_t none[1];
    MECH_AES_SCOPED *ctx = NULL;
    struct aead a;
    uint8_t tag[MECH_BLOCK];
    size_t size;
    int n = 0;
    TRY(mech_aes_context(m, c, MECH_CCM, 0, &ctx));
    TRY(ccm_parse(c, &a));
    if (c->data.size < a.tag || c->data.size - a.tag > CCM_SIZE_MAX) {
        return ERR_DATA_LENGTH;
    }
    size = c->data.size - a.tag;
    if (c->capacity < size) {
        return ERR_TOO_LARGE;
    }
    memcpy(tag, c->data.data + size, a.tag);
    TRY(ccm_begin(ctx, c, &a, tag, size));
    if (EVP_DecryptUpdate(ctx, c->out, &n, size > 0 ? c->data.data : none, (int)size) != 1) {
        bytes_wipe(c->out, size);
        return ERR_DATA_INVALID;
    }
    c->size = size;
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* AES-ECB, CBC, CBC-PAD, CTR and XTS with contexts kept by the worker, and key wrap
 * (RFC 3394, RFC 5649). */
#include <openssl/evp.h>
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/mechanism.h"

#define KW_MIN 16u
#define KW_STEP 8u
#define MAC_STEP 1024u

enum mech_aes_size mech_aes_size(size_t bytes)
{
    if (bytes == 32) {
        return MECH_AES256;
    }
    if (bytes == 16) {
        return MECH_AES128;
    }
    if (bytes == 24) {
        return MECH_AES192;
    }
    return MECH_AES_SIZES;
}

enum err mech_aes_context(struct mech *m,
                          const struct mech_call *c,
                          enum mech_aes_mode mode,
                          int encrypt,
                          EVP_CIPHER_CTX **out)
{
    size_t size = c->key->material.size;
    enum mech_aes_size s = mech_aes_size(mode == MECH_XTS ? size / 2 : size);
    if (s == MECH_AES_SIZES || m->cipher[s][mode] == NULL) {
        return ERR_KEY_SIZE;
    }
    *out = m->cipher_ctx[s][mode][encrypt];
    return ERR_OK;
}

/* Overwrites the key schedule with a dummy key. It is nonzero because XTS rejects equal halves. */
void mech_aes_forget(EVP_CIPHER_CTX **ctx)
{
    static const uint8_t other[64] = { 1 };
    if (*ctx != NULL) {
        (void)EVP_CipherInit_ex2(*ctx, NULL, other, other, -1, NULL);
    }
}

/* Encrypts or decrypts the data in one pass. Wipes the output on failure, such as bad padding. */
static enum err run(
    EVP_CIPHER_CTX *ctx, struct mech_call *c, const uint8_t *iv, int encrypt, bool pad)
{
    int n = 0, more = 0;
    if (c->capacity < c->data.size + MECH_BLOCK) {
        return ERR_TOO_LARGE;
    }
    if (EVP_CipherInit_ex2(ctx, NULL, c->key->material.data, iv, encrypt, NULL) != 1 ||
        EVP_CIPHER_CTX_set_padding(ctx, pad) != 1) {
        return ERR_CRYPTO;
    }
    if ((c->data.size > 0 &&
         EVP_CipherUpdate(ctx, c->out, &n, c->data.data, (int)c->data.size) != 1) ||
        EVP_CipherFinal_ex(ctx, c->out + n, &more) != 1) {
        bytes_wipe(c->out, c->data.size + MECH_BLOCK);
        return ERR_DATA_INVALID;
    }
    c->size = (size_t)n + (size_t)more;
    return ERR_OK;
}

/* -- CBC, ECB ---------------------------------------------------------------------- */

static enum err cbc_run(struct mech *m, struct mech_call *c, int encrypt, bool pad)
{
    MECH_AES_SCOPED *ctx = NULL;
    if (c->parameter.size != MECH_BLOCK) {
        return ERR_MECHANISM_PARAM;
    }
    if (((!pad || !encrypt) && c->data.size % MECH_BLOCK != 0) ||
        (pad && !encrypt && c->data.size == 0)) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_aes_context(m, c, MECH_CBC, encrypt, &ctx));
    return run(ctx, c, c->parameter.data, encrypt, pad);
}

enum err mech_cbc_encrypt(struct mech *m, struct mech_call *c)
{
    return cbc_run(m, c, 1, false);
}

enum err mech_cbc_decrypt(struct mech *m, struct mech_call *c)
{
    return cbc_run(m, c, 0, false);
}

enum err mech_cbc_pad_encrypt(struct mech *m, struct mech_call *c)
{
    return cbc_run(m, c, 1, true);
}

enum err mech_cbc_pad_decrypt(struct mech *m, struct mech_call *c)
{
    return cbc_run(m, c, 0, true);
}

static enum err ecb_run(struct mech *m, struct mech_call *c, int encrypt)
{
    MECH_AES_SCOPED *ctx = NULL;
    if (c->data.size % MECH_BLOCK != 0) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_aes_context(m, c, MECH_ECB, encrypt, &ctx));
    return run(ctx, c, NULL, encrypt, false);
}

enum err mech_ecb_encrypt(struct mech *m, struct mech_call *c)
{
    return ecb_run(m, c, 1);
}

enum err mech_ecb_decrypt(struct mech *m, struct mech_call *c)
{
    return ecb_run(m, c, 0);
}

enum err mech_aes_block(struct mech *m, struct bytes key, int encrypt, uint8_t block[MECH_BLOCK])
{
    uint8_t out[2 * MECH_BLOCK];
    const struct key_info info = { .material = key };
    struct mech_call one = {
        .key = &info, .data = bytes_of(block, MECH_BLOCK), .out = out, .capacity = sizeof out
    };
    TRY(ecb_run(m, &one, encrypt));
    memcpy(block, out, MECH_BLOCK);
    bytes_wipe(out, sizeof out);
    return ERR_OK;
}

enum err mech_cbc_mac(struct mech *m,
                      const struct mech_call *c,
                      struct bytes data,
                      uint8_t chain[MECH_BLOCK])
{
    MECH_AES_SCOPED *ctx = NULL;
    uint8_t blocks[MAC_STEP];
    TRY(mech_aes_context(m, c, MECH_CBC, 1, &ctx));
    bool good = EVP_CipherInit_ex2(ctx, NULL, c->key->material.data, chain, 1, NULL) == 1;
    for (size_t at = 0; good && at < data.size; at += MAC_STEP) {
        const size_t size = data.size - at < MAC_STEP ? data.size - at : MAC_STEP;
        const size_t padded = (size + MECH_BLOCK - 1) / MECH_BLOCK * MECH_BLOCK;
        int n = 0;
        memcpy(blocks, data.data + at, size);
        memset(blocks + size, 0, padded - size);
        good = EVP_CipherUpdate(ctx, blocks, &n, blocks, (int)padded) == 1 && n == (int)padded;
        memcpy(chain, blocks + padded - MECH_BLOCK, MECH_BLOCK);
    }
    bytes_wipe(blocks, sizeof blocks);
    REQUIRE(good, ERR_CRYPTO);
    return ERR_OK;
}

/* -- CTR ---------------------------------------------------------------------------- */

/* Also decrypts. A counter that would wrap is refused, so OpenSSL's 128-bit one is equivalent. */
enum err mech_ctr_encrypt(struct mech *m, struct mech_call *c)
{
    MECH_AES_SCOPED *ctx = NULL;
    struct mechanism_ctr p;
    TRY(mechanism_ctr_parse(c->parameter, &p));
    if (!mechanism_counter_lasts(&p, c->data.size)) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_aes_context(m, c, MECH_CTR, 1, &ctx));
    return run(ctx, c, p.block, 1, false);
}

enum err mech_ctr_decrypt(struct mech *m, struct mech_call *c)
{
    return mech_ctr_encrypt(m, c);
}

/* -- XTS (IEEE 1619): one data unit, the tweak is the parameter ----------------------- */

static enum err xts_run(struct mech *m, struct mech_call *c, int encrypt)
{
    MECH_AES_SCOPED *ctx = NULL;
    if (c->parameter.size != MECH_BLOCK) {
        return ERR_MECHANISM_PARAM;
    }
    if (c->data.size < MECH_BLOCK) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_aes_context(m, c, MECH_XTS, encrypt, &ctx));
    return run(ctx, c, c->parameter.data, encrypt, false);
}

enum err mech_xts_encrypt(struct mech *m, struct mech_call *c)
{
    return xts_run(m, c, 1);
}

enum err mech_xts_decrypt(struct mech *m, struct mech_call *c)
{
    return xts_run(m, c, 0);
}

/* -- key wrap, with the standards' default IVs only -- */

static enum err wrap_run(struct mech *m, struct mech_call *c, enum mech_aes_mode mode, int encrypt)
{
    /* Pass the IV every time, because a reused context would keep its previous one. */
    static const uint8_t kw[8] = { 0xa6, 0xa6, 0xa6, 0xa6, 0xa6, 0xa6, 0xa6, 0xa6 };
    static const uint8_t kwp[4] = { 0xa6, 0x59, 0x59, 0xa6 };
    MECH_AES_SCOPED *ctx = NULL;
    size_t min_size = encrypt ? 1 : KW_MIN, step = encrypt ? 1 : KW_STEP;
    if (mode == MECH_KW) {
        min_size = encrypt ? KW_MIN : KW_MIN + KW_STEP;
        step = KW_STEP;
    }
    if (c->data.size < min_size || c->data.size % step != 0) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_aes_context(m, c, mode, encrypt, &ctx));
    return run(ctx, c, mode == MECH_KW ? kw : kwp, encrypt, false);
}

enum err mech_kw_wrap(struct mech *m, struct mech_call *c)
{
    return wrap_run(m, c, MECH_KW, 1);
}

enum err mech_kw_unwrap(struct mech *m, struct mech_call *c)
{
    return wrap_run(m, c, MECH_KW, 0);
}

enum err mech_kwp_wrap(struct mech *m, struct mech_call *c)
{
    return wrap_run(m, c, MECH_KWP, 1);
}

enum err mech_kwp_unwrap(struct mech *m, struct mech_call *c)
{
    return wrap_run(m, c, MECH_KWP, 0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* AES-ECB, CBC, CBC-PAD, CTR and XTS with contexts kept by the worker, and key wrap
 * (RFC 3394, RFC 5649). */
#include <openssl/evp.h>

#include "hsm-sim/mechanism/internal.h"
#include "proto/key/mechanism.h"

#define KW_MIN 16u
#define KW_STEP 8u
#define COUNTER_BITS_ENOUGH 20u /* no request has 2^20 blocks */

enum mech_aes_size mech_aes_size(size_t bytes)
{
    return bytes == 32   ? MECH_AES256
           : bytes == 16 ? MECH_AES128
           : bytes == 24 ? MECH_AES192
                         : MECH_AES_SIZES;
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

/* Not a zero key: XTS refuses one whose halves are equal. */
void mech_aes_forget(EVP_CIPHER_CTX **ctx)
{
    static const uint8_t other[64] = { 1 };
    if (*ctx != NULL) {
        (void)EVP_CipherInit_ex2(*ctx, NULL, other, other, -1, NULL);
    }
}

/* One pass over the data. A last block that is not right leaves nothing behind. */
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

/* -- CTR ---------------------------------------------------------------------------- */

/* True if the counter, the lowest `bits` bits of the block, does not wrap within `blocks` values.
 * Counting in 128 bits is then equivalent. */
static bool counter_lasts(const struct mechanism_ctr *p, size_t blocks)
{
    size_t left = 0;
    for (unsigned i = 0; i < p->bits; i++) {
        bool one = (p->block[MECH_BLOCK - 1u - i / 8u] >> (i % 8u) & 1) != 0;
        if (!one && i >= COUNTER_BITS_ENOUGH) {
            return true;
        }
        left |= one ? 0 : (size_t)1 << i;
    }
    return blocks <= left + 1;
}

/* Both directions are the same. */
enum err mech_ctr_encrypt(struct mech *m, struct mech_call *c)
{
    MECH_AES_SCOPED *ctx = NULL;
    struct mechanism_ctr p;
    TRY(mechanism_ctr_parse(c->parameter, &p));
    if (!counter_lasts(&p, (c->data.size + MECH_BLOCK - 1) / MECH_BLOCK)) {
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

/* -- key wrap: the standard's own initial value alone --------------------------------- */

static enum err wrap_run(struct mech *m, struct mech_call *c, enum mech_aes_mode mode, int encrypt)
{
    /* Given each time: a kept context would go on with the one before. */
    static const uint8_t kw[8] = { 0xa6, 0xa6, 0xa6, 0xa6, 0xa6, 0xa6, 0xa6, 0xa6 };
    static const uint8_t kwp[4] = { 0xa6, 0x59, 0x59, 0xa6 };
    MECH_AES_SCOPED *ctx = NULL;
    size_t least = encrypt ? 1 : KW_MIN, step = encrypt ? 1 : KW_STEP;
    if (mode == MECH_KW) {
        least = encrypt ? KW_MIN : KW_MIN + KW_STEP;
        step = KW_STEP;
    }
    if (c->data.size < least || c->data.size % step != 0) {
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

/* SPDX-License-Identifier: Apache-2.0 */
/* AES-GCM (SP 800-38D) over data that arrives in chunks. OpenSSL cannot export its GCM state, so
 * each chunk is processed with CTR mode and GMAC. GHASH is linear, so the term that GMAC appends to
 * the hashed blocks (their length times H) is removed with a multiplication (field.c). */
#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/mechanism.h"

#define TAG_BITS_MIN 96u
#define TAG_BITS_MAX 128u
#define IV_USUAL 12u
#define COUNTER_AT 12u /* the counter is the block's last 32 bits */

struct block {
    uint8_t b[MECH_BLOCK];
};
WIPE_FUNCTION(wipe_block, struct block)
#define BLOCK_SCOPED __attribute__((cleanup(wipe_block))) struct block

static void add(struct block *to, const uint8_t *other)
{
    for (unsigned i = 0; i < MECH_BLOCK; i++) {
        to->b[i] ^= other[i];
    }
}

static enum err encrypt_block(struct mech *m, const struct mech_call *c, struct block *x)
{
    return mech_aes_block(m, c->key->material, 1, x->b);
}

/* -- GHASH -------------------------------------------------------------------------- */

/* GCM stores the lowest coefficient in a byte's highest bit, and field.c in its lowest. */
static void reverse_bits(struct block *x)
{
    for (unsigned i = 0; i < MECH_BLOCK; i++) {
        unsigned reversed = 0;
        for (unsigned bit = 0; bit < 8; bit++) {
            reversed |= ((unsigned)x->b[i] >> bit & 1u) << (7u - bit);
        }
        x->b[i] = (uint8_t)reversed;
    }
}

/* x := x * y. They may be the same block. */
static void multiply(struct block *x, const struct block *y)
{
    BLOCK_SCOPED reversed = *y;
    reverse_bits(&reversed);
    reverse_bits(x);
    mech_field_multiply(x->b, reversed.b);
    reverse_bits(x);
}

static void forget(EVP_CIPHER_CTX **ctx)
{
    if (*ctx != NULL) {
        (void)EVP_CIPHER_CTX_ctrl(*ctx, EVP_CTRL_AEAD_SET_IVLEN, IV_USUAL, NULL);
        mech_aes_forget(ctx);
    }
}
#define GMAC_SCOPED __attribute__((cleanup(forget))) EVP_CIPHER_CTX

/* Continues *hash over complete blocks with OpenSSL's GMAC, and removes the tag's mask. The result
 * also covers the length block that GMAC appends. */
static enum err gmac(struct mech *m,
                     const struct mech_call *c,
                     struct bytes blocks,
                     struct block *hash)
{
    static const uint8_t iv[IV_USUAL];
    GMAC_SCOPED *ctx = NULL;
    BLOCK_SCOPED mask = { 0 };
    uint8_t nothing[MECH_BLOCK];
    int n = 0;
    mask.b[MECH_BLOCK - 1] = 1;
    TRY(mech_aes_context(m, c, MECH_GCM, 1, &ctx));
    add(hash, blocks.data);
    if (EVP_CipherInit_ex2(ctx, NULL, c->key->material.data, iv, 1, NULL) != 1 ||
        EVP_CipherUpdate(ctx, NULL, &n, hash->b, sizeof hash->b) != 1 ||
        (blocks.size > MECH_BLOCK && EVP_CipherUpdate(ctx, NULL, &n, blocks.data + MECH_BLOCK,
                                                      (int)(blocks.size - MECH_BLOCK)) != 1) ||
        EVP_EncryptFinal_ex(ctx, nothing, &n) != 1 ||
        EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, MECH_BLOCK, hash->b) != 1) {
        return ERR_CRYPTO;
    }
    TRY(encrypt_block(m, c, &mask));
    add(hash, mask.b);
    return ERR_OK;
}

/* Writes a byte count as a 64-bit big-endian number of bits. */
static void put_bits(uint8_t *out, uint64_t bytes)
{
    put_u64(out, __builtin_bswap64(bytes * 8u));
}

/* Continues GHASH over the data, padded with zeros. All blocks but the last go through GMAC, which
 * hashes a length block where the last block belongs. Adding their difference times H corrects
 * that. */
static enum err ghash(struct mech *m,
                      const struct mech_call *c,
                      struct bytes data,
                      struct block *hash)
{
    BLOCK_SCOPED h = { { 0 } };
    BLOCK_SCOPED last = { { 0 } };
    struct block length = { { 0 } };
    if (data.size == 0) {
        return ERR_OK;
    }
    const size_t before = (data.size - 1) / MECH_BLOCK * MECH_BLOCK;
    memcpy(last.b, data.data + before, data.size - before);
    TRY(encrypt_block(m, c, &h));
    if (before == 0) {
        add(hash, last.b);
        multiply(hash, &h);
        return ERR_OK;
    }
    put_bits(length.b, before);
    add(&last, length.b);
    TRY(gmac(m, c, bytes_of(data.data, before), hash));
    multiply(&last, &h);
    add(hash, last.b);
    return ERR_OK;
}

/* -- counters ----------------------------------------------------------------------- */

static uint32_t counter_of(const uint8_t block[MECH_BLOCK])
{
    return __builtin_bswap32(get_u32(block + COUNTER_AT));
}

static void advance_counter(uint8_t block[MECH_BLOCK], uint32_t by)
{
    const uint32_t sum = counter_of(block) + by;
    for (unsigned i = 0; i < 4; i++) {
        block[COUNTER_AT + i] = (uint8_t)(sum >> (24 - 8 * i));
    }
}

/* Splits the data where GCM's 32-bit counter wraps, because OpenSSL's CTR mode would carry. */
static enum err run_ctr(struct mech *m,
                        const struct mech_call *c,
                        uint8_t counter[MECH_BLOCK],
                        struct bytes in,
                        uint8_t *out)
{
    MECH_AES_SCOPED *ctx = NULL;
    TRY(mech_aes_context(m, c, MECH_CTR, 1, &ctx));
    while (in.size > 0) {
        const uint64_t left = (UINT64_C(1) << 32) - counter_of(counter);
        size_t size;
        if (in.size > left * MECH_BLOCK) {
            size = (size_t)(left * MECH_BLOCK);
        } else {
            size = in.size;
        }
        int n = 0;
        if (EVP_CipherInit_ex2(ctx, NULL, c->key->material.data, counter, 1, NULL) != 1 ||
            EVP_CipherUpdate(ctx, out, &n, in.data, (int)size) != 1) {
            return ERR_CRYPTO;
        }
        advance_counter(counter, (uint32_t)((size + MECH_BLOCK - 1) / MECH_BLOCK));
        out += size;
        in = bytes_of(in.data + size, in.size - size);
    }
    return ERR_OK;
}

/* -- an operation ------------------------------------------------------------------- */

static enum err first_counter(struct mech *m,
                              const struct mech_call *c,
                              struct bytes iv,
                              uint8_t out[MECH_BLOCK])
{
    BLOCK_SCOPED hash = { { 0 } };
    struct block length = { { 0 } };
    if (iv.size == IV_USUAL) {
        memcpy(out, iv.data, IV_USUAL);
        put_u32(out + COUNTER_AT, 0);
        out[MECH_BLOCK - 1] = 1;
        return ERR_OK;
    }
    put_bits(length.b + 8, iv.size);
    TRY(ghash(m, c, iv, &hash));
    TRY(ghash(m, c, bytes_of(length.b, sizeof length.b), &hash));
    memcpy(out, hash.b, sizeof hash.b);
    return ERR_OK;
}

enum err mech_gcm_stream_begin(struct mech *m, const struct mech_call *c, struct mech_stream *out)
{
    struct mechanism_gcm p;
    BLOCK_SCOPED hash = { { 0 } };
    TRY(mechanism_gcm_parse(c->parameter, &p));
    if (p.gcm_tag_bits < TAG_BITS_MIN || p.gcm_tag_bits > TAG_BITS_MAX ||
        p.gcm_tag_bits % 8u != 0 || (p.iv.size == 0 && out->decrypts)) {
        return ERR_MECHANISM_PARAM;
    }
    if (p.iv.size == 0) {
        TRY(crypt_random(out->iv, sizeof out->iv));
        p.iv = bytes_of(out->iv, sizeof out->iv);
        out->own_iv = true;
    }
    out->tag = (uint8_t)(p.gcm_tag_bits / 8u);
    out->additional = p.aad.size;
    out->done = 0;
    TRY(first_counter(m, c, p.iv, out->first));
    TRY(ghash(m, c, p.aad, &hash));
    memcpy(out->hash, hash.b, sizeof hash.b);
    return ERR_OK;
}

enum err mech_gcm_stream_chunk(struct mech *m, struct mech_call *c, struct mech_stream *w)
{
    BLOCK_SCOPED counter = { { 0 } };
    BLOCK_SCOPED hash = { { 0 } };
    assert(w->done % MECH_BLOCK == 0 && c->capacity >= c->data.size);
    memcpy(counter.b, w->first, sizeof counter.b);
    memcpy(hash.b, w->hash, sizeof hash.b);
    advance_counter(counter.b, (uint32_t)(1 + w->done / MECH_BLOCK));
    if (w->decrypts) {
        TRY(ghash(m, c, c->data, &hash));
    }
    TRY(run_ctr(m, c, counter.b, c->data, c->out));
    if (!w->decrypts) {
        TRY(ghash(m, c, bytes_of(c->out, c->data.size), &hash));
    }
    memcpy(w->hash, hash.b, sizeof hash.b);
    w->done += c->data.size;
    c->size = c->data.size;
    return ERR_OK;
}

/* Multiplies the hash by H^n, for the n blocks of the next segment, and adds next->hash. */
enum err mech_gcm_stream_join(struct mech *m,
                              const struct mech_call *c,
                              struct mech_stream *w,
                              const struct mech_stream *next)
{
    BLOCK_SCOPED power = { { 0 } };
    BLOCK_SCOPED hash = { { 0 } };
    assert(w->done % MECH_BLOCK == 0 && next->done > w->done);
    add(&hash, w->hash);
    TRY(encrypt_block(m, c, &power));
    for (uint64_t n = (next->done - w->done + MECH_BLOCK - 1) / MECH_BLOCK; n > 0; n /= 2) {
        if (n % 2 == 1) {
            multiply(&hash, &power);
        }
        multiply(&power, &power);
    }
    add(&hash, next->hash);
    memcpy(w->hash, hash.b, sizeof hash.b);
    w->done = next->done;
    return ERR_OK;
}

enum err mech_gcm_stream_tag(struct mech *m,
                             const struct mech_call *c,
                             const struct mech_stream *w,
                             uint8_t out[MECH_BLOCK])
{
    BLOCK_SCOPED mask = { { 0 } };
    BLOCK_SCOPED hash = { { 0 } };
    struct block lengths;
    memcpy(hash.b, w->hash, sizeof hash.b);
    memcpy(mask.b, w->first, sizeof mask.b);
    put_bits(lengths.b, w->additional);
    put_bits(lengths.b + 8, w->done);
    TRY(ghash(m, c, bytes_of(lengths.b, sizeof lengths.b), &hash));
    TRY(encrypt_block(m, c, &mask));
    add(&hash, mask.b);
    memcpy(out, hash.b, MECH_BLOCK);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* AES-CCM (SP 800-38C) over data that arrives in chunks. OpenSSL's CCM takes a message only in one
 * call, so this file formats the blocks of appendix A and passes them to OpenSSL's CBC and CTR. In
 * the stream, `first` is counter block 0 and `hash` is the CBC-MAC so far. */
#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"

#define FLAG_AAD 0x40u
#define AAD_LENGTH 2u
#define AAD_MAX 0xfeffu /* the most that a length of two bytes can state */

/* Adds n to the length or counter field after the nonce. Returns false on overflow. */
static bool add_to_field(uint8_t block[MECH_BLOCK], uint64_t n)
{
    return mechanism_counter_add(block, 8u * ((block[0] & 7u) + 1), n);
}

static enum err add_aad(struct mech *m, const struct mech_call *c, struct bytes aad, uint8_t *mac)
{
    uint8_t head[MECH_BLOCK] = { (uint8_t)(aad.size >> 8), (uint8_t)aad.size };
    const size_t fits = sizeof head - AAD_LENGTH, taken = aad.size < fits ? aad.size : fits;
    memcpy(head + AAD_LENGTH, aad.data, taken);
    TRY(mech_cbc_mac(m, c, bytes_of(head, sizeof head), mac));
    return mech_cbc_mac(m, c, bytes_of(aad.data + taken, aad.size - taken), mac);
}

enum err mech_ccm_stream_begin(struct mech *m, const struct mech_call *c, struct mech_stream *w)
{
    _Static_assert(LIMIT_PARAMETER <= AAD_MAX, "the longer encodings of its length are not needed");
    struct mechanism_gcm p;
    uint8_t b0[MECH_BLOCK];
    TRY(mech_ccm_parameter(c, &p));
    w->tag = (uint8_t)(p.gcm_tag_bits / 8u);
    w->done = 0;
    memset(w->hash, 0, sizeof w->hash);
    memset(w->first, 0, sizeof w->first);
    w->first[0] = (uint8_t)(MECH_BLOCK - 2 - p.iv.size);
    memcpy(w->first + 1, p.iv.data, p.iv.size);
    memcpy(b0, w->first, sizeof b0);
    b0[0] |= (uint8_t)((p.aad.size > 0 ? FLAG_AAD : 0) | (w->tag - 2u) / 2 << 3);
    if (!add_to_field(b0, w->total)) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_cbc_mac(m, c, bytes_of(b0, sizeof b0), w->hash));
    if (p.aad.size > 0) {
        return add_aad(m, c, p.aad, w->hash);
    }
    return ERR_OK;
}

static enum err run_ctr(struct mech *m,
                        const struct mech_call *c,
                        const uint8_t counter[MECH_BLOCK],
                        struct bytes in,
                        uint8_t *out)
{
    MECH_AES_SCOPED *ctx = NULL;
    int n = 0;
    TRY(mech_aes_context(m, c, MECH_CTR, 1, &ctx));
    const bool good = EVP_CipherInit_ex2(ctx, NULL, c->key->material.data, counter, 1, NULL) == 1 &&
                      EVP_CipherUpdate(ctx, out, &n, in.data, (int)in.size) == 1;
    REQUIRE(good, ERR_CRYPTO);
    return ERR_OK;
}

enum err mech_ccm_stream_chunk(struct mech *m, struct mech_call *c, struct mech_stream *w)
{
    uint8_t counter[MECH_BLOCK];
    assert(w->done % MECH_BLOCK == 0 && c->capacity >= c->data.size);
    memcpy(counter, w->first, sizeof counter);
    (void)add_to_field(counter, 1 + w->done / MECH_BLOCK); /* fits, as the byte count did */
    TRY(run_ctr(m, c, counter, c->data, c->out));
    const struct bytes plaintext = w->decrypts ? bytes_of(c->out, c->data.size) : c->data;
    TRY(mech_cbc_mac(m, c, plaintext, w->hash));
    w->done += c->data.size;
    c->size = c->data.size;
    return ERR_OK;
}

enum err mech_ccm_stream_tag(struct mech *m,
                             const struct mech_call *c,
                             const struct mech_stream *w,
                             uint8_t out[MECH_BLOCK])
{
    return run_ctr(m, c, w->first, bytes_of(w->hash, sizeof w->hash), out);
}

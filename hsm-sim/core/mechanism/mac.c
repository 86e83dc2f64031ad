/* SPDX-License-Identifier: Apache-2.0 */
/* HMAC (FIPS 198-1) and AES-CMAC (SP 800-38B), full-length or truncated (_GENERAL). After each use
 * the key in the reusable context is overwritten. */
#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/mechanism.h"

#define MAC_MIN 8u /* minimum bytes of a truncated MAC */

static void forget(EVP_MAC_CTX **ctx)
{
    static const uint8_t other[16] = { 1 };
    (void)EVP_MAC_init(*ctx, other, sizeof other, NULL);
}
#define USED_SCOPED __attribute__((cleanup(forget))) EVP_MAC_CTX

/* Overwrites the key. Tries each AES size, because a CMAC context accepts only its own. */
static void forget_cmac(EVP_MAC_CTX **ctx)
{
    static const uint8_t other[32] = { 1 };
    for (size_t size = 16; size <= sizeof other; size += 8) {
        if (EVP_MAC_init(*ctx, other, size, NULL) == 1) {
            return;
        }
    }
}
#define CMAC_SCOPED __attribute__((cleanup(forget_cmac))) EVP_MAC_CTX

static enum err run(EVP_MAC_CTX *ctx,
                    const struct mech_call *c,
                    struct bytes prefix,
                    uint8_t mac[MECH_DIGEST_MAX])
{
    size_t size = 0;
    if (EVP_MAC_init(ctx, c->key->material.data, c->key->material.size, NULL) != 1 ||
        (prefix.size > 0 && EVP_MAC_update(ctx, prefix.data, prefix.size) != 1) ||
        (c->data.size > 0 && EVP_MAC_update(ctx, c->data.data, c->data.size) != 1) ||
        EVP_MAC_final(ctx, mac, &size, MECH_DIGEST_MAX) != 1) {
        return ERR_CRYPTO;
    }
    return ERR_OK;
}

/* Multi-part HMAC is built on fastkey_digest, because OpenSSL's HMAC cannot export its state. */

#define BLOCK_MAX 128u
#define INNER 0x36u
#define OUTER 0x5cu

struct padded {
    uint8_t b[BLOCK_MAX];
    size_t size;
};
WIPE_FUNCTION(wipe_padded, struct padded)
#define PADDED_SCOPED __attribute__((cleanup(wipe_padded))) struct padded

/* Pads the key to one hash block, hashing a longer key first, and XORs each byte with `pad`. */
static enum err pad_key(
    struct mech *m, unsigned hash, const struct key_info *key, unsigned pad, struct padded *out)
{
    struct bytes k = key->material;
    uint8_t digest[MECH_DIGEST_MAX];
    out->size = (size_t)EVP_MD_get_block_size(m->md[hash]);
    if (k.size > out->size) {
        if (EVP_DigestInit_ex2(m->md_ctx, m->md[hash], NULL) != 1 ||
            EVP_DigestUpdate(m->md_ctx, k.data, k.size) != 1 ||
            EVP_DigestFinal_ex(m->md_ctx, digest, NULL) != 1) {
            return ERR_CRYPTO;
        }
        k = bytes_of(digest, hash_row(hash)->size);
    }
    memcpy(out->b, k.data, k.size);
    for (size_t i = 0; i < out->size; i++) {
        out->b[i] ^= (uint8_t)pad;
    }
    bytes_wipe(digest, sizeof digest);
    return ERR_OK;
}

enum err mech_begin(struct mech *m, const struct mech_row *row, const struct key_info *key)
{
    PADDED_SCOPED inner = { .size = 0 };
    TRY(fastkey_digest_begin(m->digest, hash_row(row->hash)->size));
    if (row->key_type[0] != SEAL_KEY_GENERIC) {
        return ERR_OK;
    }
    TRY(pad_key(m, row->hash, key, INNER, &inner));
    return fastkey_digest_add(m->digest, bytes_of(inner.b, inner.size));
}

static enum err end_hmac(struct mech *m, const struct mech_call *c, uint8_t mac[MECH_DIGEST_MAX])
{
    PADDED_SCOPED outer = { .size = 0 };
    const unsigned hash = c->row->hash;
    TRY(fastkey_digest_add(m->digest, c->data));
    TRY(fastkey_digest_end(m->digest, mac));
    TRY(pad_key(m, hash, c->key, OUTER, &outer));
    const bool good = EVP_DigestInit_ex2(m->md_ctx, m->md[hash], NULL) == 1 &&
                      EVP_DigestUpdate(m->md_ctx, outer.b, outer.size) == 1 &&
                      EVP_DigestUpdate(m->md_ctx, mac, hash_row(hash)->size) == 1 &&
                      EVP_DigestFinal_ex(m->md_ctx, mac, NULL) == 1;
    (void)EVP_MD_CTX_reset(m->md_ctx);
    REQUIRE(good, ERR_CRYPTO);
    return ERR_OK;
}

static enum err hmac(struct mech *m, const struct mech_call *c, uint8_t mac[MECH_DIGEST_MAX])
{
    if (c->continued) {
        return end_hmac(m, c, mac);
    }
    USED_SCOPED *ctx = m->hmac[c->row->hash];
    return run(ctx, c, bytes_of(NULL, 0), mac);
}

static enum err cmac(struct mech *m, const struct mech_call *c, uint8_t mac[MECH_DIGEST_MAX])
{
    enum mech_aes_size s = mech_aes_size(c->key->material.size);
    if (s == MECH_AES_SIZES) {
        return ERR_KEY_SIZE;
    }
    CMAC_SCOPED *ctx = m->cmac[s];
    return run(ctx, c, bytes_of(m->cmac_prefix.bytes, c->continued ? m->cmac_prefix.size : 0), mac);
}

static void extend_prefix(struct mech_cmac_prefix *p, struct bytes more)
{
    assert(p->size + more.size <= sizeof p->bytes);
    if (more.size > 0) {
        memcpy(p->bytes + p->size, more.data, more.size);
        p->size = (uint8_t)(p->size + more.size);
    }
}

/* OpenSSL cannot export a CMAC state. But a message keeps its CMAC if leading blocks are removed
 * and their CBC-MAC is added to the next complete block. OpenSSL's CMAC then computes the rest,
 * including the subkeys and the padding. */
enum err mech_cmac_add(struct mech *m, const struct mech_call *c)
{
    struct mech_cmac_prefix *p = &m->cmac_prefix;
    const size_t all = p->size + c->data.size;
    if (all <= sizeof p->bytes) {
        extend_prefix(p, c->data);
        return ERR_OK;
    }
    uint8_t head[2 * MECH_BLOCK], chain[MECH_BLOCK] = { 0 };
    const size_t fill = sizeof head - p->size, removed = (all / MECH_BLOCK - 1) * MECH_BLOCK;
    const size_t of_head = removed < sizeof head ? removed : sizeof head;
    const size_t used = fill + removed - of_head;
    memcpy(head, p->bytes, p->size);
    memcpy(head + p->size, c->data.data, fill);
    enum err e = mech_cbc_mac(m, c, bytes_of(head, of_head), chain);
    if (e == ERR_OK) {
        e = mech_cbc_mac(m, c, bytes_of(c->data.data + fill, used - fill), chain);
    }
    bytes_wipe(p, sizeof *p);
    extend_prefix(p, bytes_of(head + of_head, sizeof head - of_head));
    extend_prefix(p, bytes_of(c->data.data + used, c->data.size - used));
    for (unsigned i = 0; i < MECH_BLOCK; i++) {
        p->bytes[i] ^= chain[i];
    }
    bytes_wipe(head, sizeof head);
    bytes_wipe(chain, sizeof chain);
    return e;
}

typedef enum err (*mac_cb)(struct mech *m, const struct mech_call *c, uint8_t *mac);

/* Gets the MAC length: the full size, or the parameter of a _GENERAL mechanism. */
static enum err size_of(const struct mech_call *c, size_t full_size, size_t *out)
{
    struct mechanism_size p = { 0 };
    *out = full_size;
    if (c->row->bare) {
        return ERR_OK;
    }
    TRY(mechanism_size_parse(c->parameter, &p));
    *out = p.size;
    REQUIRE(p.size >= MAC_MIN && p.size <= full_size, ERR_MECHANISM_PARAM);
    return ERR_OK;
}

static enum err sign(struct mech *m, struct mech_call *c, mac_cb make, size_t full_size)
{
    uint8_t mac[MECH_DIGEST_MAX];
    size_t size = 0;
    TRY(size_of(c, full_size, &size));
    if (c->capacity < size) {
        return ERR_TOO_LARGE;
    }
    TRY(make(m, c, mac));
    memcpy(c->out, mac, size);
    bytes_wipe(mac, sizeof mac);
    c->size = size;
    return ERR_OK;
}

static enum err verify(struct mech *m, struct mech_call *c, mac_cb make, size_t full_size)
{
    uint8_t mac[MECH_DIGEST_MAX];
    size_t size = 0;
    bool same;
    TRY(size_of(c, full_size, &size));
    if (c->signature.size != size) {
        return ERR_SIGNATURE_LENGTH;
    }
    TRY(make(m, c, mac));
    same = secret_equal(bytes_of(mac, size), c->signature);
    bytes_wipe(mac, sizeof mac);
    REQUIRE(same, ERR_SIGNATURE_INVALID);
    return ERR_OK;
}

enum err mech_hmac_sign(struct mech *m, struct mech_call *c)
{
    return sign(m, c, hmac, hash_row(c->row->hash)->size);
}

enum err mech_hmac_verify(struct mech *m, struct mech_call *c)
{
    return verify(m, c, hmac, hash_row(c->row->hash)->size);
}

enum err mech_cmac_sign(struct mech *m, struct mech_call *c)
{
    return sign(m, c, cmac, MECH_BLOCK);
}

enum err mech_cmac_verify(struct mech *m, struct mech_call *c)
{
    return verify(m, c, cmac, MECH_BLOCK);
}

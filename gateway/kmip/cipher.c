/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypt and Decrypt, which run in a core. */
#include "gateway/kmip/use.h"
#include "proto/key/pkcs11_numbers.h"

#define BLOCK 16u
#define NONCE 12u

enum { MODE_CBC = 1, MODE_ECB, MODE_CTR = 6, MODE_GCM = 9 };

struct cipher {
    struct kmip_use *use;
    bool encrypts;
    bool pads; /* ECB with padding, which the core lacks */
    struct bytes iv, tag;
    uint8_t new_iv[BLOCK];
    bool makes_iv;
    size_t tag_size; /* 0 unless the mode is GCM */
    uint64_t mechanism;
};

static enum err choose_rsa(struct kmip_call *c, struct cipher *x)
{
    const uint64_t padding = ttlv_number_in(x->use->how, TAG_PADDING),
                   hash = ttlv_number_in(x->use->how, TAG_HASH);
    const uint64_t given = ttlv_number_in(x->use->how, TAG_MASK_HASH),
                   mask = given == 0 ? hash : given;
    const struct bytes label = ttlv_find(x->use->how, TAG_P_SOURCE).value;
    x->mechanism = padding == KMIP_PAD_PKCS1 ? CKM_RSA_PKCS : CKM_RSA_PKCS_OAEP;
    if (padding == KMIP_PAD_PKCS1) {
        return ERR_OK;
    }
    if (padding != KMIP_PAD_OAEP || kmip_hash_of(hash) == HASH_NONE ||
        kmip_hash_of(mask) == HASH_NONE || ttlv_number_in(x->use->how, TAG_MASK_GENERATOR) > 1) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "RSA requires OAEP with SHA-1 or SHA-2, or PKCS1 v1.5");
    }
    return (enum err)ringkeep_parameter_oaep(
        &x->use->parameter, hash_row(kmip_hash_of(hash))->number[HASH_BY_DIGEST],
        hash_row(kmip_hash_of(mask))->number[HASH_BY_MGF], label.data, label.size);
}

/* A shortened tag is accepted only if Tag Length asks for it. */
static enum err choose_gcm(struct kmip_call *c, struct cipher *x)
{
    const struct bytes aad = ttlv_find(c->in, TAG_AAD).value;
    const uint64_t given = ttlv_number_in(x->use->how, TAG_TAG_LENGTH);
    x->mechanism = CKM_AES_GCM;
    x->tag_size = given == 0 ? BLOCK : given;
    const bool supported = x->tag_size >= 12 && x->tag_size <= BLOCK;
    if (!supported || (x->tag.size != 0 && x->tag.size != x->tag_size)) {
        return KMIP_FAIL(c, supported ? KMIP_INVALID_FIELD : KMIP_GENERAL_FAILURE,
                         "the tag must match Tag Length: 12 to 16 bytes, by default 16");
    }
    return (enum err)ringkeep_parameter_gcm(&x->use->parameter, x->iv.data, x->iv.size, aad.data,
                                            aad.size, 8 * (unsigned)x->tag_size);
}

static enum err choose_aes(struct kmip_call *c, struct cipher *x)
{
    const uint64_t mode = ttlv_number_in(x->use->how, TAG_MODE),
                   padding = ttlv_number_in(x->use->how, TAG_PADDING);
    const bool pads = (mode == MODE_CBC || mode == MODE_ECB) && padding == KMIP_PAD_PKCS5;
    if ((mode != MODE_CBC && mode != MODE_ECB && mode != MODE_CTR && mode != MODE_GCM) ||
        (padding > KMIP_PAD_NONE && !pads)) {
        return KMIP_FAIL(
            c, KMIP_INVALID_FIELD,
            "AES requires GCM, CTR, CBC or ECB without padding, or CBC or ECB with PKCS5");
    }
    if (mode == MODE_ECB) {
        x->mechanism = CKM_AES_ECB;
        x->pads = pads;
        return ERR_OK;
    }
    x->makes_iv = x->iv.size == 0;
    if (x->makes_iv && !x->encrypts) {
        return KMIP_FAIL(c, KMIP_INVALID_MESSAGE, "the IV is missing");
    }
    if (!x->makes_iv && x->encrypts && ttlv_number_in(x->use->how, TAG_RANDOM_IV) != 0) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "send either an IV or Random IV");
    }
    if (mode == MODE_GCM) {
        return choose_gcm(c, x);
    }
    if (x->makes_iv) {
        TRY((enum err)ringkeep_random(c->client, x->new_iv, BLOCK));
        x->iv = bytes_of(x->new_iv, BLOCK);
    }
    if (x->iv.size != BLOCK) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the IV must have %u bytes", BLOCK);
    }
    if (mode == MODE_CTR) {
        x->mechanism = CKM_AES_CTR;
    } else if (pads) {
        x->mechanism = CKM_AES_CBC_PAD;
    } else {
        x->mechanism = CKM_AES_CBC;
    }
    if (mode == MODE_CTR) {
        return (enum err)ringkeep_parameter_ctr(&x->use->parameter, 8 * BLOCK, x->iv.data);
    }
    return buf_append((struct buf *)&x->use->parameter, x->iv, BLOCK);
}

static enum err choose(struct kmip_call *c, struct cipher *x)
{
    const uint64_t algorithm = x->use->algorithm,
                   given = ttlv_number_in(x->use->how, TAG_ALGORITHM);
    if ((algorithm != KMIP_AES && algorithm != KMIP_RSA) || (given != 0 && given != algorithm)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the algorithm must be AES or RSA, and that of the key");
    }
    if (algorithm == KMIP_AES) {
        TRY(choose_aes(c, x));
    } else {
        TRY(choose_rsa(c, x));
    }
    if (x->tag_size == 0 && (x->tag.size > 0 || ttlv_find(c->in, TAG_AAD).value.size > 0)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "only GCM takes additional data or a tag");
    }
    /* The standard counts bits, but some clients count bytes. */
    const uint64_t requested = ttlv_number_in(x->use->how, TAG_IV_LENGTH),
                   made = x->tag_size > 0 ? NONCE : BLOCK;
    if (x->makes_iv && requested != 0 && requested != made && requested != 8 * made) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "a generated IV has %u bits in this mode: omit IV Length",
                         8 * (unsigned)made);
    }
    return ERR_OK;
}

/* GCM's result is the ciphertext, the tag, and the IV if the core generated it. KMIP has a field
 * for the tag since 1.4. */
static enum err put_result(struct kmip_call *c, const struct cipher *x)
{
    const size_t nonce = x->makes_iv && x->tag_size > 0 ? NONCE : 0;
    const size_t tag = x->encrypts && c->minor >= 4 ? x->tag_size : 0;
    if (x->use->output.size < nonce + tag) {
        return ERR_PROTOCOL;
    }
    const size_t size = x->use->output.size - nonce - tag;
    ttlv_put(&c->out, TAG_DATA, TTLV_BYTES, bytes_of(x->use->output.data, size));
    if (x->makes_iv) {
        ttlv_put(&c->out, TAG_IV, TTLV_BYTES,
                 nonce > 0 ? bytes_of(x->use->output.data + size + tag, nonce) : x->iv);
    }
    if (tag > 0) {
        ttlv_put(&c->out, TAG_AEAD_TAG, TTLV_BYTES, bytes_of(x->use->output.data + size, tag));
    }
    return ERR_OK;
}

static enum err pad(struct buf *text)
{
    uint8_t padding[BLOCK];
    const size_t size = BLOCK - text->size % BLOCK;
    memset(padding, (int)size, size);
    return buf_append(text, bytes_of(padding, size), LIMIT_KMIP_REQUEST);
}

/* This is no oracle: the same client may decrypt without padding. */
static enum err unpad(struct buf *text)
{
    const size_t size = text->size < BLOCK ? 0 : text->data[text->size - 1];
    bool valid = size > 0 && size <= BLOCK;
    for (size_t i = 1; valid && i <= size; i++) {
        valid = text->data[text->size - i] == size;
    }
    if (valid) {
        text->size -= size;
    }
    REQUIRE(valid, ERR_DATA_INVALID);
    return ERR_OK;
}

static enum err run(struct kmip_call *c, bool encrypts)
{
    KMIP_USE_SCOPED u = { 0 };
    struct cipher x = { .use = &u,
                        .encrypts = encrypts,
                        .iv = ttlv_find(c->in, TAG_IV).value,
                        .tag = ttlv_find(c->in, TAG_AEAD_TAG).value };
    const unsigned use = encrypts ? KMIP_ENCRYPTS : KMIP_DECRYPTS;
    TRY(kmip_use_begin(c, use, &u));
    TRY(choose(c, &x));
    TRY(buf_append(&u.input, ttlv_find(c->in, TAG_DATA).value, LIMIT_KMIP_REQUEST));
    TRY(buf_append(&u.input, x.tag, LIMIT_KMIP_REQUEST));
    if (x.pads && encrypts) {
        TRY(pad(&u.input));
    }
    TRY(kmip_use_run(c, &u, x.mechanism, bytes_of(NULL, 0)));
    if (x.pads && !encrypts) {
        TRY(unpad(&u.output));
    }
    return put_result(c, &x);
}

enum err kmip_encrypt(struct kmip_call *c)
{
    return run(c, true);
}

enum err kmip_decrypt(struct kmip_call *c)
{
    return run(c, false);
}

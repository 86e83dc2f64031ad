/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypt and Decrypt, which run in a core. */
#include "gateway/kmip/object.h"
#include "gateway/limits.h"
#include "proto/key/pkcs11_numbers.h"

#define BLOCK 16u
#define NONCE 12u
#define GROWTH 1024u /* the most that a result exceeds its input, with RSA-8192 */

enum { MODE_CBC = 1, MODE_ECB, MODE_CTR = 6, MODE_GCM = 9 };
enum { PAD_NONE = 1, PAD_OAEP, PAD_PKCS5, PAD_PKCS1 = 8 };
enum { KMIP_SHA1 = 4, KMIP_SHA512 = 8 };

struct cipher {
    struct kmip_object key;
    bool encrypts;
    struct ttlv how; /* the Cryptographic Parameters */
    struct bytes iv, tag;
    uint8_t new_iv[BLOCK];
    bool makes_iv;
    size_t tag_size; /* 0 unless the mode is GCM */
    uint64_t mechanism;
    struct ringkeep_data parameter;
    struct buf input, output;
};

static void cipher_drop(struct cipher *x)
{
    kmip_object_drop(&x->key);
    ringkeep_data_free(&x->parameter);
    buf_drop(&x->input);
    buf_drop(&x->output);
}

static enum err check_use(struct kmip_call *c, const struct kmip_object *o, bool encrypts)
{
    const uint64_t state = kmip_number(&o->list, ATTR_STATE);
    const char *use = encrypts ? "encryption" : "decryption";
    if (o->class == CKO_DATA) {
        return KMIP_FAIL(c, KMIP_ILLEGAL_OPERATION,
                         "this object is only stored: use an AES key or a generated RSA key");
    }
    if (encrypts ? o->below_encryption : o->below_decryption) {
        return KMIP_FAIL(c, KMIP_DENIED, "this version is below the key's minimum %s version", use);
    }
    if (state == KMIP_PRE_ACTIVE) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key is Pre-Active: activate it first");
    }
    if (encrypts ? state != KMIP_ACTIVE || kmip_passed(&o->list, ATTR_PROTECT_STOP, c->now_s)
                 : (int64_t)kmip_number(&o->list, ATTR_PROCESS_START) > (int64_t)c->now_s) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key's state or dates do not allow %s", use);
    }
    if ((kmip_number(&o->list, ATTR_USAGE) & (encrypts ? KMIP_ENCRYPTS : KMIP_DECRYPTS)) == 0) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key's usage mask does not allow %s", use);
    }
    return ERR_OK;
}

static enum err choose_rsa(struct kmip_call *c, struct cipher *x)
{
    static const uint64_t hashes[] = { CKM_SHA_1, CKM_SHA224, CKM_SHA256, CKM_SHA384, CKM_SHA512 };
    static const uint64_t masks[] = { CKG_MGF1_SHA1, CKG_MGF1_SHA224, CKG_MGF1_SHA256,
                                      CKG_MGF1_SHA384, CKG_MGF1_SHA512 };
    const uint64_t padding = ttlv_number_in(x->how, TAG_PADDING),
                   hash = ttlv_number_in(x->how, TAG_HASH);
    const uint64_t given = ttlv_number_in(x->how, TAG_MASK_HASH), mask = given == 0 ? hash : given;
    const struct bytes label = ttlv_find(x->how, TAG_P_SOURCE).value;
    x->mechanism = padding == PAD_PKCS1 ? CKM_RSA_PKCS : CKM_RSA_PKCS_OAEP;
    if (padding == PAD_PKCS1) {
        return ERR_OK;
    }
    if (padding != PAD_OAEP || hash < KMIP_SHA1 || hash > KMIP_SHA512 || mask < KMIP_SHA1 ||
        mask > KMIP_SHA512 || ttlv_number_in(x->how, TAG_MASK_GENERATOR) > 1) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "RSA requires OAEP with SHA-1 or SHA-2, or PKCS1 v1.5");
    }
    return (enum err)ringkeep_parameter_oaep(&x->parameter, hashes[hash - KMIP_SHA1],
                                             masks[mask - KMIP_SHA1], label.data, label.size);
}

/* A shortened tag is accepted only if Tag Length asks for it. */
static enum err choose_gcm(struct kmip_call *c, struct cipher *x)
{
    const struct bytes aad = ttlv_find(c->in, TAG_AAD).value;
    const uint64_t given = ttlv_number_in(x->how, TAG_TAG_LENGTH);
    x->mechanism = CKM_AES_GCM;
    x->tag_size = given == 0 ? BLOCK : given;
    if (x->tag_size < 12 || x->tag_size > BLOCK ||
        (x->tag.size != 0 && x->tag.size != x->tag_size)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the tag must match Tag Length: 12 to 16 bytes, by default 16");
    }
    return (enum err)ringkeep_parameter_gcm(&x->parameter, x->iv.data, x->iv.size, aad.data,
                                            aad.size, 8 * (unsigned)x->tag_size);
}

static enum err choose_aes(struct kmip_call *c, struct cipher *x)
{
    const uint64_t mode = ttlv_number_in(x->how, TAG_MODE),
                   padding = ttlv_number_in(x->how, TAG_PADDING);
    const bool pads = mode == MODE_CBC && padding == PAD_PKCS5;
    if ((mode != MODE_CBC && mode != MODE_ECB && mode != MODE_CTR && mode != MODE_GCM) ||
        (padding > PAD_NONE && !pads)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "AES requires GCM, CTR, CBC or ECB without padding, or CBC with PKCS5");
    }
    if (mode == MODE_ECB) {
        x->mechanism = CKM_AES_ECB;
        return ERR_OK;
    }
    x->makes_iv = x->iv.size == 0;
    if (x->makes_iv && !x->encrypts) {
        return KMIP_FAIL(c, KMIP_MISSING_DATA, "the IV is missing");
    }
    if (!x->makes_iv && x->encrypts && ttlv_number_in(x->how, TAG_RANDOM_IV) != 0) {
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
    x->mechanism = mode == MODE_CTR ? CKM_AES_CTR : pads ? CKM_AES_CBC_PAD : CKM_AES_CBC;
    return mode == MODE_CTR ? (enum err)ringkeep_parameter_ctr(&x->parameter, 8 * BLOCK, x->iv.data)
                            : ERR_OK;
}

static enum err choose(struct kmip_call *c, struct cipher *x)
{
    static const uint32_t fields[] = { TAG_MODE,      TAG_PADDING,    TAG_HASH,
                                       TAG_KEY_ROLE,  TAG_ALGORITHM,  TAG_RANDOM_IV,
                                       TAG_IV_LENGTH, TAG_TAG_LENGTH, TAG_MASK_GENERATOR,
                                       TAG_MASK_HASH, TAG_P_SOURCE,   0 };
    x->how = ttlv_find(c->in, TAG_PARAMETERS);
    x->how = x->how.value.size > 0 ? x->how : kmip_value(&x->key.list, ATTR_PARAMETERS);
    TRY(kmip_only(c, x->how, fields));
    const uint64_t algorithm = kmip_number(&x->key.list, ATTR_ALGORITHM),
                   given = ttlv_number_in(x->how, TAG_ALGORITHM);
    if ((algorithm != KMIP_AES && algorithm != KMIP_RSA) || (given != 0 && given != algorithm)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the algorithm must be AES or RSA, and that of the key");
    }
    TRY(algorithm == KMIP_AES ? choose_aes(c, x) : choose_rsa(c, x));
    if (x->tag_size == 0 && (x->tag.size > 0 || ttlv_find(c->in, TAG_AAD).value.size > 0)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "only GCM takes additional data or a tag");
    }
    /* The standard counts bits, but some clients count bytes. */
    const uint64_t requested = ttlv_number_in(x->how, TAG_IV_LENGTH),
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
    if (x->output.size < nonce + tag) {
        return ERR_PROTOCOL;
    }
    const size_t size = x->output.size - nonce - tag;
    ttlv_put_text(&c->out, TAG_ID, x->key.uid);
    ttlv_put(&c->out, TAG_DATA, TTLV_BYTES, bytes_of(x->output.data, size));
    if (x->makes_iv) {
        ttlv_put(&c->out, TAG_IV, TTLV_BYTES,
                 nonce > 0 ? bytes_of(x->output.data + size + tag, nonce) : x->iv);
    }
    if (tag > 0) {
        ttlv_put(&c->out, TAG_AEAD_TAG, TTLV_BYTES, bytes_of(x->output.data + size, tag));
    }
    return ERR_OK;
}

static enum err run(struct kmip_call *c, bool encrypts)
{
    __attribute__((
        cleanup(cipher_drop))) struct cipher x = { .encrypts = encrypts,
                                                   .iv = ttlv_find(c->in, TAG_IV).value,
                                                   .tag = ttlv_find(c->in, TAG_AEAD_TAG).value };
    uint8_t *out = NULL;
    TRY(kmip_target(c, 0, &x.key));
    if (kmip_number(&x.key.list, ATTR_STATE) == KMIP_PRE_ACTIVE) { /* the read may be stale */
        TRY(kmip_target(c, RINGKEEP_LINEARIZABLE, &x.key));
    }
    TRY(check_use(c, &x.key, encrypts));
    TRY(choose(c, &x));
    TRY(buf_append(&x.input, ttlv_find(c->in, TAG_DATA).value, LIMIT_KMIP_REQUEST));
    TRY(buf_append(&x.input, x.tag, LIMIT_KMIP_REQUEST));
    size_t size = x.input.size + GROWTH;
    TRY(buf_reserve(&x.output, size, size, &out));
    const bool cbc = x.mechanism == CKM_AES_CBC || x.mechanism == CKM_AES_CBC_PAD;
    const struct ringkeep_use use = { .operation = encrypts ? RINGKEEP_ENCRYPT : RINGKEEP_DECRYPT,
                                      .key = { .object_id = x.key.id },
                                      .mechanism = x.mechanism,
                                      .parameter = cbc ? x.iv.data : x.parameter.data,
                                      .parameter_size = cbc ? x.iv.size : x.parameter.size,
                                      .data = x.input.data,
                                      .data_size = x.input.size };
    TRY((enum err)ringkeep_operate_with(c->client, c->keyring, &use, out, &size));
    x.output.size = size;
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

/* SPDX-License-Identifier: Apache-2.0 */
/* Key derivation: ECDH with or without the ANSI X9.63 KDF, HKDF (RFC 5869), and SP 800-108 in
 * counter and feedback mode. OpenSSL implements the KDFs; this file sets their parameters. mech_run
 * enforces the minimum and maximum result size. */
#include <openssl/core_names.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <stdio.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/scoped.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/mechanism/internal.h"
#include "hsm-sim/core/object/object.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define PARAMS 9u
#define NAME 24u
#define FIXED_MAX 8192u
#define COUNTER_BITS 32u /* fixed in OpenSSL's KBKDF, and ahead of the fixed data */
#define LENGTH_BITS_MAX 64u

/* Parameters of one derivation. OpenSSL only reads what they point to. */
struct list {
    OSSL_PARAM param[PARAMS + 1];
    unsigned count;
    char text[3][NAME];
    unsigned texts;
    int number[4];
    unsigned numbers;
};

static void put_bytes(struct list *l, const char *key, struct bytes b)
{
    l->param[l->count++] =
        OSSL_PARAM_construct_octet_string(key, (void *)(uintptr_t)b.data, b.size);
}

static void put_text(struct list *l, const char *key, const char *value)
{
    (void)snprintf(l->text[l->texts], NAME, "%s", value);
    l->param[l->count++] = OSSL_PARAM_construct_utf8_string(key, l->text[l->texts++], 0);
}

static void put_int(struct list *l, const char *key, int value)
{
    l->number[l->numbers] = value;
    l->param[l->count++] = OSSL_PARAM_construct_int(key, &l->number[l->numbers++]);
}

static enum err derive(
    struct mech *m, enum mech_kdf kdf, struct list *l, struct mech_call *c, size_t size)
{
    KDF_SCOPED *ctx = EVP_KDF_CTX_new(m->kdf[kdf]);
    if (c->capacity < size) {
        return ERR_TOO_LARGE;
    }
    l->param[l->count] = OSSL_PARAM_construct_end();
    if (ctx == NULL || EVP_KDF_derive(ctx, c->out, size, l->param) != 1) {
        bytes_wipe(c->out, size);
        return ERR_MECHANISM_PARAM;
    }
    c->size = size;
    return ERR_OK;
}

/* -- ECDH --------------------------------------------------------------------------- */

static void wipe_z(uint8_t (*z)[FASTKEY_EC_PRIVATE])
{
    bytes_wipe(*z, sizeof *z);
}
#define Z_SCOPED __attribute__((cleanup(wipe_z))) uint8_t

/* Returns the peer's point, which may be raw or wrapped in a DER OCTET STRING. */
static struct bytes point_of(const struct key_info *k, struct bytes value)
{
    if (value.size == seal_curve_public_size(k->bits)) {
        return value;
    }
    return object_point_of(value);
}

/* The multi-buffer code does not validate the point, so it is checked before it is recorded. */
static enum err agree_in_job(struct mech *m,
                             const struct mech_call *c,
                             struct bytes point,
                             uint8_t *z)
{
    const struct multibuf_request q = { MULTIBUF_AGREE, c->key, point, { 0 }, false };
    if (multibuf_job_records(c->job)) {
        if (c->key->type == SEAL_KEY_EC) {
            TRY(fastkey_ec_check_point(m->ec, c->key->bits, point));
        } else {
            TRY(fastkey_ecx_check_point(m->ecx, c->key->bits, point));
        }
    }
    return multibuf_job_run(c->job, &q, z);
}

static enum err agree(struct mech *m, const struct mech_call *c, struct bytes point, uint8_t *z)
{
    const struct key_info *k = c->key;
    struct bytes scalar = bytes_of(k->material.data, seal_curve_private_size(k->bits));
    enum err e = agree_in_job(m, c, point, z);
    if (e == ERR_NOTFOUND) {
        if (k->type == SEAL_KEY_EC) {
            e = fastkey_ec_derive(m->ec, k->bits, scalar, point, z);
        } else {
            e = fastkey_ecx_derive(m->ecx, k->bits, k->material, point, z);
        }
    }
    REQUIRE(e != ERR_ATTRIBUTE, ERR_MECHANISM_PARAM);
    return e;
}

enum err mech_x963(struct mech *m,
                   struct mech_call *c,
                   struct bytes z,
                   const struct mechanism_ecdh *p)
{
    struct list l = { .count = 0 };
    unsigned hash = hash_find(HASH_BY_KDF, p->kdf);
    if (hash == HASH_NONE) {
        return ERR_MECHANISM_PARAM;
    }
    put_text(&l, OSSL_KDF_PARAM_DIGEST, hash_row(hash)->name);
    put_bytes(&l, OSSL_KDF_PARAM_KEY, z);
    if (p->shared.size > 0) {
        put_bytes(&l, OSSL_KDF_PARAM_INFO, p->shared);
    }
    return derive(m, MECH_X963, &l, c, c->wanted == 0 ? z.size : c->wanted);
}

/* Without a KDF, a shorter key is the tail of the shared secret Z, as PKCS#11 specifies. */
enum err mech_ecdh_derive(struct mech *m, struct mech_call *c)
{
    Z_SCOPED z[FASTKEY_EC_PRIVATE] = { 0 };
    struct mechanism_ecdh p;
    size_t n = seal_curve_private_size(c->key->bits), size = c->wanted == 0 ? n : c->wanted;
    TRY(mechanism_ecdh_parse(c->parameter, &p));
    if (p.kdf == CKD_NULL && p.shared.size > 0) {
        return ERR_MECHANISM_PARAM;
    }
    if (p.kdf == CKD_NULL && size > n) {
        return ERR_KEY_SIZE;
    }
    TRY(agree(m, c, point_of(c->key, p.point), z));
    if (p.kdf != CKD_NULL) {
        return mech_x963(m, c, bytes_of(z, n), &p);
    }
    if (c->capacity < size) {
        return ERR_TOO_LARGE;
    }
    memcpy(c->out, z + n - size, size);
    c->size = size;
    return ERR_OK;
}

/* -- HKDF --------------------------------------------------------------------------- */

enum err mech_hkdf_derive(struct mech *m, struct mech_call *c)
{
    struct list l = { .count = 0 };
    struct mechanism_hkdf p;
    unsigned hash;
    size_t size;
    TRY(mechanism_hkdf_parse(c->parameter, &p));
    hash = hash_find(HASH_BY_DIGEST, p.hash);
    if (hash == HASH_NONE || (!p.extract && (!p.expand || p.salt.size > 0)) ||
        (!p.expand && p.info.size > 0)) {
        return ERR_MECHANISM_PARAM;
    }
    if (c->wanted == 0 || !p.expand) {
        size = hash_row(hash)->size;
    } else {
        size = c->wanted;
    }
    if (c->wanted > size) {
        return ERR_KEY_SIZE;
    }
    put_text(&l, OSSL_KDF_PARAM_DIGEST, hash_row(hash)->name);
    put_text(&l, OSSL_KDF_PARAM_MODE,
             !p.expand    ? "EXTRACT_ONLY"
             : !p.extract ? "EXPAND_ONLY"
                          : "EXTRACT_AND_EXPAND");
    put_bytes(&l, OSSL_KDF_PARAM_KEY, c->key->material);
    if (p.salt.size > 0) {
        put_bytes(&l, OSSL_KDF_PARAM_SALT, p.salt);
    }
    if (p.info.size > 0) {
        put_bytes(&l, OSSL_KDF_PARAM_INFO, p.info);
    }
    TRY(derive(m, MECH_HKDF, &l, c, size));
    if (c->wanted != 0 && c->wanted < c->size) { /* truncate an extract-only result */
        bytes_wipe(c->out + c->wanted, c->size - c->wanted);
        c->size = c->wanted;
    }
    return ERR_OK;
}

/* -- SP 800-108 ----------------------------------------------------------------------- */

/* The fixed input data of the PRF, which follows the counter. */
struct fixed {
    uint8_t bytes[FIXED_MAX];
    size_t size;
};

static enum err fixed_put(struct fixed *f, struct bytes b)
{
    if (b.size > FIXED_MAX - f->size) {
        return ERR_MECHANISM_PARAM;
    }
    bytes_copy(f->bytes + f->size, b);
    f->size += b.size;
    return ERR_OK;
}

static enum err fixed_put_length(struct fixed *f, uint32_t bits, size_t derived)
{
    uint64_t left = (uint64_t)derived * 8u;
    uint8_t number[LENGTH_BITS_MAX / 8];
    if (bits == 0 || bits > LENGTH_BITS_MAX || bits % 8 != 0 || (bits < 64 && left >> bits != 0)) {
        return ERR_MECHANISM_PARAM;
    }
    for (size_t i = bits / 8u; i > 0; i--, left >>= 8) {
        number[i - 1] = (uint8_t)left;
    }
    return fixed_put(f, bytes_of(number, bits / 8u));
}

static enum err fixed_chunk(struct fixed *f, const struct mechanism_chunk *chunk, size_t derived)
{
    if (chunk->kind == MECHANISM_CHUNK_BYTES) {
        return fixed_put(f, chunk->bytes);
    }
    REQUIRE(chunk->kind == MECHANISM_CHUNK_LENGTH && chunk->bytes.size == 0, ERR_MECHANISM_PARAM);
    return fixed_put_length(f, chunk->bits, derived);
}

static enum err expect_chunk(const struct mechanism_kbkdf *p,
                             size_t *at,
                             uint32_t kind,
                             uint32_t bits)
{
    struct mechanism_chunk chunk;
    enum err e = mechanism_chunk_next(p->chunks, at, &chunk);
    REQUIRE(e == ERR_OK && chunk.kind == kind && chunk.bits == bits && chunk.bytes.size == 0,
            ERR_MECHANISM_PARAM);
    return ERR_OK;
}

/* Builds the fixed input data. The parameter must start with the fields that OpenSSL inserts
 * itself: the previous block in feedback mode, and then the counter. */
static enum err fixed_read(const struct mechanism_kbkdf *p,
                           bool feedback,
                           size_t derived,
                           struct fixed *f)
{
    struct mechanism_chunk chunk;
    size_t at = 0;
    enum err e;
    if (feedback) {
        TRY(expect_chunk(p, &at, MECHANISM_CHUNK_ITERATION, 0));
    }
    TRY(expect_chunk(p, &at, MECHANISM_CHUNK_COUNTER, COUNTER_BITS));
    do {
        e = mechanism_chunk_next(p->chunks, &at, &chunk);
        if (e == ERR_OK) {
            e = fixed_chunk(f, &chunk, derived);
        }
    } while (e == ERR_OK);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Selects the PRF, which must be CMAC for an AES key and HMAC for a generic secret. */
static enum err put_prf(struct list *l, const struct mech_call *c, uint64_t prf, size_t *size)
{
    static const char *const names[MECH_AES_SIZES] = { "AES-128-CBC", "AES-192-CBC",
                                                       "AES-256-CBC" };
    enum mech_aes_size s = mech_aes_size(c->key->material.size);
    unsigned hash = hash_find(HASH_BY_HMAC, prf);
    if (prf == CKM_AES_CMAC && c->key->type == SEAL_KEY_AES && s != MECH_AES_SIZES) {
        put_text(l, OSSL_KDF_PARAM_MAC, "CMAC");
        put_text(l, OSSL_KDF_PARAM_CIPHER, names[s]);
        *size = MECH_BLOCK;
        return ERR_OK;
    }
    if (hash == HASH_NONE || c->key->type != SEAL_KEY_GENERIC) {
        return ERR_MECHANISM_PARAM;
    }
    put_text(l, OSSL_KDF_PARAM_MAC, "HMAC");
    put_text(l, OSSL_KDF_PARAM_DIGEST, hash_row(hash)->name);
    *size = hash_row(hash)->size;
    return ERR_OK;
}

static enum err kbkdf(struct mech *m, struct mech_call *c, bool feedback)
{
    struct list l = { .count = 0 };
    struct fixed f = { .size = 0 };
    struct mechanism_kbkdf p;
    size_t prf_size = 0, size;
    TRY(mechanism_kbkdf_parse(c->parameter, &p));
    TRY(put_prf(&l, c, p.prf, &prf_size));
    size = c->wanted == 0 ? prf_size : c->wanted;
    if (p.iv.size != 0 && (!feedback || p.iv.size != prf_size)) {
        return ERR_MECHANISM_PARAM;
    }
    TRY(fixed_read(&p, feedback, size, &f));
    put_text(&l, OSSL_KDF_PARAM_MODE, feedback ? "feedback" : "counter");
    put_bytes(&l, OSSL_KDF_PARAM_KEY, c->key->material);
    put_int(&l, OSSL_KDF_PARAM_KBKDF_USE_L, 0);
    put_int(&l, OSSL_KDF_PARAM_KBKDF_USE_SEPARATOR, 0);
    if (f.size > 0) {
        put_bytes(&l, OSSL_KDF_PARAM_INFO, bytes_of(f.bytes, f.size));
    }
    if (p.iv.size > 0) {
        put_bytes(&l, OSSL_KDF_PARAM_SEED, p.iv);
    }
    return derive(m, MECH_KBKDF, &l, c, size);
}

enum err mech_counter_derive(struct mech *m, struct mech_call *c)
{
    return kbkdf(m, c, false);
}

enum err mech_feedback_derive(struct mech *m, struct mech_call *c)
{
    return kbkdf(m, c, true);
}

/* -- Vault's transit engine ------------------------------------------------------------- */

#define TRANSIT_KEY 32u

/* One block of counter mode. Vault counts from 0, which OpenSSL's KBKDF cannot. */
static enum err transit_counter(struct mech_call *c, struct bytes context)
{
    static const uint8_t counter[] = { 0, 0, 0, 0 }, key_bits[] = { 0, 0, 1, 0 };
    BUF_SCOPED input = { 0 };
    TRY(buf_append(&input, bytes_of(counter, sizeof counter), LIMIT_PARAMETER));
    TRY(buf_append(&input, context, LIMIT_PARAMETER));
    TRY(buf_append(&input, bytes_of(key_bits, sizeof key_bits), LIMIT_PARAMETER));
    c->size = TRANSIT_KEY;
    return crypt_hmac_sha256(c->key->material, buf_bytes(&input), c->out);
}

/* Whole keys are skipped, so that no two results differ by a part small enough to guess. */
enum err mech_transit_derive(struct mech *m, struct mech_call *c)
{
    struct list l = { .count = 0 };
    struct mechanism_transit p;
    TRY(mechanism_transit_parse(c->parameter, &p));
    if (p.context.size == 0 || (p.counter != 0 && p.skip != 0)) {
        return ERR_MECHANISM_PARAM;
    }
    if (c->wanted != 0 && c->wanted != TRANSIT_KEY) {
        return ERR_KEY_SIZE;
    }
    if (p.counter != 0) {
        REQUIRE(c->capacity >= TRANSIT_KEY, ERR_TOO_LARGE);
        return transit_counter(c, p.context);
    }
    put_text(&l, OSSL_KDF_PARAM_DIGEST, hash_row(HASH_SHA256)->name);
    put_bytes(&l, OSSL_KDF_PARAM_KEY, c->key->material);
    put_bytes(&l, OSSL_KDF_PARAM_INFO, p.context);
    TRY(derive(m, MECH_HKDF, &l, c, p.skip + TRANSIT_KEY));
    memmove(c->out, c->out + p.skip, TRANSIT_KEY);
    bytes_wipe(c->out + TRANSIT_KEY, p.skip);
    c->size = TRANSIT_KEY;
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes keys for wrapping. DER is written from the end backward. */
#include "hsm-sim/core/object/wrapping.h"

#include <string.h>

#include "base/codec.h"
#include "base/crypt/key_material.h"
#include "base/crypt/pkcs8.h"
#include "proto/key/curve.h"
#include "proto/key/pqc.h"

#define INTEGER 0x02u
#define BIT_STRING 0x03u
#define OCTETS 0x04u
#define OID 0x06u
#define SEQUENCE 0x30u
#define SET 0x31u
#define ATTRIBUTES 0xa0u /* [0] of PrivateKeyInfo */
#define PUBLIC_KEY 0xa1u /* [1] of ECPrivateKey */
#define SEED 0x80u       /* [0] of ML-KEM-PrivateKey, ML-DSA-PrivateKey */
#define OID_HEAD 2u
#define RSA_NUMBERS 8u
#define NATIVE_HEAD 8u
#define WRAP_BLOCK 8u

static const uint8_t magic[4] = { 'R', 'K', 'W', '1' };
static const uint8_t oid_rsa[] = { 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01 };
static const uint8_t oid_ec[] = { 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01 };
static const uint8_t oid_usage[] = { 0x55, 0x1d, 0x0f };

/* Maps a private key's usages to X.509 keyUsage bits; bit n is 0x80 >> n. */
static const struct {
    uint32_t usage;
    uint8_t bit;
} usages[] = {
    { SEAL_SIGN | SEAL_SIGN_RECOVER, 0x80 },
    { SEAL_DECRYPT | SEAL_DECAPSULATE, 0x20 },
    { SEAL_DERIVE, 0x08 },
};

/* -- writing ---------------------------------------------------------------------------- */

struct writer {
    uint8_t *start, *at, *end; /* the output occupies at..end */
    bool full;
};

static void put(struct writer *w, struct bytes b)
{
    if (w->full || (size_t)(w->at - w->start) < b.size) {
        w->full = true;
        return;
    }
    w->at -= b.size;
    bytes_copy(w->at, b);
}

static void put_byte(struct writer *w, unsigned byte)
{
    const uint8_t b = (uint8_t)byte;
    put(w, bytes_of(&b, 1));
}

/* Prepends the DER tag and length for the bytes between the write position and `end`. */
static void put_head(struct writer *w, unsigned tag, const uint8_t *end)
{
    const size_t size = (size_t)(end - w->at);
    if (size < 0x80) {
        put_byte(w, (unsigned)size);
    } else {
        unsigned bytes = 0;
        for (size_t left = size; left > 0; left >>= 8) {
            put_byte(w, (unsigned)(left & 0xff));
            bytes++;
        }
        put_byte(w, 0x80 | bytes);
    }
    put_byte(w, tag);
}

static void put_value(struct writer *w, unsigned tag, struct bytes b)
{
    const uint8_t *end = w->at;
    put(w, b);
    put_head(w, tag, end);
}

static void put_number(struct writer *w, struct bytes b)
{
    const uint8_t *end = w->at;
    while (b.size > 1 && b.data[0] == 0) {
        b = bytes_of(b.data + 1, b.size - 1);
    }
    put(w, b);
    if (b.size > 0 && (b.data[0] & 0x80) != 0) {
        put_byte(w, 0);
    }
    put_head(w, INTEGER, end);
}

static void put_small(struct writer *w, unsigned value)
{
    const uint8_t b = (uint8_t)value;
    put_value(w, INTEGER, bytes_of(&b, 1));
}

/* Computes the sizes of n, e, d, p, q, dp, dq and qi for a modulus of k bytes. */
static void rsa_sizes(size_t k, size_t sizes[RSA_NUMBERS])
{
    const size_t half = (k + 1) / 2;
    const size_t all[RSA_NUMBERS] = { k, 8, k, half, half, half, half, half };
    memcpy(sizes, all, sizeof all);
}

static void put_rsa(struct writer *w, const struct key_info *key)
{
    size_t sizes[RSA_NUMBERS];
    size_t at = key->material.size;
    const uint8_t *end = w->at;
    rsa_sizes((key->bits + 7u) / 8u, sizes);
    for (unsigned i = RSA_NUMBERS; i > 0; i--) {
        at -= sizes[i - 1];
        put_number(w, bytes_of(key->material.data + at, sizes[i - 1]));
    }
    put_small(w, 0);
    put_head(w, SEQUENCE, end);
}

static void put_ec(struct writer *w, const struct key_info *key)
{
    const size_t scalar = seal_curve_private_size(key->bits);
    const uint8_t *end = w->at, *end_point = w->at;
    put(w, bytes_of(key->material.data + scalar, key->material.size - scalar));
    put_byte(w, 0); /* no unused bits */
    put_head(w, BIT_STRING, end_point);
    put_head(w, PUBLIC_KEY, end_point);
    put_value(w, OCTETS, bytes_of(key->material.data, scalar));
    put_small(w, 1);
    put_head(w, SEQUENCE, end);
}

static void put_algorithm(struct writer *w, const struct key_info *key)
{
    static const uint8_t null[] = { 0x05, 0x00 };
    const struct curve_row *c = curve_find(key->bits);
    const struct pqc_row *set = pqc_find(key->type, key->bits);
    const uint8_t *end = w->at;
    if (set != NULL) {
        put_value(w, OID, bytes_of(set->oid, sizeof set->oid));
    } else if (key->type == SEAL_KEY_RSA) {
        put(w, bytes_of(null, sizeof null));
        put_value(w, OID, bytes_of(oid_rsa, sizeof oid_rsa));
    } else {
        put_value(w, OID, bytes_of(c->oid, c->oid_size));
        if (key->type == SEAL_KEY_EC) {
            put_value(w, OID, bytes_of(oid_ec, sizeof oid_ec));
        }
    }
    put_head(w, SEQUENCE, end);
}

/* Writes the key's usages as a PKCS#8 keyUsage attribute, so that they travel with the key. */
static void put_usage(struct writer *w, const struct key_info *key)
{
    const uint8_t *end = w->at, *end_set;
    uint8_t bits[2] = { 0, 0 }; /* the number of unused bits, then the keyUsage bits */
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        if ((key->usage & usages[i].usage) != 0) {
            bits[1] |= usages[i].bit;
        }
    }
    while (bits[1] != 0 && (bits[1] & 1u << bits[0]) == 0) {
        bits[0]++;
    }
    put_value(w, BIT_STRING, bytes_of(bits, bits[1] != 0 ? 2 : 1));
    end_set = end;
    put_head(w, SET, end_set);
    put_value(w, OID, bytes_of(oid_usage, sizeof oid_usage));
    put_head(w, SEQUENCE, end);
    put_head(w, ATTRIBUTES, end);
}

static void put_private(struct writer *w, const struct key_info *key)
{
    const uint8_t *end = w->at, *end_key;
    put_usage(w, key);
    end_key = w->at;
    if (key->type == SEAL_KEY_RSA) {
        put_rsa(w, key);
    } else if (key->type == SEAL_KEY_EC) {
        put_ec(w, key);
    } else if (key->type == SEAL_KEY_SLH_DSA) {
        put(w, key->material);
    } else if (pqc_is_type(key->type)) {
        put_value(w, SEED, key->material);
    } else {
        put_value(w, OCTETS, bytes_of(key->material.data, seal_curve_private_size(key->bits)));
    }
    put_head(w, OCTETS, end_key);
    put_algorithm(w, key);
    put_small(w, 0);
    put_head(w, SEQUENCE, end);
}

enum err wrapping_encode(const struct key_info *key, uint8_t *out, size_t capacity, size_t *size)
{
    struct writer w = { out, out + capacity, out + capacity, false };
    if (key->class == SEAL_CLASS_SECRET) {
        put(&w, key->material);
    } else if (key->class == SEAL_CLASS_PRIVATE &&
               (key->type == SEAL_KEY_RSA || pqc_is_type(key->type) ||
                curve_find(key->bits) != NULL)) {
        put_private(&w, key);
    } else {
        return ERR_KEY_TYPE;
    }
    if (w.full) {
        return ERR_TOO_LARGE;
    }
    *size = (size_t)(w.end - w.at);
    memmove(out, w.at, *size);
    return ERR_OK;
}

/* -- reading ------------------------------------------------------------------------------ */

static enum err find_type(const struct keyfile_public *key, struct wrapping_private *out)
{
    size_t count = 0;
    const struct pqc_row *sets = pqc_rows(&count);
    const struct bytes params = buf_bytes(&key->params);
    if (key->modulus.size > 0) {
        *out = (struct wrapping_private){ .type = SEAL_KEY_RSA };
        return ERR_OK;
    }
    for (size_t i = 0; i < count; i++) {
        if (bytes_equal(bytes_of(params.data + OID_HEAD, params.size - OID_HEAD),
                        bytes_of(sets[i].oid, sizeof sets[i].oid))) {
            *out = (struct wrapping_private){ .type = sets[i].key_type, .curve = sets[i].number };
            return ERR_OK;
        }
    }
    const struct curve_row *curve = curve_of_params(params);
    REQUIRE(curve != NULL, ERR_WRAPPED_KEY);
    *out = (struct wrapping_private){ .type = curve->key_type, .curve = curve->number };
    return ERR_OK;
}

/* keyEncipherment means DECAPSULATE for ML-KEM keys, and DECRYPT for all others. */
static uint32_t usage_of(uint8_t bits, unsigned type)
{
    uint32_t usage = 0;
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        if ((bits & usages[i].bit) != 0) {
            usage |= usages[i].usage;
        }
    }
    return usage & (type == SEAL_KEY_ML_KEM ? SEAL_DECAPSULATE : ~(uint32_t)SEAL_DECAPSULATE);
}

enum err wrapping_decode_private(
    struct bytes in, uint8_t *out, size_t capacity, size_t *size, struct wrapping_private *found)
{
    PKCS8_SCOPED read = { 0 };
    KEY_MATERIAL_SCOPED parts = { 0 };
    REQUIRE(pkcs8_read(in, &read) == ERR_OK, ERR_WRAPPED_KEY);
    const struct bytes rest = bytes_of(in.data + read.size, in.size - read.size);
    REQUIRE(pkcs8_padding_size(rest) == rest.size, ERR_WRAPPED_KEY); /* SoftHSM2 pads to 8 bytes */
    REQUIRE(key_material_take(read.key, true, &parts) == ERR_OK, ERR_WRAPPED_KEY);
    REQUIRE(parts.material.size <= capacity, ERR_WRAPPED_KEY);
    TRY(find_type(&parts.pub, found));
    found->has_usage = read.has_usage;
    found->usage = usage_of(read.usage, found->type);
    bytes_copy(out, secret_bytes(&parts.material));
    *size = parts.material.size;
    return ERR_OK;
}

/* -- the native format of CKM_RINGKEEP_KEY_WRAP -- */

enum err wrapping_encode_native(const struct key_info *key,
                                uint8_t *out,
                                size_t capacity,
                                size_t *size)
{
    size_t k = 0, padded_size;
    if (capacity < NATIVE_HEAD + WRAP_BLOCK) {
        return ERR_TOO_LARGE;
    }
    TRY(seal_k_encode(key, out + NATIVE_HEAD, capacity - NATIVE_HEAD - WRAP_BLOCK, &k));
    padded_size = (NATIVE_HEAD + k + WRAP_BLOCK - 1) / WRAP_BLOCK * WRAP_BLOCK;
    struct byte_writer w = writer_of(out, padded_size);
    write_bytes(&w, magic, sizeof magic);
    write_u32(&w, (uint32_t)k);
    write_reserve(&w, k); /* already filled */
    write_zeros(&w, w.left);
    *size = padded_size;
    return ERR_OK;
}

enum err wrapping_decode_native(struct bytes in, struct key_info *out)
{
    struct byte_reader r = reader_of(in);
    REQUIRE(in.size % WRAP_BLOCK == 0, ERR_WRAPPED_KEY);
    REQUIRE(bytes_equal(read_span(&r, sizeof magic), bytes_of(magic, sizeof magic)),
            ERR_WRAPPED_KEY);
    const struct bytes key = read_span(&r, read_u32(&r));
    REQUIRE(r.left < WRAP_BLOCK, ERR_WRAPPED_KEY);
    read_zeros(&r, r.left);
    REQUIRE(reader_done(&r), ERR_WRAPPED_KEY);
    REQUIRE(seal_k_decode(key, out) == ERR_OK, ERR_WRAPPED_KEY);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Section K of an object's blob: encoding, decoding, the sizes of key material, and the check that
 * section A agrees with it. Pure functions, except for the per-key authorization verifier.
 * Thread-safe. */

#include "base/codec.h"
#include "base/wipe.h"
#include "proto/key/curve.h"
#include "proto/key/pqc.h"
#include "proto/key/restriction.h"
#include "sks/attributes.h"
#include "sks/smk/seal.h"

#define K_VERSION 1u

/* The CKA_ attribute that mirrors each enum seal_flag bit, by bit number. */
static const uint32_t flag_attribute[] = {
    0x103, /* SENSITIVE */
    0x162, /* EXTRACTABLE */
    0x165, /* ALWAYS_SENSITIVE */
    0x164, /* NEVER_EXTRACTABLE */
    0x163, /* LOCAL */
    0x202, /* ALWAYS_AUTHENTICATE */
    0x086, /* TRUSTED */
    0x210, /* WRAP_WITH_TRUSTED */
    0x170, /* MODIFIABLE */
    0x171, /* COPYABLE */
    0x172, /* DESTROYABLE */
};

size_t seal_curve_private_size(unsigned curve)
{
    const struct curve_row *c = curve_find(curve);
    if (c == NULL) {
        return 0;
    }
    return c->private_size;
}

size_t seal_curve_public_size(unsigned curve)
{
    const struct curve_row *c = curve_find(curve);
    if (c == NULL) {
        return 0;
    }
    return c->public_size;
}

static bool is_asymmetric(unsigned type)
{
    return type == SEAL_KEY_RSA || type == SEAL_KEY_EC || type == SEAL_KEY_EDWARDS ||
           type == SEAL_KEY_MONTGOMERY || pqc_is_type(type);
}

static enum err pqc_size(const struct key_info *k, size_t *size)
{
    const struct pqc_row *row = pqc_find(k->type, k->bits);
    if (row == NULL) {
        return ERR_BAD_CONTENT;
    }
    *size = k->class == SEAL_CLASS_PRIVATE ? row->private_size : row->public_size;
    return ERR_OK;
}

static enum err asymmetric_size(const struct key_info *k, size_t *size)
{
    const bool private = k->class == SEAL_CLASS_PRIVATE;
    if (k->type == SEAL_KEY_RSA) {
        const size_t n = (k->bits + 7u) / 8u;
        const size_t half = (k->bits + 15u) / 16u;
        *size = private ? 2 * n + 8 + 5 * half : n + 8;
        REQUIRE(k->bits > 0, ERR_BAD_CONTENT);
        return ERR_OK;
    }
    if (pqc_is_type(k->type)) {
        return pqc_size(k, size);
    }
    const struct curve_row *c = curve_find(k->bits);
    if (c == NULL || c->key_type != k->type) {
        return ERR_BAD_CONTENT;
    }
    *size = (size_t)c->public_size + (private ? c->private_size : 0u);
    return ERR_OK;
}

enum err seal_material_size(const struct key_info *k, size_t *size, bool *any)
{
    *any = false;
    *size = 0;
    if (k->class == SEAL_CLASS_DATA || k->class == SEAL_CLASS_CERTIFICATE) {
        *any = true;
        REQUIRE(k->type == SEAL_KEY_NONE && k->bits == 0, ERR_BAD_CONTENT);
        return ERR_OK;
    }
    if (k->class == SEAL_CLASS_PUBLIC || k->class == SEAL_CLASS_PRIVATE) {
        return asymmetric_size(k, size);
    }
    if (k->class != SEAL_CLASS_SECRET || is_asymmetric(k->type) || k->type == SEAL_KEY_NONE) {
        return ERR_BAD_CONTENT;
    }
    *size = k->bits / 8u;
    REQUIRE(k->bits > 0 && k->bits % 8u == 0, ERR_BAD_CONTENT);
    return ERR_OK;
}

/* Checks that an RSA modulus has exactly `bits` bits, and that an EC point is uncompressed. */
static bool material_begins_ok(const struct key_info *k)
{
    if (k->class != SEAL_CLASS_PUBLIC && k->class != SEAL_CLASS_PRIVATE) {
        return true;
    }
    if (k->type == SEAL_KEY_RSA) {
        return k->material.data[0] >> ((k->bits - 1u) % 8u) == 1;
    }
    if (k->type == SEAL_KEY_EC) {
        size_t at = 0;
        if (k->class == SEAL_CLASS_PRIVATE) {
            at = seal_curve_private_size(k->bits);
        }
        return k->material.data[at] == 4;
    }
    return true;
}

static enum err check_info(const struct key_info *k)
{
    size_t size = 0;
    bool any = false;
    if ((k->usage & ~(uint32_t)SEAL_USAGE_ALL) != 0 || (k->flags & ~(uint32_t)SEAL_FLAG_ALL) != 0) {
        return ERR_BAD_CONTENT;
    }
    if (k->mech_count > SEAL_MECHANISMS) {
        return ERR_BAD_CONTENT;
    }
    for (unsigned i = 1; i < k->mech_count; i++) {
        if (k->mech[i] <= k->mech[i - 1]) {
            return ERR_BAD_CONTENT;
        }
    }
    TRY(seal_material_size(k, &size, &any));
    if (!any && (k->material.size != size || !material_begins_ok(k))) {
        return ERR_BAD_CONTENT;
    }
    return ERR_OK;
}

static size_t pka_size(const struct key_info *k)
{
    if ((k->flags & SEAL_PKA_ASSIGNED) != 0) {
        return SEAL_PKA;
    }
    return 0;
}

size_t seal_k_size(const struct key_info *k)
{
    return BLOB_K_MIN + 4u * (size_t)k->mech_count + pka_size(k) + k->material.size;
}

/* Decodes the key section's fixed 48-byte header. */
static enum err decode_fixed(struct byte_reader *r, struct key_info *k)
{
    REQUIRE(r->left >= BLOB_K_MIN, ERR_BAD_CONTENT); /* lets the compiler omit the other checks */
    REQUIRE(read_u8(r) == K_VERSION, ERR_BAD_CONTENT);
    k->class = read_u8(r);
    k->type = read_u16(r);
    k->bits = read_u16(r);
    k->mech_count = read_u16(r);
    k->usage = read_u32(r);
    k->flags = read_u32(r);
    k->not_before = read_u64(r);
    k->not_after = read_u64(r);
    k->pka_fail_limit = read_u64(r);
    REQUIRE(read_u8(r) == pka_size(k), ERR_BAD_CONTENT);
    read_zeros(r, 7);
    REQUIRE(!r->bad && k->mech_count <= SEAL_MECHANISMS, ERR_BAD_CONTENT);
    return ERR_OK;
}

enum err seal_k_decode(struct bytes plain, struct key_info *out)
{
    struct key_info k = { 0 };
    struct byte_reader r = reader_of(plain);
    TRY(decode_fixed(&r, &k));
    for (unsigned i = 0; i < k.mech_count; i++) {
        k.mech[i] = read_u32(&r);
    }
    bytes_copy(k.pka, read_span(&r, pka_size(&k)));
    k.material = read_span(&r, r.left);
    REQUIRE(reader_done(&r), ERR_BAD_CONTENT);
    TRY(check_info(&k));
    *out = k;
    return ERR_OK;
}

enum err seal_k_encode(const struct key_info *k, uint8_t *out, size_t capacity, size_t *size)
{
    TRY(check_info(k));
    if (seal_k_size(k) > capacity) {
        return ERR_TOO_LARGE;
    }
    struct byte_writer w = writer_of(out, capacity);
    write_u8(&w, K_VERSION);
    write_u8(&w, k->class);
    write_u16(&w, k->type);
    write_u16(&w, k->bits);
    write_u16(&w, k->mech_count);
    write_u32(&w, k->usage);
    write_u32(&w, k->flags);
    write_u64(&w, k->not_before);
    write_u64(&w, k->not_after);
    write_u64(&w, k->pka_fail_limit);
    write_u8(&w, (uint8_t)pka_size(k));
    write_zeros(&w, 7);
    for (unsigned i = 0; i < k->mech_count; i++) {
        write_u32(&w, k->mech[i]);
    }
    write_bytes(&w, k->pka, pka_size(k));
    write_span(&w, k->material);
    *size = seal_k_size(k);
    return ERR_OK;
}

/* -- Checking the attributes against the blob kind and the key section -- */

/* Whether an attribute agrees with the usage or flag of K that it stands for, if any. */
static bool same_bit(uint32_t type, bool value, const struct key_info *k)
{
    for (unsigned i = 0; i < sizeof(flag_attribute) / sizeof(flag_attribute[0]); i++) {
        if (flag_attribute[i] == type) {
            return value == ((k->flags >> i & 1u) != 0);
        }
    }
    const unsigned bit = attributes_usage_bit(type);
    return bit == ATTRIBUTES_USAGES || value == ((k->usage >> bit & 1u) != 0);
}

static bool same_mechanisms(struct bytes a, const struct key_info *k)
{
    struct bytes list = { 0 };
    if (!attributes_find(a, ATTRIBUTES_ALLOWED_MECHANISMS, &list)) {
        return true;
    }
    if (list.size != 8u * (size_t)k->mech_count) {
        return false;
    }
    for (unsigned i = 0; i < k->mech_count; i++) {
        if (get_u64(list.data + 8u * (size_t)i) != k->mech[i]) {
            return false;
        }
    }
    return true;
}

static bool is_template(uint32_t type)
{
    return type == ATTRIBUTES_WRAP_TEMPLATE || type == ATTRIBUTES_UNWRAP_TEMPLATE ||
           type == ATTRIBUTES_DERIVE_TEMPLATE || type == ATTRIBUTES_ENCAPSULATE_TEMPLATE ||
           type == ATTRIBUTES_DECAPSULATE_TEMPLATE;
}

static bool same_bits(struct bytes a, const struct key_info *k)
{
    struct attributes_entry e = { 0 };
    bool has_template = false;
    for (size_t at = 0; attributes_next(a, &at, &e);) {
        if (e.value.size == 1 && !same_bit(e.type, e.value.data[0] != 0, k)) {
            return false;
        }
        has_template = has_template || is_template(e.type);
    }
    return has_template == ((k->flags & SEAL_HAS_TEMPLATE) != 0);
}

uint32_t seal_state_flags(struct bytes a)
{
    _Static_assert(RESTRICTION_GUARDS << 16 == SEAL_GUARDS, "the same bits, in the same order");
    const uint32_t flags = restriction_of(a).flags;
    return restriction_effect(flags) << 16 |
           ((flags & RESTRICTION_LIMITS) != 0 ? SEAL_LIMITED : 0u);
}

static enum err same_as_k(struct bytes a, uint64_t class, const struct key_info *k)
{
    uint64_t type = k->type;
    (void)attributes_find_u64(a, ATTRIBUTES_KEY_TYPE, &type);
    if (class != k->class || type != k->type || !same_mechanisms(a, k)) {
        return ERR_BAD_CONTENT;
    }
    if (class != SEAL_CLASS_DATA && attributes_name_module(a) != ((k->flags & SEAL_MODULE) != 0)) {
        return ERR_BAD_CONTENT;
    }
    REQUIRE(seal_state_flags(a) == (k->flags & SEAL_STATE), ERR_BAD_CONTENT);
    REQUIRE(same_bits(a, k), ERR_BAD_CONTENT);
    return ERR_OK;
}

static bool class_fits(unsigned kind, uint64_t class)
{
    if (kind == BLOB_PUBLIC) {
        return class <= SEAL_CLASS_PUBLIC;
    }
    if (kind == BLOB_SYSTEM) {
        return class == SEAL_CLASS_PRIVATE || class == SEAL_CLASS_SECRET;
    }
    return class <= SEAL_CLASS_SECRET;
}

enum err seal_a_check(unsigned kind, struct bytes a, const struct key_info *k)
{
    const bool public = kind == BLOB_PUBLIC;
    uint64_t class = 0;
    bool token = kind != BLOB_SESSION;
    bool private = !public;
    const bool known = attributes_find_u64(a, ATTRIBUTES_CLASS, &class);
    TRY(attributes_check(a, public || (known && class == SEAL_CLASS_PUBLIC)));
    if (!known || !class_fits(kind, class)) {
        return ERR_BAD_CONTENT;
    }
    (void)attributes_find_bool(a, ATTRIBUTES_TOKEN, &token);
    (void)attributes_find_bool(a, ATTRIBUTES_PRIVATE, &private);
    if (token != (kind != BLOB_SESSION) || private == public) {
        return ERR_BAD_CONTENT;
    }
    if (k == NULL) {
        return ERR_OK;
    }
    return same_as_k(a, class, k);
}

/* ---- Per-key authorization ---- */

enum err seal_pka_make(struct bytes auth_data, const uint8_t salt[16], uint8_t out[SEAL_PKA])
{
    KEY_SCOPED(verifier);
    TRY(crypt_hk(auth_data, bytes_of(salt, 16), "pka", bytes_of(NULL, 0), verifier,
                 sizeof(verifier)));
    struct byte_writer w = writer_of(out, SEAL_PKA);
    write_bytes(&w, salt, 16);
    write_bytes(&w, verifier, sizeof verifier);
    return ERR_OK;
}

enum err seal_pka_check(struct bytes auth_data, const uint8_t pka[SEAL_PKA])
{
    uint8_t made[SEAL_PKA];
    TRY(seal_pka_make(auth_data, pka, made));
    const bool same = secret_equal(bytes_of(made, sizeof(made)), bytes_of(pka, SEAL_PKA));
    bytes_wipe(made, sizeof(made));
    REQUIRE(same, ERR_PIN_INCORRECT);
    return ERR_OK;
}

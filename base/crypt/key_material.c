/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the components of an OpenSSL key object. */
#include "base/crypt/key_material.h"

#include <string.h>

#include <openssl/core_names.h>
#include <openssl/objects.h>

#include "base/crypt/scoped.h"
#include "base/limits.h"

#define PART_MAX LIMIT_TEMPLATE
#define RSA_E 8u

void x509_keyfile_drop_public(struct keyfile_public *p)
{
    buf_drop(&p->modulus);
    buf_drop(&p->exponent);
    buf_drop(&p->params);
    buf_drop(&p->point);
}

void x509_keyfile_drop_item(struct keyfile_item *item)
{
    x509_keyfile_drop_public(&item->pub);
    secret_drop(&item->material);
    buf_drop(&item->der);
    buf_drop(&item->subject);
    buf_drop(&item->issuer);
    buf_drop(&item->serial);
}

/* -- Edwards and Montgomery keys, which are raw byte strings -- */

static const struct {
    const char *name;
    int nid;
} raw_key_types[] = { { "ED25519", NID_ED25519 },
                      { "ED448", NID_ED448 },
                      { "X25519", NID_X25519 },
                      { "X448", NID_X448 } };
#define RAW_KEY_TYPES (sizeof(raw_key_types) / sizeof(raw_key_types[0]))

static enum err put_oid(int nid, struct buf *out)
{
    uint8_t der[32], *at = der;
    const ASN1_OBJECT *oid = OBJ_nid2obj(nid);
    int size = 0;
    if (oid != NULL && nid != NID_undef) {
        size = i2d_ASN1_OBJECT(oid, NULL);
    }
    if (size <= 0 || size > (int)sizeof(der)) {
        return ERR_CURVE;
    }
    (void)i2d_ASN1_OBJECT(oid, &at);
    return buf_append(out, bytes_of(der, (size_t)size), PART_MAX);
}

static enum err take_raw_key(EVP_PKEY *key, bool private, int nid, struct keyfile_item *out)
{
    uint8_t *at = NULL;
    size_t size = 0, private_size = 0;
    TRY(put_oid(nid, &out->pub.params));
    if (EVP_PKEY_get_raw_public_key(key, NULL, &size) != 1) {
        return ERR_CRYPTO;
    }
    TRY(buf_reserve(&out->pub.point, size, PART_MAX, &at));
    if (EVP_PKEY_get_raw_public_key(key, at, &size) != 1) {
        return ERR_CRYPTO;
    }
    out->pub.point.size = size;
    if (!private) {
        return ERR_OK;
    }
    if (EVP_PKEY_get_raw_private_key(key, NULL, &private_size) != 1) {
        return ERR_DATA_INVALID;
    }
    TRY(secret_alloc(&out->material, private_size + size));
    memcpy(out->material.data + private_size, at, size);
    REQUIRE(EVP_PKEY_get_raw_private_key(key, out->material.data, &private_size) == 1, ERR_CRYPTO);
    return ERR_OK;
}

/* -- ML-KEM, ML-DSA, SLH-DSA: OpenSSL has them since 3.5 -------------------------------------- */

#define RAW_MAX 4096u
enum { NIST_SIGNATURES = 3, NIST_KEMS = 4, NIST_ML_DSA_44 = 17 }; /* below 2.16.840.1.101.3.4 */

static bool is_pqc_name(const char *name)
{
    return name != NULL && (strncmp(name, "ML-KEM-", 7) == 0 || strncmp(name, "ML-DSA-", 7) == 0 ||
                            strncmp(name, "SLH-DSA-", 8) == 0);
}

/* Extracts the seed from which the key is derived. SLH-DSA has none, so its complete key is
 * used. */
static enum err take_seed(EVP_PKEY *key, const char *name, struct bytes public, struct secret *out)
{
    SECRET_SCOPED buffer = { 0 };
    size_t size = RAW_MAX;
    TRY(secret_alloc(&buffer, RAW_MAX));
    int got;
    if (strncmp(name, "SLH-", 4) == 0) {
        got = EVP_PKEY_get_raw_private_key(key, buffer.data, &size);
    } else {
        got = EVP_PKEY_get_octet_string_param(key, KEY_MATERIAL_SEED, buffer.data, RAW_MAX, &size);
    }
    if (got != 1) {
        return ERR_DATA_INVALID;
    }
    TRY(secret_alloc(out, size + public.size));
    memcpy(out->data, buffer.data, size);
    memcpy(out->data + size, public.data, public.size);
    return ERR_OK;
}

static enum err take_pqc_key(EVP_PKEY *key,
                             bool private,
                             const char *name,
                             struct keyfile_item *out)
{
    uint8_t *at = NULL;
    size_t size = RAW_MAX;
    TRY(put_oid(OBJ_txt2nid(name), &out->pub.params));
    TRY(buf_reserve(&out->pub.point, size, PART_MAX, &at));
    if (EVP_PKEY_get_raw_public_key(key, at, &size) != 1) {
        return ERR_CRYPTO;
    }
    out->pub.point.size = size;
    if (!private) {
        return ERR_OK;
    }
    return take_seed(key, name, buf_bytes(&out->pub.point), &out->material);
}

/* -- RSA and EC keys -- */

/* Writes the named key component in big-endian order, zero-padded to `size` bytes. */
static enum err take_number(EVP_PKEY *key, const char *name, uint8_t *out, size_t size)
{
    BN_SCOPED *n = NULL;
    if (EVP_PKEY_get_bn_param(key, name, &n) != 1) {
        return ERR_DATA_INVALID;
    }
    REQUIRE(BN_bn2binpad(n, out, (int)size) == (int)size, ERR_KEY_SIZE);
    return ERR_OK;
}

static enum err take_unpadded_number(EVP_PKEY *key, const char *name, struct buf *out)
{
    BN_SCOPED *n = NULL;
    uint8_t *at = NULL;
    if (EVP_PKEY_get_bn_param(key, name, &n) != 1) {
        return ERR_DATA_INVALID;
    }
    TRY(buf_reserve(out, (size_t)BN_num_bytes(n), PART_MAX, &at));
    out->size = (size_t)BN_bn2bin(n, at);
    return ERR_OK;
}

static enum err take_rsa(EVP_PKEY *key, bool private, struct keyfile_item *out)
{
    static const char *const halves[] = { OSSL_PKEY_PARAM_RSA_FACTOR1, OSSL_PKEY_PARAM_RSA_FACTOR2,
                                          OSSL_PKEY_PARAM_RSA_EXPONENT1,
                                          OSSL_PKEY_PARAM_RSA_EXPONENT2,
                                          OSSL_PKEY_PARAM_RSA_COEFFICIENT1 };
    TRY(take_unpadded_number(key, OSSL_PKEY_PARAM_RSA_N, &out->pub.modulus));
    TRY(take_unpadded_number(key, OSSL_PKEY_PARAM_RSA_E, &out->pub.exponent));
    if (!private) {
        return ERR_OK;
    }
    const size_t k = out->pub.modulus.size, half = (k + 1) / 2;
    TRY(secret_alloc(&out->material, 2 * k + RSA_E + 5 * half));
    uint8_t *at = out->material.data;
    TRY(take_number(key, OSSL_PKEY_PARAM_RSA_N, at, k));
    TRY(take_number(key, OSSL_PKEY_PARAM_RSA_E, at + k, RSA_E));
    TRY(take_number(key, OSSL_PKEY_PARAM_RSA_D, at + k + RSA_E, k));
    at += 2 * k + RSA_E;
    for (size_t i = 0; i < sizeof(halves) / sizeof(halves[0]); i++, at += half) {
        TRY(take_number(key, halves[i], at, half));
    }
    return ERR_OK;
}

static enum err take_ec(EVP_PKEY *key, bool private, struct keyfile_item *out)
{
    char group[64];
    uint8_t *at = NULL;
    if (EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) != 1) {
        return ERR_CURVE;
    }
    TRY(put_oid(OBJ_sn2nid(group), &out->pub.params));
    const size_t size = ((size_t)EVP_PKEY_get_bits(key) + 7) / 8;
    TRY(buf_reserve(&out->pub.point, 1 + 2 * size, PART_MAX, &at));
    at[0] = 4; /* always an uncompressed point, even if the file's is compressed */
    TRY(take_number(key, OSSL_PKEY_PARAM_EC_PUB_X, at + 1, size));
    TRY(take_number(key, OSSL_PKEY_PARAM_EC_PUB_Y, at + 1 + size, size));
    out->pub.point.size = 1 + 2 * size;
    if (!private) {
        return ERR_OK;
    }
    TRY(secret_alloc(&out->material, 1 + 3 * size));
    memcpy(out->material.data + size, at, 1 + 2 * size);
    return take_number(key, OSSL_PKEY_PARAM_PRIV_KEY, out->material.data, size);
}

/* -- keys of any type -- */

enum err key_material_take(EVP_PKEY *key, bool private, struct keyfile_item *out)
{
    out->kind = private ? KEYFILE_PRIVATE : KEYFILE_PUBLIC;
    if (EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "RSA-PSS")) {
        return take_rsa(key, private, out);
    }
    if (EVP_PKEY_is_a(key, "EC")) {
        return take_ec(key, private, out);
    }
    for (size_t i = 0; i < RAW_KEY_TYPES; i++) {
        if (EVP_PKEY_is_a(key, raw_key_types[i].name)) {
            return take_raw_key(key, private, raw_key_types[i].nid, out);
        }
    }
    const char *name = EVP_PKEY_get0_type_name(key);
    REQUIRE(is_pqc_name(name), ERR_KEY_TYPE);
    return take_pqc_key(key, private, name, out);
}

const char *key_material_raw_type(int nid)
{
    for (size_t i = 0; i < RAW_KEY_TYPES; i++) {
        if (raw_key_types[i].nid == nid) {
            return raw_key_types[i].name;
        }
    }
    return NULL;
}

bool key_material_is_pqc_oid(struct bytes oid)
{
    static const uint8_t arc[] = { 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04 };
    if (oid.size != sizeof arc + 2 || memcmp(oid.data, arc, sizeof arc) != 0) {
        return false;
    }
    const uint8_t group = oid.data[sizeof arc], number = oid.data[sizeof arc + 1];
    return (group == NIST_SIGNATURES && number >= NIST_ML_DSA_44) || group == NIST_KEMS;
}

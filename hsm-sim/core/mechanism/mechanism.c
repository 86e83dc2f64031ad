/* SPDX-License-Identifier: Apache-2.0 */
/* Manages a worker's reusable OpenSSL contexts, and implements the checks common to all
 * mechanisms. */
#include "hsm-sim/core/mechanism/mechanism.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <stdio.h>
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define CIPHER_NAME 24u
static void cipher_name(unsigned s, unsigned mode, char out[CIPHER_NAME])
{
    static const unsigned bits[MECH_AES_SIZES] = { 128, 192, 256 };
    static const char *const modes[MECH_AES_MODES] = {
        [MECH_GCM] = "GCM", [MECH_CBC] = "CBC", [MECH_ECB] = "ECB",      [MECH_CTR] = "CTR",
        [MECH_CCM] = "CCM", [MECH_KW] = "WRAP", [MECH_KWP] = "WRAP-PAD", [MECH_XTS] = "XTS",
    };
    (void)snprintf(out, CIPHER_NAME, "AES-%u-%s", bits[s], modes[mode]);
}

static enum err open_cipher(struct mech *m, unsigned s, unsigned mode)
{
    EVP_CIPHER_CTX **pair = m->cipher_ctx[s][mode];
    char name[CIPHER_NAME];
    if (mode == MECH_XTS && s == MECH_AES192) {
        return ERR_OK; /* XTS is not defined for AES-192 */
    }
    cipher_name(s, mode, name);
    m->cipher[s][mode] = EVP_CIPHER_fetch(NULL, name, NULL);
    for (int encrypt = 0; encrypt < 2; encrypt++) {
        pair[encrypt] = EVP_CIPHER_CTX_new();
        if (m->cipher[s][mode] == NULL || pair[encrypt] == NULL) {
            return ERR_CRYPTO;
        }
        EVP_CIPHER_CTX_set_flags(pair[encrypt], EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
        if (EVP_CipherInit_ex2(pair[encrypt], m->cipher[s][mode], NULL, NULL, encrypt, NULL) != 1) {
            return ERR_CRYPTO;
        }
    }
    return ERR_OK;
}

static enum err open_ciphers(struct mech *m)
{
    for (unsigned i = 0; i < MECH_AES_SIZES * MECH_AES_MODES; i++) {
        TRY(open_cipher(m, i / MECH_AES_MODES, i % MECH_AES_MODES));
    }
    return crypt_init(); /* for base/crypt/oneshot.h */
}

static enum err open_mac(const EVP_MAC *mac, const char *key, const char *value, EVP_MAC_CTX **out)
{
    char name[CIPHER_NAME];
    OSSL_PARAM params[2] = { OSSL_PARAM_END, OSSL_PARAM_END };
    (void)snprintf(name, sizeof name, "%s", value);
    params[0] = OSSL_PARAM_construct_utf8_string(key, name, 0);
    *out = EVP_MAC_CTX_new((EVP_MAC *)(uintptr_t)mac);
    REQUIRE(*out != NULL && EVP_MAC_CTX_set_params(*out, params) == 1, ERR_CRYPTO);
    return ERR_OK;
}

static void free_mac(EVP_MAC **m)
{
    EVP_MAC_free(*m);
}
#define MAC_SCOPED __attribute__((cleanup(free_mac))) EVP_MAC

static enum err open_macs(struct mech *m)
{
    MAC_SCOPED *hmac = EVP_MAC_fetch(NULL, "HMAC", NULL);
    MAC_SCOPED *cmac = EVP_MAC_fetch(NULL, "CMAC", NULL);
    if (hmac == NULL || cmac == NULL) {
        return ERR_CRYPTO;
    }
    for (unsigned i = HASH_SHA1; i < HASH_COUNT; i++) {
        TRY(open_mac(hmac, OSSL_MAC_PARAM_DIGEST, hash_row(i)->name, &m->hmac[i]));
    }
    for (unsigned s = 0; s < MECH_AES_SIZES; s++) {
        char name[CIPHER_NAME];
        cipher_name(s, MECH_CBC, name);
        TRY(open_mac(cmac, OSSL_MAC_PARAM_CIPHER, name, &m->cmac[s]));
    }
    return ERR_OK;
}

static enum err open_kdfs(struct mech *m)
{
    static const char *const names[MECH_KDFS] = {
        [MECH_X963] = "X963KDF",
        [MECH_HKDF] = "HKDF",
        [MECH_KBKDF] = "KBKDF",
    };
    for (unsigned i = 0; i < MECH_KDFS; i++) {
        m->kdf[i] = EVP_KDF_fetch(NULL, names[i], NULL);
        if (m->kdf[i] == NULL) {
            return ERR_CRYPTO;
        }
    }
    return ERR_OK;
}

enum err mech_open(struct mech *m)
{
    memset(m, 0, sizeof *m);
    for (unsigned i = HASH_SHA1; i < HASH_COUNT; i++) {
        m->md[i] = EVP_MD_fetch(NULL, hash_row(i)->name, NULL);
        if (m->md[i] == NULL) {
            return ERR_CRYPTO;
        }
    }
    m->shake[0] = EVP_MD_fetch(NULL, "SHAKE-128", NULL);
    m->shake[1] = EVP_MD_fetch(NULL, "SHAKE-256", NULL);
    m->md_ctx = EVP_MD_CTX_new();
    if (m->md_ctx == NULL || m->shake[0] == NULL || m->shake[1] == NULL) {
        return ERR_NOMEM;
    }
    TRY(fastkey_digest_open(&m->digest));
    TRY(open_ciphers(m));
    TRY(open_macs(m));
    TRY(open_kdfs(m));
    TRY(blinding_open(&m->blinding));
    TRY(fastkey_ec_open(&m->ec));
    TRY(fastkey_ecx_open(&m->ecx));
    return fastkey_pqc_open(&m->pqc);
}

static void close_ciphers(struct mech *m)
{
    for (unsigned s = 0; s < MECH_AES_SIZES; s++) {
        for (unsigned mode = 0; mode < MECH_AES_MODES; mode++) {
            EVP_CIPHER_CTX_free(m->cipher_ctx[s][mode][0]);
            EVP_CIPHER_CTX_free(m->cipher_ctx[s][mode][1]);
            EVP_CIPHER_free(m->cipher[s][mode]);
        }
        EVP_MAC_CTX_free(m->cmac[s]);
    }
}

void mech_close(struct mech *m)
{
    for (unsigned i = 0; i < HASH_COUNT; i++) {
        EVP_MD_free(m->md[i]);
        EVP_MAC_CTX_free(m->hmac[i]);
    }
    EVP_MD_free(m->shake[0]);
    EVP_MD_free(m->shake[1]);
    EVP_MD_CTX_free(m->md_ctx);
    fastkey_digest_close(m->digest);
    close_ciphers(m);
    for (unsigned i = 0; i < MECH_KDFS; i++) {
        EVP_KDF_free(m->kdf[i]);
    }
    blinding_close(m->blinding);
    fastkey_ec_close(m->ec);
    fastkey_ecx_close(m->ecx);
    fastkey_pqc_close(m->pqc);
    memset(m, 0, sizeof *m);
}

enum err mech_digest(
    struct mech *m, const struct mech_call *c, size_t limit, uint8_t *buffer, struct bytes *out)
{
    unsigned hash = c->row->hash;
    if (hash == HASH_NONE) {
        if (c->data.size == 0 || c->data.size > limit) {
            return ERR_DATA_LENGTH;
        }
        *out = c->data;
        return ERR_OK;
    }
    *out = bytes_of(buffer, hash_row(hash)->size);
    if (c->continued) {
        TRY(fastkey_digest_add(m->digest, c->data));
        TRY(fastkey_digest_end(m->digest, buffer));
    } else if (EVP_DigestInit_ex2(m->md_ctx, m->md[hash], NULL) != 1 ||
               EVP_DigestUpdate(m->md_ctx, c->data.data, c->data.size) != 1 ||
               EVP_DigestFinal_ex(m->md_ctx, buffer, NULL) != 1) {
        return ERR_CRYPTO;
    }
    if (c->digest != NULL) {
        bytes_copy(c->digest, *out);
    }
    return ERR_OK;
}

enum err mech_check_value(struct mech *m, const struct key_info *key, uint8_t out[MECH_CHECK_VALUE])
{
    static const uint8_t zeros[MECH_BLOCK];
    uint8_t full[MECH_DIGEST_MAX];
    struct mech_call c = { .row = mech_find(CKM_AES_ECB),
                           .key = key,
                           .data = bytes_of(zeros, sizeof zeros),
                           .out = full,
                           .capacity = sizeof full };
    if (key->type == SEAL_KEY_AES) {
        TRY(mech_ecb_encrypt(m, &c));
    } else if (EVP_DigestInit_ex2(m->md_ctx, m->md[HASH_SHA1], NULL) != 1 ||
               EVP_DigestUpdate(m->md_ctx, key->material.data, key->material.size) != 1 ||
               EVP_DigestFinal_ex(m->md_ctx, full, NULL) != 1) {
        return ERR_CRYPTO;
    }
    memcpy(out, full, MECH_CHECK_VALUE);
    bytes_wipe(full, sizeof full);
    return ERR_OK;
}

bool mech_reports_padding(const struct mech_row *row, enum mech_op op)
{
    return op == MECH_DECRYPT && row->op[op] == mech_cbc_pad_decrypt;
}

/* -- checks common to all mechanisms -- */

static const uint32_t op_flag[MECH_OPS] = {
    [MECH_SIGN] = CKF_SIGN,
    [MECH_VERIFY] = CKF_VERIFY,
    [MECH_ENCRYPT] = CKF_ENCRYPT,
    [MECH_DECRYPT] = CKF_DECRYPT,
    [MECH_WRAP] = CKF_WRAP,
    [MECH_UNWRAP] = CKF_UNWRAP,
    [MECH_DERIVE] = CKF_DERIVE,
    [MECH_ENCAPSULATE] = CKF_ENCAPSULATE,
    [MECH_DECAPSULATE] = CKF_DECAPSULATE,
};

/* FIPS excludes ChaCha20, and brainpool, secp256k1, X25519 and X448 (FIPS 186-5, SP 800-56A). */
bool mech_approved_key(unsigned key_type, unsigned bits)
{
    if (key_type == SEAL_KEY_EC) {
        return bits == SEAL_CURVE_P256 || bits == SEAL_CURVE_P384 || bits == SEAL_CURVE_P521;
    }
    return key_type != SEAL_KEY_MONTGOMERY && key_type != SEAL_KEY_CHACHA20;
}

/* `minimum` is in bits for RSA and in bytes for secret keys. Curves and PQC sets have none. */
static bool large_enough(uint64_t minimum, unsigned key_type, unsigned bits)
{
    if (key_type == SEAL_KEY_EC || key_type == SEAL_KEY_EDWARDS || pqc_is_type(key_type)) {
        return true;
    }
    return (key_type == SEAL_KEY_RSA ? bits : bits / 8u) >= minimum;
}

bool mech_approved(uint64_t mechanism, uint32_t flag, unsigned key_type, unsigned bits)
{
    const struct mechanism_row *row = mechanism_find(mechanism);
    return row != NULL && (row->approved & flag) == flag && mech_approved_key(key_type, bits) &&
           large_enough(row->minimum, key_type, bits);
}

/* Returns true if a PSS salt is longer than the hash, which FIPS 186-5, 5.4 forbids. */
static bool long_salt(const struct mech_row *row, struct bytes parameter)
{
    struct mechanism_pss p;
    if (row->op[MECH_VERIFY] != mech_rsa_pss_verify ||
        mechanism_pss_parse(parameter, &p) != ERR_OK) {
        return false; /* not PSS, or a malformed parameter that is refused later */
    }
    const unsigned hash = hash_find(HASH_BY_DIGEST, p.hash);
    return hash != HASH_NONE && p.salt_size > hash_row(hash)->size;
}

/* Returns true if the pre-hash's collision resistance is below the key's strength, which FIPS 204,
 * 5.4 and FIPS 205, 10.2 forbid. */
static bool short_digest(const struct mech_row *row,
                         const struct key_info *key,
                         struct bytes parameter)
{
    const struct pqc_row *set = pqc_find(key->type, key->bits);
    struct mechanism_hash_signing p;
    unsigned hash = row->hash;
    if (set == NULL) {
        return false;
    }
    if (row->op[MECH_SIGN] == mech_pqc_digest_sign &&
        mechanism_hash_signing_parse(parameter, &p) == ERR_OK) {
        hash = hash_find(HASH_BY_DIGEST, p.hash);
    }
    return (hash != HASH_NONE && 4u * hash_row(hash)->size < set->strength) ||
           (row->op[MECH_SIGN] == mech_pqc_shake128_sign && set->strength > 128);
}

/* FIPS 186-5, section 7 approves Ed25519 and Ed25519ph, but not Ed25519ctx. */
static bool is_ed25519ctx(const struct key_info *key, struct bytes parameter)
{
    struct mechanism_eddsa p;
    return key->type == SEAL_KEY_EDWARDS && key->bits == SEAL_CURVE_ED25519 &&
           mechanism_eddsa_parse(parameter, &p) == ERR_OK && !p.prehash && p.context.size > 0;
}

bool mech_approved_use(const struct mech_row *row,
                       enum mech_op op,
                       const struct key_info *key,
                       struct bytes parameter)
{
    return mech_approved(row->number, op_flag[op], key->type, key->bits) &&
           !long_salt(row, parameter) && !short_digest(row, key, parameter) &&
           !is_ed25519ctx(key, parameter);
}

struct bytes mech_callers_iv(const struct mech_row *row, enum mech_op op, struct bytes parameter)
{
    struct mechanism_gcm p;
    if ((row->number == CKM_AES_GCM || row->number == CKM_CHACHA20_POLY1305) &&
        op == MECH_ENCRYPT && mechanism_gcm_parse(parameter, &p) == ERR_OK) {
        return p.iv;
    }
    return bytes_of(NULL, 0);
}

enum err mech_run(struct mech *m, enum mech_op op, struct mech_call *c)
{
    enum err e;
    if (c->row->op[op] == NULL) {
        return ERR_MECHANISM;
    }
    if (!mech_takes(c->row, c->key->type)) {
        return ERR_KEY_TYPE;
    }
    if (c->row->bare && c->parameter.size != 0) {
        return ERR_MECHANISM_PARAM;
    }
    if (op >= MECH_DERIVE &&
        (c->wanted > MECH_DERIVE_MAX || (c->wanted != 0 && c->wanted < MECH_DERIVE_MIN))) {
        return ERR_KEY_SIZE;
    }
    e = c->row->op[op](m, c);
    if (e == ERR_OK && op == MECH_DERIVE && c->size < MECH_DERIVE_MIN) {
        bytes_wipe(c->out, c->size);
        return ERR_KEY_SIZE;
    }
    return e;
}

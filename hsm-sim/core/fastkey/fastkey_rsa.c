/* SPDX-License-Identifier: Apache-2.0 */
/* RSA operations on keys built from raw numbers with RSA_set0_*, blinded by blinding.c.
 * Both the primes and d are needed, because OpenSSL 3.0 ignores the primes if d is absent.
 *
 * An RSA implementation of our own would be faster, but would first need test vectors, fault and
 * timing tests, and a second review. */
#define OPENSSL_API_COMPAT 10101
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

#include "hsm-sim/core/fastkey/fastkey.h"

#include <assert.h>
#include <openssl/bn.h>
#include <openssl/rsa.h>
#include <string.h>

#include "base/crypt/fresh.h"
#include "base/crypt/scoped.h"

#define E_SIZE 8u

static void wipe_em(uint8_t (*em)[FASTKEY_RSA_BYTES])
{
    bytes_wipe(*em, sizeof *em);
}
#define EM_SCOPED __attribute__((cleanup(wipe_em))) uint8_t

void fastkey_rsa_close(struct rsa_st **rsa)
{
    RSA_free(*rsa);
    *rsa = NULL;
}

size_t fastkey_rsa_size(const struct rsa_st *rsa)
{
    return (size_t)RSA_size(rsa);
}

/* Takes the next `size` bytes as a number. */
static BIGNUM *take(const uint8_t **at, size_t size)
{
    BIGNUM *bn = BN_bin2bn(*at, (int)size, NULL);
    *at += size;
    return bn;
}

/* RSA_set0_key takes ownership of the numbers only if it succeeds. */
static bool set_public(RSA *rsa, BIGNUM **n, BIGNUM **e, BIGNUM **d)
{
    if (*n == NULL || *e == NULL || RSA_set0_key(rsa, *n, *e, *d) != 1) {
        return false;
    }
    *n = *e = *d = NULL;
    return true;
}

static bool set_private(RSA *rsa, const uint8_t *at, size_t k, size_t h)
{
    BN_SCOPED *n = take(&at, k);
    BN_SCOPED *e = take(&at, E_SIZE);
    BN_SCOPED *d = take(&at, k);
    BN_SCOPED *p = take(&at, h);
    BN_SCOPED *q = take(&at, h);
    BN_SCOPED *dp = take(&at, h);
    BN_SCOPED *dq = take(&at, h);
    BN_SCOPED *qi = take(&at, h);
    if (d == NULL || !set_public(rsa, &n, &e, &d) || p == NULL || q == NULL ||
        RSA_set0_factors(rsa, p, q) != 1) {
        return false;
    }
    p = q = NULL;
    if (dp == NULL || dq == NULL || qi == NULL || RSA_set0_crt_params(rsa, dp, dq, qi) != 1) {
        return false;
    }
    dp = dq = qi = NULL;
    return true;
}

static enum err load(const struct key_info *key, bool private, struct rsa_st **out)
{
    size_t k = (key->bits + 7u) / 8u, h = (key->bits + 15u) / 16u;
    const uint8_t *at = key->material.data;
    FASTKEY_RSA_SCOPED *rsa = RSA_new();
    bool good = rsa != NULL && key->type == SEAL_KEY_RSA && key->bits <= FASTKEY_RSA_MAX;
    if (good && private) {
        assert(key->class == SEAL_CLASS_PRIVATE && key->material.size == 2 * k + E_SIZE + 5 * h);
        good = set_private(rsa, at, k, h);
    } else if (good) {
        BN_SCOPED *n = take(&at, k);
        BN_SCOPED *e = take(&at, E_SIZE);
        BN_SCOPED *d = NULL;
        assert(key->material.size >= k + E_SIZE);
        good = set_public(rsa, &n, &e, &d);
    }
    if (!good || (size_t)RSA_size(rsa) != k) {
        return ERR_CRYPTO;
    }
    *out = rsa;
    rsa = NULL;
    return ERR_OK;
}

enum err fastkey_rsa_open(const struct key_info *key, struct rsa_st **out)
{
    return load(key, false, out);
}

enum err fastkey_rsa_public(struct rsa_st *rsa, const uint8_t *in, uint8_t *out)
{
    int k = RSA_size(rsa);
    REQUIRE(RSA_public_decrypt(k, in, out, rsa, RSA_NO_PADDING) == k, ERR_DATA_INVALID);
    return ERR_OK;
}

/* The only private-key operation. OpenSSL need not blind an input that is blinded already. */
static enum err exponentiate(
    struct blinding *b, const struct key_info *key, RSA *rsa, const uint8_t *in, uint8_t *out)
{
    EM_SCOPED blinded[FASTKEY_RSA_BYTES] = { 0 };
    EM_SCOPED inverse[FASTKEY_RSA_BYTES] = { 0 };
    const int k = RSA_size(rsa);
    const struct bytes public = bytes_of(key->material.data, (size_t)k + E_SIZE);
    memcpy(blinded, in, (size_t)k);
    TRY(blinding_apply(b, public, blinded, inverse));
    RSA_set_flags(rsa, RSA_FLAG_NO_BLINDING);
    enum err e = ERR_DATA_INVALID;
    if (RSA_private_encrypt(k, blinded, out, rsa, RSA_NO_PADDING) == k) {
        e = blinding_remove(b, public, out, inverse);
    }
    if (e != ERR_OK) {
        bytes_wipe(out, (size_t)k);
    }
    return e;
}

enum err fastkey_rsa_private(struct blinding *b,
                             const struct key_info *key,
                             const uint8_t *in,
                             uint8_t *out)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED back[FASTKEY_RSA_BYTES] = { 0 };
    TRY(load(key, true, &rsa));
    const size_t k = fastkey_rsa_size(rsa);
    TRY(exponentiate(b, key, rsa, in, out));
    fastkey_fault(out, k);
    if (fastkey_rsa_public(rsa, out, back) != ERR_OK ||
        !secret_equal(bytes_of(in, k), bytes_of(back, k))) {
        bytes_wipe(out, k);
        blinding_forget(b); /* the fault may be in the blinding state */
        return ERR_FAULT;
    }
    return ERR_OK;
}

enum err fastkey_rsa_decrypt(struct blinding *b,
                             const struct key_info *key,
                             const uint8_t *in,
                             uint8_t *out)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    TRY(load(key, true, &rsa));
    return exponentiate(b, key, rsa, in, out);
}

/* -- paddings ------------------------------------------------------------------- */

enum err fastkey_rsa_pad_type1(struct rsa_st *rsa, struct bytes in, uint8_t *em)
{
    int k = RSA_size(rsa);
    REQUIRE(RSA_padding_add_PKCS1_type_1(em, k, in.data, (int)in.size) == 1, ERR_DATA_LENGTH);
    return ERR_OK;
}

enum err fastkey_rsa_pad_type2(struct rsa_st *rsa, struct bytes in, uint8_t *em)
{
    int k = RSA_size(rsa);
    TRY(crypt_stir(NULL, CRYPT_FOR_PADDING));
    REQUIRE(RSA_padding_add_PKCS1_type_2(em, k, in.data, (int)in.size) == 1, ERR_DATA_LENGTH);
    return ERR_OK;
}

enum err fastkey_rsa_pad_pss(struct rsa_st *rsa,
                             const struct fastkey_rsa_padding *p,
                             const uint8_t *digest,
                             uint8_t *em)
{
    if (p->salt_size > 0) {
        TRY(crypt_stir(NULL, CRYPT_FOR_PADDING));
    }
    int good = RSA_padding_add_PKCS1_PSS_mgf1(rsa, em, digest, p->hash, p->mgf, (int)p->salt_size);
    REQUIRE(good == 1, ERR_MECHANISM_PARAM);
    return ERR_OK;
}

enum err fastkey_rsa_check_pss(struct rsa_st *rsa,
                               const struct fastkey_rsa_padding *p,
                               const uint8_t *digest,
                               const uint8_t *em)
{
    int good = RSA_verify_PKCS1_PSS_mgf1(rsa, digest, p->hash, p->mgf, em, (int)p->salt_size);
    REQUIRE(good == 1, ERR_SIGNATURE_INVALID);
    return ERR_OK;
}

enum err fastkey_rsa_pad_oaep(struct rsa_st *rsa,
                              const struct fastkey_rsa_padding *p,
                              struct bytes in,
                              uint8_t *em)
{
    TRY(crypt_stir(NULL, CRYPT_FOR_PADDING));
    int good = RSA_padding_add_PKCS1_OAEP_mgf1(em, RSA_size(rsa), in.data, (int)in.size,
                                               p->label.data, (int)p->label.size, p->hash, p->mgf);
    REQUIRE(good == 1, ERR_DATA_LENGTH);
    return ERR_OK;
}

/* OpenSSL checks the padding in constant time. Branching on the outcome is safe, because the caller
 * learns it anyway. */
enum err fastkey_rsa_unpad_oaep(struct rsa_st *rsa,
                                const struct fastkey_rsa_padding *p,
                                const uint8_t *em,
                                uint8_t *out,
                                size_t *size)
{
    int k = RSA_size(rsa);
    int n = RSA_padding_check_PKCS1_OAEP_mgf1(out, k, em, k, k, p->label.data, (int)p->label.size,
                                              p->hash, p->mgf);
    if (n < 0) {
        bytes_wipe(out, (size_t)k);
        return ERR_DATA_INVALID;
    }
    *size = (size_t)n;
    return ERR_OK;
}

/* -- key generation and validation -- */

static bool put(const BIGNUM *bn, size_t size, uint8_t **at)
{
    bool good = bn != NULL && BN_bn2binpad(bn, *at, (int)size) == (int)size;
    *at += size;
    return good;
}

static bool put_material(const RSA *rsa, size_t k, uint8_t *at)
{
    size_t h = (k + 1) / 2;
    return put(RSA_get0_n(rsa), k, &at) && put(RSA_get0_e(rsa), E_SIZE, &at) &&
           put(RSA_get0_d(rsa), k, &at) && put(RSA_get0_p(rsa), h, &at) &&
           put(RSA_get0_q(rsa), h, &at) && put(RSA_get0_dmp1(rsa), h, &at) &&
           put(RSA_get0_dmq1(rsa), h, &at) && put(RSA_get0_iqmp(rsa), h, &at);
}

struct progress_state {
    const struct fastkey_progress *progress;
    bool ended;
};

static int on_candidate(int what, int number, BN_GENCB *cb)
{
    struct progress_state *a = BN_GENCB_get_arg(cb);
    (void)what;
    (void)number;
    a->ended = a->ended || !a->progress->should_continue(a->progress->arg);
    return a->ended ? 0 : 1;
}

SCOPED_RELEASE(free_gencb, BN_GENCB, BN_GENCB_free)
#define GENCB_SCOPED __attribute__((cleanup(free_gencb))) BN_GENCB

enum err fastkey_rsa_generate(unsigned bits,
                              uint64_t e,
                              const struct fastkey_progress *progress,
                              uint8_t *out)
{
    FASTKEY_RSA_SCOPED *rsa = RSA_new();
    BN_SCOPED *exponent = BN_new();
    GENCB_SCOPED *cb = BN_GENCB_new();
    struct progress_state state = { progress, false };
    assert(bits >= FASTKEY_RSA_MIN && bits <= FASTKEY_RSA_MAX);
    if (rsa == NULL || exponent == NULL || cb == NULL || BN_set_word(exponent, e) != 1) {
        return ERR_CRYPTO;
    }
    TRY(crypt_stir(NULL, CRYPT_FOR_KEYS));
    BN_GENCB_set(cb, on_candidate, &state);
    if (RSA_generate_key_ex(rsa, (int)bits, exponent, cb) != 1 ||
        !put_material(rsa, (bits + 7u) / 8u, out)) {
        if (state.ended) {
            return ERR_TIMEOUT;
        }
        return ERR_CRYPTO;
    }
    return ERR_OK;
}

enum err fastkey_rsa_check_public(struct bytes n)
{
    /* Primes modulo which 65537 generates only a small subgroup (Nemec et al., CCS 2017). A modulus
     * of the vulnerable form is in that subgroup for all of them; any other with probability
     * 2^-27. */
    static const unsigned roca_primes[] = { 11, 13, 17,  19,  37,  53,  61,  71, 73,
                                            79, 97, 103, 107, 109, 127, 151, 157 };
    BN_SCOPED *bn = BN_bin2bn(n.data, (int)n.size, NULL);
    bool vulnerable = true;
    if (bn == NULL || !BN_is_odd(bn)) {
        return ERR_ATTRIBUTE;
    }
    for (unsigned p = 3; p < 1000; p += 2) {
        if (BN_mod_word(bn, p) == 0) {
            return ERR_ATTRIBUTE;
        }
    }
    for (size_t i = 0; i < sizeof roca_primes / sizeof roca_primes[0]; i++) {
        unsigned rest = (unsigned)BN_mod_word(bn, roca_primes[i]), power = 1;
        bool inside = false;
        do {
            inside |= power == rest;
            power = power * (65537u % roca_primes[i]) % roca_primes[i];
        } while (power != 1);
        vulnerable &= inside;
    }
    REQUIRE(!vulnerable, ERR_ATTRIBUTE);
    return ERR_OK;
}

/* FIPS 186-5, A.1.1 and A.1.3: |p - q| > 2^(bits/2 - 100), d > 2^(bits/2). */
static bool numbers_are_far(const RSA *rsa, unsigned bits)
{
    BN_SCOPED *difference = BN_new();
    return difference != NULL && BN_sub(difference, RSA_get0_p(rsa), RSA_get0_q(rsa)) == 1 &&
           BN_num_bits(difference) > (int)(bits / 2u - 100u) &&
           BN_num_bits(RSA_get0_d(rsa)) > (int)(bits / 2u) && BN_is_odd(RSA_get0_e(rsa)) &&
           BN_num_bits(RSA_get0_e(rsa)) > 16;
}

enum err fastkey_rsa_check(const struct key_info *key, const struct fastkey_progress *progress)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    GENCB_SCOPED *cb = BN_GENCB_new();
    struct progress_state state = { progress, false };
    if (cb == NULL) {
        return ERR_NOMEM;
    }
    BN_GENCB_set(cb, on_candidate, &state);
    TRY(fastkey_rsa_check_public(bytes_of(key->material.data, (key->bits + 7u) / 8u)));
    if (load(key, true, &rsa) != ERR_OK || RSA_bits(rsa) != (int)key->bits ||
        !numbers_are_far(rsa, key->bits) ||
        RSA_check_key_ex(rsa, progress != NULL ? cb : NULL) != 1) {
        if (state.ended) {
            return ERR_TIMEOUT;
        }
        return ERR_ATTRIBUTE;
    }
    return ERR_OK;
}

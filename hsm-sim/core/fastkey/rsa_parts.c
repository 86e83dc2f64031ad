/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the parts that an imported RSA key's template lacks: the primes from n, e and d (SP
 * 800-56B, appendix C), and the rest from the primes. The input is untrusted; fastkey_rsa_check
 * validates the complete key afterwards. */
#include <openssl/bn.h>

#include "base/crypt/scoped.h"
#include "hsm-sim/core/fastkey/rsa_parts.h"

#define E_SIZE 8u
#define E_USUAL 65537u
#define ATTEMPTS 32u /* each finds a valid key's primes with probability 1/2 or more */

enum part { N, E, D, P, Q, DP, DQ, QI, PARTS };

struct parts {
    BN_CTX *ctx;
    BIGNUM *part[PARTS];
};

static void parts_drop(struct parts *x)
{
    for (unsigned i = 0; i < PARTS; i++) {
        BN_clear_free(x->part[i]);
    }
    BN_CTX_free(x->ctx);
}
#define PARTS_SCOPED __attribute__((cleanup(parts_drop))) struct parts

static size_t size_of(unsigned part, size_t k)
{
    if (part == E) {
        return E_SIZE;
    }
    if (part == N || part == D) {
        return k;
    }
    return (k + 1) / 2;
}

static enum err load(struct parts *x, const uint8_t *at, size_t k)
{
    x->ctx = BN_CTX_secure_new();
    for (unsigned i = 0; i < PARTS; i++) {
        x->part[i] = BN_bin2bn(at, (int)size_of(i, k), NULL);
        if (x->ctx == NULL || x->part[i] == NULL) {
            return ERR_NOMEM;
        }
        BN_set_flags(x->part[i], i == N || i == E ? 0 : BN_FLG_CONSTTIME);
        at += size_of(i, k);
    }
    return ERR_OK;
}

static enum err store(const struct parts *x, uint8_t *at, size_t k)
{
    for (unsigned i = 0; i < PARTS; i++) {
        const int size = (int)size_of(i, k);
        if (BN_bn2binpad(x->part[i], at, size) != size) {
            return ERR_ATTRIBUTE;
        }
        at += size;
    }
    return ERR_OK;
}

static bool is_missing(const struct parts *x, enum part i)
{
    return BN_is_zero(x->part[i]);
}

/* -- primes ------------------------------------------------------------------------ */

/* Tries a random base g to find a square root y of 1 (mod n) other than 1 and -1; gcd(y - 1, n) is
 * then a prime of n. Returns ERR_ATTRIBUTE if g^(ed-1) is not 1, so d does not match n and e. */
static enum err try_root(
    struct parts *x, const BIGNUM *odd, unsigned halvings, BIGNUM *y, bool *found)
{
    const BIGNUM *n = x->part[N];
    BN_SCOPED *minus_one = BN_dup(n);
    BN_SCOPED *square = BN_new();
    *found = false;
    if (minus_one == NULL || square == NULL || BN_sub_word(minus_one, 1) != 1 ||
        BN_priv_rand_range(y, minus_one) != 1 || BN_add_word(y, 1) != 1 ||
        BN_mod_exp_mont_consttime(y, y, odd, n, x->ctx, NULL) != 1) {
        return ERR_CRYPTO;
    }
    if (BN_is_one(y)) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < halvings; i++) {
        if (BN_mod_sqr(square, y, n, x->ctx) != 1) {
            return ERR_CRYPTO;
        }
        if (BN_is_one(square)) {
            *found = BN_cmp(y, minus_one) != 0;
            return ERR_OK;
        }
        if (BN_copy(y, square) == NULL) {
            return ERR_CRYPTO;
        }
    }
    return ERR_ATTRIBUTE;
}

/* Factors ed - 1 as odd * 2^halvings. */
static enum err split(struct parts *x, BIGNUM *odd, unsigned *halvings)
{
    if (BN_mul(odd, x->part[E], x->part[D], x->ctx) != 1 || BN_sub_word(odd, 1) != 1) {
        return ERR_CRYPTO;
    }
    if (BN_is_zero(odd) || BN_is_odd(odd)) {
        return ERR_ATTRIBUTE;
    }
    for (*halvings = 0; BN_is_bit_set(odd, (int)*halvings) == 0; ++*halvings) {
    }
    REQUIRE(BN_rshift(odd, odd, (int)*halvings) == 1, ERR_CRYPTO);
    return ERR_OK;
}

static enum err other_prime(struct parts *x, enum part known, enum part wanted)
{
    BN_SCOPED *rest = BN_new();
    if (rest == NULL || BN_div(x->part[wanted], rest, x->part[N], x->part[known], x->ctx) != 1) {
        return ERR_CRYPTO;
    }
    REQUIRE(BN_is_zero(rest), ERR_ATTRIBUTE);
    return ERR_OK;
}

static enum err find_primes(struct parts *x)
{
    BN_SCOPED *odd = BN_new();
    BN_SCOPED *y = BN_new();
    unsigned halvings = 0;
    bool found = false;
    if (odd == NULL || y == NULL) {
        return ERR_NOMEM;
    }
    if (!BN_is_odd(x->part[N]) || BN_num_bits(x->part[N]) < 64) {
        return ERR_ATTRIBUTE;
    }
    TRY(split(x, odd, &halvings));
    for (unsigned i = 0; i < ATTEMPTS && !found; i++) {
        TRY(try_root(x, odd, halvings, y, &found));
    }
    if (!found) {
        return ERR_ATTRIBUTE;
    }
    if (BN_sub_word(y, 1) != 1 || BN_gcd(x->part[P], y, x->part[N], x->ctx) != 1) {
        return ERR_CRYPTO;
    }
    return other_prime(x, P, Q);
}

/* -- the private exponent and CRT values -- */

/* d = 1/e modulo lcm(p-1, q-1); dp and dq are d modulo p-1 and q-1; qi = 1/q modulo p. */
static enum err find_rest(struct parts *x)
{
    BN_SCOPED *p1 = BN_dup(x->part[P]);
    BN_SCOPED *q1 = BN_dup(x->part[Q]);
    BN_SCOPED *lcm = BN_new();
    BN_SCOPED *gcd = BN_new();
    if (p1 == NULL || q1 == NULL || lcm == NULL || gcd == NULL || BN_sub_word(p1, 1) != 1 ||
        BN_sub_word(q1, 1) != 1) {
        return ERR_NOMEM;
    }
    BN_set_flags(p1, BN_FLG_CONSTTIME); /* BN_dup does not copy the flag */
    BN_set_flags(q1, BN_FLG_CONSTTIME);
    BN_set_flags(lcm, BN_FLG_CONSTTIME);
    if (BN_is_zero(p1) || BN_is_zero(q1) || BN_is_negative(p1) || BN_is_negative(q1)) {
        return ERR_ATTRIBUTE;
    }
    if (is_missing(x, D) && (BN_gcd(gcd, p1, q1, x->ctx) != 1 || BN_mul(lcm, p1, q1, x->ctx) != 1 ||
                             BN_div(lcm, NULL, lcm, gcd, x->ctx) != 1 ||
                             BN_mod_inverse(x->part[D], x->part[E], lcm, x->ctx) == NULL)) {
        return ERR_ATTRIBUTE;
    }
    if ((is_missing(x, DP) && BN_mod(x->part[DP], x->part[D], p1, x->ctx) != 1) ||
        (is_missing(x, DQ) && BN_mod(x->part[DQ], x->part[D], q1, x->ctx) != 1) ||
        (is_missing(x, QI) &&
         BN_mod_inverse(x->part[QI], x->part[Q], x->part[P], x->ctx) == NULL)) {
        return ERR_ATTRIBUTE;
    }
    return ERR_OK;
}

enum err mech_rsa_complete(uint8_t *material, size_t k)
{
    PARTS_SCOPED x = { 0 };
    bool complete = true;
    TRY(load(&x, material, k));
    for (unsigned i = 0; i < PARTS; i++) {
        complete &= !is_missing(&x, i);
    }
    if (complete || is_missing(&x, N)) {
        REQUIRE(complete, ERR_ATTRIBUTE);
        return ERR_OK;
    }
    if (is_missing(&x, E) && BN_set_word(x.part[E], E_USUAL) != 1) {
        return ERR_CRYPTO;
    }
    if (is_missing(&x, P) && is_missing(&x, Q)) {
        REQUIRE(!is_missing(&x, D), ERR_ATTRIBUTE);
        TRY(find_primes(&x));
    } else if (is_missing(&x, P) || is_missing(&x, Q)) {
        if (is_missing(&x, P)) {
            TRY(other_prime(&x, Q, P));
        } else {
            TRY(other_prime(&x, P, Q));
        }
    }
    TRY(find_rest(&x));
    return store(&x, material, k);
}

enum err mech_rsa_validate(unsigned bits,
                           uint8_t *material,
                           size_t size,
                           const struct fastkey_progress *progress)
{
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_RSA,
                                  .bits = (uint16_t)bits,
                                  .material = bytes_of(material, size) };
    TRY(mech_rsa_complete(material, (bits + 7u) / 8u));
    return fastkey_rsa_check(&key, progress);
}

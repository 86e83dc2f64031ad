/* SPDX-License-Identifier: Apache-2.0 */
/* Checks RSA with cached blinding state against plain exponentiation, across OpenSSL's renewals of
 * the factor and across evictions, and checks that no factor is used twice. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/fastkey/fastkey.h"
#include "hsm-sim/core/mechanism/selftest_key.h"

#define K 256u
#define USES 70u /* enough for OpenSSL to renew the blinding factor twice */

static const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                     .type = SEAL_KEY_RSA,
                                     .bits = 2048,
                                     .material = { selftest_rsa, sizeof selftest_rsa } };
static const struct bytes public = { selftest_rsa, K + 8 };
static struct blinding *b;

static void begin(void)
{
    cr_assert_eq(blinding_open(&b), ERR_OK);
}
static void end(void)
{
    blinding_close(b);
}
TestSuite(kat_blinding, .init = begin, .fini = end, .timeout = 60);

/* Replaces `number` with number^d mod n, computed without the CRT or blinding. */
static void power(uint8_t number[K])
{
    BN_CTX *ctx = BN_CTX_new();
    BIGNUM *n = BN_bin2bn(selftest_rsa, K, NULL), *d = BN_bin2bn(selftest_rsa + K + 8, K, NULL);
    BIGNUM *x = BN_bin2bn(number, K, NULL);
    cr_assert(BN_mod_exp(x, x, d, n, ctx) == 1 && BN_bn2binpad(x, number, K) == K);
    BN_free(x);
    BN_free(d);
    BN_free(n);
    BN_CTX_free(ctx);
}

/* Writes test input `i`: zero, one, n - 1, the prime p, then numbers of decreasing length. */
static void input(unsigned i, uint8_t out[K])
{
    memset(out, 0, K);
    if (i < 2) {
        out[K - 1] = (uint8_t)i;
    } else if (i == 2) {
        memcpy(out, selftest_rsa, K);
        out[K - 1]--;
    } else if (i == 3) {
        memcpy(out + K / 2, selftest_rsa + 2 * K + 8, K / 2);
    } else {
        memset(out + 3 * i, (int)i, K - 3 * i);
    }
}

Test(kat_blinding, blinded_results_match_plain_rsa)
{
    uint8_t number[K], signature[K], plain[K];
    for (unsigned i = 0; i < USES; i++) {
        input(i, number);
        cr_assert_eq(fastkey_rsa_private(b, &key, number, signature), ERR_OK);
        cr_assert_eq(fastkey_rsa_decrypt(b, &key, number, plain), ERR_OK);
        power(number);
        cr_assert(memcmp(number, signature, K) == 0 && memcmp(number, plain, K) == 0, "%u", i);
    }
}

Test(kat_blinding, an_input_equal_to_the_modulus_is_refused_and_not_reduced)
{
    uint8_t out[K];
    cr_expect_eq(fastkey_rsa_private(b, &key, selftest_rsa, out), ERR_DATA_INVALID);
    cr_expect_eq(fastkey_rsa_decrypt(b, &key, selftest_rsa, out), ERR_DATA_INVALID);
}

Test(kat_blinding, no_blinding_factor_is_used_twice)
{
    static uint8_t seen[USES][K], inverse[K];
    input(1, seen[0]);
    for (unsigned i = 1; i < USES; i++) {
        input(1, seen[i]);
        cr_assert_eq(blinding_apply(b, public, seen[i], inverse), ERR_OK);
        for (unsigned j = 0; j < i; j++) {
            cr_assert_neq(memcmp(seen[i], seen[j], K), 0);
        }
    }
}

/* The other keys differ only in e, so using one of their factors would give a wrong result. */
Test(kat_blinding, other_keys_and_eviction_do_not_disturb_a_result)
{
    uint8_t wanted[K], number[K], inverse[K], other[K + 8], unused[2][K] = { { 0 } };
    memcpy(other, public.data, sizeof other);
    input(9, wanted);
    power(wanted);
    for (unsigned round = 0; round < 2; round++) {
        input(9, number);
        cr_assert_eq(blinding_apply(b, public, number, inverse), ERR_OK);
        for (unsigned i = 1; i <= LIMIT_RSA_BLINDINGS; i++) {
            put_u32(other + K, i);
            cr_assert_eq(blinding_apply(b, bytes_of(other, sizeof other), unused[0], unused[1]),
                         ERR_OK);
        }
        power(number);
        cr_assert_eq(blinding_remove(b, public, number, inverse), ERR_OK);
        cr_assert_eq(memcmp(number, wanted, K), 0);
        blinding_forget(b);
        cr_assert_eq(blinding_apply(b, bytes_of(other, sizeof other), unused[0], unused[1]),
                     ERR_OK);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the time of unpadding alone does not distinguish a valid block from an invalid one
 * (attacks 33, 35). oracle_decrypt.c measures the complete operation, where noise hides a
 * difference more easily. Also checks that unblinding does not reveal leading zeros of the block.
 *
 *     oracle_timing [samples] */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/fastkey/fastkey.h"
#include "hsm-sim/core/mechanism/selftest_key.h"
#include "tests/lib/timing.h"

#define K 256u

static const struct key_info key = {
    .class = SEAL_CLASS_PRIVATE,
    .type = SEAL_KEY_RSA,
    .bits = 2048,
    .material = { selftest_rsa, sizeof selftest_rsa },
};
static struct rsa_st *rsa;
static EVP_MD *sha256;
static uint8_t em[K];

/* -- unpadding: class 0 is valid or fails late, and class 1 fails early -- */

/* The classes differ only in the block type. Message sizes cover the full range, as those of the
 * synthetic messages for invalid blocks do. */
static void make_type2(unsigned class)
{
    uint8_t separator;
    (void)!crypt_random(em, K);
    (void)!crypt_random(&separator, 1);
    for (unsigned i = 0; i < K; i++) {
        em[i] |= 1;
    }
    em[0] = 0;
    em[1] = (uint8_t)(2 + class);
    em[10 + separator % (K - 10)] = 0;
}

/* Both classes are invalid, but only class 1 has a wrong first byte, which Manger's attack
 * probes. */
static void make_oaep(unsigned class)
{
    (void)!crypt_random(em, K);
    em[0] = (uint8_t) class;
}

static void run_type2(void)
{
    uint8_t out[K], in[K];
    size_t size = 0;
    memcpy(in, em, K);
    if (fastkey_rsa_unpad_type2(&key, in, em, out, &size) != ERR_OK) {
        abort();
    }
}

static void run_oaep(void)
{
    const struct fastkey_rsa_padding p = { .hash = sha256, .mgf = sha256 };
    uint8_t out[K];
    size_t size = 0;
    if (fastkey_rsa_unpad_oaep(rsa, &p, em, out, &size) != ERR_DATA_INVALID) {
        abort();
    }
}

/* The positive control: an invalid block finishes slightly earlier. */
static void run_leaky(void)
{
    run_type2();
    timing_spin(em[1] == 2 ? 900 : 0);
}

/* -- unblinding: class 1 yields a block whose first two words are zero -- */

static const struct bytes public = { selftest_rsa, K + 8 };
static struct blinding *blinding;
static uint8_t blinded[K], inverse[K];

/* With e = 1, a blinded input is also the blinded result, which saves the exponentiation. Blinding
 * a short input takes another path in OpenSSL, so both classes are prepared each time. */
static void make_blinded(unsigned class)
{
    uint8_t identity[K + 8] = { [K + 7] = 1 }, block[2][K], number[2][K], factor[2][K];
    const uint8_t first = (uint8_t)(class - 1);
    memcpy(identity, selftest_rsa, K);
    (void)!crypt_random(block, sizeof block);
    block[0][0] &= 0x7f;
    memset(block[1], 0, 16);
    memcpy(number, block, sizeof number);
    for (unsigned i = 0; i < 2; i++) {
        if (blinding_apply(blinding, bytes_of(identity, sizeof identity), number[i], factor[i]) !=
            ERR_OK) {
            abort();
        }
    }
    for (unsigned i = 0; i < K; i++) {
        em[i] = (uint8_t)((block[0][i] & first) | (block[1][i] & ~first));
        blinded[i] = (uint8_t)((number[0][i] & first) | (number[1][i] & ~first));
        inverse[i] = (uint8_t)((factor[0][i] & first) | (factor[1][i] & ~first));
    }
}

static void run_unblind(void)
{
    if (blinding_remove(blinding, public, blinded, inverse) != ERR_OK) {
        abort();
    }
}

static void evaluate_unblinded(void)
{
    if (memcmp(blinded, em, K) != 0) {
        abort();
    }
}

static const struct timing_case cases[] = {
    { "row_33_35_unblinding_has_no_timing_leak", make_blinded, run_unblind, evaluate_unblinded,
      false },
    { "row_33_pkcs1_unpadding_has_no_timing_leak", make_type2, run_type2, NULL, false },
    { "row_35_oaep_unpadding_has_no_timing_leak", make_oaep, run_oaep, NULL, false },
    { "the_measurement_detects_a_planted_unpadding_leak", make_type2, run_leaky, NULL, true },
};

int main(int argc, char **argv)
{
    const size_t samples = argc > 1 ? strtoull(argv[1], NULL, 10) : 20000;
    int failed = 0;
#ifdef RINGKEEP_ASAN
    printf("skip oracle_timing: sanitizers have times of their own\n");
    return 0;
#endif
    sha256 = EVP_MD_fetch(NULL, "SHA2-256", NULL);
    if (crypt_init() != ERR_OK || fastkey_rsa_open(&key, &rsa) != ERR_OK || sha256 == NULL ||
        blinding_open(&blinding) != ERR_OK || samples == 0) {
        printf("not ok set up\n");
        return 1;
    }
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        failed |= timing_check(&cases[i], samples);
    }
    fastkey_rsa_close(&rsa);
    blinding_close(blinding);
    EVP_MD_free(sha256);
    return failed;
}

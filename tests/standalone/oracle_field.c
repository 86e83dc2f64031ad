/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the multiplication of hsm-sim/core/mechanism/field.c: its products equal OpenSSL's, and it
 * takes the same time for a zero operand as for a random one.
 *
 *     oracle_field [samples]
 *
 * The positive control is OpenSSL's BN_GF2m_mod_mul_arr. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/scoped.h"
#include "hsm-sim/core/mechanism/internal.h"
#include "tests/lib/timing.h"

#define BITS (8u * MECH_BLOCK)
#define REPEATS 8u /* multiplications in one sample */

static uint8_t operand[2][MECH_BLOCK], product[MECH_BLOCK];
static unsigned varied; /* the operand that is zero in class 0 */
static unsigned short generator[3];
static BN_CTX *ctx;
static void (*multiply)(uint8_t x[MECH_BLOCK], const uint8_t y[MECH_BLOCK]);

static void openssl_multiply(uint8_t x[MECH_BLOCK], const uint8_t y[MECH_BLOCK])
{
    static const int polynomial[] = { 128, 7, 2, 1, 0, -1 };
    BN_SCOPED *a = BN_lebin2bn(x, MECH_BLOCK, NULL);
    BN_SCOPED *b = BN_lebin2bn(y, MECH_BLOCK, NULL);
    if (BN_GF2m_mod_mul_arr(a, a, b, polynomial, ctx) != 1 ||
        BN_bn2lebinpad(a, x, MECH_BLOCK) < 0) {
        abort();
    }
}

static void prepare(unsigned class)
{
    for (unsigned at = 0; at < MECH_BLOCK; at += 4) {
        put_u32(operand[varied] + at, (uint32_t)jrand48(generator) & (0 - class));
        put_u32(operand[1 - varied] + at, (uint32_t)jrand48(generator));
    }
}

static void run(void)
{
    for (unsigned i = 0; i < REPEATS; i++) {
        memcpy(product, operand[0], MECH_BLOCK);
        multiply(product, operand[1]);
    }
}

static bool agrees(const uint8_t *y)
{
    memcpy(product, operand[0], MECH_BLOCK);
    openssl_multiply(product, y);
    mech_field_multiply(operand[0], y);
    return memcmp(product, operand[0], MECH_BLOCK) == 0;
}

/* Tries every pair of single bits, and as many other products and squares. */
static int check_products(void)
{
    bool good = true;
    for (unsigned i = 0; i < BITS * BITS && good; i++) {
        memset(operand, 0, sizeof operand);
        operand[0][i / BITS / 8] = (uint8_t)(1u << i / BITS % 8);
        operand[1][i % BITS / 8] = (uint8_t)(1u << i % 8);
        good = agrees(operand[1]);
        prepare(i > 0);
        good = good && agrees(operand[1]) && agrees(operand[0]);
    }
    printf("%s field_products_equal_those_of_openssl\n", good ? "ok" : "not ok");
    return !good;
}

int main(int argc, char **argv)
{
    static const struct timing_case cases[] = {
        { "field_time_does_not_depend_on_the_first_operand", prepare, run, NULL, false },
        { "field_time_does_not_depend_on_the_second_operand", prepare, run, NULL, false },
        { "field_measurement_detects_a_variable_time_multiplication", prepare, run, NULL, true },
    };
    size_t samples = argc > 1 ? strtoull(argv[1], NULL, 10) : 20000;
    ctx = BN_CTX_new();
    int failed = check_products();
#ifdef RINGKEEP_ASAN
    printf("skip oracle_field: sanitizers distort the timing\n");
    samples = 0;
#endif
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0] && samples > 0; i++) {
        varied = i % 2;
        multiply = cases[i].leaks ? openssl_multiply : mech_field_multiply;
        failed |= timing_check(&cases[i], samples);
    }
    BN_CTX_free(ctx);
    return failed;
}

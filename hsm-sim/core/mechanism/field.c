/* SPDX-License-Identifier: Apache-2.0 */
/* Constant-time multiplication in the field of GHASH and of the XTS tweak, modulo
 * x^128 + x^7 + x^2 + x + 1. OpenSSL has no call for it: BN_GF2m_mod_mul_arr branches on its
 * operands, and GMAC multiplies only by its own key. Here, no branch or address depends on an
 * operand. tests/standalone/oracle_field.c checks the results and the timing. */
#include "hsm-sim/core/mechanism/internal.h"

#define REDUCTION 0x87u /* x^128 = x^7 + x^2 + x + 1 */

/* Copies the lowest bit into all bits. The empty assembly statement hides from the compiler that
 * only two values are possible, so that it cannot turn the mask into a branch. */
static uint64_t mask_of(uint64_t bit)
{
    uint64_t mask = 0 - (bit & 1u);
    __asm__("" : "+r"(mask));
    return mask;
}

void mech_field_multiply(uint8_t x[MECH_BLOCK], const uint8_t y[MECH_BLOCK])
{
    const uint64_t y_low = get_u64(y), y_high = get_u64(y + MECH_BLOCK / 2);
    uint64_t low = 0, high = 0;
    for (unsigned i = 8 * MECH_BLOCK; i > 0; i--) { /* Horner's rule over the bits of x */
        const uint64_t overflow = mask_of(high >> 63);
        const uint64_t add = mask_of((uint64_t)x[(i - 1) / 8] >> (i - 1) % 8);
        high = (high << 1 | low >> 63) ^ (add & y_high);
        low = low << 1 ^ (overflow & REDUCTION) ^ (add & y_low);
    }
    put_u64(x, low);
    put_u64(x + MECH_BLOCK / 2, high);
}

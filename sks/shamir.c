/* SPDX-License-Identifier: Apache-2.0 */
/* Shamir's secret sharing over GF(2^8), in constant time. */
#include "sks/shamir.h"

#include <assert.h>
#include <string.h>

#include "base/crypt/crypt.h"

/* Multiplies in GF(2^8). No branch or table lookup depends on a or b. */
static uint8_t multiply(uint8_t a, uint8_t b)
{
    unsigned product = 0, power = a;
    for (unsigned i = 0; i < 8; i++) {
        product ^= power & (0u - ((unsigned)b >> i & 1u));
        power = power << 1 ^ (0x11bu & (0u - (power >> 7 & 1u)));
    }
    return (uint8_t)product;
}

/* Returns the inverse in GF(2^8), which is a^254. */
static uint8_t invert(uint8_t a)
{
    uint8_t power = a, result = 1;
    for (unsigned i = 0; i < 7; i++) {
        power = multiply(power, power);
        result = multiply(result, power);
    }
    return result;
}

void shamir_split_with(const uint8_t secret[SHAMIR_SECRET],
                       const uint8_t (*randomness)[SHAMIR_SECRET],
                       unsigned needed,
                       unsigned count,
                       struct shamir_share *out)
{
    assert(needed >= 1 && needed <= count && count <= LIMIT_SHARES);
    for (unsigned n = 0; n < count; n++) {
        const uint8_t x = (uint8_t)(n + 1);
        out[n].x = x;
        for (unsigned i = 0; i < SHAMIR_SECRET; i++) {
            uint8_t y = 0;
            for (unsigned k = needed - 1; k > 0; k--) {
                y = multiply(y ^ randomness[k - 1][i], x);
            }
            out[n].y[i] = y ^ secret[i];
        }
    }
}

enum err shamir_split(const uint8_t secret[SHAMIR_SECRET],
                      unsigned needed,
                      unsigned count,
                      struct shamir_share *out)
{
    uint8_t randomness[LIMIT_SHARES][SHAMIR_SECRET];
    const enum err e = crypt_random(randomness, sizeof(randomness));
    if (e == ERR_OK) {
        shamir_split_with(secret, (const uint8_t(*)[SHAMIR_SECRET])randomness, needed, count, out);
    }
    bytes_wipe(randomness, sizeof(randomness));
    return e;
}

/* Computes the Lagrange coefficient of share n at 0. The x values are not secret. */
static enum err weight_of(const struct shamir_share *share,
                          unsigned count,
                          unsigned n,
                          uint8_t *out)
{
    uint8_t numerator = 1, denominator = 1;
    for (unsigned m = 0; m < count; m++) {
        if (share[m].x == 0 || (m != n && share[m].x == share[n].x)) {
            return ERR_MALFORMED;
        }
        if (m != n) {
            numerator = multiply(numerator, share[m].x);
            denominator = multiply(denominator, share[m].x ^ share[n].x);
        }
    }
    *out = multiply(numerator, invert(denominator));
    return ERR_OK;
}

enum err shamir_join(const struct shamir_share *share,
                     unsigned count,
                     uint8_t secret[SHAMIR_SECRET])
{
    memset(secret, 0, SHAMIR_SECRET);
    for (unsigned n = 0; n < count; n++) {
        uint8_t weight = 0;
        TRY(weight_of(share, count, n, &weight));
        for (unsigned i = 0; i < SHAMIR_SECRET; i++) {
            secret[i] ^= multiply(share[n].y[i], weight);
        }
    }
    REQUIRE(count > 0, ERR_MALFORMED);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Shamir's secret sharing of 32 bytes over GF(2^8), with the polynomial x^8 + x^4 + x^3 + x + 1.
 * Any `needed` shares recover the secret, and fewer reveal nothing about it. Constant-time in the
 * secret and the shares. It is implemented here because OpenSSL lacks it. Pure functions;
 * thread-safe.
 *
 * Debian's libgfshare indexes tables by secret bytes, which leaks them through the cache, and
 * defaults to random() for coefficients. This code uses the core's generator.
 * tests/lib/backup.py recombines shares independently. */
#ifndef RINGKEEP_SKS_SHAMIR_H
#define RINGKEEP_SKS_SHAMIR_H

#include "base/bytes.h"
#include "base/limits.h"

#define SHAMIR_SECRET 32u
struct shamir_share {
    uint8_t x; /* the share's number, starting at 1 */
    uint8_t y[SHAMIR_SECRET];
};
/* Splits the secret into `count` shares. Requires 1 <= needed <= count <= LIMIT_SHARES. */
enum err shamir_split(const uint8_t secret[SHAMIR_SECRET],
                      unsigned needed,
                      unsigned count,
                      struct shamir_share *out) MUST_USE;
/* For known-answer tests: `randomness` supplies needed - 1 coefficients of 32 bytes. */
void shamir_split_with(const uint8_t secret[SHAMIR_SECRET],
                       const uint8_t (*randomness)[SHAMIR_SECRET],
                       unsigned needed,
                       unsigned count,
                       struct shamir_share *out);
/* Recovers the secret. Too few shares yield a wrong secret without an error. ERR_MALFORMED if an x
 * is zero or occurs twice. */
enum err shamir_join(const struct shamir_share *share,
                     unsigned count,
                     uint8_t secret[SHAMIR_SECRET]) MUST_USE;

#endif

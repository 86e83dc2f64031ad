/* SPDX-License-Identifier: Apache-2.0 */
/* Shamir's sharing of 32 bytes over GF(2^8) with x^8 + x^4 + x^3 + x + 1: any `needed` of the
 * shares give the secret, fewer tell nothing of it. Constant time in secret and shares. OpenSSL has
 * none (docs/internals/decisions/0117-sharing.md). Pure functions, any thread. */
#ifndef RINGKEEP_SKS_SHAMIR_H
#define RINGKEEP_SKS_SHAMIR_H

#include "base/bytes.h"
#include "base/limits.h"

#define SHAMIR_SECRET 32u
struct shamir_share {
    uint8_t x; /* from 1 */
    uint8_t y[SHAMIR_SECRET];
};
/* 1 <= needed <= count <= LIMIT_SHARES. */
enum err shamir_split(const uint8_t secret[SHAMIR_SECRET],
                      unsigned needed,
                      unsigned count,
                      struct shamir_share *out) MUST_USE;
/* chance: needed - 1 coefficients of 32 bytes, for known answers. */
void shamir_split_with(const uint8_t secret[SHAMIR_SECRET],
                       const uint8_t (*randomness)[SHAMIR_SECRET],
                       unsigned needed,
                       unsigned count,
                       struct shamir_share *out);
/* Of exactly as many shares as are needed; another number gives another secret. ERR_MALFORMED:
 * two have the same x, or one has none. */
enum err shamir_join(const struct shamir_share *share,
                     unsigned count,
                     uint8_t secret[SHAMIR_SECRET]) MUST_USE;

#endif

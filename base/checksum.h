/* SPDX-License-Identifier: Apache-2.0 */
/* The checksum for accidental damage to a member's own data. It is no defense against an attacker.
 * Any thread. */
#ifndef RINGKEEP_BASE_CHECKSUM_H
#define RINGKEEP_BASE_CHECKSUM_H

#include "base/bytes.h"

#define CHECKSUM_SIZE 8u
/* 2^64 divided by the golden ratio. It is odd, and also spreads the keys of hash tables. */
#define HASH_FACTOR UINT64_C(0x9e3779b97f4a7c15)

/* Any change within one aligned group of eight bytes alters the result. Results are stored, so the
 * function must never change. */
uint64_t checksum_of(uint64_t seed, struct bytes data);

/* One step of it. A bijection in each argument, so a difference in one word survives all later
 * steps. */
static inline uint64_t checksum_mix(uint64_t state, uint64_t word)
{
    const uint64_t product = (state ^ word) * HASH_FACTOR;
    return product ^ product >> 29;
}

#endif

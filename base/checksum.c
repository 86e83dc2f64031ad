/* SPDX-License-Identifier: Apache-2.0 */
/* Multiplies and shifts the data, eight bytes at a time. */
#include "base/checksum.h"

#include <string.h>

static inline uint64_t word_at(const uint8_t *at)
{
    uint64_t word;
    _Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the hash is stored");
    memcpy(&word, at, sizeof word);
    return word;
}

/* Four independent chains keep the processor's multiplier busy. */
uint64_t checksum_of(uint64_t seed, struct bytes data)
{
    uint64_t a = checksum_mix(seed, data.size), b = 1, c = 2, d = 3, tail = 0;
    size_t at = 0;
    for (; data.size - at >= 32; at += 32) {
        a = checksum_mix(a, word_at(data.data + at));
        b = checksum_mix(b, word_at(data.data + at + 8));
        c = checksum_mix(c, word_at(data.data + at + 16));
        d = checksum_mix(d, word_at(data.data + at + 24));
    }
    for (; data.size - at >= 8; at += 8) {
        a = checksum_mix(a, word_at(data.data + at));
    }
    for (; at < data.size; at++) {
        tail = tail << 8 | data.data[at];
    }
    a = checksum_mix(checksum_mix(a, tail), b);
    return checksum_mix(checksum_mix(checksum_mix(a, c), d), 0);
}

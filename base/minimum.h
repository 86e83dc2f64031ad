/* SPDX-License-Identifier: Apache-2.0 */
/* The smaller of two numbers. */
#ifndef RINGKEEP_BASE_MINIMUM_H
#define RINGKEEP_BASE_MINIMUM_H

#include <stdint.h>

static inline uint64_t minimum(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

#endif

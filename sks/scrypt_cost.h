/* SPDX-License-Identifier: Apache-2.0 */
/* The cost of scrypt, as the logarithm of N. No setting lowers it. These functions are weak
 * symbols, which development_main.c and tests/lib/cheap_scrypt.c replace in other programs. */
#ifndef RINGKEEP_SKS_SCRYPT_COST_H
#define RINGKEEP_SKS_SCRYPT_COST_H

#include <stdint.h>

/* Returns the cost of a new derivation for which the format specifies log_n. */
uint8_t scrypt_cost(uint8_t log_n);
/* Returns the lowest cost that a password row may have. */
uint8_t scrypt_cost_minimum(void);

#endif

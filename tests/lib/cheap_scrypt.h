/* SPDX-License-Identifier: Apache-2.0 */
/* Makes password hashing cheap in the entire test process. */
#ifndef RINGKEEP_TESTS_LIB_CHEAP_SCRYPT_H
#define RINGKEEP_TESTS_LIB_CHEAP_SCRYPT_H

#include <stdbool.h>
#include <stdint.h>

/* Sets whether password rows may have a scrypt cost below the product's minimum. */
void cheap_scrypt_allow(bool allowed);
/* Allows cheap password rows, and uses log_n (1 to 14) for every new row and domain key. */
void cheap_scrypt_use(uint8_t log_n);

#endif

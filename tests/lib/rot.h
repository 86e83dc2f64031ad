/* SPDX-License-Identifier: Apache-2.0 */
/* Damage in a store that is open, as a disk would do it: no digest that is kept knows. */
#ifndef RINGKEEP_TESTS_LIB_ROT_H
#define RINGKEEP_TESTS_LIB_ROT_H

#include "keyring/store/store.h"

#define ROT_ROW 16384u /* bytes of the largest row that it takes */

/* Flips these bits of the byte `at` in every copy of the row in the store's file. No write to its
 * table may be under way: that has a copy of the page, and would put the sound row back. */
void rot_bytes(struct store *s, struct bytes row, size_t at, uint8_t bits);
void rot_row(struct store *s, enum store_table table, struct bytes key, size_t at, uint8_t bits);

#endif

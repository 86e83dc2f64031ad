/* SPDX-License-Identifier: Apache-2.0 */
/* Corrupts an open store as a failing disk would, without updating any stored digest. */
#ifndef RINGKEEP_TESTS_LIB_ROT_H
#define RINGKEEP_TESTS_LIB_ROT_H

#include "keyring/store/store.h"

#define ROT_ROW 16384u /* largest supported row, in bytes */

/* Flips these bits of byte `at` in every copy of the row in the store's file. No write to the row's
 * table may be in progress: it holds a copy of the page and would restore the intact row. */
void rot_bytes(struct store *s, struct bytes row, size_t at, uint8_t bits);
void rot_row(struct store *s, enum store_table table, struct bytes key, size_t at, uint8_t bits);

#endif

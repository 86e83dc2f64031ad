/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies the structure of an LMDB file without LMDB, which follows page numbers and sizes
 * unchecked. Once a tree has passed, LMDB can read and write it without crashing. The file is read
 * with pread, each page at most once, so the check neither faults nor loops. The content of the
 * rows is the scrub's concern (scrub.h). Nobody may write the file meanwhile. Any thread. */
#ifndef RINGKEEP_KEYRING_STORE_PAGES_H
#define RINGKEEP_KEYRING_STORE_PAGES_H

#include "base/err.h"

#define STORE_MAP_SIZE ((size_t)1 << 40)
#define STORE_PROBLEM 192u

struct store_pages {
    bool doubtful; /* a partial check saw signs of damage that only a full one can confirm */
    char problem[STORE_PROBLEM];
};
/* Unless `full`, checks only what a start reads: the meta pages, the free list, and the tables of
 * the member's identity and its peers. ERR_CORRUPT sets out->problem. ERR_VERSION: another LMDB
 * format. ERR_NOMEM, ERR_IO. */
enum err store_pages_check(int fd, bool full, struct store_pages *out) MUST_USE;

#endif

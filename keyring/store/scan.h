/* SPDX-License-Identifier: Apache-2.0 */
/* A store at rest, checked without being changed: `ringkeepd --check`. */
#ifndef RINGKEEP_KEYRING_STORE_SCAN_H
#define RINGKEEP_KEYRING_STORE_SCAN_H

#include "keyring/store/scrub.h"

struct store_scan {
    bool in_use; /* a process has it open: nothing was read */
    bool marked; /* known to be damaged (store_mark_damaged) */
    uint64_t index, objects, keyrings;
    uint8_t digest[DIGEST_SIZE];
    struct scrub found;
    char relations[192]; /* what store_check says; empty: nothing */
};
/* The store under dir. ERR_NOTFOUND: there is none; ERR_CORRUPT, ERR_IO, ERR_VERSION: it
 * cannot be opened. A file whose pages lead nowhere can end the process. */
enum err store_scan(const char *dir, struct store_scan *out) MUST_USE;

#endif

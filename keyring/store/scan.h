/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an offline store without modifying it, for `ringkeepd --check`. */
#ifndef RINGKEEP_KEYRING_STORE_SCAN_H
#define RINGKEEP_KEYRING_STORE_SCAN_H

#include "keyring/store/scrub.h"

struct store_scan {
    bool in_use; /* another process has the store open, so nothing was read */
    bool marked; /* known to be damaged (store_mark_damaged) */
    uint64_t index, objects, keyrings;
    uint8_t digest[DIGEST_SIZE];
    struct scrub found;
    char relations[192]; /* the problem that store_check found, or empty */
};
/* Scans the store under dir. ERR_NOTFOUND: there is none; ERR_CORRUPT, ERR_IO, ERR_VERSION: it
 * cannot be opened. A file with corrupt page references can crash the process. */
enum err store_scan(const char *dir, struct store_scan *out) MUST_USE;

#endif

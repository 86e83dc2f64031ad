/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a store that no process has open, without modifying it. The pages are verified before LMDB
 * sees them (pages.h), so damage is reported and crashes nothing. */
#ifndef RINGKEEP_KEYRING_STORE_SCAN_H
#define RINGKEEP_KEYRING_STORE_SCAN_H

#include "keyring/store/pages.h"
#include "keyring/store/scrub.h"

/* Whether another process has this directory's store open. The calling process must not. */
bool store_is_in_use(const char *dir, unsigned number);
/* Opens dir/number for views only. Unless `full`, they may read only the local values, the cluster
 * row and the members. ERR_CORRUPT sets pages->problem. ERR_IO, ERR_NOMEM, ERR_VERSION. */
enum err store_open_offline(const char *dir,
                            unsigned number,
                            bool full,
                            struct store_pages *pages,
                            struct store **out) MUST_USE;

struct store_scan {
    bool in_use; /* another process has the store open, so nothing was read */
    bool marked; /* known to be damaged (store_mark_damaged) */
    uint64_t index, objects, keyrings;
    uint64_t logged; /* store_view_logged */
    uint8_t digest[DIGEST_SIZE];
    struct scrub found;
    char relations[STORE_PROBLEM]; /* the problem that store_check found, or empty */
    struct store_pages pages;
};
/* Scans the store that dir/CURRENT names. ERR_NOTFOUND: there is none; ERR_CORRUPT, ERR_IO,
 * ERR_VERSION: it cannot be opened. */
enum err store_scan(const char *dir, struct store_scan *out) MUST_USE;

#endif

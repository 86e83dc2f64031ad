/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a role's password and unwraps the keyring key in one call; the key manager does this in
 * separate steps. `kk` may be NULL, and is zeroed if the row has no wrapped key. */
#ifndef RINGKEEP_TESTS_LIB_RECORD_LOGIN_H
#define RINGKEEP_TESTS_LIB_RECORD_LOGIN_H

#include <string.h>

#include "base/wipe.h"
#include "sks/record.h"

static inline enum err record_row_login(const struct record_row *row,
                                        const uint8_t owner_id[ID_SIZE],
                                        const uint8_t kk_id[ID_SIZE],
                                        struct bytes password,
                                        uint8_t kk[CRYPT_KEY])
{
    PAIR_SCOPED(dk);
    TRY(record_derive(row, owner_id, password, dk));
    TRY(record_row_compare(row, owner_id, dk));
    if (kk == NULL) {
        return ERR_OK;
    }
    if ((row->flags & RECORD_NO_WRAP) != 0) {
        memset(kk, 0, CRYPT_KEY);
        return ERR_OK;
    }
    return record_row_unwrap(row, owner_id, kk_id, dk, kk);
}

#endif

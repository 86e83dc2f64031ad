/* SPDX-License-Identifier: Apache-2.0 */
/* Lent powers: an officer of the cluster (PO or CO) lets an account do for a while what wants the
 * officer's password (docs/internals/formats.md 4). Sealed by a core under TK, so any member's core
 * can open it: header 64 || sealed 88 || tag 16.
 *
 * Decoders copy their input first. Times are Unix seconds. Any thread. */
#ifndef RINGKEEP_SKS_DELEGATION_H
#define RINGKEEP_SKS_DELEGATION_H

#include "base/crypt/crypt.h"
#include "proto/delegation.h"
#include "sks/blob.h"

#define DELEGATION_HEADER 64u
#define DELEGATION_SEALED 88u

struct delegation {
    uint8_t cluster_id[ID_SIZE];
    uint8_t role; /* RECORD_PO or RECORD_CO */
    uint64_t issued, expires;
    uint8_t account[LIMIT_ACCOUNT]; /* zeros behind */
    uint8_t salt[32];               /* of the officer's row: another password ends it */
};

enum err delegation_seal(const struct delegation *l,
                         const uint8_t tk[CRYPT_KEY],
                         uint8_t out[DELEGATION_SIZE]) MUST_USE;
enum err delegation_seal_with(const struct delegation *l,
                              const uint8_t tk[CRYPT_KEY],
                              const uint8_t nonce[CRYPT_NONCE],
                              uint8_t out[DELEGATION_SIZE]) MUST_USE;
/* ERR_WRONG_KEY for another TK or cluster, ERR_BAD_TAG, ERR_BAD_CONTENT. Its time, account and salt
 * are still to be checked. */
enum err delegation_open(struct bytes sealed,
                         const uint8_t tk[CRYPT_KEY],
                         const uint8_t cluster_id[ID_SIZE],
                         struct delegation *out) MUST_USE;

#endif

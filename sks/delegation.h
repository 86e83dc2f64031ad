/* SPDX-License-Identifier: Apache-2.0 */
/* Delegation tokens, with which the PO or CO lets an account run, for a limited time, commands that
 * require that officer's password (docs/internals/formats.md 4). A core seals the token under TK,
 * so any member's core can open it: header 64 || sealed 88 || tag 16.
 *
 * Decoders copy their input first. Times are Unix seconds. Thread-safe. */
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
    uint8_t account[LIMIT_ACCOUNT]; /* zero-padded */
    uint8_t salt[32];               /* the officer's password salt; a change voids the token */
};

enum err delegation_seal(const struct delegation *l,
                         const uint8_t tk[CRYPT_KEY],
                         uint8_t out[DELEGATION_SIZE]) MUST_USE;
enum err delegation_seal_with(const struct delegation *l,
                              const uint8_t tk[CRYPT_KEY],
                              const uint8_t nonce[CRYPT_NONCE],
                              uint8_t out[DELEGATION_SIZE]) MUST_USE;
/* ERR_WRONG_KEY for another TK or cluster, ERR_BAD_TAG, ERR_BAD_CONTENT. The caller must still
 * check the times, the account and the salt. */
enum err delegation_open(struct bytes sealed,
                         const uint8_t tk[CRYPT_KEY],
                         const uint8_t cluster_id[ID_SIZE],
                         struct delegation *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* A continuation is the sealed state of a multi-part operation (docs/internals/formats.md 9):
 *
 *    0  8 H(22)   8 16 smk_id   24 16 keyring_id   40 16 object_id (zero: a digest)
 *   56  8 mechanism (CKM_)   64 1 operation: 1 sign, 2 verify, 3 digest, 4 encrypt, 5 decrypt,
 *                                            6 and 7 the same for a segment
 *   65  7 zero   72 24 nonce || XA(CK, nonce, these 96) of the state, 216 || tag 16
 *
 * Its key CK is derived as follows:
 *
 *   CK  = HK(KK, KS, "continuation", ctx, 32)
 *   CK  = HK(KS, "", "continuation", ctx, 32)   in a session without KK
 *   ctx = smk_id || keyring_id || kk_id || family || client_spki || epoch u64 || role u8
 *
 * Any member can therefore continue the operation, but only for the same login, and only until the
 * record's epoch is raised. No allocation or I/O. A struct xaes belongs to one thread. */
#ifndef RINGKEEP_SKS_CONTINUATION_H
#define RINGKEEP_SKS_CONTINUATION_H

#include "base/crypt/crypt.h"
#include "sks/membership/ticket.h"

#define CONTINUATION_HEADER 96u
#define CONTINUATION_STATE 216u
#define CONTINUATION_SIZE (CONTINUATION_HEADER + CONTINUATION_STATE + CRYPT_TAG)
_Static_assert(CONTINUATION_SIZE == LIMIT_CONTINUATION, "the format's size");

enum continuation_operation {
    CONTINUATION_SIGN = 1,
    CONTINUATION_VERIFY = 2,
    CONTINUATION_DIGEST = 3,
    CONTINUATION_ENCRYPT = 4,
    CONTINUATION_DECRYPT = 5,
    CONTINUATION_ENCRYPT_SEGMENT = 6,
    CONTINUATION_DECRYPT_SEGMENT = 7
};

/* What a continuation is bound to, in addition to its login. */
struct continuation {
    uint8_t smk_id[ID_SIZE], keyring_id[ID_SIZE];
    uint8_t object_id[ID_SIZE]; /* the key's id; zero for a digest */
    uint64_t mechanism;
    uint8_t operation; /* enum continuation_operation */
};

/* Derives CK for a login or a public session (role 0: a ticket with only keyring_id and
 * client_spki). ks is the keyring's share of the SMK with this id. The caller wipes out. */
enum err continuation_key(const struct ticket *t,
                          const uint8_t ks[CRYPT_KEY],
                          const uint8_t smk_id[ID_SIZE],
                          uint8_t out[CRYPT_KEY]) MUST_USE;

enum err continuation_seal(struct xaes *ck,
                           const struct continuation *c,
                           const uint8_t state[CONTINUATION_STATE],
                           uint8_t out[CONTINUATION_SIZE]) MUST_USE;
/* Like continuation_seal, but with a given nonce, for known-answer tests. */
enum err continuation_seal_with(struct xaes *ck,
                                const struct continuation *c,
                                const uint8_t state[CONTINUATION_STATE],
                                const uint8_t nonce[CRYPT_NONCE],
                                uint8_t out[CONTINUATION_SIZE]) MUST_USE;

/* Parses the cleartext header without authenticating it. ERR_MALFORMED, ERR_UNSUPPORTED. */
enum err continuation_parse(struct bytes sealed, struct continuation *out) MUST_USE;
/* Opens a continuation whose header must equal `wanted`. ERR_MALFORMED, ERR_UNSUPPORTED,
 * ERR_WRONG_KEY (SMK, keyring), ERR_REFUSED (operation, mechanism, key), or ERR_BAD_TAG, which
 * wipes `state`. Clients see one error for all of these. The caller wipes `state` after use. */
enum err continuation_open(struct xaes *ck,
                           const struct continuation *wanted,
                           struct bytes sealed,
                           uint8_t state[CONTINUATION_STATE]) MUST_USE;

#endif

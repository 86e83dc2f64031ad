/* SPDX-License-Identifier: Apache-2.0 */
/* The sealed state of a multi-part operation (docs/internals/formats.md 9):
 *
 *    0  8 H(22)   8 16 smk_id   24 16 keyring_id   40 16 object_id (zero: a digest)
 *   56  8 mechanism (CKM_)   64 1 operation: 1 sign, 2 verify, 3 digest, 4 encrypt, 5 decrypt
 *   65  7 zero   72 24 nonce || XA(CK, nonce, these 96) of the state, 216 || tag 16
 *
 * CK = HK(KK, KS, "continuation", ctx, 32), of a session without KK HK(KS, "", the same):
 * ctx = smk_id||keyring_id||kk_id||family||client_spki||epoch u64||role u8. So it goes on
 * at every member, for the same login alone, until the record's epoch is raised.
 * No allocation, no I/O; a struct xaes belongs to one thread. */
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
    CONTINUATION_DECRYPT = 5
};

/* What one is bound to beside its login. */
struct continuation {
    uint8_t smk_id[ID_SIZE], keyring_id[ID_SIZE];
    uint8_t object_id[ID_SIZE]; /* zero: DIGEST */
    uint64_t mechanism;
    uint8_t operation; /* enum continuation_operation */
};

/* CK of a login, or of a public session (role 0: a ticket with keyring_id and client_spki
 * alone). ks: the keyring's share of the SMK of this id. The caller wipes. */
enum err continuation_key(const struct ticket *t,
                          const uint8_t ks[CRYPT_KEY],
                          const uint8_t smk_id[ID_SIZE],
                          uint8_t out[CRYPT_KEY]) MUST_USE;

enum err continuation_seal(struct xaes *ck,
                           const struct continuation *c,
                           const uint8_t state[CONTINUATION_STATE],
                           uint8_t out[CONTINUATION_SIZE]) MUST_USE;
/* The same with a given nonce, for known answers and continuation_seal. */
enum err continuation_seal_with(struct xaes *ck,
                                const struct continuation *c,
                                const uint8_t state[CONTINUATION_STATE],
                                const uint8_t nonce[CRYPT_NONCE],
                                uint8_t out[CONTINUATION_SIZE]) MUST_USE;

/* The clear header, nothing checked by a key: ERR_MALFORMED, ERR_UNSUPPORTED. */
enum err continuation_parse(struct bytes sealed, struct continuation *out) MUST_USE;
/* One that says exactly `wanted`: ERR_MALFORMED, ERR_UNSUPPORTED, ERR_WRONG_KEY (SMK,
 * keyring), ERR_REFUSED (operation, mechanism, key), ERR_BAD_TAG: then state is wiped.
 * On the wire they are one error. The caller wipes the state. */
enum err continuation_open(struct xaes *ck,
                           const struct continuation *wanted,
                           struct bytes sealed,
                           uint8_t state[CONTINUATION_STATE]) MUST_USE;

#endif

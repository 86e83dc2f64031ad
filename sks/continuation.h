/* SPDX-License-Identifier: Apache-2.0 */
/* A continuation is the sealed state of a multi-part operation:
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
 * record's epoch is raised. No allocation or I/O. A struct xaes belongs to one thread.
 *
 * A continuation is valid for one login, key, mechanism and operation, until the epoch rises.
 * Key rules are checked at the start and end, and authorizations are spent at the end.
 *
 * The hash state (SHA-1 and SHA-2 signatures and HMAC, digests) is u8 digest size, u8 buffered
 * bytes, 6 zero, u64 bits hashed (low, high), eight u64 words, buffer 128. The core does all
 * hashing, so clients cannot supply a hash. Replaying a state yields only signatures that the
 * login could make anyway. An HMAC state is the inner hash; finishing requires the key.
 *
 * A state that is computed with the key also holds its fingerprint,
 * SHA-256(object_id||value)[0:16]. Clients choose object ids, and could otherwise read the state
 * by finishing with a known key of the same id.
 *
 * The CMAC state is fingerprint 16, u8 size, prefix 31. The prefix is the last complete block,
 * XORed with the CBC-MAC of all before it, and the bytes that follow. OpenSSL's CMAC of the
 * prefix and the remaining data is that of the message. Every part carries the key.
 *
 * AES-CTR and AES-XTS need no state. For CTR, the client advances the counter and checks that it
 * never wraps. For XTS, each chunk has the tweak as its parameter and its u64 offset in the
 * request's `stream` section.
 *
 * AES-GCM and AES-CCM data above one request's 64 KiB, up to 64 MiB, is sent in chunks, each
 * checked against the key's rules and authorization. The state is u8 tag size, u8 core-generated
 * IV, 6 zero, IV 12, 4 zero, first counter block 16, GHASH or CBC-MAC 16, u64 sizes of
 * additional, processed and total data, running digest 32, secret 32, fingerprint 16, message id
 * 16, u64 start and end of the segment, 24 zero.
 *
 * - Encryption declares the digest of all chunks up front (the secret), and yields a tag only
 *   for those. Otherwise a replayed state would give two tags under one IV, revealing the
 *   authentication key.
 * - Decryption declares the ciphertext size. Chunks return sealed under a key (the secret),
 *   released with the last chunk if the tag is valid. Substituted bytes meet only the keystream
 *   that the correct ones already revealed.
 *
 * A GCM message can be split into up to eight contiguous segments, which advance in parallel.
 * The join requires all segments of one random message id, finished and in order, and combines
 * their GHASH values with powers of H. The digest is the first segment's, extended by the digest
 * of each other one. It is omitted if the caller chose the IV, since that caller can repeat an
 * IV anyway; the join checks that the policies still allow the choice.
 *
 *   First chunk
 *       `stream`: u64 total; to encrypt, the digest
 *       Data: Chunk
 *       Result: Continuation, chunk
 *   Later chunk, or any of a segment
 *       Continuation: The last one
 *       Data: Chunk
 *       Result: Continuation, chunk
 *   Last chunk
 *       Continuation: The last one
 *       `stream`: To decrypt, the tag
 *       Data: Chunk
 *       Result: Chunk, tag, generated IV; or secret, chunk
 *   Split
 *       `stream`: u64 total, u64 segment size
 *       Data: The digest, if any
 *       Result: A continuation per segment
 *   Join
 *       Continuation: The first segment's
 *       `stream`: To decrypt, the tag
 *       Data: The other continuations
 *       Result: Tag, generated IV; or secret
 *
 * OpenSSL exports the state of none of these modes. In `hsm-sim/core/mechanism/`, gcm_stream.c
 * combines its CTR and GMAC, ccm_stream.c its CTR and CBC, and xts_stream.c computes the tweak
 * with which its XTS continues. */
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

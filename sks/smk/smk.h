/* SPDX-License-Identifier: Apache-2.0 */
/* The key hierarchy (docs/internals/formats.md 1): ids, derivations, the SMK set (primary,
 * rollover, TK, LK) plain and sealed at rest, the core's state slots, and the rules for
 * rollover and login keys.
 *
 * Derivations are pure and may run on any thread; they fail only with
 * ERR_CRYPTO/ERR_NOMEM. Outputs that are keys belong to the caller, who wipes
 * them. Times are Unix seconds. No I/O, no clock. */
#ifndef RINGKEEP_SKS_SMK_SMK_H
#define RINGKEEP_SKS_SMK_SMK_H

#include "base/crypt/crypt.h"
#include "sks/blob.h"

/* Derive a key's id, for comparison with the id in a header. */
enum err smk_id(const uint8_t smk[CRYPT_KEY], uint8_t out[ID_SIZE]) MUST_USE;
enum err smk_tk_id(const uint8_t tk[CRYPT_KEY], uint8_t out[ID_SIZE]) MUST_USE;
/* Derives the id of a keyring key (owner_id is the keyring's) or of the CUK (the cluster's). */
enum err smk_kk_id(const uint8_t kk[CRYPT_KEY],
                   const uint8_t owner_id[ID_SIZE],
                   uint8_t out[ID_SIZE]) MUST_USE;

/* Derive a keyring's share of the SMK (KS), and its keys for public and private objects. */
enum err smk_share(const uint8_t smk[CRYPT_KEY],
                   const uint8_t kr_id[ID_SIZE],
                   uint8_t out[CRYPT_KEY]) MUST_USE;
enum err smk_public(const uint8_t smk[CRYPT_KEY],
                    const uint8_t kr_id[ID_SIZE],
                    uint8_t out[CRYPT_KEY]) MUST_USE;
enum err smk_blob_key(const uint8_t kk[CRYPT_KEY],
                      const uint8_t ks[CRYPT_KEY],
                      const uint8_t smk_id_of_ks[ID_SIZE],
                      const uint8_t kr_id[ID_SIZE],
                      const uint8_t kk_id[ID_SIZE],
                      uint8_t out[CRYPT_KEY]) MUST_USE;

/* Derives a cluster-wide key: REC, ROS (membership list), INV, SYS or the cluster record's key. */
enum smk_use { SMK_RECORD, SMK_MEMBERSHIP, SMK_INVITE, SMK_SYSTEM, SMK_CLUSTER_RECORD, SMK_USES };
enum err smk_cluster_key(const uint8_t smk[CRYPT_KEY],
                         enum smk_use use,
                         const uint8_t cluster_id[ID_SIZE],
                         uint8_t out[CRYPT_KEY]) MUST_USE;

#define SMK_SET_SIZE 144u
#define SMK_SET_SEALED (24u + SMK_SET_SIZE + CRYPT_TAG)
struct smk_set {
    uint8_t count; /* 1, or 2 with a rollover SMK */
    uint8_t primary[CRYPT_KEY];
    uint8_t rollover[CRYPT_KEY]; /* the second SMK, for opening; zero if count is 1 */
    uint8_t tk[CRYPT_KEY];
    uint8_t lk_private[CRYPT_KEY];
    uint64_t lk_version;
    uint32_t generation; /* number of the latest rollover that this set took part in */
    bool pending;        /* `rollover` is the next SMK, not the previous one */
    uint8_t absent;      /* while pending, how many confirmations the switch may lack */
};
void smk_set_encode(const struct smk_set *s, uint8_t out[SMK_SET_SIZE]);
/* Decodes the set. It is sealed content, so even a wrong size gives ERR_BAD_CONTENT. */
enum err smk_set_decode(struct bytes plain, struct smk_set *out) MUST_USE;
/* Seal and open the set under the cluster partition key (CUK), for storage. Opening can fail with
 * ERR_MALFORMED, ERR_BAD_TAG or ERR_BAD_CONTENT. */
enum err smk_set_seal(const struct smk_set *s,
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t cluster_id[ID_SIZE],
                      uint8_t out[SMK_SET_SEALED]) MUST_USE;
enum err smk_set_seal_with(const struct smk_set *s,
                           const uint8_t cuk[CRYPT_KEY],
                           const uint8_t cluster_id[ID_SIZE],
                           const uint8_t nonce[CRYPT_NONCE],
                           uint8_t out[SMK_SET_SEALED]) MUST_USE;
enum err smk_set_open(struct bytes sealed,
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t cluster_id[ID_SIZE],
                      struct smk_set *out) MUST_USE;
void smk_set_wipe(struct smk_set *s);
#define SMK_SET_SCOPED __attribute__((cleanup(smk_set_wipe))) struct smk_set
/* Checks whether a core that holds `own` (NULL: no set) may accept `next` in an unseal from a peer
 * or a push. ERR_REFUSED if lk_version is lower, or equal with a different LK. */
enum err smk_set_accept(const struct smk_set *own, const struct smk_set *next) MUST_USE;
/* Returns the next time-based login key version, max(old + 1, now). */
uint64_t smk_lk_version_next(uint64_t old, uint64_t now);

/* The keys for one use, derived from the primary and the rollover SMK. key[0] seals; any key opens,
 * selected by smk_id. */
#define SMK_OPENERS 2u
struct smk_opener {
    unsigned count;
    struct {
        uint8_t smk_id[ID_SIZE];
        uint8_t key[CRYPT_KEY];
    } key[SMK_OPENERS];
};
enum err smk_opener_make(const struct smk_set *s,
                         enum smk_use use,
                         const uint8_t cluster_id[ID_SIZE],
                         struct smk_opener *out) MUST_USE;
/* Finds the key for this SMK id; *out is borrowed. ERR_WRONG_KEY. */
enum err smk_opener_find(const struct smk_opener *o,
                         const uint8_t id[ID_SIZE],
                         const uint8_t **out) MUST_USE;
void smk_opener_wipe(struct smk_opener *o);
#define SMK_OPENER_SCOPED __attribute__((cleanup(smk_opener_wipe))) struct smk_opener

/* Whether a keyring still needs its share of an old SMK after a rollover. It does while a stored
 * blob is sealed under it, while off-board keys are allowed, and until retired + 12 h. */
#define SMK_SHARE_S 43200u /* 12 h */
#define SMK_SHARES 4u
bool smk_share_needed(bool stored_under_it, bool offboard_allowed, uint64_t retired, uint64_t now);

/* State slot: H(19) core_id 16, sequence u64, len u32, 4 zero, nonce 24 ||
 * XA(STK, nonce, these 64); file state.<sequence & 1>. */
#define SMK_SLOT_HEADER 64u
#define SMK_SLOT_OVERHEAD (SMK_SLOT_HEADER + CRYPT_TAG)
#define SMK_SLOT_MAX 8388608u
#define SMK_SLOT_LARGE 32768u /* from this size on, a journal may follow the slot in its file */
/* Returns a state file's content without its journal. */
struct bytes smk_slot_of_file(struct bytes file);
enum err smk_state_key(const uint8_t mtk[CRYPT_KEY],
                       const uint8_t core_id[ID_SIZE],
                       uint8_t out[CRYPT_KEY]) MUST_USE;
/* Appends the slot to out, which must be empty. */
enum err smk_slot_seal(const uint8_t stk[CRYPT_KEY],
                       const uint8_t core_id[ID_SIZE],
                       uint64_t sequence,
                       struct bytes body,
                       struct buf *out) MUST_USE;
enum err smk_slot_seal_with(const uint8_t stk[CRYPT_KEY],
                            const uint8_t core_id[ID_SIZE],
                            uint64_t sequence,
                            struct bytes body,
                            const uint8_t nonce[CRYPT_NONCE],
                            struct buf *out) MUST_USE;
/* Reads a slot's core_id, which is needed to derive STK. Performs only the format checks. */
enum err smk_slot_core_id(struct bytes slot, uint8_t out[ID_SIZE]) MUST_USE;
/* ERR_WRONG_KEY for another core's slot. Allocates `body`, which the caller owns. */
enum err smk_slot_open(struct bytes slot,
                       const uint8_t stk[CRYPT_KEY],
                       const uint8_t core_id[ID_SIZE],
                       uint64_t *sequence,
                       struct secret *body) MUST_USE;
unsigned smk_slot_file(uint64_t sequence); /* 0 or 1 */

/* DK = scrypt(domain secret text, domain_id, 2^17, 8, 1, 32): 0.44 s, 128 MiB. */
enum err smk_domain_key(struct bytes secret_text,
                        const uint8_t domain_id[ID_SIZE],
                        uint8_t out[CRYPT_KEY]) MUST_USE;

#endif

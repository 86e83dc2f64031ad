/* SPDX-License-Identifier: Apache-2.0 */
/* The cryptography and rules of an SMK rollover (docs/internals/rollover.md). No I/O or clock;
 * thread-safe. */
#ifndef RINGKEEP_SKS_SMK_ROLLOVER_H
#define RINGKEEP_SKS_SMK_ROLLOVER_H

#include "proto/rollover.h"
#include "sks/membership/membership.h"
#include "sks/record.h"

enum rollover_phase smk_set_phase(const struct smk_set *s);
/* Erases the second SMK, whether it is the next or the previous one. */
void smk_set_settle(struct smk_set *s);
/* Makes the next SMK the primary one, and keeps the old primary as the previous SMK. */
void smk_set_switch(struct smk_set *s);
/* Reconciles a set from a peer with the core's own, so that a lagging peer cannot undo a rollover
 * step. ERR_REFUSED if the peer's primary SMK is an older one. */
enum err smk_set_merge(const struct smk_set *own, struct smk_set *taken) MUST_USE;

enum err smk_next_cuk(const uint8_t next_smk[CRYPT_KEY],
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t cluster_id[ID_SIZE],
                      uint8_t out[CRYPT_KEY]) MUST_USE;

/* Signs a core's confirmation that it has stored the set's next SMK. */
enum err smk_confirmation_sign(const struct smk_set *s,
                               const uint8_t cluster_id[ID_SIZE],
                               const uint8_t member_id[ID_SIZE],
                               const uint8_t id_private[32],
                               uint8_t out[ROLLOVER_CONFIRMATION]) MUST_USE;
/* ERR_NOT_EVERYWHERE if more than s->absent active members lack a valid confirmation in `all`. */
enum err smk_confirmations_check(const struct smk_set *s,
                                 const struct membership *list,
                                 struct bytes all) MUST_USE;

/* A keyring's shares of distinct SMKs, newest first. Holds one more than a record. Wipe it. */
struct smk_shares {
    unsigned count;
    struct record_share share[SMK_SHARES + 1];
};
void smk_shares_wipe(struct smk_shares *s);
#define SMK_SHARES_SCOPED __attribute__((cleanup(smk_shares_wipe))) struct smk_shares
/* Both append, but skip a share that is present or belongs to the SMK `except`. ERR_SMK_SHARES. */
enum err smk_shares_add(struct smk_shares *s,
                        const struct record_share *more,
                        unsigned count,
                        const uint8_t except[ID_SIZE]) MUST_USE;
enum err smk_shares_derive(struct smk_shares *s,
                           const uint8_t smk[CRYPT_KEY],
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t retired,
                           const uint8_t except[ID_SIZE]) MUST_USE;
/* Replaces the record's shares, for sealing under this SMK. ERR_SMK_SHARES changes nothing. */
enum err smk_shares_store(const struct smk_shares *s,
                          const uint8_t id[ID_SIZE],
                          struct record *r) MUST_USE;

struct smk_pruned {
    unsigned count;
    uint8_t dropped[SMK_SHARES + 1][ID_SIZE];
    uint64_t review_s; /* when the next share can be dropped, or ROLLOVER_NEVER */
};
/* Keeps the shares whose ids are in `needed`, and recent ones for session objects. */
void smk_shares_prune(struct smk_shares *s,
                      struct bytes needed,
                      uint64_t now,
                      struct smk_pruned *out);

/* Computes a digest that resealing does not change. A zero prefix marks it as such a digest. */
enum err record_content_digest(const struct record *r, uint8_t out[32]) MUST_USE;
bool record_is_content_digest(const uint8_t digest[32]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The recovery key, and the data that cores seal to it (docs/internals/formats.md 10).
 *
 * The key's secret exists only as shares, except while a core splits or combines them. Both key
 * pairs are also derived from the cluster id and SMK id, so the shares open only what a core of
 * this cluster has sealed. These structs hold keys, so wipe them. No I/O; thread-safe. */
#ifndef RINGKEEP_SKS_RECOVERY_H
#define RINGKEEP_SKS_RECOVERY_H

#include "proto/backup/backup.h"
#include "sks/membership/membership.h"
#include "sks/shamir.h"
#include "sks/smk/smk.h"

struct recovery_key {
    uint8_t ak_private[32], ak_pub[32]; /* X25519: backups are sealed to it */
    uint8_t id_private[32], id_pub[32]; /* Ed25519: signs the member list after a restore */
    uint8_t kem_seed[HYBRID_SEED];      /* ML-KEM, for backups of suite 2 */
    bool hybrid;                        /* its share manifest has the ML-KEM public key */
};
void recovery_key_wipe(struct recovery_key *key);
enum err recovery_key_make(const uint8_t secret[SHAMIR_SECRET],
                           const uint8_t cluster_id[ID_SIZE],
                           const uint8_t key_smk_id[ID_SIZE],
                           struct recovery_key *out) MUST_USE;

/* What the first core of a restored cluster needs. The ticket and login keys are omitted: the set's
 * TK and LK are zero. */
struct recovery_box {
    uint8_t cuk[CRYPT_KEY], dk[CRYPT_KEY], domain_id[ID_SIZE];
    uint8_t rows_key[CRYPT_KEY]; /* encrypts the chunks of rows */
    struct smk_set set;
    size_t membership_size, record_size;
    uint8_t membership[LIMIT_MEMBERSHIP], record[LIMIT_RECORD]; /* both sealed */
    /* The core's HSM policies that are not at their defaults, as changes (proto/policy.h). */
    size_t policies_size;
    uint8_t policies[LIMIT_POLICY_CHANGES];
};
void recovery_box_wipe(struct recovery_box *b);
size_t recovery_box_size(const struct recovery_box *b, bool hybrid); /* size when sealed */
/* `clear` is the backup's header and share manifest, which record recovery_box_size. out receives
 * that many bytes. */
enum err recovery_box_seal(const struct recovery_box *b,
                           struct hybrid_public to,
                           struct bytes clear,
                           uint8_t *out) MUST_USE;
/* Decrypts the box with the recovery key. ERR_MALFORMED, ERR_BAD_TAG, ERR_BAD_CONTENT. */
enum err recovery_box_open(struct bytes sealed,
                           struct hybrid_private own,
                           struct bytes clear,
                           struct recovery_box *out) MUST_USE;

#endif

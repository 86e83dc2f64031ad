/* SPDX-License-Identifier: Apache-2.0 */
/* The recovery key and what cores seal to it (docs/internals/formats.md 10).
 *
 * Its secret exists as shares alone, but for the moments in which a core makes or joins them. Both
 * pairs hang on cluster and SMK: shares open only what a core of this cluster has sealed. Structs
 * here hold keys: wipe them. Any thread, no I/O. */
#ifndef RINGKEEP_SKS_RECOVERY_H
#define RINGKEEP_SKS_RECOVERY_H

#include "proto/backup/backup.h"
#include "sks/membership/membership.h"
#include "sks/shamir.h"
#include "sks/smk/smk.h"

struct recovery_key {
    uint8_t ak_private[32], ak_pub[32]; /* X25519: backups are sealed to it */
    uint8_t id_private[32], id_pub[32]; /* Ed25519: names the members after a restore */
};
void recovery_key_wipe(struct recovery_key *key);
enum err recovery_key_make(const uint8_t secret[SHAMIR_SECRET],
                           const uint8_t cluster_id[ID_SIZE],
                           const uint8_t smk_id_of_it[ID_SIZE],
                           struct recovery_key *out) MUST_USE;
/* By which a share is known without telling it. */
void recovery_commit(const uint8_t ak_pub[32],
                     const struct shamir_share *share,
                     uint8_t out[BACKUP_COMMIT]);

/* What a core needs to be the first of a restored cluster. No ticket or login key: the set's TK
 * and LK are zero. */
struct recovery_box {
    uint8_t cuk[CRYPT_KEY], dk[CRYPT_KEY], domain_id[ID_SIZE];
    uint8_t rows_key[CRYPT_KEY]; /* of the pieces */
    struct smk_set set;
    size_t membership_size, record_size;
    uint8_t membership[LIMIT_MEMBERSHIP], record[LIMIT_RECORD]; /* sealed, of the cluster */
};
void recovery_box_wipe(struct recovery_box *b);
size_t recovery_box_size(const struct recovery_box *b); /* sealed */
/* clear: head and sheet, which say this size. out: that many bytes. */
enum err recovery_box_seal(const struct recovery_box *b,
                           const uint8_t ak_pub[32],
                           struct bytes clear,
                           uint8_t *out) MUST_USE;
/* ERR_MALFORMED, ERR_BAD_TAG, ERR_BAD_CONTENT. */
enum err recovery_box_open(struct bytes sealed,
                           const uint8_t ak_private[32],
                           struct bytes clear,
                           struct recovery_box *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The sealed part of an SMK backup (docs/internals/formats.md 11). It has two layers: the domain
 * secret opens the outer one, and the CO password opens the inner one, as it does after a cold
 * start. These structs hold keys, so wipe them. No I/O; thread-safe. */
#ifndef RINGKEEP_SKS_SMK_BOX_H
#define RINGKEEP_SKS_SMK_BOX_H

#include "proto/backup/smk.h"
#include "sks/record.h"
#include "sks/membership/membership.h"
#include "sks/smk/smk.h"

#define SMK_BOX_INNER (SMK_SET_SIZE + 32u + CRYPT_TAG)
/* Inside the outer layer: the CO's row, which wraps the CUK, and the data sealed under the CUK. */
struct smk_box {
    struct record_row co;
    uint8_t cuk_id[ID_SIZE];
    uint8_t inner[SMK_BOX_INNER];
};
/* Inside the inner layer. The set's TK and LK are zero, so a restore revives neither. */
struct smk_box_keys {
    struct smk_set set;
    uint8_t successor[32]; /* Ed25519: vouches for the first core after a restore */
};

/* `head` is the backup's header of SMK_BACKUP_HEAD bytes, with the cluster, SMK and backup ids. */
enum err smk_box_lock(const struct smk_box_keys *keys,
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t *head,
                      uint8_t inner[SMK_BOX_INNER]) MUST_USE;
enum err smk_box_seal(const struct smk_box *box,
                      const uint8_t dk[CRYPT_KEY],
                      const uint8_t *head,
                      uint8_t out[SMK_BACKUP_BOX]) MUST_USE;
/* Opens the outer layer. ERR_BAD_TAG if the domain secret is wrong. */
enum err smk_box_open(const uint8_t *sealed,
                      const uint8_t dk[CRYPT_KEY],
                      const uint8_t *head,
                      struct smk_box *out) MUST_USE;
enum err smk_box_unlock(const struct smk_box *box,
                        const uint8_t cuk[CRYPT_KEY],
                        const uint8_t *head,
                        struct smk_box_keys *out) MUST_USE;

/* Adds or replaces the successor key's row in the membership list, and raises the list's version.
 * From this row clients learn the public key, and `status` the time of the newest backup.
 * ERR_FULL. */
enum err membership_put_successor(struct membership *r,
                                  const uint8_t id_pub[32],
                                  uint64_t time,
                                  const uint8_t file_hash[32]) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* What a core seals into a backup of the SMK (docs/internals/formats.md 11). Two locks: the domain
 * secret opens the outer one, the Crypto Officer's password the inner one, as it does after a cold
 * start. Structs here hold keys: wipe them. Any thread, no I/O. */
#ifndef RINGKEEP_SKS_SMK_BOX_H
#define RINGKEEP_SKS_SMK_BOX_H

#include "proto/backup/smk.h"
#include "sks/record.h"
#include "sks/membership/membership.h"
#include "sks/smk/smk.h"

#define SMK_BOX_INNER (SMK_SET_SIZE + 32u + CRYPT_TAG)
/* Behind the outer lock: the officer's row, which holds CUK, and what CUK opens. */
struct smk_box {
    struct record_row co;
    uint8_t cuk_id[ID_SIZE];
    uint8_t inner[SMK_BOX_INNER];
};
/* Behind the inner one. The set's TK and LK are zero: none of before comes back. */
struct smk_box_keys {
    struct smk_set set;
    uint8_t successor[32]; /* Ed25519: names the core that is the first after the restore */
};

/* head: SMK_BACKUP_HEAD bytes, which say the cluster, the SMK and the backup's id. */
enum err smk_box_lock(const struct smk_box_keys *keys,
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t *head,
                      uint8_t inner[SMK_BOX_INNER]) MUST_USE;
enum err smk_box_seal(const struct smk_box *box,
                      const uint8_t dk[CRYPT_KEY],
                      const uint8_t *head,
                      uint8_t out[SMK_BACKUP_BOX]) MUST_USE;
/* ERR_BAD_TAG: another domain secret. */
enum err smk_box_open(const uint8_t *sealed,
                      const uint8_t dk[CRYPT_KEY],
                      const uint8_t *head,
                      struct smk_box *out) MUST_USE;
enum err smk_box_unlock(const struct smk_box *box,
                        const uint8_t cuk[CRYPT_KEY],
                        const uint8_t *head,
                        struct smk_box_keys *out) MUST_USE;

/* The heir's row in the roster, in place of the one before: clients know its public key from then
 * on, and status when the newest backup was made. The roster's version is raised. ERR_FULL. */
enum err membership_put_successor(struct membership *r,
                                  const uint8_t id_pub[32],
                                  uint64_t time,
                                  const uint8_t file_hash[32]) MUST_USE;

#endif

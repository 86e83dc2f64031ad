/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of an SMK backup file, as a Backup HSM stores it, that can be read without a secret
 * (docs/internals/formats.md 11). Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_BACKUP_SMK_H
#define RINGKEEP_PROTO_BACKUP_SMK_H

#include "base/bytes.h"
#include "base/limits.h"

#define SMK_BACKUP_HEAD 192u
#define SMK_BACKUP_BOX 336u /* size of the sealed keys (sks/smk/box.h) */
#define SMK_BACKUP_SIGNED_PART (SMK_BACKUP_HEAD + SMK_BACKUP_BOX)
#define SMK_BACKUP (SMK_BACKUP_SIGNED_PART + 64u)

struct smk_backup {
    uint8_t cluster_id[ID_SIZE], smk_id[ID_SIZE], backup_id[ID_SIZE];
    uint8_t core_id[ID_SIZE], id_pub[32]; /* the core that created and signed the backup */
    uint8_t domain_id[ID_SIZE];
    uint64_t time;
    char cluster[LIMIT_LABEL + 1]; /* the cluster's label */
    char label[LIMIT_LABEL + 1];   /* the backup's own label */
};
void smk_backup_head_write(const struct smk_backup *h, uint8_t out[SMK_BACKUP_HEAD]);
/* Completes a file by appending the signature of its first SMK_BACKUP_SIGNED_PART bytes. */
enum err smk_backup_sign(const uint8_t id_private[32], uint8_t file[SMK_BACKUP]) MUST_USE;
/* Parses a file and verifies the signature of the core that it names. ERR_MALFORMED: not an SMK
 * backup, or truncated; ERR_UNSUPPORTED: another release's format; ERR_BAD_TAG: modified. */
enum err smk_backup_read(struct bytes file, struct smk_backup *out) MUST_USE;
/* Whether text has 1 to LIMIT_LABEL bytes and no control characters. */
bool smk_backup_is_label(struct bytes text);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, signs and verifies the cleartext parts of an SMK backup file. */
#include "proto/backup/smk.h"

#include <string.h>

#include "base/crypt/crypt.h"
#include "base/text.h"
#include "proto/backup/prefix.h"

#define SIGNED "ringkeep/1/smk-backup"
#define SIGNED_SIZE (sizeof(SIGNED) - 1 + SMK_BACKUP_SIGNED_PART)

void smk_backup_head_write(const struct smk_backup *h, uint8_t out[SMK_BACKUP_HEAD])
{
    struct byte_writer w = writer_of(out, SMK_BACKUP_HEAD);
    write_prefix(&w, KIND_SMK_BACKUP, false);
    write_bytes(&w, h->cluster_id, ID_SIZE);
    write_bytes(&w, h->smk_id, ID_SIZE);
    write_bytes(&w, h->backup_id, ID_SIZE);
    write_bytes(&w, h->core_id, ID_SIZE);
    write_bytes(&w, h->id_pub, 32);
    write_bytes(&w, h->domain_id, ID_SIZE);
    write_u64(&w, h->time);
    write_bytes(&w, h->cluster, LIMIT_LABEL);
    write_bytes(&w, h->label, LIMIT_LABEL);
}

static struct bytes signed_text(const uint8_t *file, uint8_t out[SIGNED_SIZE])
{
    memcpy(out, SIGNED, sizeof(SIGNED) - 1);
    memcpy(out + sizeof(SIGNED) - 1, file, SMK_BACKUP_SIGNED_PART);
    return bytes_of(out, SIGNED_SIZE);
}

enum err smk_backup_sign(const uint8_t id_private[32], uint8_t file[SMK_BACKUP])
{
    uint8_t text[SIGNED_SIZE];
    return ed25519_sign(id_private, signed_text(file, text), file + SMK_BACKUP_SIGNED_PART);
}

bool smk_backup_is_label(struct bytes text)
{
    return text.size > 0 && text.size <= LIMIT_LABEL && !text_has_control(text);
}

enum err smk_backup_read(struct bytes file, struct smk_backup *out)
{
    const uint8_t *at = file.data;
    struct smk_backup h;
    uint8_t text[SIGNED_SIZE];
    struct byte_reader r = reader_of(file);
    bool hybrid = false;
    TRY(read_prefix(&r, KIND_SMK_BACKUP, &hybrid));
    if (hybrid) {
        return ERR_UNSUPPORTED;
    }
    if (file.size != SMK_BACKUP) {
        return ERR_MALFORMED;
    }
    read_bytes(&r, h.cluster_id, ID_SIZE);
    read_bytes(&r, h.smk_id, ID_SIZE);
    read_bytes(&r, h.backup_id, ID_SIZE);
    read_bytes(&r, h.core_id, ID_SIZE);
    read_bytes(&r, h.id_pub, 32);
    read_bytes(&r, h.domain_id, ID_SIZE);
    h.time = read_u64(&r);
    REQUIRE(ed25519_verify(h.id_pub, signed_text(at, text), at + SMK_BACKUP_SIGNED_PART) == ERR_OK,
            ERR_BAD_TAG);
    read_label(&r, h.cluster, LIMIT_LABEL);
    read_label(&r, h.label, LIMIT_LABEL);
    if (r.bad) {
        return ERR_MALFORMED;
    }
    *out = h;
    return ERR_OK;
}

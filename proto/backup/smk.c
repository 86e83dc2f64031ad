/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, signs and verifies the cleartext parts of an SMK backup file. */
#include "proto/backup/smk.h"

#include <string.h>

#include "base/crypt/crypt.h"

#define SIGNED "ringkeep/1/smk-backup"
#define SIGNED_SIZE (sizeof(SIGNED) - 1 + SMK_BACKUP_SAID)

/* The prefix of sealed formats: format 1, suite 1, kind 41. */
static const uint8_t prefix[8] = { 'R', 'K', 1, 1, 41, 0, 0, 0 };

void smk_backup_head_write(const struct smk_backup *h, uint8_t out[SMK_BACKUP_HEAD])
{
    memcpy(out, prefix, sizeof(prefix));
    memcpy(out + 8, h->cluster_id, ID_SIZE);
    memcpy(out + 24, h->smk_id, ID_SIZE);
    memcpy(out + 40, h->backup_id, ID_SIZE);
    memcpy(out + 56, h->core_id, ID_SIZE);
    memcpy(out + 72, h->id_pub, 32);
    memcpy(out + 104, h->domain_id, ID_SIZE);
    put_u64(out + 120, h->time);
    memcpy(out + 128, h->cluster, LIMIT_LABEL);
    memcpy(out + 160, h->label, LIMIT_LABEL);
}

static struct bytes signed_text(const uint8_t *said, uint8_t out[SIGNED_SIZE])
{
    memcpy(out, SIGNED, sizeof(SIGNED) - 1);
    memcpy(out + sizeof(SIGNED) - 1, said, SMK_BACKUP_SAID);
    return bytes_of(out, SIGNED_SIZE);
}

enum err smk_backup_sign(const uint8_t id_private[32], uint8_t file[SMK_BACKUP])
{
    uint8_t text[SIGNED_SIZE];
    return ed25519_sign(id_private, signed_text(file, text), file + SMK_BACKUP_SAID);
}

bool smk_backup_is_label(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < 0x20 || text.data[i] == 0x7f) {
            return false;
        }
    }
    return text.size > 0 && text.size <= LIMIT_LABEL;
}

/* The label is zero-padded. */
static enum err take_label(const uint8_t *at, char out[LIMIT_LABEL + 1])
{
    memcpy(out, at, LIMIT_LABEL);
    out[LIMIT_LABEL] = '\0';
    const size_t size = strlen(out);
    return smk_backup_is_label(bytes_of(at, size)) &&
                   bytes_all_zero(bytes_of(at + size, LIMIT_LABEL - size))
               ? ERR_OK
               : ERR_MALFORMED;
}

enum err smk_backup_read(struct bytes file, struct smk_backup *out)
{
    const uint8_t *at = file.data;
    struct smk_backup h;
    uint8_t text[SIGNED_SIZE];
    if (file.size < sizeof(prefix) || !bytes_equal(bytes_of(at, 2), bytes_of(prefix, 2)) ||
        at[4] != prefix[4]) {
        return ERR_MALFORMED;
    }
    if (!bytes_equal(bytes_of(at, sizeof(prefix)), bytes_of(prefix, sizeof(prefix)))) {
        return ERR_UNSUPPORTED;
    }
    if (file.size != SMK_BACKUP) {
        return ERR_MALFORMED;
    }
    memcpy(h.cluster_id, at + 8, ID_SIZE);
    memcpy(h.smk_id, at + 24, ID_SIZE);
    memcpy(h.backup_id, at + 40, ID_SIZE);
    memcpy(h.core_id, at + 56, ID_SIZE);
    memcpy(h.id_pub, at + 72, 32);
    memcpy(h.domain_id, at + 104, ID_SIZE);
    h.time = get_u64(at + 120);
    TRY(ed25519_verify(h.id_pub, signed_text(at, text), at + SMK_BACKUP_SAID) == ERR_OK
            ? ERR_OK
            : ERR_BAD_TAG);
    TRY(take_label(at + 128, h.cluster));
    TRY(take_label(at + 160, h.label));
    *out = h;
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the two encryption layers of an SMK backup, and records the backup's successor
 * key in the membership list. */
#include "sks/smk/box.h"

#include <string.h>

#include "base/codec.h"
#include "base/wipe.h"

#define PLAIN (SMK_BACKUP_BOX - CRYPT_TAG)
#define KEYS (SMK_SET_SIZE + 32u)
_Static_assert(RECORD_ROW + ID_SIZE + SMK_BOX_INNER == PLAIN, "the box");

/* Offsets in the backup's header. The SMK id follows the cluster id. */
enum { AT_CLUSTER_ID = 8, AT_BACKUP_ID = 40 };

static const uint8_t used_once[12]; /* a zero IV is safe: each key is used once */

/* HK(DK or CUK, backup id, "smk-backup" or "smk-backup-set", cluster id || SMK id, 32) */
static enum err key_of(const uint8_t from[CRYPT_KEY],
                       const char *label,
                       const uint8_t *head,
                       uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(from, CRYPT_KEY), bytes_of(head + AT_BACKUP_ID, ID_SIZE), label,
                    bytes_of(head + AT_CLUSTER_ID, 2 * (size_t)ID_SIZE), out, CRYPT_KEY);
}

enum err smk_box_lock(const struct smk_box_keys *keys,
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t *head,
                      uint8_t inner[SMK_BOX_INNER])
{
    KEY_SCOPED(k);
    uint8_t plain[KEYS];
    SMK_SET_SCOPED set = keys->set;
    bytes_wipe(set.tk, sizeof(set.tk));
    bytes_wipe(set.lk_private, sizeof(set.lk_private));
    smk_set_encode(&set, plain);
    memcpy(plain + SMK_SET_SIZE, keys->successor, 32);
    enum err e = key_of(cuk, "smk-backup-set", head, k);
    if (e == ERR_OK) {
        e = gcm_seal(k, used_once, bytes_of(head, SMK_BACKUP_HEAD), bytes_of(plain, sizeof(plain)),
                     inner, inner + KEYS);
    }
    bytes_wipe(plain, sizeof(plain));
    return e;
}

enum err smk_box_unlock(const struct smk_box *box,
                        const uint8_t cuk[CRYPT_KEY],
                        const uint8_t *head,
                        struct smk_box_keys *out)
{
    KEY_SCOPED(k);
    uint8_t plain[KEYS];
    TRY(key_of(cuk, "smk-backup-set", head, k));
    TRY(gcm_unseal(k, used_once, bytes_of(head, SMK_BACKUP_HEAD), bytes_of(box->inner, KEYS),
                   box->inner + KEYS, plain));
    memcpy(out->successor, plain + SMK_SET_SIZE, 32);
    const enum err e = smk_set_decode(bytes_of(plain, SMK_SET_SIZE), &out->set);
    bytes_wipe(plain, sizeof(plain));
    return e;
}

enum err smk_box_seal(const struct smk_box *box,
                      const uint8_t dk[CRYPT_KEY],
                      const uint8_t *head,
                      uint8_t out[SMK_BACKUP_BOX])
{
    KEY_SCOPED(k);
    uint8_t plain[PLAIN];
    struct byte_writer w = writer_of(plain, sizeof plain);
    record_row_encode(&box->co, write_reserve(&w, RECORD_ROW));
    write_bytes(&w, box->cuk_id, sizeof box->cuk_id);
    write_bytes(&w, box->inner, sizeof box->inner);
    enum err e = key_of(dk, "smk-backup", head, k);
    if (e == ERR_OK) {
        e = gcm_seal(k, used_once, bytes_of(head, SMK_BACKUP_HEAD), bytes_of(plain, sizeof(plain)),
                     out, out + PLAIN);
    }
    bytes_wipe(plain, sizeof(plain));
    return e;
}

enum err smk_box_open(const uint8_t *sealed,
                      const uint8_t dk[CRYPT_KEY],
                      const uint8_t *head,
                      struct smk_box *out)
{
    KEY_SCOPED(k);
    uint8_t plain[PLAIN];
    TRY(key_of(dk, "smk-backup", head, k));
    TRY(gcm_unseal(k, used_once, bytes_of(head, SMK_BACKUP_HEAD), bytes_of(sealed, PLAIN),
                   sealed + PLAIN, plain));
    struct byte_reader r = reader_of(bytes_of(plain, sizeof plain));
    const struct bytes row = read_span(&r, RECORD_ROW);
    read_bytes(&r, out->cuk_id, sizeof out->cuk_id);
    read_bytes(&r, out->inner, sizeof out->inner);
    enum err e = record_row_decode(row.data, &out->co);
    if (e == ERR_OK && (out->co.role != RECORD_CO || (out->co.flags & RECORD_NO_WRAP) != 0)) {
        e = ERR_BAD_CONTENT;
    }
    bytes_wipe(plain, sizeof(plain));
    return e;
}

/* -- the successor key's row ----------------------------------------------------------- */

/* A successor key's id has the recovery key's prefix, followed by 0xff. */
enum { ID_PREFIX = 8 };

static bool is_successor(const struct blob_membership_row *row)
{
    return envelope_is_recovery(row->member_id) && row->member_id[ID_PREFIX] == 0xff;
}

enum err membership_put_successor(struct membership *r,
                                  const uint8_t id_pub[32],
                                  uint64_t time,
                                  const uint8_t file_hash[32])
{
    struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_REMOVED, .suite = BLOB_SUITE };
    unsigned kept = 0;
    for (unsigned i = 0; i < r->count; i++) {
        if (!is_successor(&r->row[i])) {
            r->row[kept++] = r->row[i];
        }
    }
    r->count = (uint8_t)kept;
    TRY(membership_make_space(r));
    r->version++;
    memset(row.member_id, 0xfe, ID_PREFIX);
    /* big-endian, so that ids sort by version; 0xff replaces the highest byte */
    put_u64(row.member_id + ID_PREFIX, __builtin_bswap64(r->version));
    row.member_id[ID_PREFIX] = 0xff;
    memcpy(row.id_pub, id_pub, 32);
    put_u64(row.ak_pub, time);
    memcpy(row.spki_hash, file_hash, 32);
    return membership_put(r, &row);
}

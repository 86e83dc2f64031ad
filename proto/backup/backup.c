/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the parts of a backup file: header, share manifest, encrypted chunks and
 * signed trailer. */
#include "proto/backup/backup.h"

#include <assert.h>
#include <string.h>

#include "proto/backup/prefix.h"

#define MANIFEST_RESERVED 6u
#define LABEL "ringkeep/1/backup"
_Static_assert(sizeof(LABEL) - 1 + 2 * (size_t)ID_SIZE + BACKUP_END_FIELDS == BACKUP_SIGNED,
               "the text");

/* -- the header ------------------------------------------------------------------------ */

void backup_head_write(const struct backup_head *h, uint8_t out[BACKUP_HEAD])
{
    struct byte_writer w = writer_of(out, BACKUP_HEAD);
    write_prefix(&w, h->migration ? KIND_MIGRATION : KIND_BACKUP, h->hybrid);
    write_bytes(&w, h->cluster_id, ID_SIZE);
    write_bytes(&w, h->smk_id, ID_SIZE);
    write_bytes(&w, h->backup_id, ID_SIZE);
    write_bytes(&w, h->core_id, ID_SIZE);
    write_bytes(&w, h->id_pub, 32);
    write_u64(&w, h->recovery_version);
    write_bytes(&w, h->recovery_pub, 32);
    write_u64(&w, h->time);
    write_u64(&w, h->index);
    write_bytes(&w, h->label, LIMIT_LABEL);
    write_u32(&w, h->share_manifest_size);
    write_u32(&w, h->box_size);
}

static const uint8_t unconfirmed[8] = { 'N', 'O', 'Q', 'U', 'O', 'R', 'U', 'M' };

void backup_mark_unconfirmed(struct backup_head *h)
{
    memcpy(h->backup_id + ID_SIZE - sizeof unconfirmed, unconfirmed, sizeof unconfirmed);
}

bool backup_is_unconfirmed(const struct backup_head *h)
{
    const uint8_t *tail = h->backup_id + ID_SIZE - sizeof unconfirmed;
    return memcmp(tail, unconfirmed, sizeof unconfirmed) == 0;
}

enum err backup_head_parse(struct bytes in, struct backup_head *out)
{
    struct byte_reader r = reader_of(in);
    struct backup_head h;
    if (in.size < BACKUP_HEAD) {
        return ERR_MALFORMED;
    }
    h.migration = in.data[PREFIX_AT_KIND] == KIND_MIGRATION;
    const unsigned kind = h.migration ? KIND_MIGRATION : KIND_BACKUP;
    TRY(read_prefix(&r, kind, &h.hybrid));
    read_bytes(&r, h.cluster_id, ID_SIZE);
    read_bytes(&r, h.smk_id, ID_SIZE);
    read_bytes(&r, h.backup_id, ID_SIZE);
    read_bytes(&r, h.core_id, ID_SIZE);
    read_bytes(&r, h.id_pub, 32);
    h.recovery_version = read_u64(&r);
    read_bytes(&r, h.recovery_pub, 32);
    h.time = read_u64(&r);
    h.index = read_u64(&r);
    read_label(&r, h.label, LIMIT_LABEL);
    h.share_manifest_size = read_u32(&r);
    h.box_size = read_u32(&r);
    if (r.bad || h.share_manifest_size > LIMIT_BACKUP_SHARE_MANIFEST ||
        h.box_size > LIMIT_BACKUP_BOX) {
        return ERR_MALFORMED;
    }
    *out = h;
    return ERR_OK;
}

/* -- the share manifest ---------------------------------------------------------------- */

size_t backup_share_manifest_write(const struct backup_share_manifest *s,
                                   uint8_t out[LIMIT_BACKUP_SHARE_MANIFEST])
{
    assert(s->count > 0 && s->count <= LIMIT_SHARES);
    struct byte_writer w = writer_of(out, LIMIT_BACKUP_SHARE_MANIFEST);
    write_u8(&w, s->needed);
    write_u8(&w, s->count);
    write_zeros(&w, MANIFEST_RESERVED);
    for (unsigned i = 0; i < s->count; i++) {
        write_bytes(&w, s->row[i].commit, BACKUP_COMMIT);
        write_bytes(&w, s->row[i].holder, LIMIT_LABEL);
    }
    write_bytes(&w, s->kem_pub, s->hybrid ? sizeof s->kem_pub : 0);
    return LIMIT_BACKUP_SHARE_MANIFEST - w.left;
}

enum err backup_share_manifest_parse(struct bytes in, struct backup_share_manifest *out)
{
    struct backup_share_manifest s = { .needed = 0 };
    struct byte_reader r = reader_of(in);
    s.needed = read_u8(&r);
    s.count = read_u8(&r);
    read_zeros(&r, MANIFEST_RESERVED);
    if (s.needed == 0 || s.needed > LIMIT_SHARES_NEEDED || s.count < s.needed ||
        s.count > LIMIT_SHARES) {
        return ERR_MALFORMED;
    }
    for (unsigned i = 0; i < s.count; i++) {
        read_bytes(&r, s.row[i].commit, BACKUP_COMMIT);
        read_label(&r, s.row[i].holder, LIMIT_LABEL);
    }
    s.hybrid = r.left > 0;
    read_bytes(&r, s.kem_pub, s.hybrid ? sizeof s.kem_pub : 0);
    if (!reader_done(&r)) {
        return ERR_MALFORMED;
    }
    *out = s;
    return ERR_OK;
}

void backup_share_commit(const uint8_t recovery_pub[32],
                         uint8_t x,
                         const uint8_t y[32],
                         uint8_t out[BACKUP_COMMIT])
{
    const struct bytes parts[] = { bytes_of_text("ringkeep/1/share"), bytes_of(recovery_pub, 32),
                                   bytes_of(&x, 1), bytes_of(y, 32) };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(parts, 4, hash);
    memcpy(out, hash, BACKUP_COMMIT);
}

bool backup_share_belongs(const struct backup_head *h,
                          const struct backup_share_manifest *s,
                          uint8_t x,
                          const uint8_t y[32])
{
    uint8_t commit[BACKUP_COMMIT];
    if (x == 0 || x > s->count) {
        return false;
    }
    backup_share_commit(h->recovery_pub, x, y, commit);
    return memory_equal(commit, s->row[x - 1].commit, BACKUP_COMMIT);
}

/* -- chunks ---------------------------------------------------------------------------- */

/* Builds a chunk's IV from its number, which is safe because each backup has its own key. */
static void iv_of(uint64_t number, bool last, uint8_t out[12])
{
    memset(out, 0, 12);
    put_u64(out, number);
    out[11] = last ? 1 : 0;
}

enum err backup_chunk_seal(const uint8_t key[CRYPT_KEY],
                           const uint8_t backup_id[ID_SIZE],
                           uint64_t number,
                           bool last,
                           struct bytes plain,
                           uint8_t *out)
{
    uint8_t iv[12];
    assert(plain.size <= LIMIT_BACKUP_CHUNK);
    iv_of(number, last, iv);
    put_u32(out, (uint32_t)plain.size | (last ? UINT32_C(1) << 31 : 0));
    return gcm_seal(key, iv, bytes_of(backup_id, ID_SIZE), plain, out + 4, out + 4 + plain.size);
}

enum err backup_chunk_open(const uint8_t key[CRYPT_KEY],
                           const uint8_t backup_id[ID_SIZE],
                           uint64_t number,
                           bool last,
                           struct bytes sealed,
                           uint8_t *out)
{
    uint8_t iv[12];
    if (sealed.size < CRYPT_TAG) {
        return ERR_MALFORMED;
    }
    const size_t size = sealed.size - CRYPT_TAG;
    iv_of(number, last, iv);
    return gcm_unseal(key, iv, bytes_of(backup_id, ID_SIZE), bytes_of(sealed.data, size),
                      sealed.data + size, out);
}

/* -- the trailer ----------------------------------------------------------------------- */

void backup_end_write(const struct backup_end *e, uint8_t out[BACKUP_END_FIELDS])
{
    struct byte_writer w = writer_of(out, BACKUP_END_FIELDS);
    write_u64(&w, e->chunks);
    write_u64(&w, e->rows);
    write_u64(&w, e->objects);
    write_bytes(&w, e->digest, DIGEST_SIZE);
    write_bytes(&w, e->hash, DIGEST_SIZE);
}

void backup_signed_text(const uint8_t cluster_id[ID_SIZE],
                        const uint8_t backup_id[ID_SIZE],
                        const uint8_t fields[BACKUP_END_FIELDS],
                        uint8_t out[BACKUP_SIGNED])
{
    const size_t label = sizeof(LABEL) - 1;
    memcpy(out, LABEL, label);
    memcpy(out + label, cluster_id, ID_SIZE);
    memcpy(out + label + ID_SIZE, backup_id, ID_SIZE);
    memcpy(out + label + 2 * (size_t)ID_SIZE, fields, BACKUP_END_FIELDS);
}

enum err backup_end_verify(const struct backup_head *h, struct bytes end, struct backup_end *out)
{
    uint8_t text[BACKUP_SIGNED];
    if (end.size != BACKUP_END) {
        return ERR_MALFORMED;
    }
    backup_signed_text(h->cluster_id, h->backup_id, end.data, text);
    TRY(ed25519_verify(h->id_pub, bytes_of(text, sizeof(text)), end.data + BACKUP_END_FIELDS));
    struct byte_reader r = reader_of(end);
    out->chunks = read_u64(&r);
    out->rows = read_u64(&r);
    out->objects = read_u64(&r);
    read_bytes(&r, out->digest, DIGEST_SIZE);
    read_bytes(&r, out->hash, DIGEST_SIZE);
    return ERR_OK;
}

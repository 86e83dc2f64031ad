/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the parts of a backup file: header, share manifest, encrypted chunks and
 * signed trailer. */
#include "proto/backup/backup.h"

#include <assert.h>
#include <string.h>

#define FIRST_COMMIT 8u
#define SHARE_MANIFEST_ROW 48u
#define LABEL "ringkeep/1/backup"
_Static_assert(sizeof(LABEL) - 1 + 2 * (size_t)ID_SIZE + BACKUP_END_SAID == BACKUP_SIGNED,
               "the text");

/* The prefixes of sealed formats: format 1, suite 1. */
static const uint8_t prefixes[2][8] = { { 'R', 'K', 1, 1, 40, 0, 0, 0 },
                                        { 'R', 'K', 1, 1, 45, 0, 0, 0 } };

/* -- the header ------------------------------------------------------------------------ */

void backup_head_write(const struct backup_head *h, uint8_t out[BACKUP_HEAD])
{
    memset(out, 0, BACKUP_HEAD);
    memcpy(out, prefixes[h->migration ? 1 : 0], 8);
    out[3] = h->hybrid ? 2 : 1;
    memcpy(out + 8, h->cluster_id, ID_SIZE);
    memcpy(out + 24, h->smk_id, ID_SIZE);
    memcpy(out + 40, h->backup_id, ID_SIZE);
    memcpy(out + 56, h->core_id, ID_SIZE);
    memcpy(out + 72, h->id_pub, 32);
    put_u64(out + 104, h->recovery_version);
    memcpy(out + 112, h->recovery_pub, 32);
    put_u64(out + 144, h->time);
    put_u64(out + 152, h->index);
    memcpy(out + 160, h->label, LIMIT_LABEL);
    put_u32(out + 192, h->share_manifest_size);
    put_u32(out + 196, h->box_size);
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

/* Reads zero-padded text of at most LIMIT_LABEL bytes without control characters. */
static enum err take_text(const uint8_t *at, char out[LIMIT_LABEL + 1])
{
    memcpy(out, at, LIMIT_LABEL);
    out[LIMIT_LABEL] = '\0';
    const size_t size = strlen(out);
    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)out[i] < 0x20 || out[i] == 0x7f) {
            return ERR_MALFORMED;
        }
    }
    return size > 0 && bytes_all_zero(bytes_of(at + size, LIMIT_LABEL - size)) ? ERR_OK
                                                                               : ERR_MALFORMED;
}

enum err backup_head_parse(struct bytes in, struct backup_head *out)
{
    const uint8_t *at = in.data;
    struct backup_head h;
    if (in.size < BACKUP_HEAD || !bytes_equal(bytes_of(at, 2), bytes_of(prefixes[0], 2))) {
        return ERR_MALFORMED;
    }
    h.migration = at[4] == prefixes[1][4];
    h.hybrid = at[3] == 2;
    uint8_t prefix[8];
    memcpy(prefix, prefixes[h.migration ? 1 : 0], sizeof prefix);
    prefix[3] = h.hybrid ? 2 : 1;
    if (!bytes_equal(bytes_of(at, 8), bytes_of(prefix, 8))) {
        return at[4] == prefix[4] ? ERR_UNSUPPORTED : ERR_MALFORMED;
    }
    memcpy(h.cluster_id, at + 8, ID_SIZE);
    memcpy(h.smk_id, at + 24, ID_SIZE);
    memcpy(h.backup_id, at + 40, ID_SIZE);
    memcpy(h.core_id, at + 56, ID_SIZE);
    memcpy(h.id_pub, at + 72, 32);
    h.recovery_version = get_u64(at + 104);
    memcpy(h.recovery_pub, at + 112, 32);
    h.time = get_u64(at + 144);
    h.index = get_u64(at + 152);
    TRY(take_text(at + 160, h.label));
    h.share_manifest_size = get_u32(at + 192);
    h.box_size = get_u32(at + 196);
    if (h.share_manifest_size > LIMIT_BACKUP_SHARE_MANIFEST || h.box_size > LIMIT_BACKUP_BOX) {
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
    memset(out, 0, FIRST_COMMIT);
    out[0] = s->needed;
    out[1] = s->count;
    for (unsigned i = 0; i < s->count; i++) {
        uint8_t *at = out + FIRST_COMMIT + (size_t)i * SHARE_MANIFEST_ROW;
        memcpy(at, s->row[i].commit, BACKUP_COMMIT);
        memcpy(at + BACKUP_COMMIT, s->row[i].holder, LIMIT_LABEL);
    }
    const size_t end = FIRST_COMMIT + (size_t)s->count * SHARE_MANIFEST_ROW;
    const size_t key = s->hybrid ? sizeof s->kem_pub : 0;
    memcpy(out + end, s->kem_pub, key);
    return end + key;
}

enum err backup_share_manifest_parse(struct bytes in, struct backup_share_manifest *out)
{
    struct backup_share_manifest s = { .needed = 0 };
    if (in.size < FIRST_COMMIT + SHARE_MANIFEST_ROW || !bytes_all_zero(bytes_of(in.data + 2, 6))) {
        return ERR_MALFORMED;
    }
    s.needed = in.data[0];
    s.count = in.data[1];
    const size_t end = FIRST_COMMIT + (size_t)s.count * SHARE_MANIFEST_ROW;
    s.hybrid = in.size == end + sizeof s.kem_pub;
    if (s.needed == 0 || s.needed > LIMIT_SHARES_NEEDED || s.count < s.needed ||
        s.count > LIMIT_SHARES || (in.size != end && !s.hybrid)) {
        return ERR_MALFORMED;
    }
    memcpy(s.kem_pub, in.data + end, in.size - end);
    for (unsigned i = 0; i < s.count; i++) {
        const uint8_t *at = in.data + FIRST_COMMIT + (size_t)i * SHARE_MANIFEST_ROW;
        memcpy(s.row[i].commit, at, BACKUP_COMMIT);
        TRY(take_text(at + BACKUP_COMMIT, s.row[i].holder));
    }
    *out = s;
    return ERR_OK;
}

/* -- chunks ---------------------------------------------------------------------------- */

/* Each chunk number is used once, under a key that is generated for one backup. */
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

void backup_end_write(const struct backup_end *e, uint8_t out[BACKUP_END_SAID])
{
    put_u64(out, e->chunks);
    put_u64(out + 8, e->rows);
    put_u64(out + 16, e->objects);
    memcpy(out + 24, e->digest, DIGEST_SIZE);
    memcpy(out + 56, e->hash, DIGEST_SIZE);
}

void backup_signed_text(const uint8_t cluster_id[ID_SIZE],
                        const uint8_t backup_id[ID_SIZE],
                        const uint8_t said[BACKUP_END_SAID],
                        uint8_t out[BACKUP_SIGNED])
{
    const size_t label = sizeof(LABEL) - 1;
    memcpy(out, LABEL, label);
    memcpy(out + label, cluster_id, ID_SIZE);
    memcpy(out + label + ID_SIZE, backup_id, ID_SIZE);
    memcpy(out + label + 2 * (size_t)ID_SIZE, said, BACKUP_END_SAID);
}

enum err backup_end_verify(const struct backup_head *h, struct bytes end, struct backup_end *out)
{
    uint8_t text[BACKUP_SIGNED];
    if (end.size != BACKUP_END) {
        return ERR_MALFORMED;
    }
    backup_signed_text(h->cluster_id, h->backup_id, end.data, text);
    TRY(ed25519_verify(h->id_pub, bytes_of(text, sizeof(text)), end.data + BACKUP_END_SAID));
    out->chunks = get_u64(end.data);
    out->rows = get_u64(end.data + 8);
    out->objects = get_u64(end.data + 16);
    memcpy(out->digest, end.data + 24, DIGEST_SIZE);
    memcpy(out->hash, end.data + 56, DIGEST_SIZE);
    return ERR_OK;
}

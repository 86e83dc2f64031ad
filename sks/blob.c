/* SPDX-License-Identifier: Apache-2.0 */
/* Parses, validates and writes the cleartext headers of the sealed formats. No keys are involved.
 * Pure functions; thread-safe. */
#include "sks/blob.h"

#include <string.h>

#include "base/codec.h"
#include "proto/blob_offsets.h"
#include "proto/key/restriction.h"
#include "proto/key/session_copy.h"

#define ARRAY_BYTES(array) bytes_of((array), sizeof(array))
#define USE_SHIFT 1u /* of blob_header.use, within the byte that it shares with the mark */
#define MEMBERSHIP_TAIL (24u + BLOB_TAG) /* nonce, tag */

/* Offsets in the prefix. It and an object's header are parsed for every operation with a key, and
 * are therefore accessed directly. */
enum { AT_MAGIC_R, AT_MAGIC_K, AT_FORMAT, AT_SUITE, AT_KIND, AT_RESERVED };

static bool reserved_is_zero(const uint8_t prefix[BLOB_PREFIX])
{
    return bytes_all_zero(bytes_of(prefix + AT_RESERVED, BLOB_PREFIX - AT_RESERVED));
}

void blob_prefix_write(unsigned kind, uint8_t out[BLOB_PREFIX])
{
    memset(out, 0, BLOB_PREFIX);
    out[AT_MAGIC_R] = 'R';
    out[AT_MAGIC_K] = 'K';
    out[AT_FORMAT] = BLOB_FORMAT;
    out[AT_SUITE] = BLOB_SUITE;
    out[AT_KIND] = (uint8_t)kind;
}

/* Checks the size, magic, format and suite, but not the kind. */
static enum err check_magic(struct bytes input, size_t min, size_t max)
{
    if (input.size < min || input.size > max || input.size < BLOB_PREFIX) {
        return ERR_MALFORMED;
    }
    if (input.data[AT_MAGIC_R] != 'R' || input.data[AT_MAGIC_K] != 'K') {
        return ERR_MALFORMED;
    }
    if (input.data[AT_FORMAT] != BLOB_FORMAT || input.data[AT_SUITE] != BLOB_SUITE) {
        return ERR_UNSUPPORTED;
    }
    return ERR_OK;
}

enum err blob_prefix_check(struct bytes input, size_t min, size_t max, unsigned kind)
{
    TRY(check_magic(input, min, max));
    if (input.data[AT_KIND] != kind) {
        return ERR_UNSUPPORTED;
    }
    REQUIRE(reserved_is_zero(input.data), ERR_MALFORMED);
    return ERR_OK;
}

/* Opens a reader on the fields that follow the prefix. */
static struct byte_reader after_prefix(struct bytes input)
{
    struct byte_reader r = reader_of(input);
    (void)read_span(&r, BLOB_PREFIX);
    return r;
}

/* ---- Object blob ---- */

_Static_assert(BLOB_EMPTY_SIZE == BLOB_OVERHEAD, "clients see the same layout");

enum err blob_header_check(const struct blob_header *h)
{
    const bool keyed = h->kind == BLOB_TOKEN || h->kind == BLOB_SESSION || h->kind == BLOB_OFFBOARD;
    bool k_fits;
    if (h->kind == BLOB_PUBLIC) {
        k_fits = h->len_k == 0;
    } else {
        k_fits = h->len_k >= BLOB_K_MIN || (h->mark == BLOB_MARK_FOLLOWS && h->len_k == 0);
    }
    const uint64_t total = (uint64_t)BLOB_OVERHEAD + h->len_a + h->len_k;
    if (h->kind < BLOB_TOKEN || h->kind > BLOB_SYSTEM) {
        return ERR_UNSUPPORTED;
    }
    if (!k_fits || total > LIMIT_BLOB || h->generation == 0) {
        return ERR_MALFORMED;
    }
    if (bytes_all_zero(ARRAY_BYTES(h->kk_id)) == keyed) {
        return ERR_MALFORMED;
    }
    const bool may_name_key = h->kind == BLOB_TOKEN && h->mark != BLOB_UNMARKED;
    if (!may_name_key && bytes_all_zero(ARRAY_BYTES(h->bind)) == (h->kind == BLOB_SESSION)) {
        return ERR_MALFORMED;
    }
    return ERR_OK;
}

enum err blob_parse(struct bytes blob, struct blob_header *out)
{
    struct blob_header h;
    const uint8_t *at = blob.data;
    TRY(check_magic(blob, BLOB_OVERHEAD, LIMIT_BLOB));
    if (at[AT_KIND] < BLOB_TOKEN || at[AT_KIND] > BLOB_SYSTEM) {
        return ERR_UNSUPPORTED;
    }
    h.mark = at[BLOB_HEADER - 1];
    h.use = h.mark == BLOB_MARK_FOLLOWS ? 0 : (h.mark >> USE_SHIFT) & RESTRICTION_LASTING;
    h.mark &= (uint8_t) ~(h.use << USE_SHIFT);
    REQUIRE(h.use == 0 || h.mark == BLOB_HAS_STATE || h.mark == BLOB_PROTECTED, ERR_MALFORMED);
    const bool follows = h.mark == BLOB_MARK_FOLLOWS && session_copy_origin(blob) != NULL;
    if (!reserved_is_zero(at) || (h.mark > BLOB_PROTECTED && !follows)) {
        return ERR_MALFORMED;
    }
    h.kind = at[AT_KIND];
    memcpy(h.smk_id, at + BLOB_AT_SMK_ID, ID_SIZE);
    memcpy(h.keyring_id, at + BLOB_AT_KEYRING_ID, ID_SIZE);
    memcpy(h.kk_id, at + BLOB_AT_KK_ID, ID_SIZE);
    memcpy(h.object_id, at + BLOB_AT_OBJECT_ID, ID_SIZE);
    memcpy(h.bind, at + BLOB_AT_BIND, ID_SIZE);
    h.generation = get_u64(at + BLOB_AT_GENERATION);
    h.len_a = get_u32(at + BLOB_AT_LEN_A);
    h.len_k = get_u32(at + BLOB_AT_LEN_K);
    memcpy(h.nonce, at + BLOB_AT_NONCE, BLOB_NONCE);
    if ((uint64_t)BLOB_OVERHEAD + h.len_a + h.len_k != blob.size && !follows) {
        return ERR_MALFORMED;
    }
    TRY(blob_header_check(&h));
    *out = h;
    return ERR_OK;
}

void blob_header_write(const struct blob_header *h, uint8_t out[BLOB_HEADER])
{
    memset(out, 0, BLOB_HEADER);
    blob_prefix_write(h->kind, out);
    memcpy(out + BLOB_AT_SMK_ID, h->smk_id, ID_SIZE);
    memcpy(out + BLOB_AT_KEYRING_ID, h->keyring_id, ID_SIZE);
    memcpy(out + BLOB_AT_KK_ID, h->kk_id, ID_SIZE);
    memcpy(out + BLOB_AT_OBJECT_ID, h->object_id, ID_SIZE);
    memcpy(out + BLOB_AT_BIND, h->bind, ID_SIZE);
    put_u64(out + BLOB_AT_GENERATION, h->generation);
    put_u32(out + BLOB_AT_LEN_A, h->len_a);
    put_u32(out + BLOB_AT_LEN_K, h->len_k);
    memcpy(out + BLOB_AT_NONCE, h->nonce, BLOB_NONCE);
    out[BLOB_HEADER - 1] = (uint8_t)(h->mark | h->use << USE_SHIFT);
}

enum blob_mark blob_mark(struct bytes blob)
{
    struct blob_header h;
    if (blob_parse(blob, &h) != ERR_OK || h.mark == BLOB_MARK_FOLLOWS) {
        return BLOB_UNMARKED;
    }
    return (enum blob_mark)h.mark;
}

/* ---- Records ---- */

/* Accepts records with and without an annex, whose headers differ only in the format byte. */
static enum err check_record_prefix(struct bytes record, unsigned kind, bool *has_annex)
{
    uint8_t prefix[BLOB_PREFIX];
    if (record.size < BLOB_RECORD_HEADER + BLOB_TAG) {
        return ERR_MALFORMED;
    }
    memcpy(prefix, record.data, sizeof(prefix));
    *has_annex = prefix[AT_FORMAT] == BLOB_FORMAT_ANNEX;
    if (record.size > (*has_annex ? LIMIT_RECORD : LIMIT_RECORD - LIMIT_ANNEX)) {
        return ERR_MALFORMED;
    }
    if (*has_annex) {
        prefix[AT_FORMAT] = BLOB_FORMAT;
    }
    return blob_prefix_check(bytes_of(prefix, sizeof(prefix)), BLOB_PREFIX, BLOB_PREFIX, kind);
}

bool blob_rotations_exist(const struct blob_rotations *r)
{
    return r->old != 0 || !bytes_all_zero(bytes_of(r->count, sizeof r->count));
}

enum err blob_rotation_check(uint16_t current, bool has_old, uint16_t count)
{
    const uint16_t behind = (uint16_t)(current - count);
    REQUIRE(behind <= INT16_MAX, ERR_TICKET_LATE);
    REQUIRE(behind == 0 || (behind == 1 && has_old), ERR_TICKET_EXPIRED);
    return ERR_OK;
}

enum err blob_record_parse(struct bytes record, unsigned kind, struct blob_record_header *out)
{
    struct blob_record_header h;
    TRY(check_record_prefix(record, kind, &h.has_annex));
    h.kind = (uint8_t)kind;
    struct byte_reader r = after_prefix(record);
    read_bytes(&r, h.smk_id, sizeof h.smk_id);
    read_bytes(&r, h.owner_id, sizeof h.owner_id);
    h.version = read_u64(&r);
    h.epoch = read_u64(&r);
    h.len = read_u32(&r);
    h.rotations.old = read_u8(&r);
    h.fast = read_u8(&r);
    read_zeros(&r, 2);
    read_bytes(&r, h.nonce, sizeof h.nonce);
    for (unsigned i = 0; i < BLOB_ROLES; i++) {
        h.rotations.count[i] = read_u16(&r);
    }
    if (blob_rotations_exist(&h.rotations)) {
        REQUIRE(kind == BLOB_RECORD && h.has_annex && h.rotations.old >> BLOB_ROLES == 0,
                ERR_MALFORMED);
    }
    if (r.bad || h.version == 0 || (h.fast != 0 && kind != BLOB_RECORD)) {
        return ERR_MALFORMED;
    }
    if ((uint64_t)BLOB_RECORD_HEADER + h.len + BLOB_TAG != record.size) {
        return ERR_MALFORMED;
    }
    *out = h;
    return ERR_OK;
}

void blob_record_header_write(const struct blob_record_header *h, uint8_t out[BLOB_RECORD_HEADER])
{
    struct byte_writer w = writer_of(out, BLOB_RECORD_HEADER);
    blob_prefix_write(h->kind, write_reserve(&w, BLOB_PREFIX));
    out[AT_FORMAT] = h->has_annex ? BLOB_FORMAT_ANNEX : BLOB_FORMAT;
    write_bytes(&w, h->smk_id, sizeof h->smk_id);
    write_bytes(&w, h->owner_id, sizeof h->owner_id);
    write_u64(&w, h->version);
    write_u64(&w, h->epoch);
    write_u32(&w, h->len);
    write_u8(&w, h->rotations.old);
    write_u8(&w, h->fast);
    write_zeros(&w, 2);
    write_bytes(&w, h->nonce, sizeof h->nonce);
    for (unsigned i = 0; i < BLOB_ROLES; i++) {
        write_u16(&w, h->rotations.count[i]);
    }
}

bool blob_record_is_fast(const struct blob_record_header *h, unsigned i)
{
    const unsigned slow_old = h->rotations.old & ~((unsigned)h->fast >> BLOB_ROLES);
    return ((h->fast & ~slow_old) >> i & 1u) != 0;
}

bool blob_record_accepts(uint64_t stored_version,
                         uint64_t stored_epoch,
                         uint64_t version,
                         uint64_t epoch)
{
    return version != 0 && version - 1 == stored_version && epoch >= stored_epoch;
}

/* ---- Ticket ---- */

enum err blob_ticket_parse(struct bytes ticket, struct blob_ticket_header *out)
{
    TRY(blob_prefix_check(ticket, BLOB_TICKET_SIZE, BLOB_TICKET_SIZE, BLOB_TICKET));
    struct byte_reader r = after_prefix(ticket);
    read_bytes(&r, out->tk_id, sizeof out->tk_id);
    read_bytes(&r, out->keyring_id, sizeof out->keyring_id);
    read_bytes(&r, out->nonce, sizeof out->nonce);
    return ERR_OK;
}

/* -- Membership list ------------------------------------------------------------------- */

static void read_row(struct byte_reader *r, struct blob_membership_row *out)
{
    read_bytes(r, out->member_id, sizeof out->member_id);
    read_bytes(r, out->id_pub, sizeof out->id_pub);
    read_bytes(r, out->ak_pub, sizeof out->ak_pub);
    read_bytes(r, out->spki_hash, sizeof out->spki_hash);
    out->state = read_u8(r);
    out->suite = read_u8(r);
    read_zeros(r, 6);
}

static enum err check_rows(struct byte_reader *r, unsigned count)
{
    uint8_t previous[ID_SIZE] = { 0 };
    for (unsigned i = 0; i < count; i++) {
        struct blob_membership_row row;
        read_row(r, &row);
        REQUIRE(!r->bad, ERR_MALFORMED);
        REQUIRE(row.state == BLOB_MEMBERSHIP_ACTIVE || row.state == BLOB_MEMBERSHIP_REMOVED,
                ERR_MALFORMED);
        REQUIRE(i == 0 || id_order(previous, row.member_id) < 0, ERR_MALFORMED);
        memcpy(previous, row.member_id, ID_SIZE);
    }
    return ERR_OK;
}

enum err blob_membership_parse(struct bytes membership, struct blob_membership_header *out)
{
    struct blob_membership_header h;
    TRY(blob_prefix_check(membership, BLOB_MEMBERSHIP_HEADER + MEMBERSHIP_TAIL, LIMIT_MEMBERSHIP,
                          BLOB_MEMBERSHIP));
    struct byte_reader r = after_prefix(membership);
    read_bytes(&r, h.smk_id, sizeof h.smk_id);
    read_bytes(&r, h.cluster_id, sizeof h.cluster_id);
    h.version = read_u64(&r);
    h.peer_unseal_window_s = read_u32(&r);
    h.count = read_u8(&r);
    read_zeros(&r, 3);
    if (r.bad || h.version == 0 || h.count == 0 || h.count > LIMIT_MEMBERSHIP_ROWS) {
        return ERR_MALFORMED;
    }
    TRY(check_rows(&r, h.count));
    REQUIRE(r.left == MEMBERSHIP_TAIL, ERR_MALFORMED);
    *out = h;
    return ERR_OK;
}

void blob_membership_row(struct bytes membership, unsigned i, struct blob_membership_row *out)
{
    struct byte_reader r = reader_of(membership);
    (void)read_span(&r, BLOB_MEMBERSHIP_HEADER + (size_t)i * BLOB_MEMBERSHIP_ROW);
    read_row(&r, out);
}

bool blob_membership_find(struct bytes list, struct bytes id, struct blob_membership_row *out)
{
    struct blob_membership_header h;
    unsigned count = 0;
    if (blob_membership_parse(list, &h) == ERR_OK) {
        count = h.count;
    }
    for (unsigned i = 0; i < count; i++) {
        blob_membership_row(list, i, out);
        if (bytes_equal(bytes_of(out->member_id, ID_SIZE), id)) {
            return true;
        }
    }
    return false;
}

void blob_membership_row_write(const struct blob_membership_row *row,
                               uint8_t out[BLOB_MEMBERSHIP_ROW])
{
    struct byte_writer w = writer_of(out, BLOB_MEMBERSHIP_ROW);
    write_bytes(&w, row->member_id, sizeof row->member_id);
    write_bytes(&w, row->id_pub, sizeof row->id_pub);
    write_bytes(&w, row->ak_pub, sizeof row->ak_pub);
    write_bytes(&w, row->spki_hash, sizeof row->spki_hash);
    write_u8(&w, row->state);
    write_u8(&w, row->suite);
    write_zeros(&w, 6);
}

/* ---- Invite ---- */

enum err blob_invite_parse(struct bytes invite, struct blob_invite_header *out)
{
    TRY(blob_prefix_check(invite, BLOB_INVITE_SIZE, BLOB_INVITE_SIZE, BLOB_INVITE));
    struct byte_reader r = after_prefix(invite);
    read_bytes(&r, out->smk_id, sizeof out->smk_id);
    read_bytes(&r, out->cluster_id, sizeof out->cluster_id);
    read_bytes(&r, out->invite_id, sizeof out->invite_id);
    read_bytes(&r, out->nonce, sizeof out->nonce);
    return ERR_OK;
}

enum err blob_take(struct bytes *rest, size_t extra, struct bytes *out)
{
    if (rest->size < BLOB_OVERHEAD) {
        return ERR_MALFORMED;
    }
    const uint64_t size = (uint64_t)BLOB_OVERHEAD + get_u32(rest->data + BLOB_AT_LEN_A) +
                          get_u32(rest->data + BLOB_AT_LEN_K);
    if (size > LIMIT_BLOB || size + extra > rest->size) {
        return ERR_MALFORMED;
    }
    *out = bytes_of(rest->data, (size_t)size);
    *rest = bytes_of(rest->data + out->size + extra, rest->size - out->size - extra);
    return ERR_OK;
}

const uint8_t *blob_smk_id(struct bytes sealed)
{
    static const uint8_t none[ID_SIZE];
    if (sealed.size < BLOB_PREFIX + ID_SIZE) {
        return none;
    }
    return sealed.data + BLOB_PREFIX;
}

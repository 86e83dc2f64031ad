/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, decodes, seals and edits keyring and cluster records. record_row.c handles their role
 * rows and passwords. Thread-safe. */
#include "sks/record.h"

#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "sks/rotation.h"

#define BODY_FIXED 20u
#define BODY_MAX (LIMIT_RECORD - BLOB_RECORD_HEADER - BLOB_TAG)

_Static_assert(BLOB_RECORD_HEADER + BODY_FIXED + 1 + 5 * RECORD_POLICIES +
                       SMK_SHARES * RECORD_SHARE + 1 + 16 * RECORD_TRUSTED +
                       RECORD_ROLES * RECORD_ROW + LIMIT_ANNEX + BLOB_TAG <=
                   LIMIT_RECORD,
               "the fullest record fits");

void record_wipe(struct record *r)
{
    bytes_wipe(r, sizeof(*r));
}

/* ---- Decoding, in the order of the body ---- */

static enum err decode_policies(struct byte_reader *in, struct record *r)
{
    const uint8_t count = read_u8(in);
    if (in->bad || count > RECORD_POLICIES) {
        return ERR_BAD_CONTENT;
    }
    r->policy_count = count;
    for (unsigned i = 0; i < r->policy_count; i++) {
        r->policy[i].number = read_u8(in);
        r->policy[i].value = read_u32(in);
        if (in->bad || (i > 0 && r->policy[i].number <= r->policy[i - 1].number)) {
            return ERR_BAD_CONTENT;
        }
    }
    return ERR_OK;
}

static bool share_allowed(const struct record *r, unsigned i)
{
    const struct record_share *s = &r->share[i];
    if (id_equal(s->smk_id, r->smk_id)) {
        return false;
    }
    for (unsigned j = 0; j < i; j++) {
        if (id_equal(s->smk_id, r->share[j].smk_id)) {
            return false;
        }
    }
    return i == 0 || s->retired <= r->share[i - 1].retired;
}

static enum err decode_shares(struct byte_reader *in, struct record *r)
{
    for (unsigned i = 0; i < r->share_count; i++) {
        struct record_share *s = &r->share[i];
        read_bytes(in, s->smk_id, ID_SIZE);
        read_bytes(in, s->ks, CRYPT_KEY);
        read_bytes(in, s->pub, CRYPT_KEY);
        s->retired = read_u64(in);
        if (in->bad || !share_allowed(r, i)) {
            return ERR_BAD_CONTENT;
        }
    }
    return ERR_OK;
}

static enum err decode_trusted(struct byte_reader *in, struct record *r)
{
    const uint8_t count = read_u8(in);
    unsigned max_count = RECORD_TRUSTED;
    if (r->kind == BLOB_CLUSTER_RECORD) {
        max_count = 0;
    }
    if (in->bad || count > max_count) {
        return ERR_BAD_CONTENT;
    }
    r->trusted_count = count;
    for (unsigned i = 0; i < r->trusted_count; i++) {
        read_bytes(in, r->trusted[i], ID_SIZE);
        if (in->bad || (i > 0 && id_order(r->trusted[i], r->trusted[i - 1]) <= 0)) {
            return ERR_BAD_CONTENT;
        }
    }
    return ERR_OK;
}

/* Roles must ascend and suit the record's kind. No row may wrap a key before the record has one. */
static enum err decode_rows(struct byte_reader *in, struct record *r)
{
    const bool cluster = r->kind == BLOB_CLUSTER_RECORD;
    const unsigned first = cluster ? RECORD_PO : RECORD_KRSO;
    const unsigned last = cluster ? RECORD_CO : RECORD_CU;
    const bool no_kk = bytes_all_zero(bytes_of(r->kk_id, ID_SIZE));
    for (unsigned i = 0; i < r->row_count; i++) {
        struct record_row *row = &r->row[i];
        const uint8_t *at = read_span(in, RECORD_ROW).data;
        if (in->bad) {
            return ERR_BAD_CONTENT;
        }
        TRY(record_row_decode(at, row));
        if (row->role < first || row->role > last || (i > 0 && row->role <= r->row[i - 1].role)) {
            return ERR_BAD_CONTENT;
        }
        if (no_kk && (row->flags & RECORD_NO_WRAP) == 0) {
            return ERR_BAD_CONTENT;
        }
    }
    return ERR_OK;
}

/* Decodes the body into r, whose kind and smk_id are already set. */
static enum err decode_body(struct bytes body, bool has_annex, struct record *r)
{
    struct byte_reader in = reader_of(body);
    r->state = read_u8(&in);
    r->identity_mode = read_u8(&in);
    r->row_count = read_u8(&in);
    r->share_count = read_u8(&in);
    read_bytes(&in, r->kk_id, ID_SIZE);
    if (in.bad || r->state < RECORD_CREATED || r->state > RECORD_SUSPENDED) {
        return ERR_BAD_CONTENT;
    }
    if (r->row_count > RECORD_ROLES || r->share_count > SMK_SHARES) {
        return ERR_BAD_CONTENT;
    }
    if (r->kind == BLOB_CLUSTER_RECORD && r->share_count != 0) {
        return ERR_BAD_CONTENT;
    }
    TRY(decode_policies(&in, r));
    TRY(decode_shares(&in, r));
    TRY(decode_trusted(&in, r));
    TRY(decode_rows(&in, r));
    REQUIRE(has_annex == (in.left > 0), ERR_BAD_CONTENT);
    return annex_decode(bytes_of(in.at, in.left), &r->annex);
}

/* ---- Encoding ---- */

static size_t encode_body(const struct record *r, uint8_t out[BODY_MAX])
{
    struct byte_writer w = writer_of(out, BODY_MAX);
    write_u8(&w, r->state);
    write_u8(&w, r->identity_mode);
    write_u8(&w, r->row_count);
    write_u8(&w, r->share_count);
    write_bytes(&w, r->kk_id, ID_SIZE);
    write_u8(&w, r->policy_count);
    for (unsigned i = 0; i < r->policy_count; i++) {
        write_u8(&w, r->policy[i].number);
        write_u32(&w, r->policy[i].value);
    }
    for (unsigned i = 0; i < r->share_count; i++) {
        write_bytes(&w, r->share[i].smk_id, ID_SIZE);
        write_bytes(&w, r->share[i].ks, CRYPT_KEY);
        write_bytes(&w, r->share[i].pub, CRYPT_KEY);
        write_u64(&w, r->share[i].retired);
    }
    write_u8(&w, r->trusted_count);
    write_bytes(&w, r->trusted, (size_t)r->trusted_count * ID_SIZE);
    for (unsigned i = 0; i < r->row_count; i++) {
        record_row_encode(&r->row[i], write_reserve(&w, RECORD_ROW));
    }
    write_bytes(&w, r->annex.data, r->annex.size);
    return BODY_MAX - w.left;
}

/* Validates a record before sealing, by decoding its encoded body again. */
static enum err check_own(const struct record *r, struct bytes body)
{
    RECORD_SCOPED back = { .kind = r->kind };
    memcpy(back.smk_id, r->smk_id, ID_SIZE);
    REQUIRE(r->version != 0, ERR_BAD_CONTENT);
    return decode_body(body, r->annex.size > 0, &back);
}

/* The header's summary of the fast rows, for the daemon and the store. */
static uint8_t fast_rows(const struct record *r)
{
    unsigned bits = 0;
    struct record_row old;
    for (unsigned i = 0; i < BLOB_ROLES; i++) {
        const struct record_row *row = record_row_of(r, RECORD_KRSO + i);
        bits |= (unsigned)(row != NULL && row->fast) << i;
        bits |= (unsigned)(rotation_old_row(r, RECORD_KRSO + i, &old) && old.fast)
                << (BLOB_ROLES + i);
    }
    bytes_wipe(&old, sizeof old);
    return (uint8_t)bits;
}

static bool counts_fit(const struct record *r)
{
    return r->policy_count <= RECORD_POLICIES && r->share_count <= SMK_SHARES &&
           r->trusted_count <= RECORD_TRUSTED && r->row_count <= RECORD_ROLES &&
           r->annex.size <= LIMIT_ANNEX;
}

enum err record_seal_with(struct record *r,
                          const struct smk_opener *opener,
                          const uint8_t nonce[CRYPT_NONCE],
                          uint8_t out[LIMIT_RECORD],
                          size_t *size)
{
    struct blob_record_header h = { .kind = r->kind, .version = r->version, .epoch = r->epoch };
    uint8_t body[BODY_MAX];
    assert(r->kind == BLOB_RECORD || r->kind == BLOB_CLUSTER_RECORD);
    if (opener->count == 0) {
        return ERR_WRONG_KEY;
    }
    if (!counts_fit(r)) {
        return ERR_BAD_CONTENT;
    }
    memcpy(r->smk_id, opener->key[0].smk_id, ID_SIZE);
    memcpy(h.smk_id, r->smk_id, ID_SIZE);
    memcpy(h.owner_id, r->owner_id, ID_SIZE);
    memcpy(h.nonce, nonce, CRYPT_NONCE);
    h.has_annex = r->annex.size > 0;
    h.rotations = rotation_summary(r);
    h.fast = fast_rows(r);
    h.len = (uint32_t)encode_body(r, body);
    enum err e = check_own(r, bytes_of(body, h.len));
    if (e == ERR_OK) {
        blob_record_header_write(&h, out);
        uint8_t *sealed = out + BLOB_RECORD_HEADER;
        e = xaes_seal_once(opener->key[0].key, nonce, bytes_of(out, BLOB_RECORD_HEADER),
                           bytes_of(body, h.len), sealed, sealed + h.len);
    }
    if (e == ERR_OK) {
        *size = BLOB_RECORD_HEADER + (size_t)h.len + BLOB_TAG;
    }
    bytes_wipe(body, sizeof(body));
    return e;
}

enum err record_seal(struct record *r,
                     const struct smk_opener *opener,
                     uint8_t out[LIMIT_RECORD],
                     size_t *size)
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return record_seal_with(r, opener, nonce, out, size);
}

/* ---- Opening ---- */

static enum err open_body(const uint8_t *copy,
                          const struct blob_record_header *h,
                          const uint8_t *key,
                          struct record *out)
{
    RECORD_SCOPED r = { .kind = h->kind };
    uint8_t body[BODY_MAX];
    const uint8_t *sealed = copy + BLOB_RECORD_HEADER;
    memcpy(r.smk_id, h->smk_id, ID_SIZE);
    memcpy(r.owner_id, h->owner_id, ID_SIZE);
    r.version = h->version;
    r.epoch = h->epoch;
    TRY(xaes_unseal_once(key, h->nonce, bytes_of(copy, BLOB_RECORD_HEADER),
                         bytes_of(sealed, h->len), sealed + h->len, body));
    const enum err e = decode_body(bytes_of(body, h->len), h->has_annex, &r);
    bytes_wipe(body, sizeof(body));
    if (e == ERR_OK) {
        *out = r;
    }
    return e;
}

enum err record_open(struct bytes sealed,
                     unsigned kind,
                     const uint8_t owner_id[ID_SIZE],
                     const struct smk_opener *opener,
                     struct record *out)
{
    uint8_t copy[LIMIT_RECORD];
    struct blob_record_header h;
    const uint8_t *key = NULL;
    assert(kind == BLOB_RECORD || kind == BLOB_CLUSTER_RECORD);
    if (sealed.size > sizeof(copy) || sealed.size == 0) {
        return ERR_MALFORMED;
    }
    memcpy(copy, sealed.data, sealed.size);
    TRY(blob_record_parse(bytes_of(copy, sealed.size), kind, &h));
    if (!id_equal(h.owner_id, owner_id)) {
        return ERR_WRONG_KEY;
    }
    TRY(smk_opener_find(opener, h.smk_id, &key));
    return open_body(copy, &h, key, out);
}

enum err record_floor_check(const struct record *r, uint64_t floor_version, uint64_t floor_epoch)
{
    REQUIRE(r->version >= floor_version && r->epoch >= floor_epoch, ERR_REFUSED);
    return ERR_OK;
}

/* ---- Editing ---- */

struct record_row *record_row_find(struct record *r, unsigned role)
{
    const struct record_row *row = record_row_of(r, role);
    if (row == NULL) {
        return NULL;
    }
    return &r->row[row - r->row];
}

const struct record_row *record_row_of(const struct record *r, unsigned role)
{
    for (unsigned i = 0; i < r->row_count; i++) {
        if (r->row[i].role == role) {
            return &r->row[i];
        }
    }
    return NULL;
}

enum err record_row_put(struct record *r, const struct record_row *row)
{
    struct record_row *existing = record_row_find(r, row->role);
    unsigned at = 0;
    if (existing != NULL) {
        *existing = *row;
        return ERR_OK;
    }
    if (r->row_count >= RECORD_ROLES) {
        return ERR_FULL;
    }
    while (at < r->row_count && r->row[at].role < row->role) {
        at++;
    }
    memmove(&r->row[at + 1], &r->row[at], (r->row_count - at) * sizeof(r->row[0]));
    r->row[at] = *row;
    r->row_count++;
    return ERR_OK;
}

void record_row_remove(struct record *r, unsigned role)
{
    struct record_row *row = record_row_find(r, role);
    if (row == NULL) {
        return;
    }
    const size_t at = (size_t)(row - r->row);
    r->row_count--;
    memmove(row, row + 1, (r->row_count - at) * sizeof(*row));
    bytes_wipe(&r->row[r->row_count], sizeof(*row));
}

bool record_policy_get(const struct record *r, unsigned number, uint32_t *value)
{
    for (unsigned i = 0; i < r->policy_count; i++) {
        if (r->policy[i].number == number) {
            *value = r->policy[i].value;
            return true;
        }
    }
    return false;
}

enum err record_policy_put(struct record *r, unsigned number, uint32_t value)
{
    unsigned at = 0;
    assert(number <= UINT8_MAX);
    while (at < r->policy_count && r->policy[at].number < number) {
        at++;
    }
    if (at == r->policy_count || r->policy[at].number != number) {
        if (r->policy_count >= RECORD_POLICIES) {
            return ERR_FULL;
        }
        memmove(&r->policy[at + 1], &r->policy[at], (r->policy_count - at) * sizeof(r->policy[0]));
        r->policy_count++;
    }
    r->policy[at].number = (uint8_t)number;
    r->policy[at].value = value;
    return ERR_OK;
}

/* Index of the first trusted id that is not below the given one. */
static unsigned trusted_index(const struct record *r, const uint8_t object_id[ID_SIZE])
{
    unsigned at = 0;
    while (at < r->trusted_count && id_order(r->trusted[at], object_id) < 0) {
        at++;
    }
    return at;
}

bool record_trusted_has(const struct record *r, const uint8_t object_id[ID_SIZE])
{
    const unsigned at = trusted_index(r, object_id);
    return at < r->trusted_count && id_equal(r->trusted[at], object_id);
}

enum err record_trusted_put(struct record *r, const uint8_t object_id[ID_SIZE])
{
    const unsigned at = trusted_index(r, object_id);
    if (record_trusted_has(r, object_id)) {
        return ERR_OK;
    }
    if (r->trusted_count >= RECORD_TRUSTED) {
        return ERR_FULL;
    }
    memmove(r->trusted[at + 1], r->trusted[at], (size_t)(r->trusted_count - at) * ID_SIZE);
    memcpy(r->trusted[at], object_id, ID_SIZE);
    r->trusted_count++;
    return ERR_OK;
}

void record_trusted_remove(struct record *r, const uint8_t object_id[ID_SIZE])
{
    const unsigned at = trusted_index(r, object_id);
    if (!record_trusted_has(r, object_id)) {
        return;
    }
    r->trusted_count--;
    memmove(r->trusted[at], r->trusted[at + 1], (size_t)(r->trusted_count - at) * ID_SIZE);
}

void record_share_put(struct record *r, const struct record_share *share)
{
    struct record_share s = *share;
    if (r->share_count > 0 && r->share[0].retired > s.retired) {
        s.retired = r->share[0].retired; /* keeps the order if the clock went back */
    }
    if (r->share_count == SMK_SHARES) {
        r->share_count--;
    }
    memmove(&r->share[1], &r->share[0], r->share_count * sizeof(s));
    r->share[0] = s;
    r->share_count++;
    bytes_wipe(&s, sizeof(s));
}

void record_share_remove(struct record *r, unsigned i)
{
    assert(i < r->share_count);
    r->share_count--;
    memmove(&r->share[i], &r->share[i + 1], (r->share_count - i) * sizeof(r->share[0]));
    bytes_wipe(&r->share[r->share_count], sizeof(r->share[0]));
}

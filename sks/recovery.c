/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the recovery key, records it in the membership list, and seals and opens the cluster keys
 * in a backup. */
#include "sks/recovery.h"

#include <string.h>

#include "base/codec.h"
#include "base/crypt/key_box.h"
#include "base/wipe.h"

/* The box's fixed part: CUK, DK, domain id, chunk key, SMK set, and the list and record sizes. */
#define FIXED (3u * CRYPT_KEY + ID_SIZE + SMK_SET_SIZE + 8u)
_Static_assert(HYBRID_SHARE + CRYPT_TAG + FIXED + LIMIT_MEMBERSHIP + LIMIT_RECORD +
                       LIMIT_POLICY_CHANGES <=
                   LIMIT_BACKUP_BOX,
               "it fits");

void recovery_key_wipe(struct recovery_key *key)
{
    bytes_wipe(key, sizeof(*key));
}

void recovery_box_wipe(struct recovery_box *b)
{
    bytes_wipe(b, sizeof(*b));
}

enum err recovery_key_make(const uint8_t secret[SHAMIR_SECRET],
                           const uint8_t cluster_id[ID_SIZE],
                           const uint8_t key_smk_id[ID_SIZE],
                           struct recovery_key *out)
{
    const struct bytes key = bytes_of(secret, SHAMIR_SECRET), none = bytes_of(NULL, 0);
    uint8_t ids[2 * ID_SIZE];
    memcpy(ids, cluster_id, ID_SIZE);
    memcpy(ids + ID_SIZE, key_smk_id, ID_SIZE);
    const struct bytes context = bytes_of(ids, sizeof(ids));
    TRY(crypt_hk(key, none, "recovery", context, out->ak_private, 32));
    TRY(crypt_hk(key, none, "heir", context, out->id_private, 32));
    TRY(crypt_hk(key, none, "recovery-kem", context, out->kem_seed, HYBRID_SEED));
    out->hybrid = false;
    TRY(x25519_public(out->ak_private, out->ak_pub));
    return ed25519_public(out->id_private, out->id_pub);
}

/* -- the recovery key's row in the membership list ------------------------------------- */

/* Its id is a prefix of 0xfe bytes, followed by the version of the list. */
enum { ID_PREFIX = 8 };

/* The successor key of an SMK backup has an id with the same prefix (sks/smk/box.c). */
static bool is_recovery(const struct blob_membership_row *row)
{
    return envelope_is_recovery(row->member_id) && row->member_id[ID_PREFIX] != 0xff;
}

const struct blob_membership_row *membership_recovery(const struct membership *r)
{
    for (unsigned i = 0; i < r->count; i++) {
        if (is_recovery(&r->row[i])) {
            return &r->row[i];
        }
    }
    return NULL;
}

static void take_out_recovery(struct membership *r)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < r->count; i++) {
        if (!is_recovery(&r->row[i])) {
            r->row[kept++] = r->row[i];
        }
    }
    r->count = (uint8_t)kept;
}

enum err membership_put_recovery(struct membership *r,
                                 const struct recovery_key *key,
                                 const uint8_t share_manifest_hash[32])
{
    struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_REMOVED,
                                       .suite = key->hybrid ? 2 : BLOB_SUITE };
    take_out_recovery(r);
    TRY(membership_make_space(r));
    r->version++;
    memset(row.member_id, 0xfe, ID_PREFIX);
    /* big-endian, so that ids sort by version */
    put_u64(row.member_id + ID_PREFIX, __builtin_bswap64(r->version));
    memcpy(row.id_pub, key->id_pub, 32);
    memcpy(row.ak_pub, key->ak_pub, 32);
    memcpy(row.spki_hash, share_manifest_hash, 32);
    return membership_put(r, &row);
}

/* the box */

static size_t plain_size(const struct recovery_box *b)
{
    return FIXED + b->membership_size + b->record_size + b->policies_size;
}

size_t recovery_box_size(const struct recovery_box *b, bool hybrid)
{
    return key_box_around(hybrid) + plain_size(b);
}

static void encode(const struct recovery_box *b, struct secret *plain)
{
    SMK_SET_SCOPED set = b->set;
    bytes_wipe(set.tk, sizeof(set.tk));
    bytes_wipe(set.lk_private, sizeof(set.lk_private));
    struct byte_writer w = writer_of(plain->data, plain->size);
    write_bytes(&w, b->cuk, sizeof b->cuk);
    write_bytes(&w, b->dk, sizeof b->dk);
    write_bytes(&w, b->domain_id, sizeof b->domain_id);
    write_bytes(&w, b->rows_key, sizeof b->rows_key);
    smk_set_encode(&set, write_reserve(&w, SMK_SET_SIZE));
    write_u32(&w, (uint32_t)b->membership_size);
    write_u32(&w, (uint32_t)b->record_size);
    write_bytes(&w, b->membership, b->membership_size);
    write_bytes(&w, b->record, b->record_size);
    write_bytes(&w, b->policies, b->policies_size);
}

static enum err decode(struct bytes plain, struct recovery_box *out)
{
    struct byte_reader r = reader_of(plain);
    const struct bytes cuk = read_span(&r, sizeof out->cuk);
    const struct bytes dk = read_span(&r, sizeof out->dk);
    const struct bytes domain_id = read_span(&r, sizeof out->domain_id);
    const struct bytes rows_key = read_span(&r, sizeof out->rows_key);
    const struct bytes set = read_span(&r, SMK_SET_SIZE);
    const size_t membership_size = read_count(&r, LIMIT_MEMBERSHIP);
    const size_t record_size = read_count(&r, LIMIT_RECORD);
    const struct bytes membership = read_span(&r, membership_size);
    const struct bytes record = read_span(&r, record_size);
    const struct bytes policies = read_span(&r, r.left);
    REQUIRE(reader_done(&r) && policies.size <= sizeof out->policies, ERR_BAD_CONTENT);
    bytes_copy(out->cuk, cuk);
    bytes_copy(out->dk, dk);
    bytes_copy(out->domain_id, domain_id);
    bytes_copy(out->rows_key, rows_key);
    bytes_copy(out->membership, membership);
    bytes_copy(out->record, record);
    out->membership_size = membership_size;
    out->record_size = record_size;
    bytes_copy(out->policies, policies);
    out->policies_size = policies.size;
    return smk_set_decode(set, &out->set);
}

enum err recovery_box_seal(const struct recovery_box *b,
                           struct hybrid_public to,
                           struct bytes clear,
                           uint8_t *out)
{
    SECRET_SCOPED plain = { 0 };
    TRY(secret_alloc(&plain, plain_size(b)));
    encode(b, &plain);
    const struct hybrid_use use = { .label = "backup" };
    return key_box_seal(&use, to, NULL, clear, secret_bytes(&plain), out);
}

enum err recovery_box_open(struct bytes sealed,
                           struct hybrid_private own,
                           struct bytes clear,
                           struct recovery_box *out)
{
    SECRET_SCOPED plain = { 0 };
    const size_t overhead = key_box_around(own.seed != NULL);
    if (sealed.size < overhead + FIXED || sealed.size > LIMIT_BACKUP_BOX) {
        return ERR_MALFORMED;
    }
    const size_t size = sealed.size - overhead;
    TRY(secret_alloc(&plain, size));
    const struct hybrid_use use = { .label = "backup" };
    TRY(key_box_open(&use, own, clear, sealed, plain.data));
    return decode(secret_bytes(&plain), out);
}

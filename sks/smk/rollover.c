/* SPDX-License-Identifier: Apache-2.0 */
/* The SMK set's transitions, the members' confirmations, and which shares a record keeps. */
#include "sks/smk/rollover.h"

#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "base/crypt/digest.h"
#include "base/wipe.h"

#define LABEL "ringkeep/1/rollover"
#define STATEMENT (sizeof(LABEL) - 1 + ID_SIZE + 4u + ID_SIZE)
#define CONTENT_PREFIX 8u /* leading zero bytes that mark a content digest */
/* Shares kept only for session objects leave space for the two SMKs of a backup. */
#define RECENT_SHARES (SMK_SHARES - SMK_OPENERS)

/* ---- The set ---- */

enum rollover_phase smk_set_phase(const struct smk_set *s)
{
    if (s->count == 1) {
        return ROLLOVER_IDLE;
    }
    if (s->pending) {
        return ROLLOVER_DISTRIBUTE;
    }
    return ROLLOVER_RESEAL;
}

void smk_set_settle(struct smk_set *s)
{
    bytes_wipe(s->rollover, CRYPT_KEY);
    s->count = 1;
    s->pending = false;
    s->absent = 0;
}

void smk_set_switch(struct smk_set *s)
{
    KEY_SCOPED(next);
    assert(s->pending);
    memcpy(next, s->rollover, CRYPT_KEY);
    memcpy(s->rollover, s->primary, CRYPT_KEY);
    memcpy(s->primary, next, CRYPT_KEY);
    s->pending = false;
    s->absent = 0;
}

enum err smk_set_merge(const struct smk_set *own, struct smk_set *taken)
{
    if (taken->generation > own->generation) {
        return ERR_OK;
    }
    if (!secret_equal(bytes_of(own->primary, CRYPT_KEY), bytes_of(taken->primary, CRYPT_KEY))) {
        REQUIRE(taken->generation == own->generation && !taken->pending, ERR_REFUSED);
        return ERR_OK;
    }
    memcpy(taken->rollover, own->rollover, CRYPT_KEY);
    taken->count = own->count;
    taken->generation = own->generation;
    taken->pending = own->pending;
    taken->absent = own->absent;
    return ERR_OK;
}

enum err smk_next_cuk(const uint8_t next_smk[CRYPT_KEY],
                      const uint8_t cuk[CRYPT_KEY],
                      const uint8_t cluster_id[ID_SIZE],
                      uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(next_smk, CRYPT_KEY), bytes_of(cuk, CRYPT_KEY), "partition-key",
                    bytes_of(cluster_id, ID_SIZE), out, CRYPT_KEY);
}

/* ---- Confirmations ---- */

static enum err statement(const struct smk_set *s,
                          const uint8_t *cluster_id,
                          uint8_t out[STATEMENT])
{
    struct byte_writer w = writer_of(out, STATEMENT);
    write_bytes(&w, LABEL, sizeof(LABEL) - 1);
    write_bytes(&w, cluster_id, ID_SIZE);
    write_u32(&w, s->generation);
    REQUIRE(s->pending, ERR_WRONG_STATE);
    return smk_id(s->rollover, write_reserve(&w, ID_SIZE));
}

enum err smk_confirmation_sign(const struct smk_set *s,
                               const uint8_t cluster_id[ID_SIZE],
                               const uint8_t member_id[ID_SIZE],
                               const uint8_t id_private[32],
                               uint8_t out[ROLLOVER_CONFIRMATION])
{
    uint8_t text[STATEMENT];
    TRY(statement(s, cluster_id, text));
    memcpy(out, member_id, ID_SIZE);
    return ed25519_sign(id_private, bytes_of(text, sizeof text), out + ID_SIZE);
}

/* The entry that begins with this id, or NULL. */
static const uint8_t *find(struct bytes list, size_t entry, const uint8_t id[ID_SIZE])
{
    for (size_t at = 0; at + entry <= list.size; at += entry) {
        if (id_equal(list.data + at, id)) {
            return list.data + at;
        }
    }
    return NULL;
}

enum err smk_confirmations_check(const struct smk_set *s,
                                 const struct membership *list,
                                 struct bytes all)
{
    uint8_t text[STATEMENT];
    unsigned missing = 0;
    TRY(statement(s, list->cluster_id, text));
    for (unsigned i = 0; i < list->count; i++) {
        const struct blob_membership_row *row = &list->row[i];
        const uint8_t *c = find(all, ROLLOVER_CONFIRMATION, row->member_id);
        if (row->state == BLOB_MEMBERSHIP_ACTIVE &&
            (c == NULL ||
             ed25519_verify(row->id_pub, bytes_of(text, sizeof text), c + ID_SIZE) != ERR_OK)) {
            missing++;
        }
    }
    REQUIRE(missing <= s->absent, ERR_NOT_EVERYWHERE);
    return ERR_OK;
}

/* ---- Shares ---- */

void smk_shares_wipe(struct smk_shares *s)
{
    bytes_wipe(s, sizeof *s);
}

static bool has_share(const struct smk_shares *s, const uint8_t id[ID_SIZE])
{
    for (unsigned i = 0; i < s->count; i++) {
        if (id_equal(s->share[i].smk_id, id)) {
            return true;
        }
    }
    return false;
}

enum err smk_shares_add(struct smk_shares *s,
                        const struct record_share *more,
                        unsigned count,
                        const uint8_t except[ID_SIZE])
{
    for (unsigned i = 0; i < count; i++) {
        if (id_equal(more[i].smk_id, except) || has_share(s, more[i].smk_id)) {
            continue;
        }
        if (s->count > SMK_SHARES) {
            return ERR_SMK_SHARES;
        }
        s->share[s->count++] = more[i];
    }
    return ERR_OK;
}

enum err smk_shares_derive(struct smk_shares *s,
                           const uint8_t smk[CRYPT_KEY],
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t retired,
                           const uint8_t except[ID_SIZE])
{
    struct record_share one = { .retired = retired };
    enum err e = smk_id(smk, one.smk_id);
    if (e == ERR_OK) {
        e = smk_share(smk, keyring_id, one.ks);
    }
    if (e == ERR_OK) {
        e = smk_public(smk, keyring_id, one.pub);
    }
    if (e == ERR_OK) {
        e = smk_shares_add(s, &one, 1, except);
    }
    bytes_wipe(&one, sizeof one);
    return e;
}

enum err smk_shares_store(const struct smk_shares *s, const uint8_t id[ID_SIZE], struct record *r)
{
    if (s->count > SMK_SHARES) {
        return ERR_SMK_SHARES;
    }
    bytes_wipe(r->share, sizeof r->share);
    r->share_count = 0;
    for (unsigned i = s->count; i > 0; i--) {
        record_share_put(r, &s->share[i - 1]);
    }
    memcpy(r->smk_id, id, ID_SIZE);
    return ERR_OK;
}

void smk_shares_prune(struct smk_shares *s,
                      struct bytes needed,
                      uint64_t now,
                      struct smk_pruned *out)
{
    SMK_SHARES_SCOPED kept = { 0 };
    unsigned taken = 0;
    *out = (struct smk_pruned){ .review_s = ROLLOVER_NEVER };
    for (unsigned i = 0; i < s->count; i++) {
        if (find(needed, ID_SIZE, s->share[i].smk_id) != NULL) {
            taken++;
        }
    }
    for (unsigned i = 0; i < s->count; i++) {
        const struct record_share *one = &s->share[i];
        const bool fits = taken < (i == 0 ? SMK_SHARES - 1 : RECENT_SHARES);
        if (find(needed, ID_SIZE, one->smk_id) != NULL) {
            kept.share[kept.count++] = *one;
        } else if (fits && smk_share_needed(false, false, one->retired, now)) {
            kept.share[kept.count++] = *one;
            taken++;
            out->review_s = one->retired + SMK_SHARE_S;
        } else {
            memcpy(out->dropped[out->count++], one->smk_id, ID_SIZE);
        }
    }
    *s = kept;
}

/* ---- Records ---- */

/* Sealing under a zero key and nonce serves as the canonical encoding; only its hash is kept. */
enum err record_content_digest(const struct record *r, uint8_t out[32])
{
    static const struct smk_opener zero = { .count = 1 };
    static const uint8_t nonce[CRYPT_NONCE];
    RECORD_SCOPED bare = *r;
    uint8_t encoded[LIMIT_RECORD];
    size_t size = 0;
    bare.share_count = 0;
    TRY(record_seal_with(&bare, &zero, nonce, encoded, &size));
    const struct bytes all = bytes_of(encoded, size);
    digest_sha256(&all, 1, out);
    bytes_wipe(encoded, size);
    memset(out, 0, CONTENT_PREFIX);
    return ERR_OK;
}

bool record_is_content_digest(const uint8_t digest[32])
{
    return bytes_all_zero(bytes_of(digest, CONTENT_PREFIX));
}

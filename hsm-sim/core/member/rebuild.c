/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the membership list, keys and successor list with which a restored core restarts a cluster
 * as its only member. */
#include "hsm-sim/core/member/rebuild.h"

#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

#define RESTORE_MS (UINT64_C(1000) * LIMIT_RESTORE_S)

enum err keymgr_rebuild_membership(struct keymgr *k,
                                   struct membership *r,
                                   const uint8_t spki[32],
                                   const struct smk_opener *opener,
                                   struct keymgr_restore *out)
{
    struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_ACTIVE, .suite = BLOB_SUITE };
    for (unsigned i = 0; i < r->count; i++) {
        r->row[i].state = BLOB_MEMBERSHIP_REMOVED;
    }
    r->version = smk_lk_version_next(r->version, keymgr_now_s(k));
    memcpy(row.member_id, k->state.core_id, ID_SIZE);
    memcpy(row.id_pub, k->id_pub, sizeof row.id_pub);
    memcpy(row.ak_pub, k->ak_pub, sizeof row.ak_pub);
    memcpy(row.spki_hash, spki, sizeof row.spki_hash);
    if (membership_find(r, row.member_id) == NULL) {
        TRY(membership_make_space(r));
    }
    TRY(membership_put(r, &row));
    return membership_seal(r, opener, out->membership, &out->membership_size);
}

enum err keymgr_rebuild_set(struct keymgr *k, struct keymgr_restore *out)
{
    out->set = out->box.set;
    out->set.lk_version = smk_lk_version_next(out->set.lk_version, keymgr_now_s(k));
    TRY(crypt_random(out->set.tk, CRYPT_KEY));
    return crypt_random(out->set.lk_private, CRYPT_KEY);
}

enum err keymgr_rebuild_successors(const struct membership *r,
                                   const uint8_t successor_private[32],
                                   struct keymgr_out *out)
{
    struct envelope_identities list;
    uint8_t i[ENVELOPE_IDENTITIES_MAX + ENVELOPE_IDENTITIES_SIGNATURE];
    TRY(membership_identities(r, &list));
    const size_t size = envelope_identities_encode(&list, i);
    TRY(envelope_identities_sign(bytes_of(i, size), r->cluster_id, successor_private, i + size));
    keymgr_out_put(out, i, size + ENVELOPE_IDENTITIES_SIGNATURE);
    return ERR_OK;
}

enum err keymgr_rebuild_record(const struct keymgr_restore *r, const uint8_t cluster_id[ID_SIZE])
{
    const struct recovery_box *b = &r->box;
    SMK_OPENER_SCOPED opener = { 0 };
    RECORD_SCOPED record = { 0 };
    uint8_t cuk_id[ID_SIZE];
    TRY(smk_kk_id(b->cuk, cluster_id, cuk_id));
    TRY(smk_opener_make(&b->set, SMK_CLUSTER_RECORD, cluster_id, &opener));
    TRY(record_open(bytes_of(b->record, b->record_size), BLOB_CLUSTER_RECORD, cluster_id, &opener,
                    &record));
    REQUIRE(id_equal(cuk_id, record.kk_id), ERR_WRONG_KEY);
    return ERR_OK;
}

enum err keymgr_rebuild_begin(struct keymgr *k,
                              const uint8_t cluster_id[ID_SIZE],
                              struct keymgr_restore *r)
{
    TRY(crypt_random(&r->id, sizeof r->id));
    r->until_ms = clock_boot_ms(k->clock) + RESTORE_MS;
    memcpy(r->cluster_id, cluster_id, ID_SIZE);
    return ERR_OK;
}

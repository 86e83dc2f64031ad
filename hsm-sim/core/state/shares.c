/* SPDX-License-Identifier: Apache-2.0 */
/* Collects a keyring's shares of other SMKs, for its record, its sessions and restores. */
#include "hsm-sim/core/state/shares.h"

#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

bool keymgr_is_second(const struct keymgr *k, enum rollover_phase phase, const uint8_t id[ID_SIZE])
{
    return smk_set_phase(&k->set) == phase && id_equal(k->opener[SMK_RECORD].key[1].smk_id, id);
}

enum err keymgr_shares_of_record(struct keymgr *k, const struct record *r, struct smk_shares *out)
{
    const bool is_new = bytes_all_zero(bytes_of(r->smk_id, ID_SIZE));
    if (keymgr_is_second(k, ROLLOVER_RESEAL, r->smk_id)) {
        TRY(smk_shares_derive(out, k->set.rollover, r->owner_id, keymgr_now_s(k), k->smk_id));
    } else if (!is_new && !id_equal(r->smk_id, k->smk_id)) {
        return ERR_LAGGING;
    }
    return smk_shares_add(out, r->share, r->share_count, k->smk_id);
}

enum err keymgr_shares_carry(struct keymgr *k, struct record *r)
{
    SMK_SHARES_SCOPED shares = { 0 };
    TRY(keymgr_shares_of_record(k, r, &shares));
    return smk_shares_store(&shares, k->smk_id, r);
}

/* Whether this is a restore's KRCO login. Unlike an application's, it has no client key. */
static bool is_restore_login(const struct keymgr_backup *b, const struct keymgr_handle *h)
{
    return b->shares.count > 0 && h->role == RECORD_KRCO &&
           id_equal(b->keyring_id, h->ticket.keyring_id) &&
           bytes_all_zero(bytes_of(h->ticket.client_spki, sizeof h->ticket.client_spki));
}

enum err keymgr_shares_of_session(struct keymgr *k,
                                  const struct keymgr_handle *h,
                                  struct smk_shares *out)
{
    const struct keymgr_floor *f = keymgr_floor_find(&k->state, h->ticket.keyring_id);
    const struct keymgr_backup *b = &k->runs.backup;
    enum err e = ERR_OK;
    if (is_restore_login(b, h)) {
        e = smk_shares_add(out, b->shares.share, b->shares.count, k->smk_id);
    }
    if (e == ERR_OK && k->set.count == 2) {
        e = smk_shares_derive(out, k->set.rollover, h->ticket.keyring_id, ROLLOVER_NEVER,
                              k->smk_id);
    }
    if (e == ERR_OK && f != NULL) {
        e = smk_shares_add(out, f->share, f->share_count, k->smk_id);
    }
    /* overflows only in a restore, harmlessly */
    if (e == ERR_SMK_SHARES) {
        return ERR_OK;
    }
    return e;
}

enum err keymgr_shares_of_backup(struct keymgr *k,
                                 struct bytes sealed,
                                 struct record *r,
                                 struct smk_shares *out)
{
    const struct smk_set *set;
    if (k->runs.backup.set.count != 0) {
        set = &k->runs.backup.set;
    } else {
        set = &k->set;
    }
    SMK_OPENER_SCOPED opener = { 0 };
    struct blob_record_header h;
    const uint64_t now = keymgr_now_s(k);
    TRY(blob_record_parse(sealed, BLOB_RECORD, &h));
    TRY(smk_opener_make(set, SMK_RECORD, k->state.cluster_id, &opener));
    TRY(record_open(sealed, BLOB_RECORD, h.owner_id, &opener, r));
    TRY(smk_shares_derive(out, set->primary, h.owner_id, now, k->smk_id));
    if (!id_equal(h.smk_id, opener.key[0].smk_id)) {
        TRY(smk_shares_derive(out, set->rollover, h.owner_id, now, k->smk_id));
    }
    smk_set_wipe(&k->runs.backup.set);
    return smk_shares_add(out, r->share, r->share_count, k->smk_id);
}

static bool holds(const struct smk_set *s, const uint8_t smk[CRYPT_KEY])
{
    return secret_equal(bytes_of(s->primary, CRYPT_KEY), bytes_of(smk, CRYPT_KEY)) ||
           secret_equal(bytes_of(s->rollover, CRYPT_KEY), bytes_of(smk, CRYPT_KEY));
}

/* Keeps the previous SMK's share for a keyring whose resealed record this core has not seen yet. */
static enum err keep_previous(struct keymgr *k, struct keymgr_floor *f)
{
    SMK_SHARES_SCOPED shares = { 0 };
    TRY(smk_shares_derive(&shares, k->set.rollover, f->keyring_id, keymgr_now_s(k), k->smk_id));
    TRY(smk_shares_add(&shares, f->share, f->share_count, k->smk_id));
    if (shares.count > SMK_SHARES) {
        keymgr_handles_end_epoch(k->handles, f->keyring_id, UINT64_MAX);
        return ERR_OK;
    }
    memcpy(f->share, shares.share, sizeof f->share);
    f->share_count = (uint8_t)shares.count;
    return ERR_OK;
}

/* Dropping handles is safe: clients reopen them with their tickets and the newest record. */
enum err keymgr_shares_follow(struct keymgr *k, const struct smk_set *next)
{
    if (!holds(next, k->set.primary)) {
        keymgr_handles_clear(k->handles);
        return ERR_OK;
    }
    if (smk_set_phase(&k->set) != ROLLOVER_RESEAL || holds(next, k->set.rollover)) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < k->state.floors.count; i++) {
        struct keymgr_floor *f = keymgr_floors_at(&k->state.floors, i);
        const bool served = !bytes_all_zero(bytes_of(f->smk_id, ID_SIZE));
        if (served && !id_equal(f->smk_id, k->smk_id)) {
            TRY(keep_previous(k, f));
        }
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Restores a cluster from a backup. First the shares open the backup, which changes nothing: the
 * daemon receives the key for the rows and the data that starts its log. Once all rows are in the
 * store, this core becomes the first member, with fresh ticket and login keys. Key manager
 * thread. */
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/member/rebuild.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/shares.h"
#include "hsm-sim/core/state/time.h"
#include "proto/backup/share.h"

/* Working state while a backup is parsed, decrypted and checked. */
struct opening {
    struct backup_head head;
    struct backup_share_manifest share_manifest;
    struct bytes clear, box;
    struct envelope_pin pin;
    struct recovery_key key;
    struct smk_opener opener;
    struct membership membership; /* the membership list from the backup */
    struct keymgr_restore *r;
};

/* -- the shares ------------------------------------------------------------------------------- */

static enum err read_front(struct bytes front, struct opening *o)
{
    TRY(backup_head_parse(front, &o->head));
    const size_t clear = BACKUP_HEAD + (size_t)o->head.share_manifest_size;
    if (front.size != clear + o->head.box_size) {
        return ERR_MALFORMED;
    }
    o->clear = bytes_of(front.data, clear);
    o->box = bytes_of(front.data + clear, o->head.box_size);
    return backup_share_manifest_parse(
        bytes_of(front.data + BACKUP_HEAD, o->head.share_manifest_size), &o->share_manifest);
}

/* Combines the shares. Each is checked against its commitment, so *wrong can name a bad one. */
static enum err join_shares(struct opening *o, uint64_t *wrong)
{
    const struct bytes given = keymgr_new_pin(&o->pin);
    struct shamir_share share[LIMIT_SHARES_NEEDED];
    uint8_t secret[SHAMIR_SECRET];
    if (given.size != (size_t)o->share_manifest.needed * BACKUP_SHARE_SENT) {
        return ERR_DATA_LENGTH;
    }
    enum err e = ERR_OK;
    for (unsigned i = 0; e == ERR_OK && i < o->share_manifest.needed; i++) {
        const uint8_t *at = given.data + (size_t)i * BACKUP_SHARE_SENT;
        share[i].x = at[0];
        memcpy(share[i].y, at + 1, SHAMIR_SECRET);
        *wrong = share[i].x;
        if (backup_share_belongs(&o->head, &o->share_manifest, share[i].x, share[i].y)) {
            e = ERR_OK;
        } else {
            e = ERR_PIN_INCORRECT;
        }
    }
    if (e == ERR_OK) {
        e = shamir_join(share, o->share_manifest.needed, secret);
    }
    if (e == ERR_OK) {
        e = recovery_key_make(secret, o->head.cluster_id, o->head.smk_id, &o->key);
    }
    bytes_wipe(share, sizeof share);
    bytes_wipe(secret, sizeof secret);
    return e;
}

static enum err take_shares(struct keymgr_call *call, struct opening *o, uint64_t *wrong)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(RESTORE_OPEN, challenge)],
        .envelope = q->section[CORE_IN(RESTORE_OPEN, envelope)],
        .command = ENVELOPE_SET,
        .kr_id = k->state.core_id,
    };
    TRY(keymgr_admin(k, q->handle, RECORD_HSM_SO, &handle));
    TRY(keymgr_envelope_open(k, &e, &o->pin));
    TRY(keymgr_set_check(k, handle, &o->pin));
    TRY(join_shares(o, wrong));
    /* The key also depends on the header's SMK id, so a wrong id fails here. */
    REQUIRE(keymgr_same_key(o->key.ak_pub, o->head.recovery_pub), ERR_WRONG_KEY);
    return ERR_OK;
}

/* Checking the backup's contents */

/* The membership list must open under the backup's SMK, and name the recovery key, its share
 * manifest and the signing core. */
static enum err check_box(struct opening *o, struct bytes end)
{
    const struct recovery_box *b = &o->r->box;
    uint8_t id[ID_SIZE], hash[DIGEST_SIZE];
    struct backup_end trailer;
    TRY(smk_id(b->set.primary, id));
    /* After a rollover, the head names the SMK under which the recovery key was created. */
    if (b->set.generation == 0 && !id_equal(id, o->head.smk_id)) {
        return ERR_WRONG_KEY;
    }
    TRY(smk_opener_make(&b->set, SMK_MEMBERSHIP, o->head.cluster_id, &o->opener));
    TRY(membership_open(bytes_of(b->membership, b->membership_size), o->head.cluster_id, &o->opener,
                        &o->membership));
    const struct blob_membership_row *key = membership_recovery(&o->membership);
    const struct blob_membership_row *signer = membership_find(&o->membership, o->head.core_id);
    const struct bytes share_manifest =
        bytes_of(o->clear.data + BACKUP_HEAD, o->head.share_manifest_size);
    digest_sha256(&share_manifest, 1, hash);
    if (key == NULL || !keymgr_same_key(key->ak_pub, o->key.ak_pub) ||
        !keymgr_same_key(key->spki_hash, hash) || signer == NULL ||
        !keymgr_same_key(signer->id_pub, o->head.id_pub)) {
        return ERR_REFUSED;
    }
    TRY(backup_end_verify(&o->head, end, &trailer));
    return keymgr_rebuild_record(o->r, o->head.cluster_id);
}

/* Restarting the cluster */

static enum err restart(struct keymgr_call *call, struct opening *o, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_restore *r = o->r;
    if (membership_knows(&o->membership, k->state.core_id)) {
        return ERR_EXISTS; /* a former member's id must not be reused */
    }
    TRY(keymgr_rebuild_membership(k, &o->membership,
                                  call->request->section[CORE_IN(RESTORE_OPEN, spki_hash)].data,
                                  &o->opener, r));
    TRY(keymgr_rebuild_set(k, r));
    r->from_backup = true;
    TRY(keymgr_rebuild_begin(k, o->head.cluster_id, r));
    keymgr_out_put(out, r->box.rows_key, CRYPT_KEY);
    keymgr_out_put(out, r->box.domain_id, ID_SIZE);
    keymgr_out_put(out, r->membership, r->membership_size);
    keymgr_out_put(out, r->box.record, r->box.record_size);
    out->number = r->id;
    return keymgr_rebuild_successors(&o->membership, o->key.id_private, out);
}

/* Keeps the backup's SMKs for a while, because this cluster may have replaced them since. */
static void keep_smks(struct keymgr *k, const struct opening *o)
{
    struct keymgr_backup *b = &k->runs.backup;
    bytes_wipe(b, sizeof *b);
    if (k->authorized && (k->set.generation != 0 || o->r->box.set.generation != 0) &&
        id_equal(o->head.cluster_id, k->state.cluster_id)) {
        b->set = o->r->box.set;
        b->until_ms = clock_boot_ms(k->clock) + UINT64_C(1000) * LIMIT_RESTORE_S;
    }
}

static enum err open_backup(struct keymgr_call *call, struct opening *o, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    if (q->number != KEYMGR_ROWS_ONLY && call->k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE;
    }
    TRY(keymgr_section(q, CORE_IN(RESTORE_OPEN, spki_hash), 32));
    TRY(read_front(q->section[CORE_IN(RESTORE_OPEN, front)], o));
    TRY(take_shares(call, o, &out->number));
    const struct hybrid_private own = { o->key.ak_private,
                                        o->head.hybrid ? o->key.kem_seed : NULL };
    TRY(recovery_box_open(o->box, own, o->clear, &o->r->box));
    TRY(check_box(o, q->section[CORE_IN(RESTORE_OPEN, end)]));
    if (q->number == KEYMGR_ROWS_ONLY) {
        keymgr_out_put(out, o->r->box.rows_key, CRYPT_KEY);
        keep_smks(call->k, o);
        bytes_wipe(o->r, sizeof *o->r);
        return ERR_OK;
    }
    return restart(call, o, out);
}

enum err keymgr_restore_open(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    SECRET_SCOPED memory = { 0 };
    TRY(keymgr_policies_clone(k));
    TRY(secret_alloc(&memory, sizeof(struct opening)));
    struct opening *o = (void *)memory.data;
    o->r = &k->runs.restore;
    bytes_wipe(o->r, sizeof *o->r);
    const enum err e = open_backup(call, o, out);
    if (e != ERR_OK) {
        bytes_wipe(o->r, sizeof *o->r);
        keymgr_note(k, "backup", "a backup could not be opened", e);
        return e;
    }
    keymgr_note(k, "backup", "a backup opened with its shares", ERR_OK);
    return ERR_OK;
}

/* RESTORE */

enum err keymgr_restore(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_restore *r = &k->runs.restore;
    struct smk_opener opener;
    struct record cluster_record = { 0 };
    (void)out;
    if (r->id == 0 || r->id != call->request->number) {
        return ERR_NOTFOUND;
    }
    if (k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE;
    }
    struct policy_set policies;
    TRY(keymgr_changes_restored(k, bytes_of(r->box.policies, r->box.policies_size), &policies));
    TRY(smk_opener_make(&r->set, SMK_CLUSTER_RECORD, r->cluster_id, &opener));
    enum err e = record_open(bytes_of(r->box.record, r->box.record_size), BLOB_CLUSTER_RECORD,
                             r->cluster_id, &opener, &cluster_record);
    smk_opener_wipe(&opener);
    const struct keymgr_membership m = {
        .cluster_id = r->cluster_id,
        .domain_id = r->box.domain_id,
        .dk = r->box.dk,
        .cuk = r->box.cuk,
        .set = &r->set,
        .cluster_record = &cluster_record,
        .membership = bytes_of(r->membership, r->membership_size),
        .from_backup = r->from_backup,
    };
    if (e == ERR_OK) {
        k->state.policy = policies;
        e = keymgr_become_member(k, &m);
    }
    record_wipe(&cluster_record);
    TRY(e);
    bytes_wipe(r, sizeof *r);
    keymgr_note(k, "backup", "restored as the first member of the cluster", ERR_OK);
    return ERR_OK;
}

/* KEYRING_RESTORE */

/* Cores refuse records older than one they have seen, even of a deleted keyring. The restored
 * version is therefore the current time, which exceeds all counters and earlier restores. */
enum err keymgr_keyring_restore(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes sealed = call->request->section[CORE_IN(KEYRING_RESTORE, record)];
    SMK_SHARES_SCOPED shares = { 0 };
    RECORD_SCOPED record = { 0 };
    enum err e = keymgr_shares_of_backup(k, sealed, &record, &shares);
    if (e == ERR_OK) {
        e = smk_shares_store(&shares, k->smk_id, &record);
    }
    if (e == ERR_OK) {
        ped_deactivate_all(&record);
        annex_carry(&record.annex, ANNEX_ON_RESTORE);
        record.version = smk_lk_version_next(record.version, keymgr_now_s(k));
        record.epoch = smk_lk_version_next(record.epoch, keymgr_now_s(k));
        e = keymgr_record_reply(k, &record, out);
        out->number = record.version;
        keymgr_note(k, "backup", "a keyring's record restored", e);
    }
    return e;
}

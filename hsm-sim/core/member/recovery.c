/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the recovery key and the core's part of a backup: seals what a core needs to that key,
 * and signs the backup. The rows are already sealed in the daemon's store and do not pass through
 * the core. Key manager thread. */
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/time.h"
#include "proto/backup/share.h"

/* -- RECOVERY_KEY ------------------------------------------------------------------------- */

/* The secrets of a new recovery key, kept together so that they are wiped at once. */
struct recovery_secrets {
    uint8_t secret[SHAMIR_SECRET];
    struct shamir_share share[LIMIT_SHARES];
    struct recovery_key key;
    uint8_t sent[LIMIT_SHARES * BACKUP_SHARE_SENT];
};

static enum err read_holders(const struct core_request *q, struct backup_share_manifest *out)
{
    uint8_t plain[LIMIT_BACKUP_SHARE_MANIFEST];
    const struct bytes names = q->section[CORE_IN(RECOVERY_KEY, holders)];
    const size_t count = names.size / LIMIT_LABEL;
    if (names.size % LIMIT_LABEL != 0 || count == 0 || count > LIMIT_SHARES || q->number == 0 ||
        q->number > LIMIT_SHARES_NEEDED || q->number > count) {
        return ERR_MALFORMED;
    }
    *out = (struct backup_share_manifest){ .needed = (uint8_t)q->number, .count = (uint8_t)count };
    for (size_t i = 0; i < count; i++) {
        memcpy(out->row[i].holder, names.data + i * LIMIT_LABEL, LIMIT_LABEL);
    }
    return backup_share_manifest_parse(bytes_of(plain, backup_share_manifest_write(out, plain)),
                                       out);
}

static enum err make_shares(const struct keymgr *k,
                            struct backup_share_manifest *share_manifest,
                            struct recovery_secrets *m)
{
    TRY(crypt_random(m->secret, sizeof m->secret));
    TRY(recovery_key_make(m->secret, k->state.cluster_id, k->smk_id, &m->key));
    m->key.hybrid = keymgr_suite(k) != SUITE_CLASSICAL;
    share_manifest->hybrid = m->key.hybrid;
    if (m->key.hybrid) {
        TRY(hybrid_kem_public(m->key.kem_seed, share_manifest->kem_pub));
    }
    TRY(shamir_split(m->secret, share_manifest->needed, share_manifest->count, m->share));
    for (unsigned i = 0; i < share_manifest->count; i++) {
        uint8_t *at = m->sent + (size_t)i * BACKUP_SHARE_SENT;
        backup_share_commit(m->key.ak_pub, m->share[i].x, m->share[i].y,
                            share_manifest->row[i].commit);
        at[0] = m->share[i].x;
        memcpy(at + 1, m->share[i].y, SHAMIR_SECRET);
    }
    return ERR_OK;
}

/* Creates the key. Its shares leave sealed to the PO's login, and the core keeps no copy. */
static enum err create_key(struct keymgr_call *call,
                           struct membership *membership,
                           struct recovery_secrets *m,
                           struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *handle = NULL;
    struct backup_share_manifest share_manifest;
    uint8_t sealed[LIMIT_MEMBERSHIP], packed[LIMIT_BACKUP_SHARE_MANIFEST], hash[DIGEST_SIZE];
    size_t size = 0;
    TRY(read_holders(call->request, &share_manifest));
    TRY(make_shares(k, &share_manifest, m));
    const struct bytes manifest_bytes =
        bytes_of(packed, backup_share_manifest_write(&share_manifest, packed));
    digest_sha256(&manifest_bytes, 1, hash);
    TRY(membership_put_recovery(membership, &m->key, hash));
    TRY(membership_seal(membership, &k->opener[SMK_MEMBERSHIP], sealed, &size));
    TRY(keymgr_admin(k, call->request->handle, RECORD_PO, &handle));
    keymgr_out_put(out, sealed, size);
    keymgr_out_put(out, manifest_bytes.data, manifest_bytes.size);
    out->number = membership->version;
    const struct bytes sent = bytes_of(m->sent, (size_t)share_manifest.count * BACKUP_SHARE_SENT);
    return envelope_reveal_seal(handle->ticket.ts, call->request->request_id, sent,
                                keymgr_out_space(out, sent.size + ENVELOPE_REVEAL_OVERHEAD));
}

enum err keymgr_recovery_key(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct membership membership;
    struct recovery_secrets m;
    TRY(keymgr_admin_undelegated(k,
                                 call->request->handle)); /* the shares open every future backup */
    TRY(keymgr_policies_clone(k));
    TRY(keymgr_membership_see(k, call->request->section[CORE_IN(RECOVERY_KEY, membership)],
                              &membership));
    const enum err e = create_key(call, &membership, &m, out);
    bytes_wipe(&m, sizeof m);
    if (e == ERR_OK) {
        keymgr_note(k, "backup", "recovery key created, its shares issued", ERR_OK);
    }
    return e;
}

/* -- BACKUP_BEGIN ---------------------------------------------------------------------------- */

static enum err fill_box(struct keymgr *k, struct bytes rows_key, struct recovery_box *b)
{
    RECORD_SCOPED cluster_record = k->state.cluster_record;
    memcpy(b->cuk, k->cuk, CRYPT_KEY);
    memcpy(b->dk, k->state.dk, CRYPT_KEY);
    memcpy(b->domain_id, k->state.domain_id, ID_SIZE);
    memcpy(b->rows_key, rows_key.data, CRYPT_KEY);
    b->set = k->set;
    if (b->set.pending) {
        smk_set_settle(&b->set); /* the next SMK seals nothing yet */
    }
    b->membership_size = k->state.membership_size;
    memcpy(b->membership, k->state.membership, b->membership_size);
    return record_seal(&cluster_record, &k->opener[SMK_CLUSTER_RECORD], b->record, &b->record_size);
}

static enum err fill_head(struct keymgr *k,
                          const struct core_request *q,
                          const struct blob_membership_row *recovery,
                          struct backup_head *h)
{
    memcpy(h->cluster_id, k->state.cluster_id, ID_SIZE);
    const struct bytes older = q->section[CORE_IN(BACKUP_BEGIN, recovery_smk_id)];
    memcpy(h->smk_id, older.size == ID_SIZE ? older.data : k->smk_id, ID_SIZE);
    memcpy(h->core_id, k->state.core_id, ID_SIZE);
    memcpy(h->id_pub, k->id_pub, sizeof h->id_pub);
    memcpy(h->recovery_pub, recovery->ak_pub, sizeof h->recovery_pub);
    for (unsigned i = 8; i < ID_SIZE; i++) {
        h->recovery_version = h->recovery_version << 8 | recovery->member_id[i];
    }
    h->time = keymgr_now_s(k);
    h->index = q->number;
    memcpy(h->label, q->section[CORE_IN(BACKUP_BEGIN, label)].data,
           q->section[CORE_IN(BACKUP_BEGIN, label)].size);
    h->share_manifest_size = (uint32_t)q->section[CORE_IN(BACKUP_BEGIN, share_manifest)].size;
    TRY(crypt_random(h->backup_id, ID_SIZE));
    if ((q->mechanism & KEYMGR_BACKUP_UNCONFIRMED) != 0) {
        backup_mark_unconfirmed(h);
    }
    return ERR_OK;
}

/* Checks the key's row in the newest membership list, and the share manifest that it names. */
static enum err check_key(const struct membership *membership,
                          struct bytes share_manifest,
                          const struct blob_membership_row **out)
{
    uint8_t hash[DIGEST_SIZE];
    *out = membership_recovery(membership);
    if (*out == NULL) {
        return ERR_NOTFOUND;
    }
    digest_sha256(&share_manifest, 1, hash);
    REQUIRE(keymgr_same_key(hash, (*out)->spki_hash), ERR_REFUSED);
    return ERR_OK;
}

enum err keymgr_backup_begin(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const struct blob_membership_row *recovery = NULL;
    struct backup_head head = { .index = 0 };
    struct recovery_box box = { .membership_size = 0 };
    struct membership membership;
    uint8_t front[LIMIT_BACKUP_FRONT];
    bool newer = false;
    TRY(keymgr_policies_clone(k));
    TRY(keymgr_section(q, CORE_IN(BACKUP_BEGIN, rows_key), CRYPT_KEY));
    if (q->section[CORE_IN(BACKUP_BEGIN, label)].size == 0) {
        return ERR_MALFORMED;
    }
    TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(BACKUP_BEGIN, cluster_record)], &newer));
    TRY(keymgr_membership_see(k, q->section[CORE_IN(BACKUP_BEGIN, membership)], &membership));
    TRY(check_key(&membership, q->section[CORE_IN(BACKUP_BEGIN, share_manifest)], &recovery));
    TRY(fill_head(k, q, recovery, &head));
    struct backup_share_manifest manifest;
    TRY(backup_share_manifest_parse(q->section[CORE_IN(BACKUP_BEGIN, share_manifest)], &manifest));
    const struct hybrid_public to = { head.recovery_pub,
                                      manifest.hybrid ? manifest.kem_pub
                                                      : keymgr_suite_recovery(
                                                            &k->state.cluster_record, recovery) };
    head.hybrid = to.kem != NULL;
    REQUIRE(head.hybrid || keymgr_suite(k) != SUITE_REQUIRED, ERR_SUITE_RECOVERY);
    box.policies_size = policy_change_encode_chosen(&k->state.policy, box.policies);
    enum err e = fill_box(k, q->section[CORE_IN(BACKUP_BEGIN, rows_key)], &box);
    const size_t clear = BACKUP_HEAD + q->section[CORE_IN(BACKUP_BEGIN, share_manifest)].size;
    head.box_size = (uint32_t)recovery_box_size(&box, head.hybrid);
    backup_head_write(&head, front);
    memcpy(front + BACKUP_HEAD, q->section[CORE_IN(BACKUP_BEGIN, share_manifest)].data,
           q->section[CORE_IN(BACKUP_BEGIN, share_manifest)].size);
    if (e == ERR_OK) {
        e = recovery_box_seal(&box, to, bytes_of(front, clear), front + clear);
    }
    recovery_box_wipe(&box);
    TRY(e);
    keymgr_out_put(out, front, clear + head.box_size);
    keymgr_note(k, "backup", "backup started", ERR_OK);
    return ERR_OK;
}

/* BACKUP_SIGN */

enum err keymgr_backup_sign(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    uint8_t text[BACKUP_SIGNED];
    TRY(keymgr_section(q, CORE_IN(BACKUP_SIGN, backup_id), ID_SIZE));
    TRY(keymgr_section(q, CORE_IN(BACKUP_SIGN, end), BACKUP_END_FIELDS));
    backup_signed_text(k->state.cluster_id, q->section[CORE_IN(BACKUP_SIGN, backup_id)].data,
                       q->section[CORE_IN(BACKUP_SIGN, end)].data, text);
    return ed25519_sign(k->state.id_private, bytes_of(text, sizeof text),
                        keymgr_out_space(out, 64));
}

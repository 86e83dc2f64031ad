/* SPDX-License-Identifier: Apache-2.0 */
/* Backs up the SMK alone to a Backup HSM, which stores it but never uses it, and restores it into a
 * core that has lost it but whose cluster data survives. Opening it requires the domain secret and
 * the CO password. Earlier membership lists become invalid, and ticket and login keys are not
 * restored. Key manager thread, except for work_open. */
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/login/job.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/member/rebuild.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/time.h"
#include "sks/smk/box.h"

/* -- SMK_BACKUP --------------------------------------------------------------------------- */

static enum err fill_head(struct keymgr *k, const struct core_request *q, struct smk_backup *h)
{
    if (!smk_backup_is_label(q->section[CORE_IN(SMK_BACKUP, cluster_label)]) ||
        !smk_backup_is_label(q->section[CORE_IN(SMK_BACKUP, label)])) {
        return ERR_MALFORMED;
    }
    memcpy(h->cluster_id, k->state.cluster_id, ID_SIZE);
    memcpy(h->smk_id, k->smk_id, ID_SIZE);
    memcpy(h->core_id, k->state.core_id, ID_SIZE);
    memcpy(h->id_pub, k->id_pub, sizeof h->id_pub);
    memcpy(h->domain_id, k->state.domain_id, ID_SIZE);
    h->time = keymgr_now_s(k);
    memcpy(h->cluster, q->section[CORE_IN(SMK_BACKUP, cluster_label)].data,
           q->section[CORE_IN(SMK_BACKUP, cluster_label)].size);
    memcpy(h->label, q->section[CORE_IN(SMK_BACKUP, label)].data,
           q->section[CORE_IN(SMK_BACKUP, label)].size);
    return crypt_random(h->backup_id, ID_SIZE);
}

static enum err fill_box(struct keymgr *k, const uint8_t successor[32], uint8_t *file)
{
    struct smk_box box;
    struct smk_box_keys keys = { .set = k->set };
    const struct record_row *co = record_row_of(&k->state.cluster_record, RECORD_CO);
    if (co == NULL) {
        return ERR_NOTFOUND;
    }
    if (keys.set.pending) {
        smk_set_settle(&keys.set); /* the next SMK seals nothing yet */
    }
    box.co = *co;
    memcpy(box.cuk_id, k->state.cluster_record.kk_id, ID_SIZE);
    memcpy(keys.successor, successor, sizeof keys.successor);
    enum err e = smk_box_lock(&keys, k->cuk, file, box.inner);
    bytes_wipe(&keys, sizeof keys);
    if (e == ERR_OK) {
        e = smk_box_seal(&box, k->state.dk, file, file + SMK_BACKUP_HEAD);
    }
    bytes_wipe(&box, sizeof box);
    TRY(e);
    return smk_backup_sign(k->state.id_private, file);
}

static enum err make_file(struct keymgr *k,
                          const struct core_request *q,
                          struct membership *membership,
                          uint8_t file[SMK_BACKUP])
{
    struct smk_backup head = { .time = 0 };
    uint8_t successor[32], successor_pub[32], hash[DIGEST_SIZE];
    TRY(fill_head(k, q, &head));
    smk_backup_head_write(&head, file);
    TRY(crypt_random(successor, sizeof successor));
    enum err e = ed25519_public(successor, successor_pub);
    if (e == ERR_OK) {
        e = fill_box(k, successor, file);
    }
    bytes_wipe(successor, sizeof successor); /* only the backup file keeps this key */
    TRY(e);
    const struct bytes contents = bytes_of(file, SMK_BACKUP);
    digest_sha256(&contents, 1, hash);
    return membership_put_successor(membership, successor_pub, head.time, hash);
}

enum err keymgr_smk_backup(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct membership membership;
    uint8_t file[SMK_BACKUP], sealed[LIMIT_MEMBERSHIP];
    size_t size = 0;
    bool newer = false;
    TRY(keymgr_policies_clone(k));
    TRY(keymgr_admin_undelegated(k, q->handle)); /* the backup would outlast any delegation */
    TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(SMK_BACKUP, cluster_record)], &newer));
    TRY(keymgr_membership_see(k, q->section[CORE_IN(SMK_BACKUP, membership)], &membership));
    TRY(make_file(k, q, &membership, file));
    TRY(membership_seal(&membership, &k->opener[SMK_MEMBERSHIP], sealed, &size));
    keymgr_out_put(out, sealed, size);
    keymgr_out_put(out, file, sizeof file);
    out->number = membership.version;
    keymgr_note(k, "backup", "the SMK was exported to a Backup HSM", ERR_OK);
    return ERR_OK;
}

/* -- SMK_OPEN: passwords and file ------------------------------------------------------------- */

/* job->sealed holds the file, pin[0] the CO password, and pin[1] the domain secret. */
static enum err work_open(struct keymgr_job *job)
{
    struct smk_box box;
    TRY(keymgr_job_domain_key(job, &job->pin[1]));
    const enum err e = smk_box_open(job->sealed + SMK_BACKUP_HEAD, job->dk, job->sealed, &box);
    if (e != ERR_OK) {
        /* the file is signed, so the secret is wrong */
        REQUIRE(e != ERR_BAD_TAG, ERR_KEY_AUTH);
        return e;
    }
    job->row = box.co;
    memcpy(job->kk_id, box.cuk_id, ID_SIZE);
    bytes_wipe(&box, sizeof box);
    return keymgr_job_compare(job);
}

/* The surviving membership list must name the core that made the backup. This core must be new or
 * have merely lost its keys; a removed core is refused. */
static enum err check_membership(const struct keymgr *k,
                                 const struct smk_backup *h,
                                 struct membership *r)
{
    const struct blob_membership_row *generator = membership_find(r, h->core_id);
    const struct blob_membership_row *own = membership_find_active(r, k->state.core_id);
    if (generator != NULL ? !keymgr_same_key(generator->id_pub, h->id_pub)
                          : !membership_knows(r, h->core_id)) {
        return ERR_REFUSED;
    }
    if (own == NULL) {
        REQUIRE(!membership_knows(r, k->state.core_id), ERR_EXISTS);
        return ERR_OK;
    }
    REQUIRE(keymgr_same_key(own->id_pub, k->id_pub), ERR_REFUSED);
    return ERR_OK;
}

static enum err restart(struct keymgr_job *job,
                        const struct smk_backup *h,
                        const uint8_t successor[32],
                        struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    struct keymgr_restore *r = &k->runs.restore;
    struct smk_opener opener;
    struct membership membership;
    TRY(smk_opener_make(&r->box.set, SMK_MEMBERSHIP, h->cluster_id, &opener));
    enum err e = membership_open(bytes_of(r->box.membership, r->box.membership_size), h->cluster_id,
                                 &opener, &membership);
    if (e == ERR_OK) {
        e = check_membership(k, h, &membership);
    }
    if (e == ERR_OK) {
        e = keymgr_rebuild_record(r, h->cluster_id);
    }
    if (e == ERR_OK) {
        e = keymgr_rebuild_membership(k, &membership, job->spki_hash, &opener, r);
    }
    smk_opener_wipe(&opener);
    TRY(e);
    TRY(keymgr_rebuild_set(k, r));
    TRY(keymgr_rebuild_begin(k, h->cluster_id, r));
    keymgr_out_put(out, r->membership, r->membership_size);
    out->number = r->id;
    return keymgr_rebuild_successors(&membership, successor, out);
}

static enum err use_keys(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr_restore *r = &job->k->runs.restore;
    struct smk_box_keys keys;
    struct smk_backup h;
    uint8_t id[ID_SIZE];
    struct smk_box box;
    TRY(smk_backup_read(bytes_of(job->sealed, job->sealed_size), &h));
    TRY(smk_box_open(job->sealed + SMK_BACKUP_HEAD, job->dk, job->sealed, &box));
    enum err e = smk_box_unlock(&box, job->kk, job->sealed, &keys);
    bytes_wipe(&box, sizeof box);
    TRY(e);
    r->box.set = keys.set;
    memcpy(r->box.cuk, job->kk, CRYPT_KEY);
    memcpy(r->box.dk, job->dk, CRYPT_KEY);
    memcpy(r->box.domain_id, h.domain_id, ID_SIZE);
    e = smk_id(keys.set.primary, id);
    if (e == ERR_OK && !id_equal(id, h.smk_id)) {
        e = ERR_WRONG_KEY;
    }
    if (e == ERR_OK) {
        e = restart(job, &h, keys.successor, out);
    }
    bytes_wipe(&keys, sizeof keys);
    return e;
}

static enum err finish_open(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    enum err e = job->error;
    if (e == ERR_OK) {
        if (k->state.state == CORE_INITIALISED) {
            e = use_keys(job, out);
        } else {
            e = ERR_WRONG_STATE;
        }
    }
    if (e != ERR_OK) {
        bytes_wipe(&k->runs.restore, sizeof k->runs.restore);
    }
    keymgr_note(k, "backup",
                e == ERR_OK ? "an SMK backup was opened" : "an SMK backup could not be opened", e);
    return e;
}

/* SMK_OPEN: checking the request */

static enum err open_envelopes(struct keymgr_call *call, struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    const struct keymgr_envelope domain = { .challenge =
                                                q->section[CORE_IN(SMK_OPEN, domain_challenge)],
                                            .envelope =
                                                q->section[CORE_IN(SMK_OPEN, domain_envelope)],
                                            .command = ENVELOPE_SET,
                                            .kr_id = k->state.core_id };
    const struct keymgr_envelope co = { .challenge = q->section[CORE_IN(SMK_OPEN, co_challenge)],
                                        .envelope = q->section[CORE_IN(SMK_OPEN, co_envelope)],
                                        .command = ENVELOPE_LOGIN,
                                        .role = RECORD_CO };
    TRY(keymgr_admin(k, q->handle, RECORD_HSM_SO, &handle));
    TRY(keymgr_envelope_open(k, &domain, &job->pin[1]));
    TRY(keymgr_set_check(k, handle, &job->pin[1]));
    return keymgr_envelope_open(k, &co, &job->pin[0]);
}

/* Saves the surviving membership list and cluster record while the passwords are checked. */
static void keep_data(struct keymgr_restore *r, struct bytes membership, struct bytes record)
{
    bytes_wipe(r, sizeof *r);
    r->box.membership_size = membership.size;
    r->box.record_size = record.size;
    memcpy(r->box.membership, membership.data, membership.size);
    memcpy(r->box.record, record.data, record.size);
}

static enum err prepare_open(struct keymgr_call *call,
                             struct keymgr_out *out,
                             struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct smk_backup head;
    (void)out;
    if (k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE;
    }
    TRY(keymgr_policies_clone(k));
    TRY(smk_backup_read(q->section[CORE_IN(SMK_OPEN, file)], &head));
    TRY(keymgr_section(q, CORE_IN(SMK_OPEN, spki_hash), sizeof job->spki_hash));
    if (q->section[CORE_IN(SMK_OPEN, membership)].size == 0 ||
        q->section[CORE_IN(SMK_OPEN, cluster_record)].size == 0) {
        return ERR_MALFORMED;
    }
    TRY(open_envelopes(call, job));
    memcpy(job->sealed, q->section[CORE_IN(SMK_OPEN, file)].data, SMK_BACKUP);
    job->sealed_size = SMK_BACKUP;
    memcpy(job->spki_hash, q->section[CORE_IN(SMK_OPEN, spki_hash)].data, sizeof job->spki_hash);
    memcpy(job->domain_id, head.domain_id, ID_SIZE);
    memcpy(job->owner_id, head.cluster_id, ID_SIZE);
    keep_data(&k->runs.restore, q->section[CORE_IN(SMK_OPEN, membership)],
              q->section[CORE_IN(SMK_OPEN, cluster_record)]);
    job->work = work_open;
    job->finish = finish_open;
    return ERR_OK;
}

enum err keymgr_smk_open(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_open);
}

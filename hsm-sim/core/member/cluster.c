/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a cluster: its keys, its first membership list, and the record with the PO and CO
 * passwords. Key manager thread, except for work_create. */
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/job.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "sks/scrypt_cost.h"

static const uint8_t cluster_roles[2] = { RECORD_PO, RECORD_CO };

/* The PO's row wraps CUK only if the PO may reset the CO; job->number holds HSM policy 15. */
static enum err work_create(struct keymgr_job *job)
{
    for (unsigned i = 0; i < 2; i++) {
        const bool wrap = cluster_roles[i] == RECORD_CO || job->number != 0;
        struct record_row row = {
            .role = cluster_roles[i],
            .flags = wrap ? 0 : RECORD_NO_WRAP,
            .log_n = scrypt_cost(RECORD_LOGN_CLUSTER),
            .max_fail = LIMIT_MAX_FAIL,
            .changed_at = job->now_s,
        };
        const uint8_t *wrapped_key = wrap ? job->kk : NULL;
        TRY(record_row_set(&row, job->owner_id, job->record.kk_id, keymgr_new_pin(&job->pin[i]),
                           wrapped_key));
        TRY(record_row_put(&job->record, &row));
    }
    return keymgr_job_domain_key(job, &job->pin[2]);
}

static enum err generate_set(struct keymgr *k, struct smk_set *out)
{
    out->count = 1;
    out->lk_version = k->state.lk_version + 1; /* a counter, because the clock may be wrong */
    TRY(crypt_random(out->primary, CRYPT_KEY));
    TRY(crypt_random(out->tk, CRYPT_KEY));
    return crypt_random(out->lk_private, CRYPT_KEY);
}

static enum err first_membership(struct keymgr *k,
                                 const struct keymgr_job *job,
                                 const struct smk_set *set,
                                 uint8_t out[LIMIT_MEMBERSHIP],
                                 size_t *size)
{
    SMK_OPENER_SCOPED opener = { 0 };
    struct membership membership = { .version = 1,
                                     .peer_unseal_window_s = LIMIT_PEER_UNSEAL_WINDOW_S };
    struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_ACTIVE, .suite = BLOB_SUITE };
    memcpy(membership.cluster_id, job->owner_id, ID_SIZE);
    memcpy(row.member_id, k->state.core_id, ID_SIZE);
    memcpy(row.id_pub, k->id_pub, sizeof row.id_pub);
    memcpy(row.ak_pub, k->ak_pub, sizeof row.ak_pub);
    memcpy(row.spki_hash, job->spki_hash, sizeof row.spki_hash);
    TRY(membership_put(&membership, &row));
    TRY(smk_opener_make(set, SMK_MEMBERSHIP, job->owner_id, &opener));
    return membership_seal(&membership, &opener, out, size);
}

static enum err make_cluster(struct keymgr_job *job, struct smk_set *set, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    uint8_t membership[LIMIT_MEMBERSHIP];
    uint8_t record[LIMIT_RECORD];
    size_t membership_size = 0;
    size_t record_size = 0;
    TRY(generate_set(k, set));
    TRY(first_membership(k, job, set, membership, &membership_size));
    const struct keymgr_membership m = {
        .cluster_id = job->owner_id,
        .domain_id = job->domain_id,
        .dk = job->dk,
        .cuk = job->kk,
        .set = set,
        .cluster_record = &job->record,
        .membership = bytes_of(membership, membership_size),
    };
    TRY(keymgr_become_member(k, &m));
    TRY(record_seal(&job->record, &k->opener[SMK_CLUSTER_RECORD], record, &record_size));
    keymgr_out_put(out, job->owner_id, ID_SIZE);
    keymgr_out_put(out, job->domain_id, ID_SIZE);
    keymgr_out_put(out, membership, membership_size);
    keymgr_out_put(out, record, record_size);
    keymgr_note(k, "admin", "cluster created", ERR_OK);
    return ERR_OK;
}

static enum err finish_create(struct keymgr_job *job, struct keymgr_out *out)
{
    SMK_SET_SCOPED set = { 0 };
    TRY(job->error);
    if (job->k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE;
    }
    return make_cluster(job, &set, out);
}

/* Opens the envelopes with the PO password, the CO password and the domain secret. */
static enum err open_envelopes(struct keymgr_call *call, struct keymgr_job *job)
{
    static const uint8_t roles[3] = { RECORD_PO, RECORD_CO, 0 };
    struct keymgr *k = call->k;
    struct keymgr_handle *handle = NULL;
    TRY(keymgr_admin(k, call->request->handle, RECORD_HSM_SO, &handle));
    for (size_t i = 0; i < 3; i++) {
        const struct keymgr_envelope e = {
            .challenge = call->request->section[2 * i],
            .envelope = call->request->section[2 * i + 1],
            .command = ENVELOPE_SET,
            .role = roles[i],
            .kr_id = roles[i] == 0 ? k->state.core_id : NULL,
        };
        TRY(keymgr_envelope_open(k, &e, &job->pin[i]));
        TRY(keymgr_set_check(k, handle, &job->pin[i]));
    }
    return envelope_domain_secret_check(keymgr_new_pin(&job->pin[2]));
}

static enum err prepare_create(struct keymgr_call *call,
                               struct keymgr_out *out,
                               struct keymgr_job *job)
{
    (void)out;
    if (call->k->state.state != CORE_INITIALISED) {
        return ERR_EXISTS;
    }
    TRY(keymgr_section(call->request, CORE_IN(CLUSTER_CREATE, spki_hash), sizeof job->spki_hash));
    TRY(open_envelopes(call, job));
    memcpy(job->spki_hash, call->request->section[CORE_IN(CLUSTER_CREATE, spki_hash)].data,
           sizeof job->spki_hash);
    TRY(crypt_random(job->owner_id, ID_SIZE));
    TRY(crypt_random(job->domain_id, ID_SIZE));
    TRY(crypt_random(job->kk, CRYPT_KEY));
    job->number = call->k->state.policy.value[POLICY_HSM_SO_RESET];
    job->record = (struct record){
        .kind = BLOB_CLUSTER_RECORD,
        .version = 1,
        .epoch = 1,
        .state = RECORD_ACTIVE,
    };
    memcpy(job->record.owner_id, job->owner_id, ID_SIZE);
    TRY(smk_kk_id(job->kk, job->owner_id, job->record.kk_id));
    job->work = work_create;
    job->finish = finish_create;
    return ERR_OK;
}

enum err keymgr_cluster_create(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_create);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Authorizes a rotation of the CA, and records it in the cluster record. Only a worker can name the
 * new CA's key, which it has just generated. Key manager thread. */
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/ped/internal.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "hsm-sim/core/state/time.h"
#include "sks/domain.h"
#include "sks/masking.h"

static enum err load_rotation(struct keymgr *k, struct bytes sealed, struct ca_rotation *out)
{
    bool newer = false;
    TRY(keymgr_cluster_record_see(k, sealed, &newer));
    TRY(keymgr_ticket_keys_settle(k));
    return keymgr_rotation(k, out);
}

static enum err output_rotation(struct keymgr *k,
                                const struct ca_rotation *r,
                                struct keymgr_out *out)
{
    RECORD_SCOPED cluster_record = k->state.cluster_record;
    TRY(annex_put(&cluster_record.annex, ANNEX_CA, bytes_of(r, sizeof *r)));
    return keymgr_cluster_record_reply(k, &cluster_record, out);
}

enum err keymgr_ca_start(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    (void)out;
    TRY(load_rotation(k, q->section[CORE_IN(CA_START, cluster_record)], &r));
    TRY(keymgr_clock_check(k));
    if (q->number == CA_FOR_CAUSE) {
        TRY(keymgr_admin_undelegated(k, q->handle));
    } else if (q->number != CA_OVERLAP || r.phase != CA_IDLE) {
        return ERR_WRONG_STATE;
    }
    k->rotation.handle = q->handle;
    k->rotation.version = k->state.cluster_record.version;
    k->rotation.phase = (uint8_t)q->number;
    return ERR_OK;
}

/* Records the ids of the ticket keys, so that activated roles survive a routine rotation. */
static enum err name_ticket_keys(const struct keymgr *k, struct ca_rotation *r)
{
    SMK_SET_SCOPED next = { .count = 0 };
    TRY(keymgr_first_tk_id(k, r->first_tk_id));
    if (r->for_cause != 0) {
        memset(r->tk_id, 0, sizeof r->tk_id);
        return ERR_OK;
    }
    TRY(ca_rotation_next_keys(r, k->state.cluster_id, &k->set, &next));
    TRY(smk_tk_id(k->set.tk, r->tk_id[0]));
    return smk_tk_id(next.tk, r->tk_id[1]);
}

enum err keymgr_ca_record(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    TRY(keymgr_section(q, CORE_IN(CA_RECORD, keys), 2 * sizeof r.key[0]));
    if (k->rotation.handle != q->handle || k->rotation.version != k->state.cluster_record.version) {
        return keymgr_refuse(k, "rollover", "no rotation of the CA was authorized", ERR_REFUSED);
    }
    k->rotation.handle = 0;
    TRY(keymgr_rotation(k, &r));
    put_u32(r.generation, get_u32(r.generation) + 1);
    put_u64(r.started_s, keymgr_now_s(k));
    r.phase = k->rotation.phase;
    r.for_cause = r.phase == CA_FOR_CAUSE ? 1 : 0;
    memcpy(r.lk_pub, k->lk_pub, sizeof r.lk_pub);
    memmove(r.key + 1, r.key, sizeof r.key - sizeof r.key[0]);
    memcpy(r.key, q->section[CORE_IN(CA_RECORD, keys)].data, 2 * sizeof r.key[0]);
    memcpy(call->act->record.object, r.key[0], ID_SIZE);
    TRY(crypt_random(r.salt, sizeof r.salt));
    TRY(name_ticket_keys(k, &r));
    out->number = r.phase;
    return output_rotation(k, &r, out);
}

enum err keymgr_ca_end(struct keymgr_call *call, struct keymgr_out *out)
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    TRY(load_rotation(call->k, call->request->section[CORE_IN(CA_END, cluster_record)], &r));
    if (r.phase == CA_IDLE) {
        return ERR_WRONG_STATE;
    }
    r.phase = CA_IDLE;
    return output_rotation(call->k, &r, out);
}

static uint64_t old_passwords(const struct ca_rotation *r, const struct record *record)
{
    uint64_t roles = 0;
    for (const struct record_row *row = record->row; row < record->row + record->row_count; row++) {
        struct record_row saved; /* the key holders' secret, while the role is activated */
        const struct record_row *oldest;
        if (ped_saved_row(record, row->role, &saved)) {
            oldest = &saved;
        } else {
            oldest = row;
        }
        if (oldest->changed_at <= get_u64(r->started_s)) {
            roles |= UINT64_C(1) << row->role;
        }
    }
    return roles;
}

enum err keymgr_ca_exposed(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct bytes *in = call->request->section;
    RECORD_SCOPED record = { 0 };
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    DOMAINS_SCOPED d = { 0 };
    struct ca_exposure x;
    uint8_t labels[LIMIT_DOMAINS][LIMIT_LABEL] = { { 0 } };
    size_t count = 0;
    TRY(load_rotation(call->k, in[CORE_IN(CA_EXPOSED, cluster_record)], &r));
    if (r.for_cause == 0) {
        return ERR_WRONG_STATE;
    }
    if (in[CORE_IN(CA_EXPOSED, record)].size == 0) {
        out->number = old_passwords(&r, &call->k->state.cluster_record);
        return ERR_OK;
    }
    TRY(keymgr_record_open(call->k, in[CORE_IN(CA_EXPOSED, record)], &record));
    TRY(ca_exposure_read(&r, &record.annex, &x));
    TRY(domains_decode(annex_get(&record.annex, ANNEX_DOMAINS), &d));
    for (unsigned i = 0; i < d.count; i++) {
        if (memmem(x.domain, sizeof x.domain, d.domain[i].id, ID_SIZE) != NULL) {
            memcpy(labels[count++], d.domain[i].label, LIMIT_LABEL);
        }
    }
    const bool masking = x.masking_keys > 0 &&
                         masking_exists(annex_get(&record.annex, ANNEX_MASKING_KEY), record.kk_id);
    out->number = old_passwords(&r, &record) | (masking ? CA_EXPOSED_MASKING_KEY : 0);
    keymgr_out_put(out, labels, count * LIMIT_LABEL);
    return ERR_OK;
}

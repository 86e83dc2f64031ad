/* SPDX-License-Identifier: Apache-2.0 */
/* Decides who may start an SMK rollover, and generates the next SMK. The key stays in memory until
 * the start is committed (phases.c), so a failed start leaves nothing behind. Key manager
 * thread. */
#include <string.h>

#include "base/wipe.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/time.h"

/* The policy numbers under which the cluster record stores the rollover schedule. */
enum { SCHEDULE_EVERY_S = 200, SCHEDULE_DUE_S = 201 };

struct officers {
    struct keymgr_handle *po, *co;
};

static enum err find_officers(struct keymgr *k, uint64_t po, struct bytes co, struct officers *out)
{
    TRY(keymgr_admin(k, po, RECORD_PO, &out->po));
    REQUIRE(co.size == 8, ERR_MALFORMED);
    return keymgr_admin(k, get_u64(co.data), RECORD_CO, &out->co);
}

static enum err set_schedule(struct keymgr *k, struct record *record, uint32_t every_s)
{
    const uint64_t due = keymgr_now_s(k) + every_s;
    TRY(record_policy_put(record, SCHEDULE_EVERY_S, every_s));
    REQUIRE(due <= UINT32_MAX, ERR_CLOCK);
    return record_policy_put(record, SCHEDULE_DUE_S, (uint32_t)due);
}

static enum err reply_cluster_record(struct record *record,
                                     const struct smk_opener *opener,
                                     struct keymgr_out *out)
{
    uint8_t sealed[LIMIT_RECORD];
    size_t size = 0;
    record->version++;
    TRY(record_seal(record, opener, sealed, &size));
    keymgr_out_put(out, sealed, size);
    return ERR_OK;
}

enum err keymgr_rollover_schedule(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct officers o;
    bool newer = false;
    TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(ROLLOVER_SCHEDULE, cluster_record)],
                                  &newer));
    TRY(find_officers(k, q->handle, q->section[CORE_IN(ROLLOVER_SCHEDULE, co_handle)], &o));
    TRY(keymgr_admin_undelegated(k, o.po->id)); /* a schedule outlasts any delegation token */
    TRY(keymgr_admin_undelegated(k, o.co->id));
    TRY(keymgr_clock_check(k));
    if (q->number > LIMIT_ROLLOVER_EVERY_S) {
        return ERR_MALFORMED;
    }
    RECORD_SCOPED record = k->state.cluster_record;
    TRY(set_schedule(k, &record, (uint32_t)q->number));
    return reply_cluster_record(&record, &k->opener[SMK_CLUSTER_RECORD], out);
}

static enum err check_due(struct keymgr *k, const struct core_request *q)
{
    uint32_t every_s = 0, due_s = 0;
    if (q->mechanism != ROLLOVER_SCHEDULED ||
        !record_policy_get(&k->state.cluster_record, SCHEDULE_EVERY_S, &every_s) ||
        !record_policy_get(&k->state.cluster_record, SCHEDULE_DUE_S, &due_s) || every_s == 0 ||
        keymgr_now_s(k) < due_s) {
        return keymgr_refuse(k, "rollover", "no scheduled SMK rollover is due", ERR_REFUSED);
    }
    return ERR_OK;
}

static enum err check_start(struct keymgr *k, const struct core_request *q)
{
    struct membership list;
    unsigned active = 0;
    TRY(keymgr_clock_check(k));
    TRY(keymgr_state_membership(&k->state, &list));
    for (unsigned i = 0; i < list.count; i++) {
        if (list.row[i].state == BLOB_MEMBERSHIP_ACTIVE) {
            active++;
        }
    }
    if (q->mechanism >> ROLLOVER_ABSENT_SHIFT >= active || k->set.generation > INT32_MAX ||
        q->number > (uint64_t)k->set.generation + LIMIT_ROLLOVER_SKIPPED) {
        return ERR_MALFORMED;
    }
    if (active > 1) {
        TRY(keymgr_policies_clone(k));
    }
    REQUIRE(smk_set_phase(&k->set) != ROLLOVER_RESEAL, ERR_ROLLOVER);
    return ERR_OK;
}

/* Wraps the next CUK for the officers. The salts are kept, so delegation tokens stay valid. */
static enum err replace_cuk(const struct keymgr *k,
                            const struct officers *o,
                            const uint8_t smk[CRYPT_KEY],
                            struct record *record)
{
    KEY_SCOPED(cuk);
    TRY(smk_next_cuk(smk, k->cuk, record->owner_id, cuk));
    TRY(smk_kk_id(cuk, record->owner_id, record->kk_id));
    for (struct record_row *row = record->row; row < record->row + record->row_count; row++) {
        const struct keymgr_handle *h = row->role == RECORD_PO ? o->po : o->co;
        TRY(record_row_rewrap(row, record->owner_id, record->kk_id, h->password_key, cuk));
    }
    return ERR_OK;
}

/* Generates the next SMK. `o` is NULL without the officers' passwords; CUK then stays the same. */
static enum err generate_next_smk(struct keymgr *k,
                                  const struct core_request *q,
                                  const struct officers *o,
                                  struct keymgr_out *out)
{
    SMK_SET_SCOPED next = { .count = 1 };
    SMK_OPENER_SCOPED opener = { 0 };
    RECORD_SCOPED record = k->state.cluster_record;
    struct keymgr_draft *d = &k->runs.draft;
    uint32_t every_s = 0;
    TRY(crypt_random(next.primary, CRYPT_KEY));
    TRY(smk_opener_make(&next, SMK_CLUSTER_RECORD, k->state.cluster_id, &opener));
    if (o != NULL) {
        TRY(replace_cuk(k, o, next.primary, &record));
    }
    if (record_policy_get(&record, SCHEDULE_EVERY_S, &every_s)) {
        TRY(set_schedule(k, &record, every_s));
    }
    TRY(reply_cluster_record(&record, &opener, out));
    memcpy(d->smk, next.primary, CRYPT_KEY);
    memcpy(d->smk_id, opener.key[0].smk_id, ID_SIZE);
    d->until_ms = clock_boot_ms(k->clock) + LIMIT_ROLLOVER_DRAFT_MS;
    d->generation = (q->number > k->set.generation ? (uint32_t)q->number : k->set.generation) + 1;
    d->absent = (uint8_t)(q->mechanism >> ROLLOVER_ABSENT_SHIFT);
    d->for_cause = (q->mechanism & ROLLOVER_FOR_CAUSE) != 0;
    out->number = d->generation;
    return ERR_OK;
}

enum err keymgr_rollover_start(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct officers o;
    bool newer = false;
    TRY(keymgr_cluster_record_see(k, q->section[CORE_IN(ROLLOVER_START, cluster_record)], &newer));
    TRY(check_start(k, q));
    if ((q->mechanism & ROLLOVER_SCHEDULED) != 0) {
        TRY(check_due(k, q));
        return generate_next_smk(k, q, NULL, out);
    }
    TRY(find_officers(k, q->handle, q->section[CORE_IN(ROLLOVER_START, co_handle)], &o));
    if ((q->mechanism & ROLLOVER_FOR_CAUSE) != 0) {
        TRY(keymgr_admin_undelegated(k, o.po->id));
        TRY(keymgr_admin_undelegated(k, o.co->id));
    }
    return generate_next_smk(k, q, o.po->delegation || o.co->delegation ? NULL : &o, out);
}

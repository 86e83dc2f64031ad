/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the recovery shares reset the PO's password, if the PO has allowed that. The permission is
 * in the cluster record, so joiners and backups have it. Key manager thread. */
#include <string.h>

#include "hsm-sim/core/login/officer.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/recovery_shares.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "proto/approval.h"

enum err keymgr_po_reset_allow(struct keymgr_call *call, struct keymgr_out *out)
{
    static const uint8_t allowed = 1;
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    RECORD_SCOPED edited = { 0 };
    struct membership list;
    REQUIRE(q->number <= 1, ERR_MALFORMED);
    const struct bytes note = bytes_of_text(q->number != 0 ? "allowed" : "forbidden");
    memcpy(call->act->record.note, note.data, note.size);
    call->act->record.note_size = note.size;
    TRY(keymgr_cluster_record_edit(k, q->section[CORE_IN(PO_RESET_ALLOW, cluster_record)],
                                   &edited));
    TRY(keymgr_admin_undelegated(k, q->handle));
    if (q->number == 0) {
        annex_remove(&edited.annex, ANNEX_PO_RESET);
    } else {
        TRY(keymgr_membership_see(k, q->section[CORE_IN(PO_RESET_ALLOW, membership)], &list));
        REQUIRE(!ped_is_enrolled(k, &edited, RECORD_PO), ERR_ROLE);
        REQUIRE(membership_recovery(&list) != NULL, ERR_NOTFOUND);
        TRY(annex_put(&edited.annex, ANNEX_PO_RESET, bytes_of(&allowed, sizeof allowed)));
    }
    return keymgr_cluster_record_reply(k, &edited, out);
}

/* Removing a rule without its approvers takes the PO and the shares. After a reset the shares would
 * count as both, so they lose that power over every existing rule. */
static enum err detach_rules(struct annex *annex, uint64_t *count)
{
    uint8_t edited[LIMIT_ANNEX_SECTION + LIMIT_APPROVAL_RULE];
    size_t size = 0;
    for (struct bytes list = annex_get(annex, ANNEX_APPROVAL); list.size > 0;) {
        struct approval_rule rule;
        TRY(approval_rule_next(&list, &rule));
        if (approval_id_is_set(rule.recovery)) {
            (*count)++;
        }
        memset(rule.recovery, 0, sizeof rule.recovery);
        size += approval_rule_encode(&rule, edited + size);
    }
    return annex_put(annex, ANNEX_APPROVAL, bytes_of(edited, size));
}

static enum err finish_reset(struct keymgr_job *job, struct keymgr_out *out)
{
    uint64_t detached = 0;
    TRY(job->error);
    TRY(detach_rules(&job->record.annex, &detached));
    TRY(keymgr_officer_reply(job, out));
    out->number = detached;
    keymgr_note(job->k, "admin", "PO password reset by recovery shares", ERR_OK);
    return ERR_OK;
}

/* The shares must carry the new password's ts, or a daemon could pair them with its own. */
static enum err check_shares(struct keymgr_call *call, const struct envelope_pin *password)
{
    const struct bytes *in = call->request->section;
    const struct keymgr_recovery_shares shares = {
        .challenge = in[CORE_IN(PO_RESET, shares_challenge)],
        .envelope = in[CORE_IN(PO_RESET, shares)],
        .smk_id = in[CORE_IN(PO_RESET, recovery_smk_id)],
        .ts = password->ts,
    };
    __attribute__((cleanup(recovery_key_wipe))) struct recovery_key key = { 0 };
    struct membership list;
    TRY(keymgr_membership_see(call->k, in[CORE_IN(PO_RESET, membership)], &list));
    const struct blob_membership_row *recovery = membership_recovery(&list);
    REQUIRE(recovery != NULL, ERR_NOTFOUND);
    return keymgr_recovery_join(call, &shares, recovery->ak_pub, &key);
}

static enum err prepare_reset(struct keymgr_call *call,
                              struct keymgr_out *out,
                              struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct bytes *in = call->request->section;
    const struct keymgr_envelope e = {
        .challenge = in[CORE_IN(PO_RESET, challenge)],
        .envelope = in[CORE_IN(PO_RESET, envelope)],
        .command = ENVELOPE_SET,
        .role = RECORD_PO,
        .kr_id = k->state.cluster_id,
    };
    bool newer = false;
    (void)out;
    TRY(keymgr_cluster_record_see(k, in[CORE_IN(PO_RESET, cluster_record)], &newer));
    /* This spends the challenge, so a refused request does not work once the PO allows resets. */
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(keymgr_officer_check_po_reset(k));
    TRY(keymgr_new_pin_check(&job->pin[0], NULL));
    TRY(check_shares(call, &job->pin[0]));
    job->finish = finish_reset;
    return keymgr_officer_prepare_reset(job, RECORD_PO);
}

enum err keymgr_po_reset(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_reset);
}

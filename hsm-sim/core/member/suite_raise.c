/* SPDX-License-Identifier: Apache-2.0 */
/* Irreversibly enables or requires suite 2 (hybrid ML-KEM) for the cluster. Key manager thread. */
#include <string.h>

#include "hsm-sim/core/login/recovery_shares.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/suite.h"

static enum err add_recovery(struct keymgr_call *call,
                             const struct membership *list,
                             struct suite_section *s)
{
    const struct bytes *in = call->request->section;
    const struct keymgr_recovery_shares shares = {
        .challenge = in[CORE_IN(SUITE_RAISE, challenge)],
        .envelope = in[CORE_IN(SUITE_RAISE, envelope)],
        .smk_id = in[CORE_IN(SUITE_RAISE, recovery_smk_id)],
    };
    const struct blob_membership_row *recovery = membership_recovery(list);
    __attribute__((cleanup(recovery_key_wipe))) struct recovery_key key = { 0 };
    if (recovery == NULL) {
        return ERR_NOTFOUND;
    }
    REQUIRE(shares.envelope.size == envelope_pin_size(true), ERR_SUITE);
    TRY(keymgr_recovery_join(call, &shares, recovery->ak_pub, &key));
    memcpy(s->recovery_pub, key.ak_pub, sizeof s->recovery_pub);
    return hybrid_kem_public(key.kem_seed, s->recovery_kem);
}

enum err keymgr_suite_raise(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    RECORD_SCOPED edited = { 0 };
    struct suite_section s = { 0 };
    struct membership list;
    TRY(keymgr_admin_undelegated(k, q->handle));
    if (q->number != SUITE_HYBRID && q->number != SUITE_REQUIRED) {
        return ERR_MALFORMED;
    }
    TRY(keymgr_suite_allow(k, true));
    TRY(keymgr_cluster_record_edit(k, q->section[CORE_IN(SUITE_RAISE, cluster_record)], &edited));
    TRY(keymgr_membership_see(k, q->section[CORE_IN(SUITE_RAISE, membership)], &list));
    const struct bytes before = annex_get(&edited.annex, ANNEX_SUITE);
    const bool has_shares = q->section[CORE_IN(SUITE_RAISE, envelope)].size > 0;
    size_t size;
    if (has_shares || before.size == sizeof s) {
        size = sizeof s;
    } else {
        size = sizeof s.level;
    }
    if (before.size == sizeof s) {
        memcpy(&s, before.data, sizeof s);
    }
    const bool required = q->number == SUITE_REQUIRED || keymgr_suite(k) == SUITE_REQUIRED;
    s.level = required ? SUITE_REQUIRED : SUITE_HYBRID;
    if (has_shares) {
        TRY(add_recovery(call, &list, &s));
    }
    TRY(annex_put(&edited.annex, ANNEX_SUITE, bytes_of(&s, size)));
    if (required && keymgr_suite_of_backups(&edited, &list) == 1) {
        return ERR_SUITE_RECOVERY; /* backups to a classical recovery key would fail */
    }
    const struct bytes note = bytes_of_text(required ? "suite 2 required" : "suite 2");
    memcpy(call->act->record.note, note.data, note.size);
    call->act->record.note_size = note.size;
    return keymgr_cluster_record_reply(k, &edited, out);
}

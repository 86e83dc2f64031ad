/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, sets and removes approval rules. They are in the cluster record, which every core keeps in
 * its own state, so replaying an old keyring record cannot remove one. Key manager thread. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "hsm-sim/core/quorum/quorum.h"
#include "hsm-sim/core/login/recovery_shares.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "proto/account.h"
#include "proto/stored/key_rule.h"
#include "sks/recovery.h"

/* -- the recovery shares -- */

/* Gets the recovery key's public key, or zeros if the cluster has none. */
static enum err recovery_public(const struct keymgr *k, uint8_t out[32])
{
    struct membership membership;
    TRY(keymgr_state_membership(&k->state, &membership));
    const struct blob_membership_row *row = membership_recovery(&membership);
    memset(out, 0, 32);
    if (row != NULL) {
        memcpy(out, row->ak_pub, 32);
    }
    return ERR_OK;
}

/* Accepts only the recovery key from when the rule was set, as the PO might create a new one. */
static enum err check_shares(struct keymgr_call *call, const struct approval_rule *rule)
{
    struct keymgr *k = call->k;
    __attribute__((cleanup(recovery_key_wipe))) struct recovery_key key = { 0 };
    uint8_t current[32];
    const struct keymgr_recovery_shares shares = {
        .challenge = call->request->section[CORE_IN(APPROVAL_RULE, challenge)],
        .envelope = call->request->section[CORE_IN(APPROVAL_RULE, envelope)],
        .smk_id = call->request->section[CORE_IN(APPROVAL_RULE, recovery_smk_id)],
    };
    TRY(recovery_public(k, current));
    if (!approval_id_is_set(rule->recovery) || !id_equal(rule->recovery, current)) {
        return ERR_WRONG_KEY;
    }
    return keymgr_recovery_join(call, &shares, current, &key);
}

/* -- changing a rule -- */

/* Adds, replaces or removes the target's rule, keeping the order. *old gets the previous one. */
static enum err edit(struct annex *annex,
                     const struct approval_rule *rule,
                     struct approval_rule *old)
{
    uint8_t edited[LIMIT_ANNEX_SECTION + LIMIT_APPROVAL_RULE + LIMIT_APPROVAL_RULE];
    size_t size = 0;
    for (struct bytes list = annex_get(annex, ANNEX_APPROVAL); list.size > 0;) {
        struct approval_rule other;
        TRY(approval_rule_next(&list, &other));
        if (approval_same_target(&other.target, &rule->target)) {
            *old = other;
            if (rule->count > 0) {
                size += approval_rule_encode(rule, edited + size);
            }
        } else {
            size += approval_rule_encode(&other, edited + size);
        }
    }
    if (rule->count > 0 && old->count == 0) {
        size += approval_rule_encode(rule, edited + size);
    } else if (old->count == 0) {
        return ERR_NOTFOUND;
    }
    return annex_put(annex, ANNEX_APPROVAL, bytes_of(edited, size));
}

/* Requires the target's current quorum, so that a narrower rule cannot undercut a wider one. */
static enum err require_quorum(struct keymgr_call *call, const struct approval_rule *rule)
{
    struct approval_text t = { 0 };
    approval_text_line(&t, "Operation: %s the approval rule for %s",
                       rule->count > 0 ? "set" : "remove",
                       approval_operation_name(rule->target.operation));
    if (rule->key_name[0] != '\0') {
        approval_text_quoted(&t, "Key name", bytes_of_text(rule->key_name));
    }
    if (rule->count > 0) {
        approval_text_line(&t, "New quorum: %u of %u", rule->need, rule->count);
        approval_text_approvers(&t, "New approver", rule);
        approval_text_line(&t, "New request lifetime: %" PRIu32 " s", rule->life_s);
        approval_text_hex(&t, "Removable by recovery key", bytes_of(rule->recovery, ID_SIZE));
    }
    return approval_require(call, &rule->target, &t);
}

static enum err audit_change(struct keymgr_call *call,
                             const struct approval_rule *rule,
                             bool by_shares)
{
    const char *name = approval_operation_name(rule->target.operation);
    char note[LIMIT_AUDIT_TEXT], key[ACCOUNT_KEY_TEXT];
    if (rule->key_name[0] != '\0') {
        TRY(approval_audit(call, &rule->target, "key of approval rule", rule->key_name));
    }
    if (rule->count == 0) {
        const char *what =
            by_shares ? "approval rule removed by recovery shares" : "approval rule removed";
        TRY(approval_audit(call, &rule->target, what, name));
    }
    for (unsigned i = 0; i < rule->count; i++) {
        (void)snprintf(note, sizeof note, "%.32s, %u of %u: %.32s %s", name, rule->need,
                       rule->count, rule->approver[i].name,
                       account_key_text(ACCOUNT_SSH, rule->approver[i].key, key));
        TRY(approval_audit(call, &rule->target, "approver named", note));
    }
    if (call->k->acts.log == NULL) {
        return ERR_OK;
    }
    return keymgr_events_commit(call->k);
}

enum err keymgr_approval_rule(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    RECORD_SCOPED edited = { 0 };
    struct bytes encoded = q->section[CORE_IN(APPROVAL_RULE, rule)];
    const bool by_shares = q->section[CORE_IN(APPROVAL_RULE, envelope)].size > 0;
    struct approval_rule rule, old = { 0 };
    uint8_t recovery[32];
    TRY(keymgr_cluster_record_edit(k, q->section[CORE_IN(APPROVAL_RULE, cluster_record)], &edited));
    TRY(keymgr_admin_undelegated(k, q->handle));
    TRY(approval_rule_next(&encoded, &rule));
    if (encoded.size != 0 || (by_shares && rule.count > 0)) {
        return ERR_MALFORMED;
    }
    approval_rule_resolve(&rule);
    TRY(recovery_public(k, recovery));
    memcpy(rule.recovery, recovery, sizeof rule.recovery);
    rule.version = edited.version + 1;
    TRY(edit(&edited.annex, &rule, &old));
    if (by_shares) {
        TRY(check_shares(call, &old));
    } else {
        TRY(require_quorum(call, &rule));
    }
    TRY(audit_change(call, &rule, by_shares));
    return keymgr_cluster_record_reply(k, &edited, out);
}

enum err keymgr_approval_rules(struct keymgr_call *call, struct keymgr_out *out)
{
    bool newer = false;
    TRY(keymgr_cluster_record_see(
        call->k, call->request->section[CORE_IN(APPROVAL_RULES, cluster_record)], &newer));
    const struct bytes rules = approval_rules(call->k);
    keymgr_out_put(out, rules.data, rules.size);
    return recovery_public(call->k, keymgr_out_space(out, 32));
}

enum err keymgr_approval_guards(struct keymgr_call *call, struct keymgr_out *out)
{
    uint8_t rules[LIMIT_ANNEX_SECTION + LIMIT_APPROVAL_RULE];
    struct keymgr_handle *session = NULL;
    size_t size = 0;
    TRY(keymgr_session(call->k, call->request->handle, &session));
    for (struct bytes list = approval_rules(call->k); list.size > 0;) {
        struct approval_rule rule;
        const struct approval_target *t = &rule.target;
        TRY(approval_rule_next(&list, &rule));
        if ((t->operation == APPROVAL_KEY || t->operation == APPROVAL_CLONE) &&
            (!approval_id_is_set(t->keyring_id) ||
             id_equal(t->keyring_id, session->ticket.keyring_id))) {
            size += approval_rule_encode(&rule, rules + size);
        }
    }
    keymgr_out_put(out, rules, size);
    return ERR_OK;
}

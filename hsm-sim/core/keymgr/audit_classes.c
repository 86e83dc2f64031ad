/* SPDX-License-Identifier: Apache-2.0 */
/* Issues and applies the cluster's audit class setting (proto/audit/classes.h).
 *
 * Officers can add a member and create its auditor, so membership alone must not be enough to stop
 * another auditor's log. A core that has an auditor therefore applies a setting in full only if it
 * was issued under the same auditor password; from any other it only adds classes. Key manager
 * thread. */
#include <string.h>

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/class_tags.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"
#include "proto/audit/classes.h"

enum err keymgr_audit_classes_issue(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct keymgr *k = call->k;
    const uint64_t current = call->request->number;
    if (k->acts.log == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (current > UINT32_MAX) {
        return ERR_MALFORMED; /* so that a caller cannot exhaust the generation counter */
    }
    const uint64_t own = audit_log_shared(k->acts.log)->generation;
    uint8_t *setting = keymgr_out_space(out, AUDIT_SETTING);
    out->number = cluster_auditor_is_own(k) ? KEYMGR_ALL_MEMBERS : 0;
    put_u32(setting, audit_log_classes(k->acts.log));
    put_u64(setting + AUDIT_SETTING_GENERATION, (own > current ? own : current) + 1);
    memcpy(setting + AUDIT_SETTING_ISSUER, k->state.core_id, ID_SIZE);
    TRY(class_tags_put(k, setting, AUDIT_SETTING_AUDITOR_TAG));
    return class_tags_put(k, setting, AUDIT_SETTING_CLUSTER_TAG);
}

/* `hold` is left to the core's own auditor, because only that role can free a held log. */
static unsigned classes_to_apply(const struct keymgr *k, struct bytes setting)
{
    const unsigned wanted = audit_setting_classes(setting) & AUDIT_CHOICES;
    const unsigned own = audit_log_classes(k->acts.log);
    const uint8_t *key = audit_log_shared(k->acts.log)->auditor_key;
    if (k->state.auditor.role == 0) {
        return wanted & ~(unsigned)AUDIT_HOLD;
    }
    const bool same_auditor = !bytes_all_zero(bytes_of(key, CRYPT_KEY)) &&
                              class_tags_has(k, setting.data, AUDIT_SETTING_AUDITOR_TAG);
    if (same_auditor) {
        return wanted;
    }
    return own | (wanted & ~(unsigned)AUDIT_HOLD);
}

static enum err apply_classes(struct keymgr *k, struct bytes setting)
{
    const unsigned classes = classes_to_apply(k, setting) | AUDIT_LOGMANAGE;
    const bool in_full = classes == (audit_setting_classes(setting) | AUDIT_LOGMANAGE);
    char text[AUDIT_CHOICE_TEXT];
    struct audit_record r = { .class = AUDIT_LOGMANAGE,
                              .what = in_full ? "cluster's audit classes applied"
                                              : "cluster's audit classes applied in part",
                              .time_s = keymgr_now_s(k) };
    if (in_full && classes == audit_log_classes(k->acts.log)) {
        return ERR_OK;
    }
    audit_choice_text(classes, text);
    r.note_size = strlen(text);
    memcpy(r.note, text, r.note_size);
    memcpy(r.object, setting.data + AUDIT_SETTING_ISSUER, ID_SIZE);
    if (!audit_log_has_space(k->acts.log, AUDIT_RECOVERY)) {
        TRY(keymgr_act_may(k, AUDIT_MANAGE));
    }
    audit_log_set_classes(k->acts.log, classes);
    keymgr_note(k, "audit", r.what, ERR_OK);
    return keymgr_events_add(k, &r);
}

enum err keymgr_audit_classes_seen(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes setting = call->request->section[CORE_IN(AUDIT_CLASSES_SEEN, setting)];
    if (k->acts.log == NULL) {
        return ERR_UNSUPPORTED;
    }
    TRY(keymgr_section(call->request, CORE_IN(AUDIT_CLASSES_SEEN, setting), AUDIT_SETTING));
    if (!class_tags_has(k, setting.data, AUDIT_SETTING_CLUSTER_TAG)) {
        return keymgr_refuse(k, "audit", "class setting is not from this cluster", ERR_BAD_TAG);
    }
    out->number = audit_setting_generation(setting);
    if (out->number <= audit_log_shared(k->acts.log)->generation) {
        return ERR_OK;
    }
    TRY(apply_classes(k, setting));
    TRY(keymgr_events_commit(k));
    struct audit_shared shared = *audit_log_shared(k->acts.log);
    shared.generation = out->number;
    const enum err e = audit_log_set_shared(k->acts.log, &shared);
    bytes_wipe(&shared, sizeof shared);
    return keymgr_events_written(k, e);
}

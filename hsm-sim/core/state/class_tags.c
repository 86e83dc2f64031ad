/* SPDX-License-Identifier: Apache-2.0 */
/* Computes and verifies the tags of the audit class setting. */
#include "hsm-sim/core/state/class_tags.h"

#include <string.h>

#include "hsm-sim/core/state/memory.h"
#include "proto/audit/classes.h"

#define TAG 32u

/* Both tags cover everything that precedes them. The auditor's needs the CUK, too, so that the
 * replicated state alone does not let anyone test guesses of the password. */
static enum err make_tag(const struct keymgr *k,
                         const uint8_t cuk[CRYPT_KEY],
                         const uint8_t *setting,
                         size_t offset,
                         uint8_t out[TAG])
{
    const bool of_auditor = offset == AUDIT_SETTING_AUDITOR_TAG;
    struct bytes salt;
    if (of_auditor) {
        salt = bytes_of(audit_log_shared(k->acts.log)->auditor_key, CRYPT_KEY);
    } else {
        salt = bytes_of(k->state.cluster_id, ID_SIZE);
    }
    return crypt_hk(bytes_of(cuk, CRYPT_KEY), salt,
                    of_auditor ? "audit-classes-auditor" : "audit-classes",
                    bytes_of(setting, offset), out, TAG);
}

enum err class_tags_put(const struct keymgr *k, uint8_t *setting, size_t offset)
{
    return make_tag(k, k->cuk, setting, offset, setting + offset);
}

bool class_tags_has(const struct keymgr *k, const uint8_t *setting, size_t offset)
{
    uint8_t tag[TAG];
    return make_tag(k, k->cuk, setting, offset, tag) == ERR_OK &&
           memory_equal(tag, setting + offset, TAG);
}

enum err class_tags_renew(const struct keymgr *k,
                          struct bytes setting,
                          const uint8_t cuk[CRYPT_KEY],
                          uint8_t *out)
{
    memcpy(out, setting.data, setting.size);
    if (setting.size != AUDIT_SETTING || !class_tags_has(k, out, AUDIT_SETTING_CLUSTER_TAG)) {
        return ERR_OK;
    }
    if (k->acts.log != NULL && class_tags_has(k, out, AUDIT_SETTING_AUDITOR_TAG)) {
        TRY(make_tag(k, cuk, out, AUDIT_SETTING_AUDITOR_TAG, out + AUDIT_SETTING_AUDITOR_TAG));
    }
    return make_tag(k, cuk, out, AUDIT_SETTING_CLUSTER_TAG, out + AUDIT_SETTING_CLUSTER_TAG);
}

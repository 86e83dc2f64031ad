/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the auditor key from the Auditor's password and stores it. The key authenticates
 * cluster-wide audit class settings.
 *
 * With it, a core recognizes the settings that were issued under the same password. The Raft
 * command AuditClasses replicates the setting of proto/audit/classes.h, in the notation of
 * docs/internals/formats.md:
 *
 *   auditor key = first 32 bytes of scrypt(password, 32 zeros || cluster_id || 02)
 *   auditor tag = HK(CUK, auditor key, "audit-classes-auditor", the 28 bytes before it, 32)
 *   cluster tag = HK(CUK, cluster_id, "audit-classes", the 60 bytes before it, 32)
 *
 * A core ignores a setting whose generation has not increased, and refuses one with a wrong
 * cluster tag. When it first sees cluster version 11, it adds the class `first` if it has the
 * initial classes and generation 0. Bit 31 of the stored classes marks that step. */
#include "hsm-sim/core/login/auditor_key.h"

#include <string.h>

#include "hsm-sim/core/state/audit_encryption.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/memory.h"
#include "sks/scrypt_cost.h"

static bool has_key(const struct keymgr *k)
{
    return !bytes_all_zero(bytes_of(audit_log_shared(k->acts.log)->auditor_key, CRYPT_KEY));
}

void auditor_key_prepare(const struct keymgr *k, struct keymgr_job *job, bool new_password)
{
    job->derives_auditor_key = job->row.role == RECORD_AUDITOR && k->acts.log != NULL &&
                               k->state.state >= CORE_MEMBER && (new_password || !has_key(k));
    memcpy(job->cluster_id, k->state.cluster_id, ID_SIZE);
    if (job->row.role == RECORD_AUDITOR) {
        memcpy(job->owner_id, cluster_auditor_row_owner(k), ID_SIZE);
    }
}

enum err auditor_key_derive(struct keymgr_job *job, struct bytes password)
{
    const struct record_row row = { .role = RECORD_AUDITOR,
                                    .log_n = scrypt_cost(RECORD_LOGN_CLUSTER) };
    uint8_t dk[RECORD_DK];
    if (!job->derives_auditor_key) {
        return ERR_OK;
    }
    const enum err e = record_derive(&row, job->cluster_id, password, dk);
    memcpy(job->auditor_key, dk, sizeof job->auditor_key);
    bytes_wipe(dk, sizeof dk);
    return e;
}

/* A new password always replaces the key, with zeros if the core has no cluster. */
enum err auditor_key_keep(struct keymgr_job *job, bool new_password)
{
    struct keymgr *k = job->k;
    if (job->row.role != RECORD_AUDITOR || k->acts.log == NULL ||
        (!new_password && (!job->derives_auditor_key || has_key(k)))) {
        return ERR_OK;
    }
    TRY(keymgr_events_commit(k));
    struct audit_shared shared = *audit_log_shared(k->acts.log);
    memcpy(shared.auditor_key, job->auditor_key, sizeof shared.auditor_key);
    const enum err e = audit_log_set_shared(k->acts.log, &shared);
    bytes_wipe(&shared, sizeof shared);
    TRY(keymgr_events_written(k, e));
    return audit_encryption_reconsider(k);
}

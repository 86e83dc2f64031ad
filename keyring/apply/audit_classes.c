/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the cluster's audit class setting. Only cores can verify it. Runs inside apply. */
#include "keyring/apply/internal.h"
#include "proto/audit/classes.h"

#include "command.pb-c.h"

enum err apply_audit_classes(struct apply *a, const struct Ringkeep__Command *c)
{
    Ringkeep__ClusterRow row = *a->cluster;
    const uint64_t generation = audit_setting_generation(wire_bytes(c->audit_classes->setting));
    if (generation == 0) {
        return ERR_MALFORMED;
    }
    if (generation <= audit_setting_generation(wire_bytes(row.audit_classes))) {
        return ERR_REFUSED;
    }
    row.has_audit_classes = 1;
    row.audit_classes = c->audit_classes->setting;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

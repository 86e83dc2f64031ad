/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's audit class setting. A core issues it for its auditor, the replicated state carries
 * it, and every core verifies it (docs/internals/audit-format.md). Little-endian:
 *   u32 classes, u64 generation, issuing core 16, auditor tag 32, cluster tag 32. Pure. */
#ifndef RINGKEEP_PROTO_AUDIT_CLASSES_H
#define RINGKEEP_PROTO_AUDIT_CLASSES_H

#include "proto/audit/audit.h"

#define AUDIT_SETTING 92u
enum audit_setting_offset {
    AUDIT_SETTING_GENERATION = 4,
    AUDIT_SETTING_ISSUER = 12,
    AUDIT_SETTING_AUDITOR_TAG = 28,
    AUDIT_SETTING_CLUSTER_TAG = 60
};

/* Read a field without authenticating the setting. Both return 0 if its size is wrong. */
static inline uint32_t audit_setting_classes(struct bytes b)
{
    if (b.size != AUDIT_SETTING) {
        return 0;
    }
    return get_u32(b.data);
}

static inline uint64_t audit_setting_generation(struct bytes b)
{
    if (b.size != AUDIT_SETTING) {
        return 0;
    }
    return get_u64(b.data + AUDIT_SETTING_GENERATION);
}

#endif

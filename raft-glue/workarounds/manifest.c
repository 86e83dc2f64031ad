/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the manifest that serves as libraft's snapshot. Pure functions; any
 * thread. */
#include "raft-glue/workarounds/manifest.h"

#include <string.h>

enum { AT_CLUSTER = 8, AT_RECOVERY_EPOCH = 24, AT_INDEX = 40, AT_STATE = 48, AT_ZERO = 56 };

static const char magic[8] = { 'R', 'K', 'M', 'A', 'N', 'I', 'F', '1' };

void manifest_write(const struct replica_manifest *m, uint8_t out[MANIFEST_SIZE])
{
    memset(out, 0, MANIFEST_SIZE);
    memcpy(out, magic, sizeof(magic));
    memcpy(out + AT_CLUSTER, m->cluster_id, ID_SIZE);
    memcpy(out + AT_RECOVERY_EPOCH, m->recovery_epoch, ID_SIZE);
    put_u64(out + AT_INDEX, m->index);
    put_u64(out + AT_STATE, m->state_index);
}

enum err manifest_read(struct bytes bytes, struct replica_manifest *out)
{
    struct replica_manifest m;
    if (bytes.size != MANIFEST_SIZE || memcmp(bytes.data, magic, sizeof(magic)) != 0 ||
        !bytes_all_zero(bytes_of(bytes.data + AT_ZERO, MANIFEST_SIZE - AT_ZERO))) {
        return ERR_CORRUPT;
    }
    memcpy(m.cluster_id, bytes.data + AT_CLUSTER, ID_SIZE);
    memcpy(m.recovery_epoch, bytes.data + AT_RECOVERY_EPOCH, ID_SIZE);
    m.index = get_u64(bytes.data + AT_INDEX);
    m.state_index = get_u64(bytes.data + AT_STATE);
    if (m.index == 0 || m.state_index > m.index) {
        return ERR_CORRUPT;
    }
    *out = m;
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The 64-byte manifest that serves as libraft's snapshot. It identifies the cluster's history, the
 * last index covered, and the index that a store must have reached to contain all of it. libraft
 * keeps a snapshot in memory and sends it as one message, so the state itself is transferred
 * separately (docs/internals/replication.md 5, 21).
 *
 * Layout: "RKMANIF1", cluster id, recovery epoch, u64 index, u64 state index, zeros. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_MANIFEST_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_MANIFEST_H

#include "base/bytes.h"
#include "raft-glue/replica.h"

#define MANIFEST_SIZE 64u

void manifest_write(const struct replica_manifest *m, uint8_t out[MANIFEST_SIZE]);
/* Decodes a manifest. Returns ERR_CORRUPT if the bytes are not a valid one. */
enum err manifest_read(struct bytes bytes, struct replica_manifest *out) MUST_USE;

#endif

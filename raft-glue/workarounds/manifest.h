/* SPDX-License-Identifier: Apache-2.0 */
/* The 64 bytes that are libraft's snapshot: which history, up to where, and how far a store
 * must have come to hold all of it. libraft holds a snapshot in memory and sends it as one
 * message, so the state itself moves beside it (docs/internals/replication.md 5, 21).
 *
 * Layout: "RKMANIF1", cluster id, incarnation, u64 index, u64 state index, zeros. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_MANIFEST_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_MANIFEST_H

#include "base/bytes.h"
#include "raft-glue/replica.h"

#define MANIFEST_SIZE 64u

void manifest_write(const struct replica_manifest *m, uint8_t out[MANIFEST_SIZE]);
/* ERR_CORRUPT: not such bytes. */
enum err manifest_read(struct bytes bytes, struct replica_manifest *out) MUST_USE;

#endif

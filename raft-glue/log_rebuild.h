/* SPDX-License-Identifier: Apache-2.0 */
/* Builds a new log for a sole survivor whose store is sound and whose log is not
 * (docs/internals/replication.md 9). The new log is a snapshot at the store's index, followed by
 * the entries that can still be read from the old one. The member is its only voter. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_REBUILD_H
#define RINGKEEP_RAFT_GLUE_LOG_REBUILD_H

#include "raft-glue/log_check.h"
#include "raft-glue/replica.h"

/* The intact entries that directly follow the store's index. The store commits after a write is
 * acknowledged, so they can hold acknowledged writes. */
struct log_salvage {
    struct rollback_point last; /* the store's index if there are none, with term 0 if unknown */
    struct buf batches;
};
/* Reads them from the log or from the one that was set aside, whichever reaches further. The caller
 * frees `batches`. ERR_IO, ERR_NOMEM. */
enum err log_salvage(const char *dir, uint64_t store_index, struct log_salvage *out) MUST_USE;

struct log_rebuild {
    struct replica_manifest manifest; /* both indexes are the store's */
    uint64_t raft_id;
    const char *address;
    uint64_t term; /* the highest that the member is known to have had */
};
/* Sets the old log aside and writes the new one. Safe to repeat after a crash. ERR_IO, ERR_NOMEM.
 */
enum err log_rebuild(const char *dir, const struct log_rebuild *plan) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery from quorum loss (docs/internals/replication.md 9): appends to a stopped member's log a
 * configuration that contains only this member. libraft is not closed, so the process
 * must exit afterward. This header exposes no libraft type. */
#ifndef RINGKEEP_RAFT_GLUE_RECOVER_H
#define RINGKEEP_RAFT_GLUE_RECOVER_H

#include "raft-glue/workarounds/rollback.h"

/* Compares two surviving members: whether the log that ends at `a` holds more acknowledged entries.
 * The term is compared first, since a longer tail in an older term was never committed. */
bool recover_has_more(struct rollback_point a, struct rollback_point b);
enum err recover_alone(const char *raft_dir,
                       uint64_t raft_id,
                       const char *address,
                       char *text,
                       size_t text_size) MUST_USE;

#endif

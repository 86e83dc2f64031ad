/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery from quorum loss (docs/internals/replication.md 9): inspects a stopped member's log, and
 * appends a configuration that contains only this member. libraft is not closed, so the process
 * must exit afterward. This header exposes no libraft type. */
#ifndef RINGKEEP_RAFT_GLUE_RECOVER_H
#define RINGKEEP_RAFT_GLUE_RECOVER_H

#include "raft-glue/workarounds/rollback.h"

/* Sets *last to the log's last entry, or to the snapshot's if the log is empty. `logged` is the
 * last index that the store applied from this log. A log that ends below it is ERR_CORRUPT, with a
 * message in `text`. */
enum err recover_inspect_log(const char *raft_dir,
                             uint64_t logged,
                             struct rollback_point *last,
                             char *text,
                             size_t text_size) MUST_USE;
/* Compares two surviving members: whether the log that ends at `a` holds more acknowledged entries.
 * The term is compared first, since a longer tail in an older term was never committed. */
bool recover_has_more(struct rollback_point a, struct rollback_point b);
enum err recover_alone(const char *raft_dir,
                       uint64_t raft_id,
                       const char *address,
                       char *text,
                       size_t text_size) MUST_USE;

#endif

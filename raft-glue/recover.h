/* SPDX-License-Identifier: Apache-2.0 */
/* The log of a member that does not run: what it holds, and a new configuration with this
 * member alone at its end (docs/internals/replication.md 9). For a process that ends next: libraft
 * is not closed. No libraft type here. */
#ifndef RINGKEEP_RAFT_GLUE_RECOVER_H
#define RINGKEEP_RAFT_GLUE_RECOVER_H

#include "raft-glue/workarounds/rollback.h"

/* last: of the log, the snapshot's where it holds no entry. logged: the store has applied
 * so much of it; a log that ends below is ERR_CORRUPT with a sentence in text. */
enum err recover_check(const char *raft_dir,
                       uint64_t logged,
                       struct rollback_point *last,
                       char *text,
                       size_t text_size) MUST_USE;
/* Of two members that are left: has the one whose log ends at `a` more of what was
 * acknowledged? The later term first: what is long in an old one was never committed. */
bool recover_has_more(struct rollback_point a, struct rollback_point b);
enum err recover_alone(const char *raft_dir,
                       uint64_t raft_id,
                       const char *address,
                       char *text,
                       size_t text_size) MUST_USE;

#endif

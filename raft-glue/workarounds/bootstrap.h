/* SPDX-License-Identifier: Apache-2.0 */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_BOOTSTRAP_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_BOOTSTRAP_H

#include <raft.h>
#include <stdbool.h>

/* Starts a Raft log with this member as the only voter. With `clean`, no heap bytes leak into the
 * log (B19), and libraft's allocator is reset to its default for the whole process. */
int bootstrap_alone(struct raft *raft, raft_id id, const char *address, bool clean);

#endif

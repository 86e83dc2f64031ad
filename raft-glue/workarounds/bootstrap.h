/* SPDX-License-Identifier: Apache-2.0 */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_BOOTSTRAP_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_BOOTSTRAP_H

#include <raft.h>
#include <stdbool.h>

/* A log that begins with one voter, this one. `clean`: without bytes of this process's heap
 * in it (B19), after which libraft has its default heap, in the whole process. */
int bootstrap_alone(struct raft *raft, raft_id id, const char *address, bool clean);

#endif

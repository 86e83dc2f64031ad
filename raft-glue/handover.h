/* SPDX-License-Identifier: Apache-2.0 */
/* Leadership given to another voter (docs/internals/replication.md 20): the intake is shut, what
 * is in flight comes to its end, and a target whose log is the leader's own is told to
 * campaign, once. libraft keeps a pointer to the request beyond the leadership, so there is
 * one, never freed. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_HANDOVER_H
#define RINGKEEP_RAFT_GLUE_HANDOVER_H

#include <raft.h>

#include "raft-glue/replica.h"

struct handover {
    struct raft_transfer req;
    bool busy;  /* the intake is shut */
    bool asked; /* libraft has it */
    uint64_t term, deadline_ms;
    uint64_t target[LIMIT_MEMBERS]; /* the first that is level is taken */
    unsigned targets;
    replica_index_cb cb;
    void *arg;
};

void handover_init(struct handover *h);
/* ERR_NOTFOUND: none of the ids is another voter. */
enum err handover_begin(struct handover *h,
                        const struct raft *raft,
                        const uint64_t *ids,
                        unsigned count,
                        uint64_t deadline_ms) MUST_USE;
/* After each event; idle: nothing of this leader's is in flight. */
void handover_step(struct handover *h, struct raft *raft, bool idle, uint64_t now_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Transfers leadership to another voter (docs/internals/replication.md 20). The leader stops
 * accepting proposals, lets those in flight finish, and then tells a target whose log matches its
 * own to campaign, once. libraft keeps a pointer to the request after the leadership ends, so a
 * single request is reused and never freed. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_HANDOVER_H
#define RINGKEEP_RAFT_GLUE_HANDOVER_H

#include <raft.h>

#include "raft-glue/replica.h"

struct handover {
    struct raft_transfer req;
    bool busy;  /* a transfer is in progress, so proposals are refused */
    bool asked; /* the request was passed to libraft */
    uint64_t term, deadline_ms;
    uint64_t target[LIMIT_MEMBERS]; /* the first that has caught up is chosen */
    unsigned targets;
    replica_index_cb cb;
    void *arg;
};

void handover_init(struct handover *h);
/* Starts a transfer to one of `ids`. Returns ERR_NOTFOUND if none of them is another voter. */
enum err handover_begin(struct handover *h,
                        const struct raft *raft,
                        const uint64_t *ids,
                        unsigned count,
                        uint64_t deadline_ms) MUST_USE;
/* Call after each event. `idle` means that this leader has nothing in flight. */
void handover_step(struct handover *h, struct raft *raft, bool idle, uint64_t now_ms);

#endif

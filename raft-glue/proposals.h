/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks proposals from replica_propose until their outcome, in a ring in log order: first those
 * handed to the applier, then those in the log, then those waiting to be appended. An entry is
 * identified by (index, term), which is unique in a cluster's history. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_PROPOSALS_H
#define RINGKEEP_RAFT_GLUE_PROPOSALS_H

#include <raft.h>

#include "raft-glue/replica.h"

struct proposal {
    uint64_t index, term;
    replica_outcome_cb cb;
    void *arg;
    uint8_t *payload; /* from raft_malloc; libraft owns it once it is appended */
    size_t size;
};

struct proposals {
    struct proposal *ring; /* array of LIMIT_PROPOSALS */
    unsigned first, handed, logged, waiting;
    unsigned batches;     /* batches appended but not yet committed */
    uint64_t appended_ms; /* when the last batch was appended */
    uint64_t abandoned;   /* outcomes up to this index have no proposal waiting for them */
    size_t bytes;
};

enum err proposals_open(struct proposals *p) MUST_USE;
void proposals_close(struct proposals *p);
/* Queues a copy of the command. Returns ERR_BUSY at the limit of proposals or bytes. */
enum err proposals_add(struct proposals *p,
                       struct bytes command,
                       replica_outcome_cb cb,
                       void *arg) MUST_USE;
/* Whether proposals_submit would append anything. */
bool proposals_ready(const struct proposals *p, uint64_t now_ms);
/* Appends the waiting proposals with one raft_apply, or several if they exceed a batch. ERR_IO: a
 * fatal libraft failure. */
enum err proposals_submit(struct proposals *p, struct raft *raft, uint64_t now_ms) MUST_USE;
/* Notes that the entry (index, term) is committed. Returns true if it is one of our proposals. */
bool proposals_committed(struct proposals *p, uint64_t index, uint64_t term);
void proposals_outcome(struct proposals *p, uint64_t index, const struct outcome *outcome);
/* Fails the pending proposals after leadership is lost. Those in the log have an unknown outcome,
 * and those still waiting were never proposed. */
void proposals_fail(struct proposals *p);
/* Like proposals_fail, but includes those at the applier, for when it is stuck or stalled. */
void proposals_fail_all(struct proposals *p);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Read indexes for linearizable reads (docs/internals/replication.md 1). The leader obtains one
 * from a round of term queries, which writes nothing to the log (Raft dissertation, 6.4), or from a
 * barrier in the log. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_READS_H
#define RINGKEEP_RAFT_GLUE_READS_H

#include <raft.h>

#include "raft-glue/waiters.h"

/* -- rounds ----------------------------------------------------------------------------- */

/* In a round, the leader asks every voter for its term, after all readers that share the round have
 * made their requests. Once a majority confirms the leader's term, the leader's commit index at the
 * start of the round covers everything that was committed before then. A reader that arrives during
 * a round waits for the next one. */
struct reads {
    struct waiters queued, in_flight; /* readers of the next round, and of the current one */
    uint64_t round;                   /* sequence number of the newest round */
    uint64_t term, index, deadline_ms;
    raft_id voter[LIMIT_MEMBERS];
    bool reported[LIMIT_MEMBERS];
    unsigned voters;
    bool overruled; /* a voter knows a later term */
};

void reads_init(struct reads *r);
/* Queues a reader for the next round. Returns ERR_BUSY beyond LIMIT_INDEX_WAITERS. */
enum err reads_ask(struct reads *r, replica_index_cb cb, void *arg) MUST_USE;
/* Starts a round on a ready leader if readers are waiting and none is in progress. If it returns
 * true, the caller sends the query to every other voter in r->voter. */
bool reads_begin(struct reads *r, const struct raft *raft, uint64_t deadline_ms);
/* Records a voter's answer. Answers to earlier rounds are ignored. */
void reads_reported(struct reads *r, raft_id voter, uint64_t round, uint64_t term);
/* Notifies the round's readers if it has ended. `leads`: this member is a ready leader and is not
 * transferring leadership. `settled`: no membership change is in progress. */
void reads_step(
    struct reads *r, const struct raft *raft, bool leads, bool settled, uint64_t now_ms);

/* -- barriers --------------------------------------------------------------------------- */

/* All readers of one loop iteration share one Raft barrier. libraft's callback only records the
 * result, and barriers_deliver calls the readers outside libraft. */
struct barriers_shared;

struct barriers {
    struct waiters queued;
    struct barriers_shared *done, **done_end;
    unsigned in_flight; /* readers whose barrier has been appended */
};

void barriers_init(struct barriers *b);
/* Queues a reader for the next barrier. Returns ERR_BUSY beyond LIMIT_INDEX_WAITERS. */
enum err barriers_ask(struct barriers *b, replica_index_cb cb, void *arg) MUST_USE;
/* Appends one barrier for all queued readers. ERR_IO means a fatal libraft failure. */
enum err barriers_submit(struct barriers *b, struct raft *raft) MUST_USE;
void barriers_deliver(struct barriers *b);

#endif

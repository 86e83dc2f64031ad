/* SPDX-License-Identifier: Apache-2.0 */
/* Read indexes (docs/internals/replication.md 1), by rounds of questions without a write to the log
 * (Raft's dissertation, 6.4), or by barriers in it. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_READS_H
#define RINGKEEP_RAFT_GLUE_READS_H

#include <raft.h>

#include "raft-glue/waiters.h"

/* -- rounds ----------------------------------------------------------------------------- */

/* A round is a question for its term to every voter, sent after those who share the
 * round had asked; once a majority has said the leader's own term, nobody else can have
 * committed anything before the round began that the leader's commit index of that
 * moment does not cover. Who asks while a round is under way waits for the next one. */
struct reads {
    struct waiters asking, flying; /* for the next round; in this one */
    uint64_t round;                /* number of the newest */
    uint64_t term, index, deadline_ms;
    raft_id voter[LIMIT_MEMBERS];
    bool reported[LIMIT_MEMBERS];
    unsigned voters;
    bool overruled; /* a voter knows a later term */
};

void reads_init(struct reads *r);
/* ERR_BUSY past LIMIT_INDEX_WAITERS. */
enum err reads_ask(struct reads *r, replica_index_cb cb, void *arg) MUST_USE;
/* Begins a round where one is wanted and none is under way, at a leader that is ready:
 * true, and the questions are the caller's to send, to all of r->voter but itself. */
bool reads_begin(struct reads *r, const struct raft *raft, uint64_t deadline_ms);
/* A voter's answer to this round's question; those to earlier rounds are nothing. */
void reads_reported(struct reads *r, raft_id voter, uint64_t round, uint64_t term);
/* Tells those of the round how it ended, if it did. leads: ready and not handing over;
 * settled: no change of membership is under way. */
void reads_step(
    struct reads *r, const struct raft *raft, bool leads, bool settled, uint64_t now_ms);

/* -- barriers --------------------------------------------------------------------------- */

/* One raft barrier for all that asked in one loop turn. libraft's callback only notes the
 * result; the readers are called by barriers_deliver, outside libraft. */
struct barriers_shared;

struct barriers {
    struct waiters asking;
    struct barriers_shared *done, **done_end;
    unsigned in_flight; /* readers behind a barrier in the log */
};

void barriers_init(struct barriers *b);
/* ERR_BUSY past LIMIT_INDEX_WAITERS. */
enum err barriers_ask(struct barriers *b, replica_index_cb cb, void *arg) MUST_USE;
/* ERR_IO: libraft failed in a way that is fatal. */
enum err barriers_submit(struct barriers *b, struct raft *raft) MUST_USE;
void barriers_deliver(struct barriers *b);

#endif
